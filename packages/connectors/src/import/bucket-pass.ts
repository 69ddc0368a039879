/** Walks through the listings of both sides together, and hands each key's histories to a task. */
import { comparePaths, inlineBytesMax, KeyedQueue, QuorumError, Semaphore } from "@quorumfs/core";
import { inParallel } from "../in-parallel.js";
import { pairedHistories, withHistories } from "../history/walk.js";
import { History } from "../history/history.js";
import { encryptionLosses, type Encryptors } from "./encryption.js";
import { type Lack, leavesOut, type Verdicts } from "./finding.js";
import type { SourceBucket } from "./source-bucket.js";
import type { Description } from "./source-object.js";
import type { TargetBucket } from "./target-bucket.js";
import type { Copy, Histories, SourceVersion } from "../history/version.js";

/** Beyond these, a key is counted twice. */
const doneEarlyMax = 100_000;

interface Subject {
  readonly key: string;
  readonly id?: string;
}

export interface BucketPass extends Encryptors {
  readonly source: SourceBucket;
  readonly target: TargetBucket;
  readonly verdicts: Verdicts;
  /** Keys to work on at once. */
  readonly parallel: number;
  /** How many keys with only small versions count as one of `parallel`. The cluster serves those in batches. */
  readonly smallFilesAsOne: number;
  /** Once it is aborted, no further key is begun. */
  readonly stopping: AbortSignal;
  /** Reports a version, or a whole key, that is not in the cluster as it is in the source. */
  readonly fail: (what: Subject, message: string) => Promise<void>;
  /** Reports the parts that a version lacks in the cluster, or would lack. */
  readonly lose: (what: Subject, losses: readonly Lack[]) => Promise<void>;
  /** Whether this pass has reported that the key has failed or is left out. */
  readonly hasFailed: (key: string) => boolean;
  /** Counts a version for a remark about its bucket. `text` follows "3 versions". */
  readonly remark: (text: string) => void;
}

/**
 * @param copy undefined if the version has not been copied yet
 * @returns whether it may be copied with these losses
 */
export async function reportLosses(
  pass: BucketPass,
  version: SourceVersion,
  { description, copy }: { readonly description: Description; readonly copy?: Copy },
): Promise<boolean> {
  const losses = [...encryptionLosses(pass, description.encryption?.kind, copy), ...description.losses];
  await pass.lose(version, copy ? losses.map((loss) => ({ ...loss, isWritten: true })) : losses);
  return !losses.some((loss) => leavesOut(pass.verdicts, loss));
}

/** A task that throws fails only its key. If a listing fails, the pass does. */
export async function forEachKey(pass: BucketPass, task: (histories: Histories) => Promise<void>): Promise<void> {
  const { source, target, smallFilesAsOne, stopping, fail } = pass;
  const parallel = pass.parallel * smallFilesAsOne;
  const slots = new Semaphore({ unitsMax: parallel });
  const turns = new KeyedQueue();
  /** The other keys have no place in the order of the listing. */
  async function* storable(): AsyncGenerator<SourceVersion> {
    let lastKey: string | undefined;
    for await (const version of source.versions()) {
      stopping.throwIfAborted();
      const { key, keyFault } = version;
      if (keyFault === undefined) yield version;
      else if (key !== lastKey) await fail({ key }, `the cluster cannot store this key: ${keyFault}`);
      lastKey = key;
    }
  }
  let highestKey = "";
  /** Keys that the source has, though its listing has not come to them yet. */
  const doneEarly = new Set<string>();
  const doEarly = (histories: Histories): Promise<void> => {
    if (histories.source.newest && doneEarly.size < doneEarlyMax) doneEarly.add(histories.source.key);
    return task(histories);
  };
  await inParallel(pairedHistories(storable(), target.versions()), { parallel }, async ([key, listed]) => {
    await using versions = listed[0];
    await using copies = listed[1];
    stopping.throwIfAborted();
    const isInOrder = comparePaths(key, highestKey) > 0;
    if (isInOrder) highestKey = key;
    // A listing in another order may have the key elsewhere, so that it gets two turns.
    const run = async (): Promise<void> => {
      if (!versions) return await withHistories(pass, key, doEarly);
      if (doneEarly.delete(key)) return;
      await using found = isInOrder ? undefined : await target.history(key);
      await task({ source: versions, copies: found ?? copies ?? new History(key) });
    };
    const isSmall = versions?.inMemory?.every(({ size }) => size <= inlineBytesMax);
    const release = await slots.acquire(isSmall ? 1 : smallFilesAsOne);
    try {
      stopping.throwIfAborted();
      await turns.run(key, run);
    } catch (thrown) {
      if (!stopping.aborted) await fail({ key }, QuorumError.from(thrown).message);
    } finally {
      release();
    }
  });
  stopping.throwIfAborted();
}
