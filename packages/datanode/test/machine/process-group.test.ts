import { expect, test } from "@jest/globals";
import { type ErrorCode, QuorumError, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { type NodeProcess, ProcessGroup } from "../../src/machine/process-group.js";
import { StepClock } from "../support/step-clock.js";

type Attempt = "serves" | "hangs" | ErrorCode;

function fakeProcess(attempt: Attempt, address: string): NodeProcess {
  const never = new Promise<never>(() => undefined);
  const process = { fields: {}, ready: never, exited: never, stop: () => Promise.resolve() };
  if (attempt === "hangs") return process;
  if (attempt === "serves") return { ...process, ready: Promise.resolve(address) };
  const error = new QuorumError({ code: attempt, message: attempt });
  return { ...process, ready: Promise.reject(error), exited: Promise.resolve(error) };
}

/** Each disk goes through its attempts, and repeats the last one. */
function groupOf(...disks: Attempt[][]) {
  const clock = new StepClock();
  const starts = disks.map(() => 0);
  const spawners = disks.map((attempts, index) => () => {
    const attempt = attempts[Math.min(starts[index], attempts.length - 1)];
    starts[index] += 1;
    return fakeProcess(attempt, `node-${index}`);
  });
  return { group: new ProcessGroup({ spawners, clock, random: systemRandom(), log: silentLog }), clock, starts };
}

test("a disk starts although the others hang or fail, and a failed one is tried until it serves", async () => {
  const { group, clock, starts } = groupOf(["hangs"], ["corrupt", "permission_denied", "serves"], ["serves"]);
  const started = group.startAny();
  await clock.pass(60_000);
  expect(await started).toBe("node-2");
  expect(starts).toEqual([1, 3, 1]);
});

test("a disk that serves at its second attempt starts the service while another hangs", async () => {
  const { group, clock } = groupOf(["hangs"], ["unavailable", "serves"]);
  const started = group.startAny();
  await clock.pass(60_000);
  expect(await started).toBe("node-1");
});

test("if all disks fail, the start fails with an error that allows a restart, and nothing is retried", async () => {
  const { group, clock, starts } = groupOf(["corrupt"], ["unavailable"]);
  await expect(group.startAny()).rejects.toMatchObject({ code: "unavailable" });
  await clock.pass(60_000);
  expect(starts).toEqual([1, 1]);
});

test("processes that share a volume do not start if one of them fails", async () => {
  await expect(groupOf(["serves"], ["corrupt"]).group.startAll(2)).rejects.toMatchObject({ code: "corrupt" });
});
