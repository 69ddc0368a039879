import { expect, test } from "@jest/globals";
import { type DiskState, type EmptyDiskContext, mayFill } from "../src/disks/empty-disks.js";
import { formatServerCopy, newestCopy, parseServerCopy, type ServerCopy } from "../src/disks/server-copy.js";

const copy = (clusterId: string, generation: number): ServerCopy => ({
  clusterId,
  generation,
  isAlone: true,
  files: {},
});
const empty: DiskState = { path: "/a", exists: true, volume: 1, isMountPoint: false, isUsed: false, copy: undefined };
const mounted = { ...empty, path: "/b", volume: 2, isMountPoint: true, isUsed: true };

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

test.each<[string, Partial<DiskState>, Partial<EmptyDiskContext>, boolean]>([
  ["a swapped disk", { isMountPoint: true }, { usedAs: "mount", areDrives: false }, true],
  ["a disk that is not mounted", {}, { usedAs: "mount" }, false],
  ["a disk with a store", { isMountPoint: true, isUsed: true }, { usedAs: "mount" }, false],
  ["a new drive that is not mounted, beside mounted ones", {}, {}, false],
  ["a new directory beside others", { exists: false }, { disks: [empty] }, true],
  ["a new entry of --disks", { isMountPoint: true }, { areDrives: false }, false],
  ["a directory whose disk is not mounted", { exists: false }, { usedAs: "directory" }, false],
  ["a deleted directory beside others", { exists: false, volume: 2 }, { usedAs: "directory" }, true],
])("whether the server fills %s", (_, disk, context, expected) => {
  expect(mayFill({ ...empty, ...disk }, { disks: [mounted], usedAs: undefined, areDrives: true, ...context })).toBe(
    expected,
  );
});
