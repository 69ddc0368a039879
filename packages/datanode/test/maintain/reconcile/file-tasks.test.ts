import { afterEach, expect, test } from "@jest/globals";
import { QuorumError, silentLog, zeroBallot } from "@quorumfs/core";
import { Jobs } from "../../../src/jobs/jobs.js";
import { FileTasks } from "../../../src/maintain/reconcile/file-tasks.js";
import { applyNotices } from "../../../src/content/pieces/piece-peers.js";
import { OwedFiles } from "../../../src/store/chunks/tasks/owed-files.js";
import { owner, range, TestStore } from "../../store/chunks/fixture.js";

let node: TestStore;
let tasks: FileTasks;
let jobs: Jobs;
afterEach(async () => {
  await jobs.close();
  await node.store.close();
});

test("a check that a KEEP asks for keeps the node out of sync only after it has failed", async () => {
  node = await TestStore.open();
  const { clock, disk, store: chunks } = node;
  const owedFiles = new OwedFiles({ disk, clock });
  let isFailing = true;
  const check = async () => {
    await new Promise((resolve) => clock.after(1000, resolve));
    if (isFailing) throw new QuorumError({ code: "unavailable", message: "no quorum" });
  };
  jobs = new Jobs({ clock, log: silentLog });
  tasks = new FileTasks({
    owedFiles,
    ownerWalks: { check },
    clock,
    log: silentLog,
    jobs,
  });
  jobs.start();
  const notice = { owner, version: { ...zeroBallot, counter: 1 }, ranges: [range(1, 0, 1)], adds: true, check: true };
  await applyNotices([notice], { chunks, owedFiles });
  const pending: boolean[] = [];
  for (const ms of [500, 700, 5000]) {
    await clock.advance(ms);
    pending.push(tasks.isPending);
    isFailing &&= !tasks.isPending;
  }
  expect(pending).toEqual([false, true, false]);
});

test("one sweep serves any number of earlier removals from a file, but none that comes while it runs", async () => {
  node = await TestStore.open();
  const { clock, disk } = node;
  const owedFiles = new OwedFiles({ disk, clock });
  const remove = () => void owedFiles.owe([owner], "removed");
  let sweeps = 0;
  const announce = async () => {
    if ((sweeps += 1) === 1) remove();
    await new Promise((resolve) => clock.after(2000, resolve));
  };
  for (let version = 0; version < 1000; version += 1) remove();
  await clock.advance(2000);
  jobs = new Jobs({ clock, log: silentLog });
  tasks = new FileTasks({ owedFiles, ownerWalks: { announce }, clock, log: silentLog, jobs });
  jobs.start();
  await clock.advance(30_000);
  expect({ sweeps, owed: owedFiles.count }).toEqual({ sweeps: 2, owed: 0 });
});
