import { expect, test } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { DiskSpace } from "../../../src/store/chunks/disk-space.js";

const gib = 2 ** 30;

/** A drive of 1,000 GiB, whose reserve is 50 GiB. */
function driveWith({ chunkGib, otherGib = 0, sharedGib = 0, retiredGib = 0 }): DiskSpace {
  const space = () => ({ totalBytes: 1000 * gib, freeBytes: (1000 - chunkGib + sharedGib - otherGib) * gib });
  return new DiskSpace({
    files: { space },
    disk: { space },
    clock: new VirtualClock(),
    fullBelow: 0.05,
    sharedBytes: () => sharedGib * gib,
    storedBytes: () => chunkGib * gib,
    nodesOnVolume: () => 1,
    expectsKeep: () => false,
    reaper: () => ({ freeable: { bytes: retiredGib * gib, inodes: 0 }, hurry() {} }),
  });
}

const admits = (drive: DiskSpace, purpose) => drive.tryReserve({ purpose, bytes: 2 ** 22 }) !== undefined;

test("what filled a drive fits on a new one whose rows and logs take 4 GiB more, and the reserve stays", () => {
  expect(driveWith({ chunkGib: 945 }).isFull).toBe(false);
  const full = driveWith({ chunkGib: 945.3 });
  expect([full.isFull, admits(full, "new"), full.shortfall.bytes > 0]).toEqual([true, false, true]);
  expect(full.reserveFraction).toBeCloseTo(1 - 0.9453, 4);
  expect(admits(driveWith({ chunkGib: 945.3, otherGib: 4 }), "owed")).toBe(true);
  expect(admits(driveWith({ chunkGib: 945.3, otherGib: 4.7 }), "owed")).toBe(false);
});

test("a write counts on retired chunks only as far as the room for copies is empty", () => {
  expect(admits(driveWith({ chunkGib: 950, sharedGib: 10, retiredGib: 10 }), "new")).toBe(true);
  expect(admits(driveWith({ chunkGib: 950, sharedGib: 10, retiredGib: 1 }), "new")).toBe(false);
  expect(admits(driveWith({ chunkGib: 950, sharedGib: 1, retiredGib: 10 }), "new")).toBe(false);
});

test("an overbooked drive still has its reserve, until the bytes are really written", () => {
  expect(driveWith({ chunkGib: 2000, sharedGib: 1500 }).isReserveInUse).toBe(false);
  expect(driveWith({ chunkGib: 2000, sharedGib: 1049 }).isReserveInUse).toBe(true);
});
