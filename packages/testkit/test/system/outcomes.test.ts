import { expect, test } from "@jest/globals";
import { SimulatedCluster } from "../../src/system/cluster/simulated-cluster.js";
import { World } from "../../src/system/world/world.js";

/** Plays a story on three nodes that have collected tombstones in every partition, and have restarted since. */
function onUsedCluster(story) {
  const world = new World({ seed: 1 });
  const cluster = new SimulatedCluster({
    world,
    nodes: 3,
    superNode: { partitions: 16, initialNodes: 3 },
    dataNode: { tombstoneGraceMs: 300 },
  });
  const play = async () => {
    await cluster.start();
    const { client } = await cluster.connect();
    await client.buckets.create("used");
    await Promise.all(
      times(64, (index) => client.put(`used/${index}`, "x").then(() => client.delete(`used/${index}`))),
    );
    do await world.sleep(1_000);
    while ((await client.nodes()).some(({ load }) => load.records > 0));
    for (const node of cluster.dataNodes) await node.stop().then(() => node.start());
    await world.sleep(2_000);
    return story(cluster, client);
  };
  return world.run(play());
}

const times = (length, make) => Array.from({ length }, (_, index) => make(index));
const outcomeOf = (put) =>
  put.then(
    () => "ok",
    ({ code, message }) => `${code}: ${message}`,
  );

test("the first writes of a new client have a known outcome, whenever their coordinator dies", async () => {
  const outcomes = await onUsedCluster(async (cluster) => {
    const all = [];
    const [node] = cluster.dataNodes;
    for (const afterMs of [0.2, 0.5, 1, 2, 3, 4, 6, 9]) {
      const { client } = await cluster.connect();
      cluster.world.after(afterMs, () => node.kill("killed"));
      all.push(...(await Promise.all(times(8, (index) => outcomeOf(client.put(`used/${afterMs}-${index}`, "x"))))));
      await cluster.world.sleep(10);
      await node.start();
      await cluster.world.sleep(2_000);
    }
    return all;
  });
  expect(new Set(outcomes)).toEqual(new Set(["ok"]));
});

test("64 writers of one busy file know their outcomes although all disks stall", async () => {
  const outcomes = await onUsedCluster(async (cluster) => {
    const { world, dataNodes } = cluster;
    const all = [];
    const clients = await Promise.all(times(64, () => cluster.connect()));
    const setSyncMs = (max) => dataNodes.forEach(({ volume }) => (volume.syncMs = { min: max / 2, max }));
    setSyncMs(8);
    world.after(500, () => setSyncMs(2_500));
    world.after(600, () => setSyncMs(8));
    const write = async ({ client }) => {
      for (let round = 0; round < 10; round += 1) all.push(await outcomeOf(client.put("used/one", "x")));
    };
    await Promise.all(clients.map(write));
    return all;
  });
  expect(new Set(outcomes)).toEqual(new Set(["ok"]));
});

test("of 32 clients that race to create a file, one knows that it has won, and all others that they have lost", () =>
  onUsedCluster(async (cluster) => {
    const clients = await Promise.all(times(32, () => cluster.connect()));
    for (let file = 0; file < 16; file += 1) {
      const outcomes = await Promise.all(
        clients.map(({ client }) => outcomeOf(client.put(`used/race-${file}`, "x", { ifAbsent: true }))),
      );
      expect(outcomes.filter((outcome) => !outcome.startsWith("precondition_failed"))).toEqual(["ok"]);
    }
  }));

test.each([
  ["enabled", "suspended"],
  ["suspended", "enabled"],
])("a retry names the version that was made while versioning was %s, although it is %s now", (before, now) =>
  onUsedCluster(async ({ world }, client) => {
    const setVersioning = (versioning) =>
      client.buckets.setSettings("used", { versioning }).then(() => world.sleep(1_000));
    await setVersioning("enabled");
    const { versionId } = (await client.put("used/restore", "first")).file;
    const changeAll = async (options) => [
      (await client.put("used/put", "x", options)).file.versionId,
      (await client.delete("used/delete", { ...options, evenIfAbsent: true })).versionId,
      (await client.restore("used/restore", { ...options, versionId })).file.versionId,
    ];
    const requestId = "ab".repeat(16);
    await setVersioning(before);
    const ids = await changeAll({ requestId });
    expect(ids).toEqual(times(3, () => expect.stringMatching(before === "enabled" ? /^\d+$/ : /^null$/)));
    await setVersioning(now);
    expect(await changeAll({ requestId, mayHaveRun: true })).toEqual(ids);
    await changeAll({});
    expect(await changeAll({ requestId, mayHaveRun: true })).toEqual(ids);
  }),
);
