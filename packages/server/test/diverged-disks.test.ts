import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { DiskSet } from "../src/disks/adapters/disk-set.js";
import { copyDirectoryName, formatServerCopy } from "../src/disks/server-copy.js";

let temporary: TemporaryDirectory;
const pathOf = (...names: string[]) => join(temporary.path, ...names);

beforeEach(async () => {
  temporary = await temporaryDirectory("quorumfs-");
  mkdirSync(pathOf("data"));
});

afterEach(() => temporary.remove());

/** Rebuilds an empty data directory from disks that have these notes of a mirror. */
function restoreFrom(...notes: string[]): Promise<boolean> {
  const disks = notes.map((mirror, generation) => {
    const disk = pathOf(`disk${generation}`);
    const copy = { clusterId: "c1", generation, isAlone: true, files: { mirror } };
    mkdirSync(join(disk, copyDirectoryName), { recursive: true });
    writeFileSync(join(disk, copyDirectoryName, "files"), formatServerCopy(copy), { mode: 0o600 });
    return disk;
  });
  return new DiskSet({ dataDirectory: pathOf("data"), disks }, new VirtualClock()).restore();
}

test("two disks that have each served without the other are refused", async () => {
  await expect(restoreFrom("replaced 1\nreplaced 2\n", "replaced 1\nreplaced 3\n")).rejects.toMatchObject({
    code: "invalid_argument",
    message: expect.stringContaining("have each served without the other"),
  });
  expect(readdirSync(pathOf("data"))).toEqual([]);
});

test("a disk that has only missed a recovery is not refused", async () => {
  expect(await restoreFrom("replaced 1\n", "replaced 1\nreplaced 3\n")).toBe(true);
});
