/** Walks through the listings of both sides together, and hands each key's histories to a task. */
import { comparePaths, KeyedQueue, QuorumError, Semaphore } from "@quorumfs/core";
import { historiesOf, History } from "./history.js";
import type { SourceBucket } from "./source-bucket.js";
import type { TargetBucket } from "./target-bucket.js";
import type { Histories, SourceVersion } from "./version.js";

export interface BucketPass {
  readonly source: SourceBucket;
  readonly target: TargetBucket;
  /** Keys to work on at once. */
  readonly parallel: number;
  /** Once it is aborted, no further key is begun. */
  readonly stopping: AbortSignal;
  /** Reports a version, or a whole key, that is not in the cluster as it is in the source. */
  readonly fail: (what: { readonly key: string; readonly id?: string }, message: string) => Promise<void>;
  /** Counts a version for a remark about its bucket. `text` follows "3 versions". */
  readonly remark: (text: string) => void;
}

/** A task that throws fails only its key. If a listing fails, the pass does. */
export async function forEachKey(pass: BucketPass, task: (histories: Histories) => Promise<void>): Promise<void> {
  const { source, target, parallel, stopping, fail } = pass;
  const slots = new Semaphore({ unitsMax: parallel });
  const turns = new KeyedQueue();
  let failure: { readonly thrown: unknown } | undefined;

  /** A side that is not given is looked up, since a listing in another order may have it elsewhere. */
  const run = async (key: string, listed: Partial<Histories>): Promise<void> => {
    let { source: versions, copies } = listed;
    try {
      const fault = versions?.newest?.keyFault;
      if (fault !== undefined) return await fail({ key }, `the cluster cannot store this key: ${fault}`);
      if (!versions) {
        // The key may have had its turn meanwhile.
        await copies?.close();
        copies = undefined;
      }
      versions ??= await source.history(key);
      copies ??= await target.history(key);
      await task({ source: versions, copies });
    } catch (thrown) {
      if (!stopping.aborted) await fail({ key }, QuorumError.from(thrown).message);
    } finally {
      await versions?.close();
      await copies?.close();
    }
  };
  const begin = async (key: string, listed: Partial<Histories>): Promise<void> => {
    const release = await slots.acquire();
    turns
      .run(key, () => run(key, listed))
      .catch((thrown: unknown) => (failure ??= { thrown }))
      .finally(release);
    stopping.throwIfAborted();
    if (failure) throw failure.thrown;
  };

  const allCopies = historiesOf(target.versions());
  let copies: Histories["copies"] | undefined;
  const takeCopies = async (): Promise<Histories["copies"] | undefined> => {
    const taken = copies;
    copies = (await allCopies.next()).value;
    return taken;
  };
  const beginCopiesBefore = async (key: string | undefined): Promise<void> => {
    while (copies && (key === undefined || comparePaths(copies.key, key) < 0)) {
      const taken = copies;
      await takeCopies();
      await begin(taken.key, { copies: taken });
    }
  };
  try {
    await takeCopies();
    let highestKey = "";
    for await (const versions of historiesOf<SourceVersion>(source.versions())) {
      const { key } = versions;
      if (comparePaths(key, highestKey) <= 0 || versions.newest?.keyFault !== undefined) {
        await begin(key, { source: versions });
        continue;
      }
      highestKey = key;
      await beginCopiesBefore(key);
      const ofKey = copies?.key === key ? await takeCopies() : undefined;
      await begin(key, { source: versions, copies: ofKey ?? new History(key) });
    }
    await beginCopiesBefore(undefined);
  } finally {
    await slots.settled();
    await copies?.close();
    await allCopies.return(undefined);
  }
  stopping.throwIfAborted();
  if (failure) throw failure.thrown;
}
