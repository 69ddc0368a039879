import { expect, test } from "@jest/globals";
import { ClusterServiceService } from "@quorumfs/proto";
import { large, play } from "./recovery/disaster.js";

const single = { nodes: 1, replicas: 1, mayRest: true };
const three = { nodes: 3, replicas: 3, mayRest: true };

async function heartbeatsIn({ cluster, world }, durationMs: number): Promise<number> {
  let count = 0;
  cluster.network.observe = (path, message) => {
    if (path === ClusterServiceService.heartbeat.path && message.nodeId) count += 1;
  };
  await world.sleep(durationMs);
  return count;
}

async function healthEvents({ fs }): Promise<string[]> {
  const { events } = await fs.events();
  return events.map(({ kind }) => kind).filter((kind) => ["node.suspected", "node.down"].includes(kind));
}

test("an unused single machine beats every four seconds, commits nothing for an hour, and is never suspected", () =>
  play(single, async (story) => {
    const hourMs = 3_600_000;
    story.world.virtualMsMax = 3 * hourMs;
    await story.fs.buckets.create("box", { quotaBytes: 2 ** 30 });
    await story.fs.put("box/a", large("a"));
    // Until the bucket's new size has been noted.
    await story.world.sleep(hourMs + 60_000);
    const commits = () => [story.cluster.superNode, story.node(1)].map(({ volume }) => volume.commits);
    const before = commits();
    expect(Math.min(...before)).toBeGreaterThan(0);
    expect(await heartbeatsIn(story, hourMs)).toBe(hourMs / 4000);
    expect(commits()).toEqual(before);
    await story.fs.put("box/b", "x");
    expect(await healthEvents(story)).toEqual([]);

    story.cluster.superNode.kill("killed");
    await story.cluster.superNode.start();
    await story.world.sleep(5000);
    const { events } = await story.fs.events();
    expect(events.map(({ message }) => message).join()).toContain("down for at most");
  }));

test("scrapes do not end the rest", () =>
  play(single, async (story) => {
    await story.fs.put("files/a", "x");
    await story.world.sleep(61_000);
    for (let round = 0; round < 3; round += 1) {
      const [heartbeats] = await Promise.all([heartbeatsIn(story, 12_000), story.cluster.superNodeMetrics.text()]);
      expect(heartbeats).toBe(3);
    }
  }));

test("several DataNodes never rest", () =>
  play({ ...single, nodes: 2 }, async (story) => {
    await story.world.sleep(30_000);
    expect(await heartbeatsIn(story, 40_000)).toBe(2 * 80);
  }));

test.each([
  ["a read", ({ fs }) => fs.get("box/a")],
  ["a call to the SuperNode", ({ fs }) => fs.status()],
])("%s ends the rest at once", (_name, use) =>
  play(single, async (story) => {
    await story.fs.buckets.create("box");
    await story.fs.put("box/a", "x");
    await story.world.sleep(61_000);
    expect(await heartbeatsIn(story, 8000)).toBe(2);
    await use(story);
    expect(await heartbeatsIn(story, 2400)).toBeGreaterThanOrEqual(4);
  }),
);

test("a node that joins ends the rest for good", () =>
  play(single, async (story) => {
    await story.world.sleep(60_000);
    await story.add(1);
    await story.world.sleep(30_000);
    expect(await heartbeatsIn(story, 40_000)).toBe(2 * 80);
    expect(await healthEvents(story)).toEqual([]);
  }));

test("a watcher gets a sample for each second of the rest, and keeps the machine awake", () =>
  play(single, async (story) => {
    await story.world.sleep(121_000);
    const samples = [];
    const watching = new AbortController();
    const watched = (async () => {
      for await (const sample of story.fs.activity({ historySeconds: 60, signal: watching.signal }))
        samples.push(sample);
    })().catch(() => undefined);
    await story.world.sleep(30_000);
    expect(await heartbeatsIn(story, 10_000)).toBe(20);
    watching.abort();
    await watched;
    const gapsMs = samples.slice(1).map(({ at }, index) => at - samples[index].at);
    expect(gapsMs.length).toBeGreaterThanOrEqual(99);
    expect(gapsMs.filter((gapMs) => gapMs < 499 || gapMs > 1501)).toEqual([]);
  }));

test.each([
  ["is killed", (node) => node.kill("killed"), 3000],
  ["hangs", (node) => node.pause(), 7000],
])("a node that %s during its rest is found down", (_name, fail, withinMs) =>
  play(single, async (story) => {
    await story.world.sleep(61_000);
    fail(story.node(1));
    await story.world.sleep(withinMs);
    expect((await story.fs.status()).nodes.map(({ state }) => state)).toEqual(["down"]);
  }),
);

test("after a pause of the whole machine, the SuperNode waits for the heartbeat that ends a rest", () =>
  play(single, async (story) => {
    for (const restMs of [61_000, 31_500, 32_700]) {
      await story.world.sleep(restMs);
      const processes = [story.cluster.superNode, story.node(1)];
      for (const process of processes) process.pause();
      await story.world.sleep(7000);
      for (const process of processes) {
        process.resume();
        await story.world.sleep(50);
      }
    }
    await story.world.sleep(5000);
    expect(await healthEvents(story)).toEqual([]);
  }));

async function addTwoSuperNodes({ cluster }): Promise<void> {
  const join = cluster.endpoints;
  for (const server of [cluster.addSuperNode(), cluster.addSuperNode()]) {
    cluster.flags.set(server.machine, { join });
    await server.start();
  }
}

test("three idle machines keep to their budget of messages and writes after a load", () =>
  play(three, async (story) => {
    // For each second, with requests and answers counted apart. The client polls for the leader too.
    const budget = { ControlVote: 18, FindLeader: 12, Heartbeat: 6.5, WatchLayout: 2.5, Relay: 2.1, others: 2 };
    await addTwoSuperNodes(story);
    await story.fs.buckets.create("box");
    for (let index = 0; index < 20; index++) await story.fs.put(`box/${index}`, large(String(index)));
    await story.world.sleep(35_000);
    const rates = {};
    const writes = new Set();
    story.cluster.network.observe = (path, message) => {
      if (message.step?.value.rows?.length > 0) writes.add(message.ballot.incarnation);
      const cause = Object.keys(budget).find((method) => path.endsWith(method)) ?? "others";
      rates[cause] = (rates[cause] ?? 0) + 1 / 60;
    };
    await story.world.sleep(60_000);
    expect(writes.size).toBeGreaterThanOrEqual(12);
    // Six of them note the positions of the stores, which advance every ten seconds.
    expect(writes.size).toBeLessThanOrEqual(21);
    expect(Object.keys(rates).sort()).toEqual(Object.keys(budget).sort());
    expect(Object.entries(rates).filter(([cause, rate]) => rate > budget[cause])).toEqual([]);
  }));

test("a leader in use sends its heartbeats more often, so that load does not get it replaced", () =>
  play(three, async (story) => {
    await addTwoSuperNodes(story);
    await story.world.sleep(30_000);
    await story.fs.status();
    let beats = 0;
    story.cluster.network.observe = (_path, message) => (beats += Number(message.step?.$case === "accept"));
    await story.world.sleep(3000);
    expect(beats).toBeGreaterThanOrEqual(2 * 19);
  }));

test("an idle leader that hangs is replaced within a second, and no DataNode is suspected", () =>
  play(three, async (story) => {
    await addTwoSuperNodes(story);
    await story.world.sleep(30_000);
    const [leader, ...others] = story.cluster.superNodes;
    leader.pause();
    await story.world.sleep(1000);
    expect(others.filter(({ running }) => running.isLeader)).toHaveLength(1);
    await story.world.sleep(5000);
    expect(await healthEvents(story)).toEqual([]);
  }));

test.each([120, 360, 600, 860])("slow DataNodes have time to find the successor of a hung leader (at %d ms)", (atMs) =>
  play(three, async (story) => {
    await addTwoSuperNodes(story);
    for (const id of [1, 2, 3]) story.node(id).machine.slowMs = 100;
    await story.world.sleep(15_000 + atMs);
    story.cluster.superNodes[0].pause();
    await story.world.sleep(6000);
    expect(await healthEvents(story)).toEqual([]);
  }),
);
