import { mkdtemp, rm, stat, statfs, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { DiskKey, type EncryptionSettings } from "@quorumfs/platform";
import { openEncryption, openLmdbDisk } from "@quorumfs/storage";

let directory: string;
beforeEach(async () => void (directory = await mkdtemp(join(tmpdir(), "quorumfs-"))));
afterEach(() => rm(directory, { recursive: true }));

const options = () => ({ dataDirectory: join(directory, "node"), mainStore: "records", log: silentLog });

const open = async (settings: EncryptionSettings) => openEncryption(await DiskKey.read(settings), options());

async function keyFile(byte: string): Promise<string> {
  const path = join(directory, byte);
  await writeFile(path, byte.repeat(32), { mode: 0o600 });
  return path;
}

test("without --encrypt-with a plain node has no keys, and an encrypted one does not start", async () => {
  expect(await open({ encryptWith: "", oldKey: "" })).toBeUndefined();
  const ring = await open({ encryptWith: await keyFile("1a"), oldKey: "" });
  ring?.close();
  await expect(open({ encryptWith: "", oldKey: "" })).rejects.toMatchObject({
    code: "permission_denied",
    message: expect.stringContaining("--encrypt-with"),
  });
});

test("--old-key rotates the key, and lost data keys are not replaced by new ones", async () => {
  const [first, second] = [await keyFile("1a"), await keyFile("2b")];
  const ring = await open({ encryptWith: first, oldKey: "" });
  await openLmdbDisk({ directory: join(directory, "node", "records"), keys: ring?.keys }).close();
  ring?.close();
  await expect(open({ encryptWith: second, oldKey: "" })).rejects.toThrow("another key");
  const rotated = await open({ encryptWith: second, oldKey: first });
  expect(rotated?.keys.all.map(({ number }) => number)).toEqual([1, 2]);
  rotated?.close();
  for (const name of ["data-keys.json", "data-keys.copy.json"]) await rm(join(directory, "node", name));
  await expect(open({ encryptWith: second, oldKey: "" })).rejects.toMatchObject({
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
  await expect(open(settings)).rejects.toMatchObject({ code: "resource_exhausted" });
  expect(await open({ encryptWith: "", oldKey: "" })).toBeUndefined();

  await truncate(join(records, "data.mdb"), size);
  (await open(settings))?.close();
  await truncate(join(records, "data.mdb"), bavail * bsize);
  const ring = await open(settings);
  const disk = openLmdbDisk({ directory: records, keys: ring?.keys });
  await expect(disk.rewriteSome()).rejects.toMatchObject({ code: "resource_exhausted" });
  await truncate(join(records, "plain", "data.mdb"), size + 2 ** 20);
  while (await disk.rewriteSome());
  await disk.close();
  ring?.close();
});
