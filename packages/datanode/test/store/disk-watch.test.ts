import { afterEach, expect, test } from "@jest/globals";
import { Pace, pause, silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { DiskWatch } from "../../src/store/disk-watch.js";

let watch: DiskWatch;
afterEach(() => watch.close());

/** A node with its records and its chunks on two volumes, whose writes take as long as `tookMs` says. */
function start() {
  const timers = new VirtualClock();
  const clock = Object.assign(timers, { pace: new Pace(timers) });
  const node = {
    clock,
    tookMs: { records: 1, chunks: 1, commits: 0 },
    commits: 0,
    probes: 0,
    faults: [] as unknown[],
    error: "",
  };
  const takes = (what: keyof typeof node.tookMs) => async (): Promise<void> => {
    node.probes += 1;
    for (const sinceMs = clock.nowMs(); clock.nowMs() - sinceMs < node.tookMs[what];) await pause(clock, 100);
    if (node.error !== "" && what === "chunks") throw new Error(node.error);
  };
  watch = new DiskWatch({
    volumes: {
      records: { directory: "/ssd", device: 1n, write: takes("records") },
      chunks: { directory: "/hdd", device: 2n, write: takes("chunks") },
    },
    disk: {
      commit: takes("commits"),
      get commits() {
        return node.commits;
      },
    },
    content: { published: 0 },
    onChange: () => node.faults.push(watch.fault),
    clock,
    log: silentLog,
  });
  watch.start();
  return node;
}

test("a volume that hangs is named within ten seconds, although the other one commits", async () => {
  const node = start();
  node.tookMs.chunks = Infinity;
  for (let second = 0; second < 10; second += 1, node.commits += 1) await node.clock.advance(1000);
  expect(node.faults).toEqual(["the disk of /hdd hangs"]);
  node.tookMs.chunks = 1;
  await node.clock.advance(2000);
  expect(watch.fault).toBeUndefined();
});

test("an overloaded disk has no fault while it completes anything", async () => {
  const node = start();
  node.tookMs = { records: 60_000, chunks: 4000, commits: 60_000 };
  for (let round = 0; round < 50; round += 1, node.commits += 1) await node.clock.advance(4000);
  expect(node.faults).toEqual([]);
});

test("a disk whose every write takes too long stays faulty, instead of coming and going", async () => {
  const node = start();
  node.tookMs.records = 7000;
  await node.clock.advance(120_000);
  expect(node.faults).toEqual(["the disk of /ssd hangs"]);
});

test("commits that never complete are a fault, even if the volumes answer", async () => {
  const node = start();
  node.tookMs.commits = Infinity;
  await node.clock.advance(35_000);
  expect(node.faults).toEqual(["its record store hangs"]);
});

test("a disk that refuses writes is a fault, also on an idle node", async () => {
  const node = start();
  node.error = "EROFS";
  await node.clock.advance(3000);
  expect(watch.fault).toMatch(/^the disk of \/hdd fails: .*EROFS/);
});

/** A node that has rested for so long, and has not probed meanwhile. */
async function rested(ms: number) {
  const node = start();
  node.clock.pace.mayRest = () => true;
  await node.clock.advance(11_000);
  node.probes = 0;
  await node.clock.advance(ms);
  expect(node.probes).toBe(0);
  return node;
}

test("a node that rests writes nothing, and notices a hung disk with the next request", async () => {
  const node = await rested(60_000);
  node.tookMs.records = Infinity;
  node.clock.pace.use();
  await node.clock.advance(9000);
  expect(node.faults).toEqual(["the disk of /ssd hangs"]);
});

test("after a long rest, a disk may take its time to spin up", async () => {
  const node = await rested(600_000);
  node.tookMs = { records: 15_000, chunks: Infinity, commits: 0 };
  node.clock.pace.use();
  await node.clock.advance(33_000);
  expect(node.faults).toEqual(["the disk of /hdd hangs"]);
});
