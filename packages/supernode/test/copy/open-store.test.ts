import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { type Disk, type QuorumError, silentLog } from "@quorumfs/core";
import { DiskKey, systemRandom } from "@quorumfs/platform";
import { hasLostCommits, openEncryption, openLmdbDisk, SealedTable } from "@quorumfs/storage";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { isSoak } from "@quorumfs/test-support/suite";
import { ControlStore } from "../../src/cluster/control-store.js";
import { openKeys } from "../../src/copy/adapters/open-keys.js";
import { openStore } from "../../src/copy/adapters/open-store.js";
import { groupOfOne } from "../../src/group/group.js";
import { founderState, voterWrite } from "../../src/group/voter-record.js";

const sectorBytes = 512;
const copyFile = "control-copy/rows";
let root: string;
let directory: string;
let clock: VirtualClock;
let damage: QuorumError[];
let diskKey: DiskKey;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "quorumfs-copy-"));
  directory = join(root, "supernode");
  clock = new VirtualClock();
  damage = [];
  diskKey = DiskKey.none;
});
afterEach(() => rmSync(root, { recursive: true }));

const at = (name: string) => join(directory, name);
const start = (disk: Disk) => ControlStore.open({ disk, random: systemRandom(), replicas: 1 });
const garbage = (seed: number) => createHash("shake256", { outputLength: sectorBytes }).update(`${seed}`).digest();
const policiesOn = (disk: Disk) => new SealedTable(disk.table("access-documents"));

async function open() {
  const options = { dataDirectory: directory, diskKey, clock, log: silentLog };
  const keyRing = await openKeys({ dataDirectory: directory, tls: { directory: at("authority") } }, options);
  return openStore({ ...options, keyRing, onDamage: (one) => damage.push(one) });
}

function setPolicy(disk: Disk, name: string, text: string | undefined): Promise<void> {
  return disk.commit([policiesOn(disk).write(Buffer.from(name), text === undefined ? undefined : Buffer.from(text))]);
}

function textsOn(disk: Disk): Record<string, string> {
  const rows = policiesOn(disk).entries();
  return Object.fromEntries(rows.map(({ key, value }) => [Buffer.from(key).toString(), Buffer.from(value).toString()]));
}

/** One run of a SuperNode. @returns the policies that it has found */
async function run(work: (disk: Disk) => unknown = () => undefined): Promise<Record<string, string>> {
  const { disk } = await open();
  try {
    await start(disk);
    const texts = textsOn(disk);
    await work(disk);
    return texts;
  } finally {
    await disk.close();
  }
}

/** @returns a function that puts it back as it is now */
function snapshot(name: string): () => void {
  const kept = mkdtempSync(join(root, "kept-"));
  cpSync(at(name), kept, { recursive: true });
  return () => {
    rmSync(at(name), { recursive: true, force: true });
    cpSync(kept, at(name), { recursive: true });
  };
}

function overwrite(name: string, text: string, by: string): void {
  const bytes = readFileSync(at(name));
  expect(bytes.includes(text)).toBe(true);
  writeFileSync(at(name), bytes.toString("latin1").replaceAll(text, by), "latin1");
}

test.each(["a stop", "a crash"])(
  "after %s, no bad sector and no removed file loses a row",
  async (ending) => {
    const policies = { deny: "Deny ".repeat(1500), small: "Allow", late: "only in the journal" };
    await run(async (disk) => {
      await setPolicy(disk, "revoked", "Allow");
      for (const name of ["deny", "small"] as const) await setPolicy(disk, name, policies[name]);
    });
    let restore = snapshot(".");
    await run(async (disk) => {
      await setPolicy(disk, "revoked", undefined);
      await setPolicy(disk, "late", policies.late);
      restore = snapshot(".");
    });
    if (ending === "a stop") restore = snapshot(".");
    const files = ["control/data.mdb", "control/journal-0", "control/journal-1", "control/lock.mdb", copyFile];
    const faults = files.flatMap((name) => {
      restore();
      const bytes = readFileSync(at(name));
      const offsets = Array.from({ length: Math.ceil(bytes.length / sectorBytes) }, (_, index) => index * sectorBytes);
      const hits = offsets
        .filter((offset) => bytes.subarray(offset, offset + sectorBytes).some((byte) => byte !== 0))
        .flatMap((offset) => [new Uint8Array(1), garbage(offset)].map((fill) => ({ offset, fill })))
        .filter((_, index) => isSoak || index % 5 === 0);
      return [
        { what: `${name} removed`, apply: () => rmSync(at(name)) },
        ...hits.map(({ offset, fill }) => ({
          what: `${name} at ${offset}`,
          apply: () =>
            writeFileSync(
              at(name),
              Buffer.from(bytes).fill(fill, offset, Math.min(offset + sectorBytes, bytes.length)),
            ),
        })),
      ];
    });
    expect(faults.length).toBeGreaterThan(25);
    for (const { what, apply } of faults) {
      restore();
      apply();
      const found = await run((disk) => expect([what, hasLostCommits(disk)]).toEqual([what, false]));
      expect([what, found]).toEqual([what, policies]);
    }
  },
  600_000,
);

test("a damaged store is kept, and both copies are whole again afterwards", async () => {
  await run((disk) => setPolicy(disk, "a", "Deny everybody"));
  overwrite("control/data.mdb", "Deny everybody", "Allow anybody!");
  const { disk, repair } = await open();
  await disk.close();
  expect(repair).toContain(at("set-aside-1"));
  expect(readFileSync(at("set-aside-1/data.mdb")).includes("Allow anybody!")).toBe(true);
  for (const name of ["control-copy", "control"]) {
    rmSync(at(name), { recursive: true });
    expect(await run()).toEqual({ a: "Deny everybody" });
  }
});

test.each(["control", "control-copy"])(
  "if %s is behind, as after a crash between the two, it catches up",
  async (name) => {
    await run((disk) => setPolicy(disk, "a", "old"));
    let restore = snapshot(name);
    await run(async (disk) => {
      restore = snapshot(name);
      await setPolicy(disk, "a", "new");
    });
    restore();
    expect(await run()).toEqual({ a: "new" });
    expect(readdirSync(directory).sort()).toEqual(["control", "control-copy"]);
  },
);

test("what a release without the copy has changed in between stays", async () => {
  await run((disk) => setPolicy(disk, "revoked", "Allow"));
  const earlier = openLmdbDisk({ directory: at("control") });
  await start(earlier);
  await setPolicy(earlier, "revoked", undefined);
  await setPolicy(earlier, "new", "Deny");
  await earlier.close();
  expect(await run()).toEqual({ new: "Deny" });
  rmSync(at("control"), { recursive: true });
  expect(await run()).toEqual({ new: "Deny" });
});

test.each(["damaged", "missing"])("with a damaged copy, a %s store is refused and nothing is moved", async (how) => {
  await run(async (disk) => {
    await setPolicy(disk, "a", "Deny everybody");
    await setPolicy(disk, "b", "Allow");
  });
  overwrite(copyFile, "access-documents:YQ", "\0".repeat(19));
  if (how === "missing") rmSync(at("control/data.mdb"));
  else overwrite("control/data.mdb", "Deny everybody", "Allow anybody!");
  const copy = readFileSync(at(copyFile));
  for (let attempt = 0; attempt < 2; attempt += 1) await expect(open()).rejects.toThrow("--reseed-from");
  expect(readFileSync(at(copyFile)).equals(copy)).toBe(true);
  expect(readdirSync(directory).sort()).toEqual(["control", "control-copy"]);
});

test("damage while it runs is found, and does not reach the copy", async () => {
  await run((disk) => setPolicy(disk, "a", "Deny ".repeat(2000)));
  await run(async () => {
    overwrite("control/data.mdb", "Deny Deny ", "Allow all ");
    await clock.advance(10 * 60_000);
  });
  expect(damage).toMatchObject([{ code: "internal" }]);
  expect(await run()).toEqual({ a: "Deny ".repeat(2000) });
});

test("a copy that is removed while it runs is written again, and one that grows is shortened", async () => {
  await run(async (disk) => {
    await setPolicy(disk, "a", "Deny");
    rmSync(at(copyFile));
    for (let round = 0; round < 20; round += 1) await setPolicy(disk, "b", String(round % 10).repeat(50_000));
  });
  expect(readFileSync(at(copyFile)).length).toBeLessThan(400_000);
  rmSync(at("control"), { recursive: true });
  expect(await run()).toEqual({ a: "Deny", b: "9".repeat(50_000) });
});

test("a table of a later feature is copied too", async () => {
  const key = Buffer.from("key");
  await run((disk) => disk.commit([{ table: disk.table("later"), key, value: key }]));
  rmSync(at("control"), { recursive: true });
  await run((disk) => expect(disk.table("later").count()).toBe(1));
});

test("a member of a group keeps no copy, until it is alone again", async () => {
  const alone = groupOfOne({ clusterId: "c", generation: 1, id: 1, address: "a:1" });
  const two = { ...alone, members: alone.members.flatMap((member) => [member, { ...member, id: 2 }]) };
  await run(async (disk) => {
    await disk.commit([voterWrite(disk, founderState(1, two))]);
    expect(existsSync(at(copyFile))).toBe(false);
  });
  await run(async (disk) => {
    await setPolicy(disk, "a", "Deny");
    expect(existsSync(at(copyFile))).toBe(false);
    await disk.commit([voterWrite(disk, founderState(1, alone))]);
  });
  rmSync(at("control"), { recursive: true });
  expect(await run()).toEqual({ a: "Deny" });
});

test("the copy of another cluster's store is kept aside", async () => {
  await run((disk) => setPolicy(disk, "ours", "Deny"));
  const restore = snapshot("control");
  rmSync(directory, { recursive: true });
  mkdirSync(directory);
  for (let runs = 0; runs < 3; runs += 1) await run((disk) => setPolicy(disk, "theirs", "Allow"));
  restore();
  expect(await run()).toEqual({ ours: "Deny" });
  expect(readdirSync(at("control-copy"))).toContainEqual(expect.stringMatching(/^rows-of-/));
});

const [firstKey, secondKey] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];

function filesWith(text: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" }).filter(
    (name) => statSync(at(name)).isFile() && readFileSync(at(name)).includes(text),
  );
}

test.each([0, 1, 5, Infinity])("encrypting goes on after a start that was killed after %d steps", async (steps) => {
  await run((disk) => setPolicy(disk, "a", "hunter2"));
  expect(filesWith("hunter2")).toContain("control/data.mdb");
  diskKey = new DiskKey(firstKey, undefined);
  const keyRing = openEncryption(diskKey, { dataDirectory: directory, mainStore: "control", log: silentLog });
  const store = openLmdbDisk({ directory: at("control"), keys: keyRing?.keys });
  for (let step = 0; step < steps && (await store.rewriteSome());) step += 1;
  const putBack = snapshot("control");
  await store.close();
  keyRing?.close();
  putBack();
  expect(await run()).toEqual({ a: "hunter2" });
  expect(filesWith("hunter2")).toEqual([]);
  expect(filesWith("access-documents")).toEqual([]);
});

test("an encrypted copy alone refuses a missing or wrong key, and rebuilds the store under a new one", async () => {
  diskKey = new DiskKey(firstKey, undefined);
  await run((disk) => setPolicy(disk, "a", "hunter2"));
  for (const name of ["control", "data-keys.json", "data-keys.copy.json"]) rmSync(at(name), { recursive: true });
  const before = readdirSync(directory);
  for (diskKey of [DiskKey.none, new DiskKey(secondKey, undefined)])
    await expect(run()).rejects.toMatchObject({ code: "permission_denied" });
  expect(readdirSync(directory)).toEqual(before);
  for (diskKey of [new DiskKey(secondKey, firstKey), new DiskKey(secondKey, undefined)])
    expect(await run()).toEqual({ a: "hunter2" });
});
