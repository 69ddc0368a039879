import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { type Log, silentLog } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { openLmdbDisk } from "@quorumfs/storage";
import { smallVolume } from "@quorumfs/test-support/disks";
import { openIdentity, storeMember } from "../../src/cluster/identity.js";
import { locateStore, type StoreLocationOptions } from "../../src/machine/adapters/metadata-directory.js";
import { retireStore } from "../../src/adapters/retire-store.js";
import { saveIdentityCopy } from "../../src/rebuild/adapters/rebuild.js";

const key = Buffer.from("key");

let temporary: TemporaryDirectory;
const pathOf = (...names: string[]) => join(temporary.path, ...names);

beforeEach(async () => {
  temporary = await temporaryDirectory("quorumfs-");
  mkdirSync(pathOf("ssd"));
});

afterEach(() => temporary.remove());

function locate(options: Partial<StoreLocationOptions> = {}): Promise<string> {
  const directories = { dataDirectory: pathOf("hdd"), metadataDirectory: pathOf("ssd") };
  return locateStore({ ...directories, mayBeNew: false, log: silentLog, ...options });
}

async function write(directory: string, text: string): Promise<void> {
  const disk = openLmdbDisk({ directory: join(directory, "records") });
  await disk.commit([{ table: disk.table("t"), key, value: Buffer.from(text) }]);
  await disk.close();
}

async function read(directory: string): Promise<string> {
  const disk = openLmdbDisk({ directory: join(directory, "records") });
  const value = disk.table("t").get(key);
  await disk.close();
  return Buffer.from(value ?? []).toString();
}

const everything = () => readdirSync(temporary.path, { recursive: true }).sort();

async function expectRefusal(options: Partial<StoreLocationOptions>, code: string, text: string): Promise<void> {
  const before = everything();
  await expect(locate(options)).rejects.toMatchObject({ code, message: expect.stringContaining(text) });
  expect(everything()).toEqual(before);
}

test("nodes share a metadata directory, and each finds its store although both directories have moved", async () => {
  await write(await locate(), "first");
  await write(await locate({ dataDirectory: pathOf("second") }), "second");
  renameSync(pathOf("hdd"), pathOf("elsewhere"));
  renameSync(pathOf("second"), pathOf("hdd"));
  renameSync(pathOf("ssd"), pathOf("new-ssd"));
  const metadataDirectory = pathOf("new-ssd");
  expect(await read(await locate({ metadataDirectory }))).toBe("second");
  expect(await read(await locate({ metadataDirectory, dataDirectory: pathOf("elsewhere") }))).toBe("first");
});

test("a replaced disk that returns gets a new store, and its old one is kept", async () => {
  const home = await locate();
  await write(home, "old");
  const directory = join(home, "records");
  const disk = openLmdbDisk({ directory });
  await openIdentity({ disk, random: systemRandom() });
  await storeMember(disk, { clusterId: "c1", nodeId: 2 });
  await saveIdentityCopy({ disk, directory, log: silentLog });
  await disk.close();
  const directories = { dataDirectory: pathOf("hdd"), metadataDirectory: pathOf("ssd") };
  expect(await retireStore(directories, { clusterId: "c1", nodes: [1] })).toBe(false);
  expect(await retireStore(directories, { clusterId: "c2", nodes: [2] })).toBe(false);
  expect(await retireStore(directories, { clusterId: "c1", nodes: [2] })).toBe(true);
  expect(await read(await locate({ mayBeNew: true }))).toBe("");
  expect(await read(home)).toBe("old");
});

test("neither directory is used without the other, and a refusal changes nothing", async () => {
  const home = await locate();
  await write(home, "kept");
  mkdirSync(pathOf("empty"));
  await expectRefusal({ metadataDirectory: undefined }, "invalid_argument", `--metadata-dir ${pathOf("ssd")}`);
  await expectRefusal({ metadataDirectory: pathOf("missing") }, "unavailable", "does not exist");
  await expectRefusal({ metadataDirectory: pathOf("empty") }, "unavailable", `no directory ${basename(home)}`);
  await expectRefusal({ metadataDirectory: pathOf("hdd") }, "invalid_argument", "is inside");
  // As a release without the flag would try.
  expect(() => openLmdbDisk({ directory: pathOf("hdd", "records") })).toThrow("cannot use");
  renameSync(pathOf("hdd"), pathOf("unmounted"));
  await expectRefusal({}, "unavailable", `${home} holds the records`);
  renameSync(pathOf("unmounted"), pathOf("hdd"));
  expect(await read(await locate())).toBe("kept");
  writeFileSync(pathOf("hdd", "records"), "id 12");
  await expectRefusal({}, "corrupt", "is damaged");
});

test("a swapped disk gets a new store, and the old one is kept and reported", async () => {
  const old = await locate();
  await write(old, "old");
  rmSync(pathOf("hdd"), { recursive: true });
  const warnings: unknown[] = [];
  const log: Log = { ...silentLog, warn: (_event, fields) => void warnings.push(fields) };
  expect(await read(await locate({ mayBeNew: true, log }))).toBe("");
  expect(warnings).toMatchObject([{ directory: old }]);
  expect(await read(old)).toBe("old");
});

test("a store does not move while it is in use, or if it does not fit", async () => {
  await write(pathOf("hdd"), "x".repeat(200_000));
  const disk = openLmdbDisk({ directory: pathOf("hdd", "records") });
  await expectRefusal({}, "unavailable", "is in use");
  await disk.close();
  const volume = smallVolume({ bytes: 100_000, path: pathOf("ssd") });
  if (volume) await expectRefusal({}, "resource_exhausted", "nothing was moved").finally(volume.remove);
});

test.each([2, 3, 4])("a move that a crash has ended after step %d is repeated or completed", async (step) => {
  await write(pathOf("hdd"), "kept");
  cpSync(pathOf("hdd", "records"), pathOf("original"), { recursive: true });
  const home = await locate();
  // Undo the later steps.
  renameSync(pathOf("original"), pathOf("hdd", "records.moved"));
  renameSync(home, `${home}.new`);
  if (step < 4) renameSync(pathOf("hdd", "records"), pathOf("hdd", "records.link"));
  if (step < 3) renameSync(pathOf("hdd", "records.moved"), pathOf("hdd", "records"));

  if (step < 3) await write(await locate({ metadataDirectory: undefined }), "newer than the copy");
  else await expectRefusal({ metadataDirectory: undefined }, "invalid_argument", "start with --metadata-dir");
  expect(await read(await locate())).toBe(step < 3 ? "newer than the copy" : "kept");
  expect(readdirSync(pathOf("hdd"))).toEqual(["records"]);
  expect(readdirSync(pathOf("ssd"))).toHaveLength(1);
});

test("a store moves back as the manual says", async () => {
  await write(await locate(), "kept");
  const [, id = ""] = /^id (.+)$/m.exec(readFileSync(pathOf("hdd", "records"), "utf8")) ?? [];
  rmSync(pathOf("hdd", "records"));
  renameSync(pathOf("ssd", id, "records"), pathOf("hdd", "records"));
  expect(await read(await locate({ metadataDirectory: undefined }))).toBe("kept");
  expect(await read(await locate())).toBe("kept");
  expect(existsSync(pathOf("hdd", "records.moved"))).toBe(false);
});
