/** Writes that need more blocks than another program has left on the volume. */
import { spawnSync } from "node:child_process";
import { rmSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { expect } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { volumeSpace } from "@quorumfs/platform";
import { waitUntil } from "@quorumfs/test-support";
import { smallVolume, testOnVolume } from "@quorumfs/test-support/disks";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";

const range = (length: number) => Array.from({ length }, (_, index) => index);

function storeOnVolume() {
  const volume = smallVolume({ bytes: 32 * 2 ** 20 });
  const [directory, other] = [join(volume.path, "store"), join(volume.path, "other")];
  const events: string[] = [];
  const log = { ...silentLog, warn: (event: string) => void events.push(event) };
  let disk = openLmdbDisk({ directory, log, settleMs: 10 });
  const keyOf = (index: number) => Buffer.from(String(index).padStart(6));
  return {
    directory,
    events,
    count: () => disk.table("rows").count(),
    write: (indexes: readonly number[], value?: Buffer) =>
      disk.commit(indexes.map((index) => ({ table: disk.table("rows"), key: keyOf(index), value }))),
    async restart(settleMs = 10, whileClosed = () => {}) {
      await disk.close();
      whileClosed();
      disk = openLmdbDisk({ directory, log, settleMs });
    },
    leaveFree: (bytes: number) => writeFileSync(other, Buffer.alloc(volumeSpace(directory).freeBytes - bytes)),
    makeRoom: () => rmSync(other),
    [Symbol.asyncDispose]: () => disk.close().finally(() => volume.remove()),
  };
}

testOnVolume("a journal that cannot grow reuses its blocks", async () => {
  await using store = storeOnVolume();
  const journalBytes = () => Math.min(...[0, 1].map((one) => statSync(join(store.directory, `journal-${one}`)).size));
  // This also leaves free pages in the tables.
  while (journalBytes() < 100_000) await store.write(range(100), Buffer.alloc(1000));
  await store.restart(3_600_000);
  await store.write(range(100).slice(2));
  await store.restart(3_600_000);
  store.leaveFree(0);
  for (const _ of range(500)) await store.write([0]);
  store.makeRoom();
  await store.restart();
  expect(store.count()).toBe(1);
});

testOnVolume("a store with holes waits until there is room for the page of each deleted row", async () => {
  await using store = storeOnVolume();
  const write = async (count: number, value?: Buffer) => {
    for (const step of range(count / 500)) {
      const indexes = range(500).map((index) => 500 * step + index);
      await store.write(indexes, value);
      await store.restart();
    }
  };
  await write(12_000, Buffer.alloc(1000));
  await write(4000);
  await waitUntil("it has a ballast", () => statSync(join(store.directory, "ballast")).size > 0);
  await store.restart();
  store.leaveFree(400_000);
  await store.write(range(500).map((index) => 4000 + 16 * index));
  await waitUntil("a checkpoint waits", () => store.events.includes("store.waiting-for-room"));
  store.makeRoom();
  await store.write([4001]);
  await store.restart();
  expect(store.count()).toBe(7499);
});

testOnVolume("a store whose creation ran out of room is created once there is room", async () => {
  await using store = storeOnVolume();
  const creating = store.restart(10, () => {
    for (const name of ["data.mdb", "journal-0", "journal-1"]) rmSync(join(store.directory, name));
    // Enough for the directory's lock, and for one of LMDB's two header pages.
    store.leaveFree(2 * 4096);
  });
  await expect(creating).rejects.toMatchObject({ code: "unavailable" });
  store.makeRoom();
  await store.restart();
  expect(store.count()).toBe(0);
});

// Before 3.5.9, the message of a failed write overran its buffer. Another program can fill the volume after our checks.
testOnVolume("lmdb-js survives writes that find no room", () => {
  const lmdb = createRequire(import.meta.url).resolve("lmdb");
  const script = `
    const tables = require(${JSON.stringify(lmdb)}).open({ path: "store", overlappingSync: false, eventTurnBatching: false });
    (async () => {
      for (let key = 0; key < 10; key += 1) await tables.put(key, Buffer.alloc(120_000));
      await fs.promises.writeFile("other", Buffer.alloc(5_000_000)).catch(() => {});
      const reasons = [];
      for (let round = 0; round < 400; round += 1) {
        const value = Buffer.alloc(round % 2 === 0 ? 100 : 120_000);
        await tables.put(10, value).catch((error) => error.commitError.catch((cause) => reasons.push(cause)));
      }
      console.log(reasons.at(-1).message);
    })();`;
  const volume = smallVolume({ bytes: 4 * 2 ** 20 });
  const { stdout, signal } = spawnSync(process.execPath, ["--eval", script], {
    cwd: volume.path,
    encoding: "utf8",
    timeout: 120_000,
  });
  volume.remove();
  expect({ stdout, signal }).toEqual({ stdout: expect.stringContaining("No space left"), signal: null });
});

testOnVolume("a new store says that its volume is full, wherever the room ends, and opens once there is more", () => {
  // A fault would end the process with a signal.
  const program = `
    import { rmSync, statfsSync, writeFileSync } from "node:fs";
    import { openLmdbDisk } from ${JSON.stringify(new URL("../../dist/adapters/lmdb-disk.js", import.meta.url))};
    const open = async () => openLmdbDisk({ directory: "store" }).close();
    for (let freeBytes = 0; freeBytes <= 96 * 1024; freeBytes += 4096) {
      const { bavail, bsize } = statfsSync(".");
      writeFileSync("other", Buffer.alloc(bavail * bsize - freeBytes));
      await open().catch((error) => console.log(error.message.split(": ").at(-1)));
      rmSync("other");
      await open();
      rmSync("store", { recursive: true });
    }`;
  const volume = smallVolume({ bytes: 8 * 2 ** 20 });
  const options = { cwd: volume.path, encoding: "utf8" } as const;
  const { signal, status, stdout } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], options);
  volume.remove();
  expect({ signal, status }).toEqual({ signal: null, status: 0 });
  expect(new Set(stdout.trim().split("\n"))).toEqual(new Set(["its volume is full; make room on it"]));
});
