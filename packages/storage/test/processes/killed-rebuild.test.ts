/** What a SIGKILL would leave after each step of a process that rebuilds a store in place. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { buildOnce, buildTimeoutMs, isInstalled } from "@quorumfs/test-support";
import { smallVolume } from "@quorumfs/test-support/disks";
import { testIf } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import { readDamagedStore } from "../../src/adapters/damaged-store.js";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { rebuildStore } from "../../src/adapters/rebuild-store.js";
import { DataKeys } from "../../src/encryption/data-keys.js";
import { commitIn } from "../../src/lmdb/tree-check.js";
import { crashStates } from "./crash-states.js";

const volume = isInstalled("strace") ? smallVolume({ bytes: 4 * 2 ** 20 }) : undefined;
beforeAll(buildOnce, buildTimeoutMs);
afterAll(() => volume?.remove());

/** Like a DataNode's start: rebuilds the store if it cannot be opened. The process that is traced runs its text. */
async function start(options: { directory: string; keys: DataKeys | undefined }): Promise<void> {
  try {
    const disk = openLmdbDisk(options);
    await disk.commit([{ table: disk.table("starts"), key: Buffer.of(1), value: Buffer.of(1) }]);
    await disk.close();
  } catch (error) {
    if (error.code !== "corrupt") throw error;
    const { original } = await rebuildStore(options, (damaged) => ({
      writes: [...damaged.table("records").rows()].map((row) => ({ table: "records", ...row })),
      areCommitsLost: damaged.areCommitsLost,
    }));
    if (original) throw new Error("the store was copied", { cause: error });
  }
}

const script = `
  import { openLmdbDisk } from "./adapters/lmdb-disk.js";
  import { rebuildStore } from "./adapters/rebuild-store.js";
  import { DataKeys } from "./encryption/data-keys.js";
  const [, directory, isEncrypted] = process.argv;
  const keys = isEncrypted === "true" ? new DataKeys([{ number: 1, bytes: Buffer.alloc(32, 1) }]) : undefined;
  await (${String(start)})({ directory, keys });`;

const cases = [
  { fate: "replayed", isEncrypted: true },
  ...(isSoak ? ["set aside", "replayed"].map((fate) => ({ fate, isEncrypted: false })) : []),
];

// A rebuild is in place only on a volume without room.
testIf(volume !== undefined, "strace, and the right to mount a tmpfs").each(cases)(
  "no kill loses the writes in a journal that is to be $fate (encrypted: $isEncrypted)",
  async ({ fate, isEncrypted }) => {
    const [sound, crashed, home] = ["sound", "crashed", "home"].map((name) => join(volume.path, name));
    for (const path of [sound, crashed]) rmSync(path, { recursive: true, force: true });
    const keys = isEncrypted ? new DataKeys([{ number: 1, bytes: Buffer.alloc(32, 1) }]) : undefined;
    const disk = openLmdbDisk({ directory: sound, keys, settleMs: 3_600_000 });
    await disk.commit([{ table: disk.table("records"), key: Buffer.of(1), value: Buffer.from("journaled") }]);
    cpSync(sound, crashed, { recursive: true });
    await disk.close();
    const path = join(crashed, isEncrypted ? "encrypted" : "", "data.mdb");
    const bytes = readFileSync(path);
    for (const { main } of [0, 4096].map((at) => commitIn(bytes.subarray(at))))
      bytes.fill(0, main.root * 4096, (main.root + 1) * 4096);
    writeFileSync(path, fate === "replayed" ? bytes : bytes.fill(0));

    const rowIn = (name: string): string | undefined => {
      const search = { byCheck: { records: () => false }, byHash: {} };
      using store = readDamagedStore({ directory: join(home, name), keys, search });
      return (fate === "replayed" ? store.table("records") : store.unreplayed("records")).get(Buffer.of(1))?.toString();
    };
    const directory = join(home, "store");
    rmSync(home, { recursive: true, force: true });
    cpSync(crashed, directory, { recursive: true });
    const copies = await temporaryDirectory("quorumfs-");
    const calls = ["fdatasync", "fsync", "/^rename", ...(isSoak ? ["/^unlink", "pwrite64"] : [])];
    const args = [directory, String(isEncrypted)];
    const crashes = await crashStates({ script, args, calls, directory: home, into: copies.path });
    expect(crashes.length).toBeGreaterThanOrEqual(3);
    const finished = join(copies.path, "finished");
    cpSync(home, finished, { recursive: true });
    for (const state of [...crashes, finished]) {
      rmSync(home, { recursive: true });
      cpSync(state, home, { recursive: true });
      const failure = await start({ directory, keys }).catch(String);
      expect({ state, failure, rows: readdirSync(home).sort().map(rowIn) }).toEqual({
        state,
        failure: undefined,
        rows: fate === "replayed" ? ["journaled"] : ["journaled", undefined],
      });
    }
    await copies.remove();
  },
  600_000,
);
