/** Stories for PROTOCOL.md, "Sharing saves time, not room", with the default timers. */
import assert from "node:assert/strict";
import { MoveBudget } from "@quorumfs/core";
import { play } from "../recovery/disaster.js";

const mib = 2 ** 20;
const diskBytes = 24 * mib;
const contentOf = (mark: number, bytes = mib) => Buffer.alloc(bytes, mark);

/** @returns false if the disks are full */
const isAccepted = (writing) =>
  writing.then(
    () => true,
    (error) => {
      if (!error.details?.storageFull) throw error;
      return false;
    },
  );

function story(tell, { nodes = 3, dataNode = {} } = {}) {
  return (seed = 1) =>
    play({ seed, nodes, replicas: nodes, dataNode }, async (it) => {
      const volumes = it.cluster.dataNodes.map(({ volume }) => volume);
      const resize = async (totalBytes: number, some = volumes) => {
        for (const volume of some) volume.totalBytes = totalBytes;
        await it.world.sleep(2000);
      };
      await it.fs.buckets.create("box");
      await resize(diskBytes);
      await tell(
        Object.assign(it, {
          volumes,
          resize,
          load: async (node = 1) => (await it.fs.nodes()).find(({ id }) => id === node).load,
          /** Makes `box/0` and its copies. @returns how many names were accepted */
          async copies(namesMax: number): Promise<number> {
            await it.fs.put("box/0", contentOf(1));
            await it.world.sleep(500);
            let names = 1;
            while (names < namesMax && (await isAccepted(it.fs.copy("box/0", `box/${names}`)))) names += 1;
            await it.world.sleep(2000);
            return names;
          },
          async replaceDrive(node: number): Promise<void> {
            await it.kill(node);
            it.node(node).volume.lose();
            await it.node(node).start();
            await it.fs.layout.replace(node, it.node(node).latest.nodeId, { lost: true });
          },
          async scrub(): Promise<void> {
            await it.fs.scrub.start({ restart: true });
            await it.world.sleep(30_000);
          },
        }),
      );
    });
}

function assertKeepsReserve({ volumes }): void {
  for (const volume of volumes) assert(volume.usedBytes() <= 0.95 * volume.totalBytes, "the reserve is in use");
}

/** Fills `box/a/`. @returns moves all its files at once, as `mv -r` does */
async function folderOf({ fs, world }, { files, bytes }) {
  const names = Array.from({ length: files }, (_, at) => at);
  for (const name of names) await fs.put(`box/a/${name}`, contentOf(name, bytes));
  await world.sleep(2000);
  return (from: string, to: string) => {
    const budget = new MoveBudget((options) => fs.status(options));
    const move = async (name: number) => {
      await fs.copy(`box/${from}/${name}`, `box/${to}/${name}`);
      await fs.delete(`box/${from}/${name}`);
    };
    return Promise.all(names.map((name) => budget.run(bytes, () => move(name))));
  };
}

async function assertOwedForRoom(it, node: number): Promise<void> {
  const { sync } = await it.load(node);
  assert.notEqual(sync.state, "in_sync");
  assert.match(sync.obstacle ?? "", /lacks room/);
}

/** Whatever was accepted still fits after any one drive is replaced by one of the same size, and gets in sync. */
export const fitsAfterReplacement = story(async (it) => {
  const { fs, world } = it;
  const random = world.random.fork();
  const files = new Map<string, Buffer>();
  const write = async (name: string, source: string | undefined): Promise<boolean> => {
    const content = files.get(source) ?? contentOf(random.below(256), 140_000 + random.below(2 * mib));
    if (!(await isAccepted(source ? fs.copy(source, name) : fs.put(name, content)))) return false;
    files.set(name, content);
    return true;
  };
  const away = random.chance(0.5) ? 1 + random.below(3) : undefined;
  for (let step = 0, refusals = 0; refusals < 3; step += 1) {
    assert(step < 200, "the disks never get full");
    if (away && step === 4) await it.kill(away);
    const other = files.size > 0 ? random.pick([...files.keys()]) : undefined;
    const kind = other ? random.weighted({ put: 1, copy: 6, move: 2, delete: 1 }) : "put";
    if (kind !== "delete" && !(await write(`box/${step}`, kind === "put" ? undefined : other))) refusals += 1;
    else if (kind === "delete" || kind === "move") {
      await fs.delete(other);
      files.delete(other);
    }
    await world.sleep(200);
  }
  const namedBytes = files.values().reduce((sum, { length }) => sum + length, 0);
  assert(Math.min(...it.volumes.filter((_, at) => at + 1 !== away).map((one) => one.usedBytes())) < namedBytes);
  if (away) await it.restart(away);
  await it.untilInSync();
  if (random.chance(0.5)) {
    random.pick(it.volumes).flipFile();
    await it.scrub();
    await it.untilInSync();
  }
  await it.replaceDrive(1 + random.below(3));
  await it.untilInSync();
  assertKeepsReserve(it);
  for (const [name, content] of files) assert(content.equals((await fs.get(name)).content), `${name} has changed`);
});

export const stories = {
  "whatever was accepted fits after a drive is replaced by one of the same size": fitsAfterReplacement,

  "copies are refused when they would not fit at their full size": story(async (it) => {
    assert.equal(await it.copies(40), 19);
    assert(it.volumes.every((volume) => volume.usedBytes() < 1.1 * mib));
    assert((await it.load()).diskFreeBytes < 4.1 * mib, "the room for copies is reported as free");
  }),

  "DataNodes that share a volume leave room for each other's copies": story(
    async (it) => assert.equal(await it.copies(40), 10),
    { nodes: 1, dataNode: { processesOnVolume: 2 } },
  ),

  "DataNodes that were started separately learn of each other": story(async (it) => {
    it.cluster.volumeId = "shared";
    for (const node of [1, 2, 3]) {
      await it.kill(node);
      await it.restart(node);
    }
    await it.untilInSync();
    await it.copies(3);
    for (const node of [1, 2, 3]) assert.equal(Math.round(((await it.load(node)).diskUsedBytes * 3) / mib), 8);
  }),

  "a new drive gets the last chunks, although it is too full for new ones": story(async (it) => {
    await it.copies(20);
    await it.resize(21 * mib, [it.volumes[2]]);
    await it.replaceDrive(3);
    await it.world.sleep(60_000);
    assert.equal(it.volumes[2].files.size, 19);
    await it.untilInSync();
  }),

  "an overbooked store serves reads and deletes, and says how much must be freed": story(
    async (it) => {
      await it.resize(10 * diskBytes);
      await it.copies(30);
      await it.kill(1);
      await it.resize(diskBytes);
      await it.restart(1);
      await it.untilInSync();
      const { overbookedBytes = 0 } = await it.load();
      assert.equal(Math.ceil(overbookedBytes / mib), 12);
      for (const content of [contentOf(2), "small"])
        await assert.rejects(it.fs.put("box/new", content), { message: /free 11\.\d MiB on it/ });
      assert(contentOf(1).equals((await it.fs.get("box/29")).content));
      for (let name = 0; name < 12; name += 1) await it.fs.delete(`box/${name}`);
      await it.world.sleep(10_000);
      await it.fs.put("box/new", contentOf(2));
    },
    { nodes: 1 },
  ),

  "a directory that was copied without its links counts each byte once": story(
    async (it) => {
      await it.copies(12);
      await it.kill(1);
      it.volumes[0].separateFiles();
      await it.restart(1);
      await it.untilInSync();
      assert(await isAccepted(it.fs.put("box/new", contentOf(2))), "the copies count twice");
    },
    { nodes: 1 },
  ),

  "the repair of an overbooked disk stops at the reserve, and goes on when there is room": story(async (it) => {
    await it.resize(10 * diskBytes);
    await it.copies(12);
    await it.resize(8 * mib, [it.volumes[0]]);
    it.volumes[0].flipFile();
    await it.scrub();
    assertKeepsReserve(it);
    assert(it.volumes[0].usedBytes() > 6 * mib, "the room for copies was not used");
    await assertOwedForRoom(it, 1);
    await it.resize(diskBytes);
    await it.untilInSync();
  }),

  "a full disk repairs a chunk that has its own bytes, and gets no fuller": story(async (it) => {
    await it.copies(1);
    await it.resize(2.05 * mib, [it.volumes[0]]);
    it.volumes[0].flipFile();
    const deletions = [];
    it.volumes[0].onDestroyed = ({ how }) => deletions.push(how);
    await it.scrub();
    assert.deepEqual(deletions, ["removed"]);
  }),

  "a scheme that needs more space stops at the reserve": story(
    async (it) => {
      await it.fs.buckets.setStore("box", { scheme: "2+1", afterMs: 0 });
      for (let name = 0; name < 8; name += 1) await it.fs.put(`box/${name}`, contentOf(name));
      await it.world.sleep(10_000);
      await it.resize(8.4 * mib);
      await it.fs.buckets.setStore("box", { scheme: "1+2", afterMs: 0 });
      await it.world.sleep(30_000);
      for (const volume of it.volumes) assert(volume.usedBytes() <= 4.3 * mib, "the reserve is in use");
    },
    { dataNode: { fullBelow: 0.49 } },
  ),

  "a folder is moved on a disk that is 80 % full, without waiting for the sources to be freed": story(
    async (it) => {
      await it.resize(81 * mib);
      const moveFolder = await folderOf(it, { files: 8, bytes: 8 * mib });
      for (const [from, to] of ["ab", "ba"]) {
        const startedAtMs = it.world.nowMs;
        await moveFolder(from, to);
        assert(it.world.nowMs - startedAtMs < 4000, "the moves have waited");
        await it.world.sleep(10_000);
      }
      assert(it.volumes[0].usedBytes() < 65 * mib, "the bytes were copied");
      await it.fs.put("box/new", contentOf(0));
    },
    { nodes: 1 },
  ),

  "a folder is moved in a bucket that has used 80 % of its quota": story(async (it) => {
    await it.fs.buckets.setSettings("box", { quotaBytes: 2_000_000 });
    const moveFolder = await folderOf(it, { files: 8, bytes: 200_000 });
    await moveFolder("a", "b");
  }),

  "a bucket that was filled for a moment takes the next write": story(async ({ fs, world }) => {
    await fs.buckets.setSettings("box", { quotaBytes: 1000 });
    await fs.put("box/a", contentOf(1, 1000));
    await assert.rejects(fs.put("box/b", "more"), /quota/);
    await fs.delete("box/a");
    await world.sleep(500);
    await fs.put("box/b", "more");
  }),
};
