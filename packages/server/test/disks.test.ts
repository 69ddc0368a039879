import { existsSync } from "node:fs";
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { noop, silentLog } from "@quorumfs/core";
import { privateFile, systemClock, systemRandom } from "@quorumfs/platform";
import { openStore } from "@quorumfs/supernode/process";
import { ControlStore } from "@quorumfs/test-support/supernode-internals";
import { DiskSet } from "../src/disks/adapters/disk-set.js";
import { type DiskState, type EmptyDiskContext, mayFill } from "../src/disks/empty-disks.js";
import { formatServerCopy, newestCopy, parseServerCopy, type ServerCopy } from "../src/disks/server-copy.js";

const copy = (clusterId: string, generation: number): ServerCopy => ({
  clusterId,
  generation,
  isAlone: true,
  files: {},
});
const empty: DiskState = {
  path: "/a",
  exists: true,
  volume: 1,
  isMountPoint: false,
  innerPath: "/mnt/a",
  isUsed: false,
  copy: undefined,
};
const mounted = { ...empty, path: "/b", volume: 2, innerPath: "/", isMountPoint: true, isUsed: true };

test("a damaged copy is not used", () => {
  const text = formatServerCopy(copy("a", 1));
  expect(parseServerCopy(text)).toEqual(copy("a", 1));
  for (const damaged of ["", text.slice(0, -1), text.replace(":1", ":2")])
    expect(parseServerCopy(damaged)).toBeUndefined();
});

test("the newest copy counts, but a disk of another cluster does not take over", () => {
  expect(newestCopy([copy("a", 1), copy("b", 9), copy("a", 2)], "b")).toEqual(copy("a", 2));
  expect(newestCopy([copy("a", 1), copy("b", 9)], "a")).toEqual(copy("a", 1));
  expect(newestCopy([copy("a", 1), copy("b", 9)], "")).toBe("tie");
});

test("a disk from a peer does not give this machine the peer's name", () => {
  const of = (machine: string, generation: number) => ({
    ...copy("a", generation),
    files: { "datanode/machine": machine },
  });
  expect(newestCopy([of("own", 1), of("peer", 9), of("own", 2)], "a")).toEqual(of("own", 2));
  expect(newestCopy([copy("a", 1), copy("a", 1), of("own", 2)], "a")).toEqual(of("own", 2));
});

test.each<[string, Partial<DiskState>, Partial<EmptyDiskContext>, boolean]>([
  ["a swapped disk", { isMountPoint: true, innerPath: "/" }, { usedAs: "mount", areDrives: false }, true],
  ["a disk that is not mounted", {}, { usedAs: "mount" }, false],
  ["a container's disk that its host lacks", { isMountPoint: true }, { usedAs: "mount" }, false],
  ["a disk with a store", { isMountPoint: true, isUsed: true }, { usedAs: "mount" }, false],
  ["a new drive that is not mounted, beside mounted ones", {}, {}, false],
  ["a new directory beside others", { exists: false }, { disks: [empty] }, true],
  ["a new entry of --disks", { isMountPoint: true, innerPath: "/" }, { areDrives: false }, false],
  ["a directory whose disk is not mounted", { exists: false }, { usedAs: "directory" }, false],
  ["a directory that a swapped disk lacks", { exists: false, innerPath: "/" }, { usedAs: "directory" }, true],
  ["a deleted directory beside others", { exists: false, volume: 2 }, { usedAs: "directory" }, true],
])("whether the server fills %s", (_, disk, context, expected) => {
  expect(mayFill({ ...empty, ...disk }, { disks: [mounted], usedAs: undefined, areDrives: true, ...context })).toBe(
    expected,
  );
});

test("a working directory gets back the files that it lacks, but not an authority that was moved away", async () => {
  const root = await mkdtemp(join(tmpdir(), "quorumfs-"));
  const [dataDirectory = "", ...disks] = ["work", "a", "b"].map((name) => join(root, name));
  const key = "supernode/authority/private-key.pem";
  const text = formatServerCopy({ ...copy("a", 1), files: { "cluster-id": "a\n", secret: "s\n", [key]: "stolen\n" } });
  const restore = () => new DiskSet({ dataDirectory, disks, hasWorkingDirectory: true }, systemClock()).restore();
  try {
    for (const directory of [dataDirectory, ...disks]) await privateFile(join(directory, "_server/files")).write(text);
    for (const name of ["cluster-id", "supernode/control/data.mdb"])
      await privateFile(join(dataDirectory, name)).write("a\n");
    await restore();
    expect(["secret", key].filter((name) => existsSync(join(dataDirectory, name)))).toEqual(["secret"]);
  } finally {
    await rm(root, { recursive: true, force: true });
  }
});

test.each([
  ["is dropped if all drives were restored", ["a", "b"], false],
  ["stays if only one drive is old", ["a"], true],
  ["stays if no drive is old", [], true],
])("a working directory %s", async (_, restored, stays) => {
  const root = await mkdtemp(join(tmpdir(), "quorumfs-"));
  const [dataDirectory = "", ...disks] = ["work", "a", "b"].map((name) => join(root, name));
  const files = { "cluster-id": "a\n", "supernode/authority/private-key.pem": "key\n" };
  const directories = disks.map((disk) => join(disk, "_server"));
  const runSuperNode = async () => {
    const options = { clock: systemClock(), log: silentLog, onDamage: noop, disks: { directories, clusterId: "" } };
    const { disk } = await openStore({ ...options, dataDirectory: join(dataDirectory, "supernode") });
    await ControlStore.open({ disk, random: systemRandom(), replicas: 2 });
    await disk.close();
  };
  try {
    for (const [name, text] of Object.entries(files)) await privateFile(join(dataDirectory, name)).write(text);
    for (const directory of [dataDirectory, ...disks])
      await privateFile(join(directory, "_server/files")).write(formatServerCopy({ ...copy("a", 1), files }));
    await runSuperNode();
    await mkdir(join(root, "backup"));
    for (const name of restored) await cp(join(root, name), join(root, "backup", name), { recursive: true });
    await runSuperNode();
    await cp(join(root, "backup"), root, { recursive: true });
    await new DiskSet({ dataDirectory, disks, hasWorkingDirectory: true }, systemClock()).restore();
    const has = (name: string) => existsSync(join(dataDirectory, name));
    expect(["supernode/control/data.mdb", "supernode/control-copy/rows"].map(has)).toEqual([stays, stays]);
    expect(Object.keys(files).every(has)).toBe(true);
  } finally {
    await rm(root, { recursive: true, force: true });
  }
});
