import { afterEach, expect, test } from "@jest/globals";
import { dayMs, Semaphore, silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { LifecycleSchedule } from "../../src/lifecycle/schedule.js";

const minuteMs = 60_000;
let stop;

afterEach(() => stop.abort());

/** A schedule for one bucket. `runs` gets the minute and the rule ids of each pass. */
function start({ passMinutes = 0, failure = undefined, isConfirmed = true } = {}) {
  stop = new AbortController();
  const clock = new VirtualClock();
  const startMs = clock.wallMs();
  const bucket = { id: 1, name: "files" };
  const [runs, announced] = [[], []];
  let lifecycle, last;
  new LifecycleSchedule({
    ...{
      state: { buckets: [bucket], isConfirmed },
      changes: new Semaphore({ unitsMax: 1 }),
      settingsOf: () => ({ lifecycle }),
    },
    ...{ dayMs, clock, log: silentLog, stopping: stop.signal },
    passes: { lastOf: () => last, announce: (_name, { error }) => announced.push(error) },
    run: async (_name, { rules }) => {
      runs.push(`${(clock.wallMs() - startMs) / minuteMs} ${rules.map(({ id }) => id).join("")}`);
      if (failure) throw new Error(failure);
      last = { startedAtMs: clock.wallMs() - passMinutes * minuteMs, endedAtMs: clock.wallMs() };
    },
  }).start();
  const keepFor = async (minutes, ...rules) => {
    lifecycle = rules;
    bucket.settingsRevision = clock.wallMs();
    for (let minute = 0; minute < minutes; minute += 1) await clock.advance(minuteMs);
  };
  return { runs, announced, keepFor, clock };
}

const [a, b] = ["a", "b"].map((id) => ({ id, expireDays: 1 }));

test("a new rule waits for an hour, and does not hold up the others", async () => {
  const { runs, keepFor } = start();
  await keepFor(90, a, { ...b, disabled: true });
  await keepFor(100, a, b);
  expect(runs).toEqual(["60 a", "120 a", "180 ab"]);
});

test("no pass starts before most machines have confirmed the store", async () => {
  const { runs, keepFor } = start({ isConfirmed: false });
  await keepFor(90, a);
  expect(runs).toEqual([]);
});

test("a rule that was added in the future applies an hour after the clock is corrected", async () => {
  const { runs, keepFor, clock } = start();
  clock.wallMs = () => 4e12;
  await keepFor(2, a);
  delete clock.wallMs;
  for (let minute = 0; minute < 70; minute += 1) await clock.advance(minuteMs);
  expect(runs).toEqual(["63 a"]);
});

test("a bucket's next pass waits nine times as long as its last one took", async () => {
  const { runs, keepFor } = start({ passMinutes: 10 });
  await keepFor(160, a);
  expect(runs).toEqual(["60 a", "150 a"]);
});

test("a pass that could not start is reported, and tried again an hour later", async () => {
  const { announced, keepFor } = start({ failure: "no connection" });
  await keepFor(170, a);
  expect(announced).toEqual(["no connection", "no connection"]);
});
