/** A bucket's snapshot schedule, on whole clusters in virtual time. */
import { expect, test } from "@jest/globals";
import { World } from "../../src/system/world/world.js";
import { Bed } from "./lineage/bed.js";

const minuteMs = 60_000;
let bed: Bed;

function story(name: string, play: () => Promise<void>): void {
  test(name, async () => {
    bed = new Bed(new World({ seed: 1, readable: false }));
    await bed.world.run(play());
  });
}

const set = (snapshotSchedule) => bed.client.buckets.setSettings("files", { snapshotSchedule });

async function namesAfter(ms: number): Promise<string[]> {
  await bed.world.sleep(ms);
  return (await bed.client.snapshots.list("files")).map(({ name }) => name);
}

story("it keeps the newest, and spares those that are locked or were taken by hand", async () => {
  await bed.start();
  await bed.client.snapshots.create("files", { name: "manual" });
  await set({ every: "1min", keep: 1, lock: "150s" });
  const [, first] = await namesAfter(5000);
  await set({ every: "1min", keep: 1 });
  const [, , second, ...more] = await namesAfter(minuteMs);
  expect(more).toEqual([]);
  expect(await namesAfter(minuteMs)).toEqual(["manual", first, expect.not.stringContaining(second)]);
  const left = await namesAfter(minuteMs);
  expect(left).toEqual(["manual", expect.not.stringContaining(first)]);
  await set(null);
  expect(await namesAfter(minuteMs)).toEqual(left);
});

story("the next leader takes the next one when it is due", async () => {
  const [leader] = await bed.start({ superNodes: 3 });
  await set({ every: "1min", keep: 5 });
  expect(await namesAfter(5000)).toHaveLength(1);
  leader.kill("killed");
  expect(await namesAfter(30_000)).toHaveLength(1);
  expect(await namesAfter(30_000)).toHaveLength(2);
});

story("the next leader takes one that was asked of a leader whose term ends meanwhile", async () => {
  const [leader] = await bed.start({ superNodes: 3 });
  const taking = bed.client.snapshots.create("files", { name: "manual" });
  // It has closed the epoch by then, and waits for the DataNodes.
  await bed.world.sleep(7);
  await leader.stop();
  expect(await taking).toMatchObject({ name: "manual" });
  expect(await namesAfter(0)).toEqual(["manual"]);
});

story("a failure deletes nothing, is reported, and is retried before the next one is due", async () => {
  const [, , ...others] = await bed.start();
  await set({ every: "1min", keep: 2 });
  const before = await namesAfter(minuteMs + 5000);
  await set({ every: "1min", keep: 1 });
  for (const node of others) node.kill("killed");
  expect(await namesAfter(minuteMs)).toEqual([before[0], before[1]]);
  const failing = async () => (await bed.client.status()).failingSchedules;
  expect(await failing()).toEqual([{ bucket: "files", problem: expect.stringContaining("are down") }]);
  await bed.boot(...others);
  expect(await namesAfter(30_000)).toEqual([expect.not.stringContaining(before[1])]);
  expect(await failing()).toBeUndefined();
});

story("a restored SuperNode does not bring back a schedule that kept fewer", async () => {
  const [superNode, ...nodes] = await bed.start();
  await set({ every: "1min", keep: 1 });
  await namesAfter(5000);
  const restore = bed.snapshot(superNode);
  await set({ every: "1min", keep: 9 });
  const kept = await namesAfter(minuteMs);
  await restore();
  await bed.boot(...nodes);
  expect(await bed.mend()).toMatch(/bucket files has lost .*snapshot/);
  expect(await namesAfter(minuteMs)).toEqual(kept);

  // A reseed from the other two would not learn of this change.
  for (const node of nodes.slice(1)) node.kill("killed");
  await namesAfter(20_000);
  await expect(set({ every: "1h", keep: 9 })).rejects.toMatchObject({ code: "unknown_outcome" });
});
