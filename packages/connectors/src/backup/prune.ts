/**
 * Removes snapshots, then everything that the remaining ones do not need. An interruption leaves only unused objects.
 */
import { dayMs, QuorumError } from "@quorumfs/core";
import { inParallel } from "../in-parallel.js";
import { dateOf } from "./adapters/host.js";
import { type BucketIndex, isWhole, type Snapshot } from "./format.js";
import { withLock } from "./lock.js";
import {
  corruptError,
  draftPattern,
  rethrowUnlessCorrupt,
  receiptName,
  Repository,
  type SnapshotName,
} from "./repository.js";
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
  readonly freedBytes: number;
}

/** @throws QuorumError `corrupt`, before it removes anything, if it cannot tell what a remaining snapshot needs */
export async function pruneSnapshots(run: BackupRun, options: PruneOptions): Promise<PruneResult> {
  const { place } = run;
  const repository = await Repository.open(place);
  for (const id of options.snapshots) await repository.findSnapshot(id);
  return withLock(run, "prune", async (lock) => {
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
    const markIfKept = async (name: SnapshotName): Promise<boolean> => {
      const snapshot = await repository.readSnapshot(name);
      if (!isKept(snapshot)) return false;
      await markNeeded(snapshot.buckets);
      return true;
    };
    const allSnapshots = await repository.snapshots();
    const removed: SnapshotName[] = [];
    for (const name of allSnapshots) {
      const stays = !options.snapshots.includes(name.id) && (await markIfKept(name).catch(rethrowUnlessCorrupt));
      if (stays instanceof QuorumError) {
        throw corruptError(`nothing was pruned, since ${stays.message}; to remove snapshot ${name.id}, name it`);
      }
      if (!stays) removed.push(name);
    }
    // Keep what an interrupted `create` needs to continue.
    await markNeeded(await repository.readCheckpoint()).catch(rethrowUnlessCorrupt);

    const unusedObjects: string[] = [];
    let freedBytes = 0;
    for (const folder of ["index/", "packs/", "tmp/"]) {
      for await (const { name, size } of place.list(folder)) {
        const [, id] = objectPattern.exec(name) ?? [];
        // Of the objects that are neither packs nor pages, only leftover temporary files are removed.
        const isUnused = id === undefined ? draftPattern.test(name) : !neededIds.has(id);
        if (!isUnused) continue;
        unusedObjects.push(name);
        freedBytes += size;
      }
    }
    const snapshots = removed.map(({ name }) => name);
    // A receipt is an empty object beside a snapshot; one without its snapshot means that the snapshot was lost. Remove
    // in this order, so that an interruption leaves no receipt without its snapshot, and no snapshot without its data.
    for (const names of options.dryRun ? [] : [snapshots.map(receiptName), snapshots, unusedObjects]) {
      await lock.renew();
      await inParallel(names, run, (name) => {
        lock.check();
        return place.remove(name);
      });
    }
    return { removed: removed.map(({ id }) => id), kept: allSnapshots.length - removed.length, freedBytes };
  });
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
