import { expect, test } from "@jest/globals";
import { pause, QuorumError } from "@quorumfs/core";
import { withinMemoryLimit } from "@quorumfs/platform";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { deleteObjects } from "../../src/objects/delete-objects.js";
import { Call } from "../../src/operations/call.js";
import { FanOuts } from "../../src/operations/fan-outs.js";

const error = (code) => new QuorumError({ code, message: code });

/** A gateway whose deletes take `tookMs`, and fail with what `failureOf` returns. */
function gateway(failureOf = (_name, _running): unknown => undefined, tookMs = 100) {
  const clock = new VirtualClock();
  const attempts = [];
  let running = 0;
  const fs = {
    async delete(name, { requestId }) {
      attempts.push({ name, requestId });
      const failure = failureOf(name, (running += 1));
      await pause(clock, tookMs);
      running -= 1;
      if (failure instanceof Error) throw failure;
      return {};
    },
  };
  const context = {
    fs,
    clock,
    random: { fraction: () => 0 },
    fanOuts: new FanOuts(),
    buckets: { require: () => ({}) },
  };
  /** @returns the codes of the keys that have failed */
  async function batch(keys, { name = "app", signal = new AbortController().signal, more = "" } = {}) {
    const objects = Array.from({ length: keys }, (_, key) => `<Object><Key>${key}</Key></Object>`).join("");
    const readAll = () => Buffer.from(`<Delete><Quiet>true</Quiet>${objects}${more}</Delete>`);
    const identity = { kind: "key", name, rules: [] };
    const { body } = await deleteObjects(
      new Call({
        holdMemory: () => undefined,
        ...{ context, address: { bucket: name }, headers: {}, requestId: "id", signal: () => signal },
        access: { identity, require: () => undefined, originalOf: () => undefined },
        openBody: () => ({ readAll, check: () => undefined }),
      }),
    );
    let text = "";
    for await (const fragment of typeof body === "string" ? [body] : body) text += fragment;
    expect(text).toContain("<DeleteResult");
    return text.match(/(?<=<Code>)\w+/g) ?? [];
  }
  return { clock, attempts, batch };
}

test("many batches wait for their turns, and do not overload the cluster", async () => {
  const { clock, attempts, batch } = gateway((_, running) => running > 128 && error("resource_exhausted"), 2000);
  const codes = await clock.settle(Promise.all(Array.from({ length: 4 }, () => batch(1000))));
  expect([codes.flat(), attempts.length]).toEqual([[], 4000]);
});

test("a user with one batch gets as many turns as one with twenty", async () => {
  const { clock, attempts, batch } = gateway();
  await clock.settle(Promise.all([...Array.from({ length: 20 }, () => batch(100)), batch(100, { name: "other" })]));
  expect(attempts.findLastIndex(({ name }) => name.startsWith("other"))).toBeLessThan(400);
});

test("beyond the limit, a user's batch is refused as a whole, and another user's is not", () => {
  const fanOuts = new FanOuts();
  const admit = (user) => fanOuts.admit({ user, isOperator: () => false }, 1000);
  const [end] = Array.from({ length: Math.ceil(withinMemoryLimit(64_000) / 1000) }, () => admit("app"));
  expect(() => admit("app")).toThrow(expect.objectContaining({ code: "SlowDown" }));
  admit("other")();
  end();
  admit("app");
});

test("a key is tried again with the same request id after overload, and after an unknown outcome", async () => {
  const failures = ["resource_exhausted", "unknown_outcome", "resource_exhausted"].map(error);
  const { clock, attempts, batch } = gateway(() => failures.shift());
  expect(await clock.settle(batch(1))).toEqual([]);
  expect(attempts).toEqual(Array.from({ length: 4 }, () => attempts[0]));
});

test("an outcome that stays unknown is reported as unknown", async () => {
  const failures = ["unknown_outcome", "quorum_unavailable"].map(error);
  const { clock, batch } = gateway((name) => name === "app/0" && failures.shift());
  expect(await clock.settle(batch(2))).toEqual(["InternalError"]);
});

test("keys without a quorum do not keep the others from being deleted", async () => {
  const { clock, batch } = gateway((name) => name.endsWith("0") && error("quorum_unavailable"));
  expect(await clock.settle(batch(500))).toHaveLength(50);
});

test("nor do keys that fail at once, before any other is done", async () => {
  const outage = new QuorumError({ code: "quorum_unavailable", message: "", details: { nodesAreDown: true } });
  const { clock, batch } = gateway((name) => name.endsWith("9") && outage);
  expect(await clock.settle(batch(500))).toHaveLength(50);
});

test("a cluster that serves nothing fails the request, or each key once the answer has begun", async () => {
  const [quick, slow] = [5000, 30_000].map((tookMs) => gateway(() => error("unavailable"), tookMs));
  await expect(quick.clock.settle(quick.batch(500))).rejects.toMatchObject({ code: "ServiceUnavailable" });
  expect(await slow.clock.settle(slow.batch(500))).toHaveLength(500);
  expect(slow.attempts).toHaveLength(128);
});

test("a batch ends when its client leaves", async () => {
  const leaving = new AbortController();
  const { clock, attempts, batch } = gateway(() => leaving.abort());
  await clock.settle(batch(500, { signal: leaving.signal }));
  expect(attempts.length).toBeLessThanOrEqual(128);
});

test("a key or version id over its limit fails the whole batch, whose answer would repeat it", async () => {
  const { clock, attempts, batch } = gateway();
  const send = (fields) => clock.settle(batch(1, { more: `<Object>${fields}</Object>` }));
  await expect(send(`<Key>${"a".repeat(1025)}</Key>`)).rejects.toMatchObject({ code: "KeyTooLongError" });
  const longId = `<Key>a</Key><VersionId>${"1".repeat(1025)}</VersionId>`;
  await expect(send(longId)).rejects.toMatchObject({ code: "InvalidArgument" });
  expect(attempts).toEqual([]);
  expect(await send(`<Key>${"&#x0001;".repeat(1024)}</Key>`)).toEqual([]);
});
