/** Without the measures that this tests, its process dies of SIGBUS. */
import { execFileSync } from "node:child_process";
import { appendFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect } from "@jest/globals";
import { lockDirectory, volumeSpace } from "@quorumfs/platform";
import { waitUpTo } from "@quorumfs/test-support";
import { smallVolume } from "@quorumfs/test-support/disks";
import { testIf } from "@quorumfs/test-support/needs";
import { LmdbTables } from "../../src/adapters/lmdb-tables.js";

const volume = smallVolume({ bytes: 128 * 2 ** 20, type: "btrfs" });
const root = volume?.path ?? "";
afterAll(() => volume?.remove());

const sync = () => execFileSync("sync", ["-f", root]);

/** Each commit of the file system may free a few more blocks. */
function fillVolume(): void {
  for (const bytes of [2 ** 20, 4096, 4096, 4096]) {
    expect(() => {
      for (;;) appendFileSync(join(root, "other"), Buffer.alloc(bytes));
    }).toThrow("ENOSPC");
    sync();
  }
}

testIf(volume !== undefined, "mkfs.btrfs, and the right to mount a loop device")(
  "on a full btrfs, a store opens and reads, and refuses writes until there is room",
  async () => {
    const directory = join(root, "store");
    const key = Buffer.from("key");
    let tables = new LmdbTables(directory);
    const write = (value: string) => tables.apply([{ table: "rows", key, value: Buffer.from(value) }]);
    const read = () => String(Buffer.from(tables.table("rows").get(key) ?? []));
    try {
      await write("old");
      expect(() => lockDirectory(directory)).toThrow("is in use");
      fillVolume();
      await tables.close();
      tables = new LmdbTables(directory);
      await expect(write("new")).rejects.toMatchObject({ code: "resource_exhausted" });
      expect(read()).toBe("old");

      rmSync(join(root, "other"));
      sync();
      await waitUpTo(120_000)("there is room", () => volumeSpace(root).freeBytes > 2 ** 20);
      await write("new");
      expect(read()).toBe("new");
    } finally {
      await tables.close();
    }
  },
  300_000,
);
