import { expect, jest, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { writeMarkOf } from "@quorumfs/platform";
import { DataKeys } from "../../src/keys/data-keys.js";

const call = { timeoutMs: 0 };

/** A client of a cluster with auto-encryption. */
function setUp({ view = {}, hasTls = true } = {}) {
  const ask = jest.fn(async () => ({ envelope: "wrapped" }));
  const nowMs = jest.fn(() => 0);
  const usual = { namedKeys: { encryptsByDefault: true } };
  const keys = new DataKeys({
    control: { ask },
    view: () => ({ ...usual, bucketId: () => 1, encryptionOf: () => undefined, ...view }),
    hasTls,
    useNamedKeys: true,
    clock: { nowMs },
    random: { bytes: (count) => new Uint8Array(count), fraction: () => 0.5 },
  });
  return { keys, ask, nowMs };
}

test.each([
  ["without TLS", { hasTls: false }],
  ["under a leader without keys", { view: { namedKeys: { encryptsByDefault: true, leaderLacksKeys: true } } }],
])("%s, no key is sent, and auto-encryption refuses the write", async (_, options) => {
  const { keys, ask } = setUp(options);
  await expect(keys.create("files/a", call)).rejects.toMatchObject({ code: "permission_denied" });
  expect(ask).not.toHaveBeenCalled();
});

const dataKey = new Uint8Array(32);
const attemptOf = (content) => ({ requestId: new Uint8Array(16), contentHash: Buffer.from(content), envelope: "own" });
const fileWith = (envelope, sealed) => ({
  name: "files/a",
  attributes: { "s3:envelope": envelope, "s3:sealed": JSON.stringify(sealed) },
});
const mark = writeMarkOf(dataKey, attemptOf("first"));

test.each([
  ["without a leader", "unknown_outcome", { mark, answers: ["unavailable"] }],
  ["after an attempt that has left no mark", "unknown_outcome", { answers: [{ differs: false }] }],
  ["under a leader with a bug", "unknown_outcome", { mark, answers: ["internal", { dataKey }] }],
])("a repeated write %s ends with %s", async (_, expected, { answers, ...sealed }) => {
  const { keys, ask } = setUp();
  for (const answer of answers) {
    if (typeof answer === "string") ask.mockRejectedValueOnce(new QuorumError({ code: answer, message: answer }));
    else ask.mockResolvedValueOnce(answer);
  }
  const file = fileWith("earlier", sealed);
  const failure = await keys.requireSameContent(file, attemptOf("first"), call).catch(({ code }) => code);
  expect(failure ?? "ok").toBe(expected);
});

test("internal buckets need no key, nor does SSE-S3 on encrypted disks", async () => {
  expect(await setUp().keys.create(".named-keys/record", call)).toBeUndefined();
  const view = { encryptionOf: () => "AES256", areDisksEncrypted: true };
  expect(await setUp({ view }).keys.create("files/a", call)).toBeUndefined();
});

test("an outage fails a write for now, and never makes it plaintext or unknown", async () => {
  const { keys, ask } = setUp();
  ask.mockRejectedValue(new QuorumError({ code: "unknown_outcome", message: "the leader has changed" }));
  await expect(keys.create("files/a", call)).rejects.toMatchObject({ code: "unavailable" });
});

test("a key is kept for a minute, and only for its own file", async () => {
  const { keys, ask, nowMs } = setUp();
  await keys.create("files/a", call);
  const open = (name) => keys.open({ name, attributes: { "s3:envelope": "wrapped" } }, call);
  ask.mockResolvedValue({});
  expect(await open("files/a")).toBeDefined();
  expect(await open("files/b")).toBeUndefined();
  nowMs.mockReturnValue(60_000);
  expect(await open("files/a")).toBeUndefined();
});
