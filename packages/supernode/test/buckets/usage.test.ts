import { afterEach, expect, test } from "@jest/globals";
import { dayMs, pause, silentLog } from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { BucketUsage } from "../../src/buckets/usage.js";

const hourMs = 3_600_000;
const stops = [];

afterEach(() => stops.splice(0).forEach((stop) => stop.abort()));

/** A leader with one bucket, which has one more file at each measurement. */
function start({ disk = new MemoryDisk(), clock = new VirtualClock(), takesMs = 0, unreachable = [] } = {}) {
  const stop = new AbortController();
  stops.push(stop);
  const bucket = { id: 1, name: "files" };
  let files = 0;
  const totals = async () => {
    if (takesMs > 0) await pause(clock, takesMs, stop.signal);
    return { files: ++files, bytes: files * 10, unreachable };
  };
  const state = { replicas: 2, buckets: [bucket], requireBucket: () => bucket };
  const queries = { totals, totalsOfMany: async () => totals };
  const usage = new BucketUsage({ state, queries, disk, clock, stopping: stop.signal, log: silentLog });
  void usage.record();
  const ask = async (principal = { kind: "trusted" }) =>
    (await usage.routes[0].handle({ name: "files" }, { identity: new Map(), principal })).samples;
  return { ask, stop, disk, clock };
}

test("keeps hourly samples for two days and daily ones after that, even across a change of leader", async () => {
  const { stop, disk, clock } = start();
  await clock.advance(5 * dayMs);
  stop.abort();
  const ages = (await start({ disk, clock }).ask()).map(({ atMs }) => (clock.wallMs() - atMs) / hourMs);
  expect(ages.filter((hours) => hours <= 48)).toHaveLength(49);
  expect(ages.filter((hours) => hours > 48)).toEqual([119, 95, 71]);
});

test("a request neither waits for a slow measurement nor repeats it immediately", async () => {
  const { ask, clock } = start({ takesMs: 10_000 });
  const first = ask();
  await clock.advance(2_000);
  expect(await first).toEqual([]);
  await clock.advance(60_000);
  await ask();
  await clock.advance(60_000);
  expect(await ask()).toMatchObject([{ files: 1, bytes: 10 }]);
});

test("discards a measurement that may have missed files", async () => {
  expect(await start({ unreachable: [1, 2] }).ask()).toEqual([]);
});

test("a key limited to one prefix cannot see the size of the bucket", async () => {
  const key = { kind: "key", name: "ci", rules: [{ rights: ["list"], bucket: "files", prefix: "ci/" }] };
  await expect(start().ask(key)).rejects.toMatchObject({ code: "permission_denied" });
});
