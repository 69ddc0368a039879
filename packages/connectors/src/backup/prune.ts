/**
 * Removes snapshots, then everything that the remaining ones do not need. An interruption leaves only unused objects.
 */
import { isDeepStrictEqual } from "node:util";
import { corrupt, countText, dayMs, formatBytes, noop, QuorumError, refused } from "@quorumfs/core";
import { inParallel } from "../in-parallel.js";
import { dateOf } from "./adapters/host.js";
import { type BucketIndex, isWhole, type Snapshot } from "./format.js";
import { isFull, type Lock, requireNoConflictingLock, withLock } from "./lock.js";
import type { Backend } from "./backend.js";
import { draftPattern, rethrowUnlessCorrupt, receiptName, Repository, type SnapshotName } from "./repository.js";
import { type BackupRun } from "./run.js";

const objectPattern = /^(?:packs|index)\/[\da-f]{2}\/([\da-f]{64})(?:\.jsonl\.gz)?$/;

export interface PruneOptions {
  /** Ids of snapshots to remove. */
  readonly snapshots: readonly string[];
  /**
   * A snapshot stays if it is among the newest `last` of its series, or not older than `withinMs`. A series is all
   * snapshots of the same cluster and the same selection of buckets. If undefined, all are kept.
   */
  readonly keep: { readonly last: number; readonly withinMs: number } | undefined;
  readonly dryRun: boolean;
}

export interface PruneResult {
  readonly removed: readonly string[];
  readonly kept: number;
  /** Of the objects that were deleted. A versioned store keeps them, and frees nothing. */
  readonly deletedBytes: number;
  readonly freedBytes: number;
}

/** @throws QuorumError `corrupt`, before it removes anything, if it cannot tell what a remaining snapshot needs */
export async function pruneSnapshots(run: BackupRun, options: PruneOptions): Promise<PruneResult> {
  const { backend } = run;
  const repository = await Repository.open(backend);
  for (const id of options.snapshots) await repository.findSnapshot(id);
  let plan: Plan | undefined;
  const pruneUnder = async (lock: Lock): Promise<PruneResult> => {
    if (plan) await requireSameSnapshots(repository, plan);
    plan ??= await planOf(run, repository, options);
    for (const names of plan.steps) {
      await lock.renew();
      await inParallel(names, run, (name) => {
        lock.check();
        return backend.remove(name);
      });
    }
    // A key that may not delete leaves these behind. This one may be such a key too.
    if (!options.dryRun) await inParallel(emptiedIn(backend), run, (name) => backend.remove(name)).catch(noop);
    return plan.result;
  };
  for (;;) {
    try {
      return await withLock(run, "prune", pruneUnder);
    } catch (thrown) {
      if (!isFull(thrown)) throw thrown;
    }
    if (!plan) await requireNoConflictingLock(run, "prune");
    plan ??= await planOf(run, repository, options);
    if (!(await makeRoom(run, repository, plan))) return plan.result;
  }
}

interface Plan {
  readonly result: PruneResult;
  /** The objects to remove. Each step must end before the next begins. */
  readonly steps: readonly string[][];
  readonly kept: readonly SnapshotName[];
}

/**
 * Removes one object from a backend that has no room for a lock. Other runs cannot see this one, so it looks for them
 * before and after. One that begins later does not find the object; one that began in between gets it back.
 *
 * @returns false if nothing is left to remove
 */
async function makeRoom(run: BackupRun, repository: Repository, plan: Plan): Promise<boolean> {
  const { backend, call } = run;
  const name = plan.steps.find((names) => names.length > 0)?.shift();
  if (name === undefined) return false;
  const requireAlone = async (): Promise<void> => {
    await requireNoConflictingLock(run, "prune");
    await requireSameSnapshots(repository, plan);
  };
  call.signal.throwIfAborted();
  const bytes = await backend.read(name);
  await requireAlone();
  await backend.remove(name);
  await requireAlone().catch(async (thrown: unknown) => {
    if (bytes)
      await backend.write(name, bytes).catch((cause: unknown) => {
        throw new QuorumError({
          code: "unknown_outcome",
          message: `another run may need ${name}, which is removed; run \`quorumfs backup verify\``,
          cause,
        });
      });
    throw thrown;
  });
  return true;
}

async function requireSameSnapshots(repository: Repository, { kept, result }: Plan): Promise<void> {
  const others = (await repository.snapshots()).filter(({ id }) => !result.removed.includes(id));
  if (isDeepStrictEqual(others, kept)) return;
  throw refused("another run has changed the backup meanwhile; run the command again");
}

async function* emptiedIn(backend: Backend): AsyncGenerator<string> {
  for (const folder of ["locks/", "reading/"])
    for await (const { name, size } of backend.list(folder)) if (size === 0) yield name;
}

async function planOf(run: BackupRun, repository: Repository, options: PruneOptions): Promise<Plan> {
  const { backend } = run;
  const neededIds = new Set<string>();
  const markNeeded = async (buckets: readonly BucketIndex[]): Promise<void> => {
    for (const page of buckets.flatMap(({ pages }) => pages)) {
      run.call.signal.throwIfAborted();
      if (neededIds.has(page.id)) continue;
      for (const { content } of await repository.readPage(page)) for (const { pack } of content) neededIds.add(pack);
      neededIds.add(page.id);
    }
  };
  const isKept = retentionFilter(options.keep, run.clock.wallMs());
  let failedCount = 0;
  const markIfKept = async (name: SnapshotName): Promise<boolean> => {
    const snapshot = await repository.readSnapshot(name);
    if (!isKept(snapshot)) return false;
    if (!isWhole(snapshot)) failedCount += 1;
    await markNeeded(snapshot.buckets);
    return true;
  };
  const allSnapshots = await repository.snapshots();
  const removed: SnapshotName[] = [];
  for (const name of allSnapshots) {
    const stays = !options.snapshots.includes(name.id) && (await markIfKept(name).catch(rethrowUnlessCorrupt));
    if (stays instanceof QuorumError) {
      throw corrupt(`nothing was pruned, since ${stays.message}; to remove snapshot ${name.id}, name it`);
    }
    if (!stays) removed.push(name);
  }
  if (options.keep && failedCount > 0)
    run.reporter.note(
      `kept ${countText(failedCount, "snapshot")} of runs that did not save everything; --keep-last does not count those`,
    );
  // Keep what an interrupted `create` needs to continue.
  await markNeeded(await repository.readCheckpoint()).catch(rethrowUnlessCorrupt);

  const unusedObjects: string[] = [];
  let deletedBytes = 0;
  for (const folder of ["index/", "packs/", "tmp/"]) {
    for await (const { name, size } of backend.list(folder)) {
      const [, id] = objectPattern.exec(name) ?? [];
      // Of the objects that are neither packs nor pages, only leftover temporary files are removed.
      const isUnused = id === undefined ? draftPattern.test(name) : !neededIds.has(id);
      if (!isUnused) continue;
      unusedObjects.push(name);
      deletedBytes += size;
    }
  }
  const reason = deletedBytes > 0 ? await backend.whyKeepsRemoved?.() : undefined;
  if (reason) run.reporter.note(`deleting ${formatBytes(deletedBytes)} does not count as freed, since ${reason}`);
  const bytes = { deletedBytes, freedBytes: reason ? 0 : deletedBytes };
  const snapshots = removed.map(({ name }) => name);
  const kept = allSnapshots.filter((snapshot) => !removed.includes(snapshot));
  // A receipt is an empty object beside a snapshot; one without its snapshot means that the snapshot was lost. Remove
  // in this order, so that an interruption leaves no receipt without its snapshot, and no snapshot without its data.
  const steps = options.dryRun ? [] : [snapshots.map(receiptName), snapshots, unusedObjects];
  return { steps, kept, result: { removed: removed.map(({ id }) => id), kept: kept.length, ...bytes } };
}

/**
 * Returns a predicate that says whether to keep a snapshot. Call it for each snapshot, newest first.
 *
 * Snapshots of another cluster or of other buckets are counted as a separate series, and snapshots that are not
 * whole are not counted. Otherwise they could cause the last good copy of a file to be pruned.
 *
 * A clock that has leapt ahead would make a whole series look old. So the latest pause in a series that is longer than
 * `withinMs` and than a day does not count towards the age of the snapshots before it.
 */
function retentionFilter(keep: PruneOptions["keep"], wallMs: number): (snapshot: Snapshot) => boolean {
  if (!keep) return () => true;
  const leapMsMin = keep.withinMs > 0 ? Math.max(keep.withinMs, dayMs) : Infinity;
  const allSeries = new Map<string, { count: number; lastMs: number; ageMs: number; hasLeapt: boolean }>();
  return (snapshot) => {
    const { clusterId, selection, startedAt } = snapshot;
    const series = [clusterId, ...selection].join(" ");
    const newer = allSeries.get(series) ?? { count: 0, lastMs: wallMs, ageMs: 0, hasLeapt: false };
    const startedMs = dateOf(startedAt).getTime();
    const pauseMs = Math.max(0, newer.lastMs - startedMs);
    const isLeap = !newer.hasLeapt && pauseMs > leapMsMin;
    const ageMs = newer.ageMs + (isLeap ? 0 : pauseMs);
    const count = newer.count + Number(isWhole(snapshot));
    allSeries.set(series, { count, lastMs: startedMs, ageMs, hasLeapt: newer.hasLeapt || isLeap });
    return newer.count < keep.last || Math.min(ageMs, Math.abs(wallMs - startedMs)) < keep.withinMs;
  };
}
