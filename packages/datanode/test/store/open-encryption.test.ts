import { mkdtemp, rm, stat, statfs, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { openLmdbDisk } from "@quorumfs/storage";
import { openEncryption } from "../../src/store/open-encryption.js";

let directory: string;
beforeEach(async () => void (directory = await mkdtemp(join(tmpdir(), "quorumfs-"))));
afterEach(() => rm(directory, { recursive: true }));

const options = () => ({ dataDirectory: join(directory, "node"), mainStore: "records", log: silentLog });

async function keyFile(byte: string): Promise<string> {
  const path = join(directory, byte);
  await writeFile(path, byte.repeat(32), { mode: 0o600 });
  return path;
}

test("without --encrypt-with a plain node has no keys, and an encrypted one does not start", async () => {
  expect(await openEncryption({ encryptWith: "", oldKey: "" }, options())).toBeUndefined();
  const ring = await openEncryption({ encryptWith: await keyFile("1a"), oldKey: "" }, options());
  ring?.close();
  await expect(openEncryption({ encryptWith: "", oldKey: "" }, options())).rejects.toMatchObject({
    code: "permission_denied",
    message: expect.stringContaining("--encrypt-with"),
  });
});

test("--old-key rotates the key, and lost data keys are not replaced by new ones", async () => {
  const [first, second] = [await keyFile("1a"), await keyFile("2b")];
  const ring = await openEncryption({ encryptWith: first, oldKey: "" }, options());
  await openLmdbDisk({ directory: join(directory, "node", "records"), keys: ring?.keys }).close();
  ring?.close();
  await expect(openEncryption({ encryptWith: second, oldKey: "" }, options())).rejects.toThrow("another key");
  const rotated = await openEncryption({ encryptWith: second, oldKey: first }, options());
  expect(rotated?.keys.all.map(({ number }) => number)).toEqual([1, 2]);
  rotated?.close();
  for (const name of ["data-keys.json", "data-keys.copy.json"]) await rm(join(directory, "node", name));
  await expect(openEncryption({ encryptWith: second, oldKey: "" }, options())).rejects.toMatchObject({
    code: "corrupt",
  });
});

test("without room, encrypting does not begin, or pauses, and the node can start", async () => {
  const records = join(directory, "node", "records");
  await openLmdbDisk({ directory: records }).close();
  const { size } = await stat(join(records, "data.mdb"));
  const { bavail, bsize } = await statfs(records);
  // A sparse tail makes the store look as large as the free space.
  await truncate(join(records, "data.mdb"), bavail * bsize);
  const settings = { encryptWith: await keyFile("1a"), oldKey: "" };
  await expect(openEncryption(settings, options())).rejects.toMatchObject({ code: "resource_exhausted" });
  expect(await openEncryption({ encryptWith: "", oldKey: "" }, options())).toBeUndefined();

  await truncate(join(records, "data.mdb"), size);
  (await openEncryption(settings, options()))?.close();
  await truncate(join(records, "data.mdb"), bavail * bsize);
  const ring = await openEncryption(settings, options());
  const disk = openLmdbDisk({ directory: records, keys: ring?.keys });
  await expect(disk.rewriteSome()).rejects.toMatchObject({ code: "resource_exhausted" });
  await truncate(join(records, "plain", "data.mdb"), size + 2 ** 20);
  while (await disk.rewriteSome());
  await disk.close();
  ring?.close();
});
