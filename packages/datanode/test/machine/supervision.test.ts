import { expect, test } from "@jest/globals";
import { type ErrorCode, noop, QuorumError } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { type Supervised, Supervisor } from "@quorumfs/service/process";
import { VirtualClock } from "@quorumfs/test-support/fakes";

type Attempt = "serves" | "hangs" | ErrorCode;

function fakeProcess(attempt: Attempt, address: string): Supervised {
  const never = new Promise<never>(() => undefined);
  const process = { ready: never, exited: never, stop: () => Promise.resolve() };
  if (attempt === "hangs") return process;
  if (attempt === "serves") return { ...process, ready: Promise.resolve(address) };
  const error = new QuorumError({ code: attempt, message: attempt });
  return { ...process, ready: Promise.reject(error), exited: Promise.resolve(error) };
}

/** Each disk plays its scripted start attempts in order, and then repeats the last one. */
function groupOf(...disks: Attempt[][]) {
  const clock = new VirtualClock();
  const starts = disks.map(() => 0);
  const spawners = disks.map((attempts, index) => () => {
    const attempt = attempts[Math.min(starts[index], attempts.length - 1)];
    starts[index] += 1;
    return fakeProcess(attempt, `node-${index}`);
  });
  return { supervisor: new Supervisor({ clock, random: systemRandom(), onExit: noop }), spawners, clock, starts };
}

test("one disk starts while others hang or fail, and a failed one is retried until it serves", async () => {
  const { supervisor, spawners, clock, starts } = groupOf(
    ["hangs"],
    ["corrupt", "permission_denied", "serves"],
    ["serves"],
  );
  const started = supervisor.startAny(spawners);
  await clock.advance(60_000);
  expect(await started).toBe("node-2");
  expect(starts).toEqual([1, 3, 1]);
});

test("the service starts once one disk serves on its second attempt, even if another hangs", async () => {
  const { supervisor, spawners, clock } = groupOf(["hangs"], ["unavailable", "serves"]);
  const started = supervisor.startAny(spawners);
  await clock.advance(60_000);
  expect(await started).toBe("node-1");
});

test("if all disks fail, the start fails with an error that allows a restart, and nothing is retried", async () => {
  const { supervisor, spawners, clock, starts } = groupOf(["corrupt"], ["unavailable"]);
  await expect(supervisor.startAny(spawners)).rejects.toMatchObject({ code: "unavailable" });
  await clock.advance(60_000);
  expect(starts).toEqual([1, 1]);
});

test("processes that share a volume do not start if one of them fails", async () => {
  const { supervisor, spawners } = groupOf(["serves"], ["corrupt"]);
  await expect(supervisor.startAll(spawners)).rejects.toMatchObject({ code: "corrupt" });
});
