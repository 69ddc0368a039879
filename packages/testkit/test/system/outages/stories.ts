/** What a cluster does while some DataNodes are down: requests that need them, and PROTOCOL.md, "Deleting a bucket". */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { noop } from "@quorumfs/core";
import { all, type Disaster, large, play } from "../recovery/disaster.js";

const names = Array.from({ length: 24 }, (_, index) => `box/${index}`);
const longEnoughMs = 15_000;

/** Six DataNodes, so that two of them cost some partitions their quorum, and leave it to others. */
function withBox({ nodes = 6, ...settings }, story: (disaster: Disaster) => Promise<void>): Promise<void> {
  return play(
    { nodes, replicas: Math.min(nodes, 3), dataNode: { scrubPeriodMs: 0, retireAfterMs: 1000 } },
    async (disaster) => {
      await disaster.fs.buckets.create("box", settings);
      await disaster.world.sleep(1000);
      await story(disaster);
    },
  );
}

/** Drops all packets between these DataNodes and the machines given, by default all that exist. */
function cutOff({ cluster }: Disaster, ids: number[], others = cluster.machines): () => void {
  const { links } = cluster.network;
  const pairs = ids.flatMap((id) => others.map((other) => [cluster.dataNodes[id - 1].machine, other]));
  const both = pairs.filter(([one, other]) => one !== other).flatMap((pair) => [pair, pair.toReversed()]);
  for (const [from, to] of both) links.block(from, to);
  return () => both.forEach(([from, to]) => links.heal(from, to));
}

async function timed({ world }: Disaster, call: () => Promise<unknown>) {
  const sinceMs = world.nowMs;
  const error = await call().then(noop, (thrown) => thrown);
  return { error, ms: world.nowMs - sinceMs };
}

/** @returns a file, and two of its three replicas */
async function fileAndPair({ fs }: Disaster): Promise<{ name: string; pair: number[] }> {
  const { replicas } = await fs.put(names[0], "0");
  return { name: names[0], pair: replicas.slice(0, 2) };
}

function assertNamed({ error, ms }, down: number[], withinMs: number): void {
  assert(error?.details.nodesAreDown, `after ${ms} ms: ${error?.message}`);
  assert(ms < withinMs, `${error.message}, but only after ${ms} ms`);
  assert(error.details.nodes.every(({ node }) => down.includes(node) && error.message.includes(`node${node}:7001`)));
}

/** Machines without power refuse nothing. A new client has to find that out first, as each command does. */
function failsAtOnce(how: "killed" | "without power"): Promise<void> {
  return withBox({ versioning: "enabled" }, async (disaster) => {
    const { pair } = await fileAndPair(disaster);
    const lacking: string[] = [];
    for (const name of names) {
      const { replicas } = await disaster.fs.put(name, name);
      if (pair.every((id) => replicas.includes(id))) lacking.push(name);
    }
    if (how === "killed") await disaster.kill(...pair);
    else cutOff(disaster, pair);
    await disaster.world.sleep(longEnoughMs);
    const calls = [
      (fs) => fs.get(lacking[0]),
      (fs) => fs.put(lacking[0], "new"),
      (fs) => fs.delete(lacking[0]),
      (fs) => all(fs.list("box")),
      (fs) => all(fs.versions("box")),
      (fs) => fs.put(lacking[0], large("new")),
    ];
    for (const call of calls) {
      const { client, process } = await disaster.cluster.connect();
      if (how !== "killed") cutOff(disaster, pair, [process.machine]);
      const first = await timed(disaster, () => call(client));
      assertNamed(first, pair, 1500);
      assert.equal(first.error.code, "quorum_unavailable");
      assertNamed(await timed(disaster, () => call(client)), pair, 500);
      await client.close();
    }
    for (const name of names.filter((one) => !lacking.includes(one))) assert.equal(await disaster.read(name), name);
  });
}

/** Large files whose records have a quorum, and whose chunks may not. */
function chunksFailAtOnce(settings, how: "killed" | "without power"): Promise<void> {
  return withBox({ nodes: 7, ...settings }, async (disaster) => {
    const content = Buffer.alloc(settings.store ? 1 << 20 : 132_000, 1);
    const { replicas: down } = await disaster.fs.put("box/0", "0");
    const files = names.slice(0, settings.store ? 6 : 24);
    for (const name of files) await disaster.fs.put(name, content);
    await disaster.world.sleep(settings.store ? 90_000 : 1000);
    const { client, process } = await disaster.cluster.connect();
    if (how === "killed") await disaster.kill(...down);
    else cutOff(disaster, down, [...disaster.cluster.machines, process.machine]);
    await disaster.world.sleep(longEnoughMs);
    for (const call of [(name) => client.get(name), (name) => client.put(name, content)]) {
      const messages: string[] = [];
      for (const name of files) {
        const end = await timed(disaster, () => call(name));
        if (end.error) assertNamed(end, down, 3000);
        messages.push(end.error?.message);
      }
      assert.match(messages.join(), /chunk 0/);
    }
  });
}

/** A read that begins `afterMs` into the outage succeeds when the nodes return 5 s later. */
function ridesOut({ nodes = 6, afterMs, options = {} }): Promise<void> {
  return withBox({ nodes }, async (disaster) => {
    const { name, pair } = await fileAndPair(disaster);
    for (const id of pair) disaster.node(id).kill("killed");
    await disaster.world.sleep(afterMs);
    const read = disaster.read(name, { timeoutMs: 30_000, ...options });
    await disaster.world.sleep(5000);
    await disaster.restart(...pair);
    assert.equal(await read, "0");
  });
}

async function assertKept(disaster: Disaster, reason: RegExp, down: number[]): Promise<void> {
  const { error } = await timed(disaster, () => disaster.fs.buckets.delete("box"));
  assert.match(error?.message ?? "it was deleted", reason);
  assert.deepEqual(
    error.details.nodes.map(({ node }) => node),
    down,
  );
}

/** Node 3 keeps its old view, and still reaches the other DataNodes. */
function withStaleNode(story: (disaster: Disaster, stale) => Promise<void>): Promise<void> {
  return withBox({ nodes: 3 }, async (disaster) => {
    const { cluster, fs, world } = disaster;
    const { client: stale, process } = await cluster.connect();
    cutOff(disaster, [3], [cluster.superNode.machine]);
    cutOff(disaster, [1, 2], [process.machine]);
    cluster.network.hasBug = (_machine, path) => path.endsWith("/GetMemory");
    await world.sleep(4000);
    await fs.buckets.delete("box");
    await fs.buckets.create("box");
    await fs.put("box/new", "new");
    await story(disaster, stale);
  });
}

export const stories = {
  "a request that needs killed nodes fails at once, and names them": () => failsAtOnce("killed"),
  "so does one that needs machines without power": () => failsAtOnce("without power"),
  "so does one for a chunk": () => chunksFailAtOnce({}, "without power"),
  "so does one for shards": () => chunksFailAtOnce({ store: { scheme: "4+2", afterMs: 0 } }, "without power"),

  "so does any request if the only DataNode has been down for a minute": () =>
    withBox({ nodes: 1 }, async (disaster) => {
      await disaster.kill(1);
      await disaster.world.sleep(60_000);
      assertNamed(await timed(disaster, () => disaster.fs.put("box/a", "a")), [1], 500);
    }),

  "a request rides out a restart": () => ridesOut({ afterMs: 4000 }),
  "a request waits longer if half of the nodes are down": () => ridesOut({ nodes: 3, afterMs: 30_000 }),
  "a request with a raised timeout waits for any outage": () =>
    ridesOut({ afterMs: 100_000, options: { timeoutMs: 60_000 } }),

  "a request waits if the view that shows the nodes down may be stale": () =>
    withBox({}, async (disaster) => {
      const { name, pair } = await fileAndPair(disaster);
      await disaster.kill(...pair);
      await disaster.world.sleep(longEnoughMs);
      disaster.cluster.superNode.kill("killed");
      await disaster.world.sleep(1000);
      const { error, ms } = await timed(disaster, () => disaster.fs.get(name));
      assert(ms > 29_000 && !error.details.nodesAreDown, `after ${ms} ms: ${error.message}`);
    }),

  "a file is served by nodes that count as down, if the client reaches them": () =>
    withBox({}, async (disaster) => {
      const { name, pair } = await fileAndPair(disaster);
      const ofPair = pair.map((id) => disaster.node(id).machine);
      cutOff(
        disaster,
        pair,
        disaster.cluster.machines.filter((machine) => !ofPair.includes(machine)),
      );
      await disaster.world.sleep(longEnoughMs);
      await disaster.connect();
      assert.equal(await disaster.read(name, { timeoutMs: 30_000 }), "0");
    }),

  "a bucket is deleted without a node, which cleans up when it returns": () =>
    withBox({ nodes: 3 }, async (disaster) => {
      const { fs, world } = disaster;
      await fs.put("box/old", large("old"));
      await world.sleep(1000);
      await disaster.kill(3);
      await assert.rejects(fs.buckets.delete("box"), { code: "precondition_failed" });
      await fs.delete("box/old");
      await fs.buckets.delete("box");
      await fs.buckets.create("box");
      await fs.put("box/new", "new");
      const { volume } = disaster.node(3);
      assert.equal(volume.files.size, 1);
      await disaster.restart(3);
      await world.sleep(60_000);
      assert.equal(volume.files.size, 0);
      await disaster.kill(1);
      assert.deepEqual(
        (await all(fs.list("box"))).map(({ path }) => path),
        ["new"],
      );
    }),

  "deleting a bucket waits for no periodic heartbeat": () =>
    withBox({ nodes: 3 }, async (disaster) => {
      const { fs, world } = disaster;
      for (const restMs of [0, 170, 340, 120_000]) {
        await world.sleep(restMs);
        const { error, ms } = await timed(disaster, () => fs.buckets.delete("box"));
        assert(!error && ms < 100, `after ${ms} ms: ${error?.message ?? "deleted"}`);
        await fs.buckets.create("box");
      }
    }),

  "a bucket is kept if its first file is still on the way to the disk": () =>
    withBox({ nodes: 1 }, async (disaster) => {
      const { fs, world } = disaster;
      // Each start decides anew whether the disk shows commits before they are durable.
      for (let start = 0; start < 12; start += 1) {
        await disaster.kill(1);
        await disaster.restart(1);
        await world.sleep(5000);
        disaster.node(1).volume.nextSyncMs = () => 60;
        const deletion = timed(disaster, () => fs.buckets.delete("box"));
        // The node is storing the view that ends its votes, so this one is admitted, and waits behind that commit.
        await world.sleep(30);
        await fs.put("box/a", "a");
        assert.match((await deletion).error?.message ?? "it was deleted", /is not empty/);
        await world.sleep(5000);
        await fs.delete("box/a");
      }
    }),

  "a bucket is kept if an absent node may have the only copy of a file": () =>
    withBox({ nodes: 3, writeQuorum: 1 }, async (disaster) => {
      await disaster.kill(3);
      await assertKept(disaster, /without DataNode 3: some of its partitions have no quorum/, [3]);
    }),

  "a bucket is kept if an absent node could serve reads alone": () =>
    withBox({ nodes: 3, readQuorum: 1 }, async (disaster) => {
      await disaster.kill(3);
      await assertKept(disaster, /no quorum/, [3]);
    }),

  "a bucket is kept if the nodes that are present may have forgotten a file": () =>
    withBox({ nodes: 3, durability: "memory" }, async (disaster) => {
      await disaster.kill(3);
      await assertKept(disaster, /durability memory/, [3]);
    }),

  "a bucket is kept if the only present holder of its file does not answer": () =>
    withBox({ nodes: 3 }, async (disaster) => {
      await disaster.kill(1);
      await disaster.fs.put("box/a", "a");
      disaster.breakMethod("ScanWindow", 2);
      cutOff(disaster, [1], [disaster.node(2).machine, disaster.node(3).machine]);
      await disaster.restart(1);
      await disaster.world.sleep(20_000);
      await disaster.kill(3);
      await assertKept(disaster, /no quorum/, [2, 3]);
    }),

  "a node that has missed a deletion does not hide a file of the new bucket": () =>
    withStaleNode(async (_disaster, stale) => {
      const found = await stale.stat("box/new", { timeoutMs: 5000 }).catch((thrown) => thrown);
      assert.notEqual(found.code, "not_found");
    }),

  "a node that has missed a deletion does not list the new bucket as empty": () =>
    withStaleNode(async (_disaster, stale) => {
      assert.notDeepEqual(await all(stale.list("box", { timeoutMs: 10_000 })).catch(noop), []);
    }),
};
