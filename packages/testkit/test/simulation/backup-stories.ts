/** Backups under wrong clocks and in awkward places, in virtual time. A story fails by throwing. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { dayMs, noop, pause, QuorumError } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { listSnapshots, pruneSnapshots, Repository, withLock } from "@quorumfs/test-support/connectors-internals";

const minuteMs = 60_000;

function backup() {
  const objects = new Map<string, Buffer>();
  const time = new VirtualClock({ wallMs: 0 });
  const backend = {
    read: async (name) => objects.get(name),
    write: async (name, bytes) => void objects.set(name, bytes),
    remove: async (name) => void objects.delete(name),
    list: (folder) =>
      [...objects.keys()]
        .filter((name) => name.startsWith(folder))
        .map((name) => ({ name, size: objects.get(name).length })),
  };
  /** A run on a machine whose clock shows this day. */
  const runOn = (day: number) => ({
    ...{ backend, parallel: 1, random: { bytes: randomBytes }, reporter: { note: noop } },
    clock: { nowMs: () => time.nowMs(), wallMs: () => time.nowMs() + day * dayMs, after: time.after.bind(time) },
    call: { signal: new AbortController().signal },
  });
  return { objects, time, backend, runOn };
}

/** Makes snapshots on these days, in this order, and prunes on the last. @returns the days that are left */
async function prune(days: readonly number[], withinDays: number): Promise<number[]> {
  const { backend, runOn } = backup();
  const repository = await Repository.openOrCreate(backend);
  for (const day of days) {
    const startedAt = new Date(day * dayMs).toISOString();
    const [parent] = await repository.snapshots();
    await repository.writeSnapshot({ startedAt, requires: [], selection: [], unreadable: 0, buckets: [] }, parent);
  }
  await pruneSnapshots(runOn(days.at(-1)), { snapshots: [], keep: { last: 1, withinMs: withinDays * dayMs } });
  return (await listSnapshots(backend, noop)).map(({ startedAt }) => Date.parse(startedAt) / dayMs).reverse();
}

const pack = `packs/00/${"0".repeat(64)}`;
const refuse = (code) => Promise.reject(new QuorumError({ code, message: "refused" }));
const lockOf = (command: string, day: number) =>
  Buffer.from(JSON.stringify({ command, host: "elsewhere", namespace: "other", renewedAtMs: day * dayMs }));

/** Prunes a place that has room only once its unused pack is gone. Another run writes `rival` just before that. */
async function pruneFull(rival?: string) {
  const { objects, backend, runOn } = backup();
  await Repository.openOrCreate(backend);
  objects.set(pack, Buffer.from("unused"));
  const { write, remove } = backend;
  backend.write = (name, bytes) => (objects.has(pack) ? refuse("resource_exhausted") : write(name, bytes));
  backend.remove = (name) => (name === pack && rival && objects.set(rival, lockOf("create", 1)), remove(name));
  const outcome = await pruneSnapshots(runOn(1), { snapshots: [] }).catch((error) => error);
  return [outcome.code, objects.has(pack)];
}

export const stories = {
  async "a prune without room for its lock takes nothing from a run that begins meanwhile"() {
    assert.deepEqual(await pruneFull(), [undefined, false]);
    assert.deepEqual(await pruneFull("locks/other.json"), ["precondition_failed", true]);
  },
  async "a prune without room for its lock takes nothing from a run that ends meanwhile"() {
    const snapshot = "snapshots/2030-01-01T00-00-00.000Z-0123456789ab.json";
    assert.deepEqual(await pruneFull(snapshot), ["precondition_failed", true]);
  },
  async "a key that may not delete releases its lock"() {
    const { objects, backend, runOn } = backup();
    await Repository.openOrCreate(backend);
    const addOnly = { ...runOn(1), backend: { ...backend, remove: () => refuse("permission_denied") } };
    for (const command of ["prune", "create"]) await assert.doesNotReject(withLock(addOnly, command, noop));
    await assert.doesNotReject(pruneSnapshots(runOn(1), { snapshots: [] }));
    assert.equal(objects.size, 1);
  },
  async "a snapshot comes after its parent"() {
    assert.deepEqual(await prune([1, 900, 2], 0), [2]);
  },
  async "a leap of the clock ages no snapshot"() {
    assert.deepEqual(await prune([1, 2, 3, 4, 900, 901], 2.5), [3, 4, 900, 901]);
    assert.deepEqual(await prune([1, 900, 2, 3, 4, 5], 2.5), [3, 4, 5]);
    assert.deepEqual(await prune([10, 20, 30, 40], 2.5), [30, 40]);
  },
  async "a lock that is being renewed is not broken"() {
    const { time, runOn } = backup();
    const creating = withLock(runOn(1), "create", () => pause(time, 60 * minuteMs));
    await time.settle(pause(time, 1));
    await assert.rejects(time.settle(withLock(runOn(900), "prune", noop)), /backup create is using/);
    await time.settle(creating);
  },
  async "an abandoned lock ends, whatever its date"() {
    const { objects, time, runOn } = backup();
    const createAfterLockOf = (day: number) => {
      for (const name of ["a", "b", "c"]) objects.set(`locks/${name}.json`, lockOf("prune", day));
      return time.settle(withLock(runOn(2), "create", noop));
    };
    await assert.rejects(createAfterLockOf(2), /elsewhere/);
    for (const day of [1.97, 900]) await assert.doesNotReject(createAfterLockOf(day));
    assert.equal(objects.size, 0);
    assert.equal(time.nowMs(), 2 * 3 * minuteMs, "all locks are watched at once");
  },
  async "a holder notices that its lock was broken"() {
    const { objects, runOn } = backup();
    await withLock(runOn(1), "create", async (lock) => {
      objects.clear();
      await assert.rejects(lock.renew(), /not renewed/);
    });
  },
};
