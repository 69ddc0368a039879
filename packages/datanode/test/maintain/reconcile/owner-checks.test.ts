import { afterEach, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Jobs } from "../../../src/jobs/jobs.js";
import { scheduleOwnerChecks } from "../../../src/maintain/reconcile/file-tasks.js";

const minuteMs = 60_000;
let jobs: Jobs;
afterEach(() => jobs.close());

/** @param ownersMs how long a walk over all files takes */
function start(ownersMs = 0, isOwed = false) {
  const clock = new VirtualClock();
  const walked: string[] = [];
  jobs = new Jobs({ clock, log: silentLog });
  const checkAll = scheduleOwnerChecks({
    uploadLeaseMs: 24 * 60 * minuteMs,
    ownerWalks: {
      lapsed: async () => void walked.push("lapsed"),
      owners: () => new Promise((resolve) => walked.push("owners") && clock.after(ownersMs, resolve)),
    },
    chunks: { ownerRound: { isOwed, owe: async () => undefined, owners: () => [] } },
    store: { onInstalled: () => () => undefined },
    jobs,
  });
  jobs.start();
  return { clock, walked, checkAll };
}

test("a start checks expired uploads, then and every minute, and no other files", async () => {
  const { clock, walked } = start();
  await clock.advance(5000 + 2 * minuteMs);
  expect(walked).toEqual(["lapsed", "lapsed", "lapsed"]);
});

test("a start continues a walk over all files", async () => {
  const { clock, walked } = start(0, true);
  await clock.advance(5000);
  expect(walked).toContain("owners");
});

test("a long walk over all files does not hold up the expired uploads", async () => {
  const { clock, walked, checkAll } = start(2 * minuteMs);
  checkAll();
  await clock.advance(2 * minuteMs);
  expect(walked).toEqual(["owners", "lapsed", "lapsed"]);
});

test("no walk runs after close", async () => {
  const { clock, walked, checkAll } = start();
  await jobs.close();
  checkAll();
  await clock.advance(2 * minuteMs);
  expect(walked).toEqual([]);
  expect(clock.timers).toBe(0);
});
