/** What a SIGKILL would leave after each step of a process that mends a store. */
import { cpSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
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
import { crashStates } from "./crash-states.js";

beforeAll(buildOnce, buildTimeoutMs);

const script = `
  import { mendStore } from "./adapters/mend-store.js";
  import { DataKeys } from "./encryption/data-keys.js";
  const [, directory, isEncrypted] = process.argv;
  const keys = isEncrypted === "true" ? new DataKeys([{ number: 1, bytes: Buffer.alloc(32, 1) }]) : undefined;
  if (!(await mendStore({ directory, keys, rowChecks: {}, mayLose: () => true, log: console }))) process.exit(1);`;

const names = Array.from({ length: 300 }, (_, index) => Buffer.from(String(1000 + index)));

// Only strace can stop a process at an exact system call.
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
    const { leaf } = [...store.table("records").rows()][150].location;
    const page = keys
      ? [...store.file.encryptedRows.rows()].find(({ key }) => key.equals(rowKeyOf(leaf))).location.value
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
    cpSync(sound, directory, { recursive: true });
    writeFileSync(path, readFileSync(path).fill(0, page * 4096, (page + 1) * 4096));
    truncateSync(path, checkedAtStartBytesMax + 4096);
    await expect(read()).rejects.toMatchObject({ code: "corrupt" });
    const calls = ["fdatasync", ...(isSoak ? ["pwrite64"] : [])];
    const args = [directory, String(isEncrypted)];
    const crashes = await crashStates({ script, args, calls, directory, into: root.path });
    expect(crashes.length).toBeGreaterThanOrEqual(4);
    const finished = join(root.path, "finished");
    renameSync(directory, finished);
    for (const state of [...crashes, finished]) {
      renameSync(state, directory);
      await read().catch(() => mendStore({ directory, keys, rowChecks: {}, mayLose: () => true, log: silentLog }));
      // This makes the start check all trees.
      writeFileSync(`${path}.damaged`, "");
      expect({ state, ...(await read()) }).toEqual({ state, isFew: true, unnoted: [] });
      rmSync(directory, { recursive: true });
    }
    await root.remove();
  },
  900_000,
);
