import { readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import type { Log } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { KeyRing } from "../../src/adapters/key-ring.js";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";

const [firstKey, secondKey, thirdKey] = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte));
const files = ["data-keys.json", "data-keys.copy.json"];

const silent: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => silent };

let directory: TemporaryDirectory;
beforeEach(async () => (directory = await temporaryDirectory("quorumfs-")));
afterEach(() => directory.remove());

/** Opens the key ring with these keys and returns its state. */
function ringWith(
  key: Uint8Array | undefined,
  options: { oldKey?: Uint8Array | undefined; isEncrypted?: boolean } = {},
) {
  const ring = KeyRing.open({
    dataDirectory: directory.path,
    isEncrypted: false,
    key: key ?? new Uint8Array(),
    log: silent,
    ...options,
  });
  const { keys, isComplete } = ring;
  ring.close();
  return { numbers: keys.all.map(({ number }) => number), current: Buffer.from(keys.current.bytes), isComplete };
}

describe("key ring", () => {
  test("returns the same data key on reopening, from files that only the owner can read", async () => {
    const made = ringWith(firstKey);
    expect(made).toMatchObject({ numbers: [1], isComplete: false });
    expect(ringWith(firstKey, { isEncrypted: true })).toEqual(made);
    for (const name of files) {
      expect((await stat(join(directory.path, name))).mode & 0o777).toBe(0o600);
      const text = await readFile(join(directory.path, name), "utf8");
      for (const encoding of ["hex", "base64"] as const) expect(text).not.toContain(made.current.toString(encoding));
    }
  });

  test("rejects a wrong key without changing anything", async () => {
    const made = ringWith(firstKey);
    const refusal = expect.objectContaining({
      code: "permission_denied",
      message: expect.stringContaining("--old-key"),
    });
    expect(() => ringWith(secondKey)).toThrow(refusal);
    expect(() => ringWith(secondKey, { oldKey: thirdKey })).toThrow(refusal);
    expect(ringWith(firstKey)).toEqual(made);
  });

  test("rotation adds a data key and keeps the old ones until everything is re-encrypted", async () => {
    const { current } = ringWith(firstKey);
    const rotated = ringWith(secondKey, { oldKey: firstKey });
    expect(rotated).toMatchObject({ numbers: [1, 2], isComplete: false });
    expect(rotated.current.equals(current)).toBe(false);
    expect(() => ringWith(firstKey)).toThrow("another key");
    // Starting again with --old-key still set changes nothing.
    expect(ringWith(secondKey, { oldKey: firstKey })).toEqual(rotated);
    const ring = KeyRing.open({
      dataDirectory: directory.path,
      isEncrypted: true,
      key: secondKey ?? new Uint8Array(),
      log: silent,
    });
    ring.complete();
    ring.close();
    expect(ringWith(secondKey)).toEqual({ ...rotated, numbers: [2], isComplete: true });
  });

  test("either of the two key files is enough, and the other is restored from it", async () => {
    const made = ringWith(firstKey);
    for (const name of files) {
      await writeFile(join(directory.path, name), "{ damaged");
      expect(ringWith(firstKey)).toEqual(made);
      await rm(join(directory.path, name));
      expect(ringWith(firstKey)).toEqual(made);
    }
  });

  test("a flipped bit in any field of the first key file is repaired from the second", async () => {
    const made = ringWith(firstKey);
    const path = join(directory.path, "data-keys.json");
    for (const before of ['"format": ', '"wrappedWith": "', '"number": ', '"wrapped": "', '"isComplete": ']) {
      const bytes = await readFile(path);
      bytes[bytes.indexOf(before) + before.length] ^= 2;
      await writeFile(path, bytes);
      expect(ringWith(firstKey, { isEncrypted: true })).toEqual(made);
      expect(await readFile(path)).toEqual(await readFile(join(directory.path, "data-keys.copy.json")));
    }
  });

  test.each(files)("an old backup of %s does not replace the newer keys in the other file", async (name) => {
    ringWith(firstKey);
    const path = join(directory.path, name);
    const backup = await readFile(path);
    const rotated = ringWith(secondKey, { oldKey: firstKey });
    await writeFile(path, backup);
    expect(() => ringWith(firstKey)).toThrow("another key");
    expect(ringWith(secondKey, { oldKey: firstKey })).toEqual(rotated);
    await writeFile(path, backup);
    expect(ringWith(secondKey)).toEqual(rotated);
  });

  test.each([".", "metadata"])("a rotation keeps the data key of a store that was set aside in %s", async (name) => {
    const storesDirectory = join(directory.path, name);
    const options = { dataDirectory: directory.path, storesDirectory, isEncrypted: false, log: silent };
    const first = KeyRing.open({ ...options, key: firstKey });
    await openLmdbDisk({ directory: join(storesDirectory, "set-aside-1"), keys: first.keys }).close();
    first.close();
    const second = KeyRing.open({ ...options, key: secondKey, oldKey: firstKey });
    second.complete();
    second.close();
    expect(ringWith(secondKey)).toMatchObject({ numbers: [1, 2], isComplete: true });
  });

  test("if both key files are lost, an encrypted store is reported as corrupt, not given a new key", async () => {
    ringWith(firstKey);
    for (const name of files) await rm(join(directory.path, name));
    expect(() => ringWith(firstKey, { isEncrypted: true })).toThrow(
      expect.objectContaining({ code: "corrupt", message: expect.stringContaining("data-keys.json from a backup") }),
    );
  });
});
