import { expect, jest, test } from "@jest/globals";
import { QuorumError, silentLog } from "@quorumfs/core";
import { DataKeys } from "../../src/keys/data-keys.js";

const call = { timeoutMs: 0 };

/** A client of a cluster with auto-encryption. */
function setUp({ view = {}, hasTls = true } = {}) {
  const ask = jest.fn(async () => ({ envelope: "wrapped" }));
  const nowMs = jest.fn(() => 0);
  const usual = { namedKeys: { encryptsByDefault: true }, acceptsOwnUploads: true };
  const keys = new DataKeys({
    control: { ask },
    view: () => ({ ...usual, bucketId: () => 1, encryptionOf: () => undefined, ...view }),
    hasTls,
    useNamedKeys: true,
    clock: { nowMs },
    random: { bytes: (count) => new Uint8Array(count), fraction: () => 0.5 },
    log: silentLog,
  });
  return { keys, ask, nowMs };
}

test.each([
  ["without TLS", { hasTls: false }],
  ["with an earlier SuperNode", { view: { namedKeys: undefined } }],
  ["with an earlier DataNode", { view: { acceptsOwnUploads: false } }],
])("%s, no key is sent, and auto-encryption refuses no write", async (_, options) => {
  const { keys, ask } = setUp(options);
  expect(await keys.create("files/a", call)).toBeUndefined();
  await expect(keys.wrap("files/a", new Uint8Array(32), call)).rejects.toMatchObject({ code: "permission_denied" });
  expect(ask).not.toHaveBeenCalled();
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
