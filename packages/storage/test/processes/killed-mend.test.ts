/** A process that mends a store gets SIGKILL before each of its steps in turn. */
import { spawnSync } from "node:child_process";
import { cpSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { buildOnce, buildTimeoutMs } from "@quorumfs/test-support";
import { testWith } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import { readDamagedStore } from "../../src/adapters/damaged-store.js";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { checkedAtStartBytesMax } from "../../src/adapters/lmdb-page-file.js";
import { mendStore } from "../../src/adapters/mend-store.js";
import { DataKeys } from "../../src/encryption/data-keys.js";
import { mendNotesIn } from "../../src/mend/mend-notes.js";
import { isInRange } from "../../src/salvage/salvaged-table.js";
import { rowKeyOf } from "../../src/tree/tree-root.js";

beforeAll(buildOnce, buildTimeoutMs);

const script = `
  import { mendStore } from "./adapters/mend-store.js";
  import { DataKeys } from "./encryption/data-keys.js";
  const [, directory, isEncrypted] = process.argv;
  const keys = isEncrypted === "true" ? new DataKeys([{ number: 1, bytes: Buffer.alloc(32, 1) }]) : undefined;
  if (!(await mendStore({ directory, keys, rowChecks: {}, mayLose: () => true, log: console }))) process.exit(1);`;

const names = Array.from({ length: 300 }, (_, index) => Buffer.from(String(1000 + index)));

// Only strace can kill a process at an exact system call.
testWith("strace").each(isSoak ? [false, true] : [false])(
  "no kill makes a lost row look absent, or loses another (encrypted: %s)",
  async (isEncrypted) => {
    const root = await temporaryDirectory("quorumfs-");
    const [sound, directory] = [join(root.path, "sound"), join(root.path, "store")];
    const path = join(directory, isEncrypted ? "encrypted" : "", "data.mdb");
    const keys = isEncrypted ? new DataKeys([{ number: 1, bytes: Buffer.alloc(32, 1) }]) : undefined;
    const first = openLmdbDisk({ directory: sound, keys });
    await first.commit(names.map((key) => ({ table: first.table("records"), key, value: Buffer.alloc(500) })));
    await first.close();
    using store = readDamagedStore({ directory: sound, keys });
    const { leaf } = [...store.table("records").rows()][150].place;
    const page = keys
      ? [...store.file.encryptedRows.rows()].find(({ key }) => key.equals(rowKeyOf(leaf))).place.value
      : leaf;

    const read = async () => {
      const disk = openLmdbDisk({ directory, keys });
      try {
        const lost = mendNotesIn(disk).flatMap((note) => note.lost);
        const absent = names.filter((key) => !disk.table("records").get(key));
        return {
          isFew: absent.length <= 16,
          unnoted: absent.filter((key) => !lost.some((one) => isInRange(key, one))),
        };
      } finally {
        await disk.close();
      }
    };
    const node = [process.execPath, "--input-type=module", "-e", script, directory, String(isEncrypted)];
    let kills = 0;
    for (const call of ["fdatasync", ...(isSoak ? ["pwrite64"] : [])]) {
      for (let nth = 1; ; nth += 1, kills += 1) {
        rmSync(directory, { recursive: true, force: true });
        cpSync(sound, directory, { recursive: true });
        writeFileSync(path, readFileSync(path).fill(0, page * 4096, (page + 1) * 4096));
        truncateSync(path, checkedAtStartBytesMax + 4096);
        await expect(read()).rejects.toMatchObject({ code: "corrupt" });
        const kill = ["-o/dev/null", `-einject=${call}:signal=KILL:when=${nth}`];
        const { signal, status } = spawnSync("strace", [...kill, ...node], {
          cwd: join(import.meta.dirname, "../../dist"),
        });
        await read().catch(() => mendStore({ directory, keys, rowChecks: {}, mayLose: () => true, log: silentLog }));
        // This makes the start check all trees.
        writeFileSync(`${path}.damaged`, "");
        expect({ call, nth, ...(await read()) }).toEqual({ call, nth, isFew: true, unnoted: [] });
        if (status === 0) break;
        expect(signal).toBe("SIGKILL");
      }
    }
    expect(kills).toBeGreaterThanOrEqual(4);
    await root.remove();
  },
  900_000,
);
