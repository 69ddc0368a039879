/** A store, mostly with holes, on a volume that another program has filled. */
import { appendFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { expect } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { waitUntil } from "@quorumfs/test-support";
import { smallVolume, testOnVolume } from "@quorumfs/test-support/disks";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";

const mib = 2 ** 20;
const keyOf = (index: number) => Buffer.from(String(index));

testOnVolume.each([
  { kind: "a plain", keys: undefined },
  { kind: "an encrypted", keys: testKeys() },
])(
  "$kind store takes deletes until it is backlogged, starts again, and catches up once there is room",
  async ({ keys }) => {
    const volume = smallVolume({ bytes: 48 * mib });
    const [directory, other] = [join(volume.path, "store"), join(volume.path, "other")];
    const events: string[] = [];
    const log = { ...silentLog, warn: (event: string) => void events.push(event) };
    const open = () => openLmdbDisk({ directory, keys, log, settleMs: 10 });
    const fillVolume = () => expect(() => appendFileSync(other, Buffer.alloc(48 * mib))).toThrow("ENOSPC");
    const ballastPath = join(directory, keys ? "encrypted" : "", "ballast");
    let disk = open();
    const write = (index: number, value?: Buffer) =>
      disk.commit([{ table: disk.table("rows"), key: keyOf(index), value }]);
    let deleted = 0;
    const deleteUntilBacklogged = async () => {
      fillVolume();
      await write(deleted++);
      await waitUntil("a checkpoint waits", () => events.splice(0).includes("store.waiting-for-room"));
      expect(disk.isBacklogged).toBe(false);
      // One key is enough, since every write counts.
      while (!disk.isBacklogged) await write(0);
    };
    try {
      for (let index = 0; index < 160; index += 1) await write(index, Buffer.alloc(120_000, index));
      while (deleted < 60) await write(deleted++);
      await waitUntil("it has a ballast", () => statSync(ballastPath).size === 1.5 * mib);
      // A new journal has to grow.
      await disk.close();
      for (const name of ["journal-0", "journal-1"]) rmSync(join(directory, name));
      disk = open();

      await deleteUntilBacklogged();
      await disk.close();
      fillVolume();
      disk = open();
      expect(disk.table("rows").count()).toBe(160 - deleted);
      expect(Buffer.alloc(120_000, 159).equals(disk.table("rows").get(keyOf(159)))).toBe(true);

      await deleteUntilBacklogged();
      rmSync(other);
      await waitUntil("it has caught up", () => !disk.isBacklogged);
    } finally {
      await disk.close();
      volume.remove();
    }
  },
  300_000,
);

testOnVolume(
  "a store whose tables cannot grow blames the full volume, although LMDB reports an I/O error",
  async () => {
    const volume = smallVolume({ bytes: 16 * mib });
    const [directory, other] = [join(volume.path, "store"), join(volume.path, "other")];
    let disk = openLmdbDisk({ directory });
    const write = (index: number, bytes: number) =>
      disk.commit([{ table: disk.table("rows"), key: keyOf(index), value: Buffer.alloc(bytes, 1) }]);
    try {
      // The journal gets its blocks now, so that only the tables lack room.
      await write(0, mib);
      await disk.close();
      disk = openLmdbDisk({ directory, settleMs: 10 });
      expect(() => appendFileSync(other, Buffer.alloc(16 * mib))).toThrow("ENOSPC");
      truncateSync(other, statSync(other).size - 128 * 1024);
      await write(1, mib / 2);
      let failure: Error;
      await waitUntil("the checkpoint has failed", () =>
        disk.commit([]).then(
          () => false,
          (error) => (failure = error),
        ),
      );
      expect(failure.message).toContain("the disk refused a write (its volume is full; make room on it)");

      await disk.close();
      rmSync(other);
      disk = openLmdbDisk({ directory });
      expect(disk.table("rows").get(keyOf(1))).toHaveLength(mib / 2);
    } finally {
      await disk.close();
      volume.remove();
    }
  },
);
