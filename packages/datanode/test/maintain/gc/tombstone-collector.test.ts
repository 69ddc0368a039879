import { expect, test } from "@jest/globals";
import { noop, silentLog } from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { Jobs } from "../../../src/jobs/jobs.js";
import { TombstoneCollector } from "../../../src/maintain/gc/tombstone-collector.js";
import { ask, ballot, openReplica, tombstoneOf } from "../../vote/replica/fixture.js";

test("a scan for unlisted tombstones resumes after a restart, and is repeated only after an earlier release", async () => {
  const [disk, clock] = [new MemoryDisk(), new VirtualClock()];
  const { replica } = openReplica(disk, { clock });
  const accept = { kind: "accept", ballot: ballot(1), value: tombstoneOf(1) };
  await Promise.all(Array.from({ length: 600 }, (_, index) => ask(replica, `file-${index}`, accept)));
  const [records, index] = [disk.table("records"), disk.table("tombstones")];
  index.rows = [];

  /** @returns the number of records that the run has scanned */
  async function scannedIn(run: number, { isCutShort = false, summarizedSince = 1 } = {}): Promise<number> {
    records.scannedRows = 0;
    const jobs = new Jobs({ clock, log: silentLog });
    const runs = { run, summarizedSince };
    const collector = new TombstoneCollector({ disk, ...runs, jobs, clock, log: silentLog, graceMs: 60_000 });
    collector.start();
    jobs.start();
    if (!isCutShort) await clock.advance(0);
    await jobs.close();
    return records.scannedRows;
  }

  expect(await scannedIn(1, { isCutShort: true })).toBe(256);
  expect(await scannedIn(2)).toBe(600 - 256);
  expect(index.count()).toBe(600);
  expect(await scannedIn(3)).toBe(0);
  // Run 4 has failed to start, and run 6 is an earlier release.
  expect(await scannedIn(5)).toBe(0);
  expect(await scannedIn(7, { summarizedSince: 7 })).toBe(600);
});

test.each([
  ["keeps up with 2,000 deletes a second", { deletesPerSecond: 2000 }, 3000],
  ["has only eight votes under way once the deletes have ended", { deletesPerSecond: 2000, goesOn: false }, 400],
  ["spreads out rare deletes", { deletesPerSecond: 10 }, 200],
  ["obeys the operator's rate", { deletesPerSecond: 2000, fixedRate: 400 * 32 * 1024 }, 400],
])("collection on a busy node %s", async (_, { deletesPerSecond, fixedRate = 0, goesOn = true }, expectedPerSecond) => {
  const [disk, clock, graceMs] = [new MemoryDisk(), new VirtualClock(), 300_000];
  const { replica } = openReplica(disk, { clock });
  const remove = (index: number) => {
    const value = { ...tombstoneOf(1), modifiedAtMs: clock.wallMs() - Math.floor((1000 * index) / deletesPerSecond) };
    return ask(replica, `file-${index}`, { kind: "accept", ballot: ballot(1), value });
  };
  await Promise.all(Array.from({ length: 4000 }, (_, index) => remove(index)));
  const view = {
    layout: { partitions: [{ nodes: [1], joining: [] }] },
    nodes: new Map([[1, { state: "up" }]]),
    buckets: { get: () => ({ deleting: false }) },
  };
  // Two votes on a hard disk.
  const coordinator = { collect: (_, done) => (clock.after(20, () => done(undefined, { kind: "erasing" })), noop) };
  const jobs = new Jobs({ clock, log: silentLog, isBusy: () => true, fixedRate: () => fixedRate });
  const node = { disk, store: { view }, coordinator, isLocal: () => true, run: 1, summarizedSince: 1 };
  const collector = new TombstoneCollector({ ...node, jobs, clock, log: silentLog, graceMs });
  collector.start();
  jobs.start();
  await clock.advance(graceMs);
  for (let deletes = 0; deletes < deletesPerSecond; deletes += 1) {
    if (goesOn) collector.onTombstone(clock.wallMs());
    await clock.advance(1000 / deletesPerSecond);
  }
  expect(Math.abs(collector.counts.collected / expectedPerSecond - 1)).toBeLessThan(0.1);
  await Promise.all([jobs.close(), clock.advance(100)]);
});
