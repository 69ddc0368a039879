/** A process that rebuilds a store in place gets SIGKILL before each of its steps in turn. */
import { spawnSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "@jest/globals";
import { buildOnce, buildTimeoutMs, isInstalled } from "@quorumfs/test-support";
import { smallVolume } from "@quorumfs/test-support/disks";
import { testIf } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import { readDamagedStore } from "../../src/adapters/damaged-store.js";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { rebuildStore } from "../../src/adapters/rebuild-store.js";
import { DataKeys } from "../../src/encryption/data-keys.js";
import { commitIn } from "../../src/lmdb/tree-check.js";

const volume = isInstalled("strace") ? smallVolume({ bytes: 4 * 2 ** 20 }) : undefined;
beforeAll(buildOnce, buildTimeoutMs);
afterAll(() => volume?.remove());

/** Like a DataNode's start: rebuilds the store if it cannot be opened. The process that is killed runs its text. */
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

    const node = [process.execPath, "--input-type=module", "-e", script, join(home, "store"), String(isEncrypted)];
    const rowIn = (name: string): string | undefined => {
      const search = { byCheck: { records: () => false }, byHash: {} };
      using store = readDamagedStore({ directory: join(home, name), keys, search });
      return (fate === "replayed" ? store.table("records") : store.unreplayed("records")).get(Buffer.of(1))?.toString();
    };
    let kills = 0;
    for (const call of ["fdatasync", "/^rename", ...(isSoak ? ["/^unlink", "fsync", "pwrite64"] : [])]) {
      for (let nth = 1; ; nth += 1, kills += 1) {
        rmSync(home, { recursive: true, force: true });
        cpSync(crashed, join(home, "store"), { recursive: true });
        const kill = ["-o/dev/null", `-einject=${call}:signal=KILL:when=${nth}`];
        const { signal } = spawnSync("strace", [...kill, ...node], { cwd: join(import.meta.dirname, "../../dist") });
        const failure = await start({ directory: join(home, "store"), keys }).catch(String);
        expect({ call, nth, failure, rows: readdirSync(home).sort().map(rowIn) }).toEqual({
          call,
          nth,
          failure: undefined,
          rows: fate === "replayed" ? ["journaled"] : ["journaled", undefined],
        });
        if (signal !== "SIGKILL") break;
      }
    }
    expect(kills).toBeGreaterThanOrEqual(3);
  },
  600_000,
);
