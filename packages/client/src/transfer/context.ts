import { type Clock, type Log, type Random, type Semaphore, parseFileName, QuorumError } from "@quorumfs/core";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { FileCalls } from "../files/file-calls.js";
import type { DataNodes } from "../routing/data-nodes.js";
import type { ChunkCache } from "./read/cache.js";
import type { ChunkHedging } from "./read/holders.js";
import type { CommitTurns } from "./write/commit.js";
import type { OpenReads } from "./read/open-reads.js";
import type { ReadAhead } from "./read/read-ahead.js";
import type { Staging } from "./write/staging.js";
import type { UploadBuffers } from "./write/buffers.js";
import type { Lifetime, Lifetimes } from "./lifetime.js";
import type { DataKeys } from "../keys/data-keys.js";

/** What the transfers of one client share. */
export interface TransferContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly calls: FileCalls;
  readonly dataKeys: DataKeys;
  readonly dataNodes: DataNodes;
  /**
   * The newest cluster view. @throws QuorumError `unavailable` while the cluster is forming, `cancelled` after close
   */
  readonly view: () => ClusterView;
  /** Asks the SuperNode about a bucket. */
  readonly bucketInfo: (name: string, options: { readonly timeoutMs: number }) => Promise<unknown>;
  /** See `ConnectOptions`. */
  readonly writeShards?: boolean | undefined;
  readonly hashOnThreads?: boolean | undefined;
  readonly lifetimes: Lifetimes;
  readonly staging: Staging;
  readonly buffers: UploadBuffers;
  readonly commitTurns: CommitTurns;
  readonly openReads: OpenReads;
  readonly readAhead: ReadAhead;
  readonly chunkCache?: ChunkCache | undefined;
  readonly hedging: ChunkHedging;
  /** Limits the appends that hold up to a chunk in memory across their retries. */
  readonly largeAppends: Semaphore;
  /** Limits the chunks that DataNodes copy for this client at once. */
  readonly chunkCopies: Semaphore;
}

/** What every step of one transfer is bound by. */
export interface TransferScope {
  /** The longest time without progress. */
  readonly timeoutMs: number;
  readonly lifetime: Lifetime;
}

/** The file that chunks belong to. */
export interface ChunkOwner {
  readonly bucket: number;
  readonly path: string;
  /** For reading back one small chunk without the `read` right; see `ContentProof`. */
  readonly contentProof?: string | undefined;
}

// The caller may learn of a new bucket from the SuperNode before this client's view has it.
const bucketWaitMs = 2_000;
const pollEveryMs = 20;

/**
 * Resolves a file name to its bucket id and path.
 * @throws QuorumError `not_found` if the bucket does not exist, `permission_denied` if the caller may not see it
 */
export async function ownerOf(context: TransferContext, name: string, lifetime: Lifetime): Promise<ChunkOwner> {
  const { clock, view } = context;
  const { bucket, path } = parseFileName(name);
  const startedAtMs = clock.nowMs();
  if (view().bucketId(bucket) === undefined) {
    await context.calls.snapshotNames.requireWritable(bucket);
    // A view also lacks the buckets in which the caller has no right.
    const asking = context.bucketInfo(bucket, { timeoutMs: bucketWaitMs }).catch((thrown: unknown) => thrown);
    const answer = await lifetime.race(asking);
    if (answer instanceof QuorumError && answer.code === "permission_denied") throw answer;
  }
  for (;;) {
    const id = view().bucketId(bucket);
    if (id !== undefined) return { bucket: id, path };
    if (clock.nowMs() - startedAtMs >= bucketWaitMs) break;
    await lifetime.race(new Promise<void>((resolve) => clock.after(pollEveryMs, resolve)));
  }
  throw new QuorumError({ code: "not_found", message: `bucket ${bucket} does not exist` });
}
