import { describe, expect, test } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { waitForDiskFailure } from "../../src/machine/adapters/own-disk.js";
import { type DiskFacts, Disks, parseDisks, type RosterEntry, rosterFor } from "../../src/machine/disks.js";

describe("the --disks list", () => {
  const elsewhere = { "--data-dir": "/var/lib/quorumfs" };

  test("ignores spaces and trailing slashes", () => {
    expect(parseDisks("/mnt/a/, /mnt/ab", elsewhere)).toEqual(["/mnt/a", "/mnt/ab"]);
  });

  test.each([
    ["/mnt/a,", "separated by commas"],
    ["/mnt/a,/mnt/b/../a", "lists /mnt/a twice"],
    ["/mnt/a/b,/mnt/a", "/mnt/a/b, which is inside /mnt/a"],
    ["/var/lib", "--data-dir is on the disk /var/lib"],
  ])("%s is refused", (text, message) => {
    expect(() => parseDisks(text, elsewhere)).toThrow(message);
  });

  test("paths keep their numbers when others are reordered, removed or added", () => {
    const before = rosterFor(["/a", "/b", "/c"], []);
    const after = rosterFor(["/d", "/c", "/e", "/a"], before);
    expect(after.map(({ number, path }) => `${number}${path}`)).toEqual(["1/a", "2/d", "3/c", "4/e"]);
  });
});

describe("which disks may start", () => {
  const used = { volume: "1", inode: "2", isMountPoint: true, hasStore: true, hasJoinFile: false };
  const empty = { ...used, volume: "2", hasStore: false };

  /** Requests admission for the disk /b, next to a healthy /a. */
  function admit(usedAs: RosterEntry["usedAs"], facts: DiskFacts) {
    const disks = new Disks(
      [
        { path: "/a", number: 1 },
        { path: "/b", number: 2, usedAs },
      ],
      new VirtualClock(),
    );
    return Promise.all([disks.admit(2, facts), disks.admit(1, used)]).then(([siblings]) => siblings);
  }

  test.each([
    ["a new mount point", undefined, empty],
    ["a store at a new path", undefined, { ...empty, hasStore: true, isMountPoint: false }],
    ["an ordinary directory with a join file", undefined, { ...empty, isMountPoint: false, hasJoinFile: true }],
    ["an empty replacement disk with a join file", "mount", { ...empty, hasJoinFile: true }],
  ] as const)("%s starts", async (_what, usedAs, facts) => {
    expect(await admit(usedAs, facts)).toEqual({ count: 2, onVolume: 1 });
  });

  test.each([
    ["is not a mount point", undefined, { ...empty, isMountPoint: false }],
    ["is not mounted", "mount", { ...empty, isMountPoint: false }],
    ["is not mounted", "mount", { ...empty, isMountPoint: false, hasJoinFile: true }],
    ["had a store and has none now", "mount", empty],
    ["is the same directory as /a", undefined, used],
    ["is on the same volume as /a", undefined, { ...empty, volume: "1", inode: "3" }],
    ["cannot write to /b: EROFS", "mount", { ...empty, hasStore: true, writeFailure: "EROFS" }],
  ] as const)("a disk is refused: %s", async (message, usedAs, facts) => {
    await expect(admit(usedAs, facts)).rejects.toThrow(message);
  });

  test("if one disk hangs, the others start after a few seconds and do not count it", async () => {
    const clock = new VirtualClock();
    const admitted = new Disks(rosterFor(["/a", "/b"], []), clock).admit(1, used);
    await clock.advance(5000);
    expect(await admitted).toEqual({ count: 1, onVolume: 1 });
  });

  test("an empty mount point needs a join file only if it has had a store before", async () => {
    const disks = new Disks(rosterFor(["/a"], []), new VirtualClock());
    await disks.admit(1, empty);
    await disks.admit(1, empty);
    expect([disks.markServing(1), disks.markServing(1)]).toEqual([true, false]);
    await expect(disks.admit(1, empty)).rejects.toThrow("had a store");
  });
});

test.each([
  ["fails", () => Promise.resolve("EIO"), "EIO"],
  ["hangs", () => new Promise<undefined>(() => undefined), "it has not answered for 60 s"],
])("a disk that %s is noticed while its node runs", async (_what, broken, reason) => {
  const clock = new VirtualClock();
  let probe: () => Promise<string | undefined> = () => Promise.resolve(undefined);
  let noticed: string | undefined;
  void waitForDiskFailure(() => probe(), clock).then((found) => (noticed = found));
  await clock.advance(120_000);
  expect(noticed).toBeUndefined();
  probe = broken;
  await clock.advance(70_000);
  expect(noticed).toBe(reason);
});
