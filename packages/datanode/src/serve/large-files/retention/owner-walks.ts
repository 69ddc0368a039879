/**
 * Slow background scans ("walks") that make up for lost KEEP notices (PROTOCOL.md, "Large content"). A chunk's owner is
 * the file that it belongs to.
 *
 * - `lapsed` finds uploads whose lease expired before any version referenced them. It runs an identity round on each
 *   owner, and keeps or retires the local chunks accordingly.
 * - `owners` reads every file that has chunks on this node, and keeps or retires those chunks accordingly.
 * - `holders` reads every large file whose first live replica is this node, and sends its notice to other nodes.
 * - `sweep` sends the notices for versioned files from which a version was removed.
 */
import {
  type BucketId,
  type Clock,
  inlineBytesMax,
  type Log,
  type NodeId,
  pause,
  QuorumError,
  zeroBallot,
} from "@quorumfs/core";
import { type FileOwner, ownerOfRecord } from "../../../store/chunks/chunk-key.js";
import type { KeepOptions } from "../../../store/chunks/chunk.js";
import type { ChunkStore } from "../../../store/chunks/chunk-store.js";
import type { ClusterStore } from "../../../cluster/cluster-store.js";
import type { BucketView } from "../../../cluster/cluster-view.js";
import type { FileRequest } from "../../../vote/coordinator/operations.js";
import type { LocalReplica } from "../../../vote/replica/local-replica.js";
import type { ScannedEntry } from "../../../store/records/messages.js";
import type { FileChunks, NeededChunks } from "./needed-chunks.js";
import type { KeepNotices } from "./keep-notices.js";

const operationTimeoutMs = 10_000;
// Clients have priority: a busy node pauses this long before checking again, a limited number of times.
const busyPauseMs = 50;
const busyPausesMax = 20;
// Pause between pages of records, each of which takes about two milliseconds.
const pagePauseMs = 10;

export interface OwnerWalksOptions {
  readonly chunks: Pick<ChunkStore, "keep" | "release" | "lapsedUploads" | "owners" | "knowsChosenVersion">;
  readonly replica: Pick<LocalReplica, "scans">;
  /** Finds the chunks that a file needs now: `read` by a quorum read, `settle` by an identity round. */
  readonly current: Pick<NeededChunks, "read" | "settle">;
  readonly notices: Pick<KeepNotices, "notify" | "notifyAll">;
  readonly store: Pick<ClusterStore, "view">;
  readonly isLocal: (node: NodeId) => boolean;
  readonly clock: Clock;
  readonly log: Log;
  /** Whether background work should yield to client traffic. */
  readonly isBusy: () => boolean;
  /** Asks the SuperNode for the newest view. */
  readonly refresh: () => Promise<void>;
  readonly ownersPerSecond: number;
}

/** The result of a walk. Failed files still need to be checked. */
export interface WalkResult {
  readonly checked: number;
  readonly failed: number;
}

/** The nodes that the `holders` walk notifies. */
export type Recipients = "all" | ReadonlySet<NodeId>;

/** @param file undefined if the bucket has been deleted, along with its files */
type Check = (owner: FileOwner, file: FileRequest | undefined) => Promise<void>;

export class OwnerWalks {
  readonly #options: OwnerWalksOptions;

  constructor(options: OwnerWalksOptions) {
    this.#options = options;
  }

  lapsed(signal: AbortSignal): Promise<WalkResult> {
    const { chunks, current } = this.#options;
    return this.#walk(this.#lapsedOwners(), signal, async (owner, file) => {
      if (!file) return chunks.release(owner);
      if (this.#isAtRisk(file)) return;
      const needed = await current.settle({ ...file, orTombstone: true }, signal);
      await chunks.keep(owner, needed?.value.version ?? zeroBallot, needed?.ranges ?? [], {
        afterIdentityRound: true,
        ...this.#cautionFor(file, needed),
      });
    });
  }

  /** @param files defaults to all files that have chunks here */
  owners(signal: AbortSignal, files?: AsyncIterable<FileOwner> | Iterable<FileOwner>): Promise<WalkResult> {
    const { chunks, current } = this.#options;
    return this.#walk(files ?? chunks.owners(), signal, async (owner, file) => {
      if (!file) return chunks.release(owner);
      if (this.#isAtRisk(file)) {
        // With `adds`, these chunks are kept and no others are retired.
        const survivingChunks = await current.read(file, signal);
        return (
          survivingChunks && chunks.keep(owner, survivingChunks.value.version, survivingChunks.ranges, { adds: true })
        );
      }
      // A read shows that the file is absent, but only an identity round gives the tombstone's version.
      const needed =
        (await current.read(file, signal)) ??
        (await current.settle(file, signal)) ??
        (await this.#renewTombstone(file, signal));
      if (needed) await chunks.keep(owner, needed.value.version, needed.ranges, this.#cautionFor(file, needed));
    });
  }

  /** Until the operator has finished a recovery, the walks retire no chunk of a file that may have lost versions. */
  #isAtRisk({ bucket, path }: FileRequest): boolean {
    return this.#options.store.view.isAnyVersionAtRisk(bucket, path);
  }

  /** Call it after the read, because a recovery may have begun meanwhile. */
  #cautionFor(file: FileRequest, needed: FileChunks | undefined): KeepOptions {
    if (this.#isAtRisk(file)) return { adds: true };
    return needed?.lacksRemoval ? { quarantines: true } : {};
  }

  /** If a deleted file's tombstone was collected, writes a new one. A file that never existed is left alone. */
  async #renewTombstone(file: FileRequest, signal: AbortSignal): Promise<FileChunks | undefined> {
    const { chunks, current } = this.#options;
    if (!chunks.knowsChosenVersion({ bucket: file.bucket.id, path: file.path })) return undefined;
    return current.settle({ ...file, orTombstone: true }, signal);
  }

  holders(recipients: Recipients, signal: AbortSignal): Promise<WalkResult> {
    const { current, notices } = this.#options;
    return this.#walk(this.#largeFilesHere(signal), signal, async (owner, file) => {
      const needed = file && !this.#isAtRisk(file) && (await current.read(file, signal));
      if (!needed || needed.ranges.length === 0) return;
      const adds = needed.lacksRemoval === true || this.#isAtRisk(file);
      const notice = { owner, version: needed.value.version, ranges: needed.ranges, adds };
      if (recipients === "all") notices.notifyAll(notice);
      else for (const node of recipients) notices.notify(node, notice);
    });
  }

  /** Notifies all nodes of the chunks that these files still need, after versions of them have been removed. */
  sweep(owners: Iterable<FileOwner>, signal: AbortSignal): Promise<WalkResult> {
    const { current, notices } = this.#options;
    return this.#walk(owners, signal, async (owner, file) => {
      if (!file || this.#isAtRisk(file)) return;
      // A KEEP notice needs a version, but the tombstone of a file whose last version is gone may have been collected
      // already.
      const needed =
        (await current.read(file, signal)) ?? (await current.settle({ ...file, orTombstone: true }, signal));
      if (needed && !this.#isAtRisk(file))
        notices.notifyAll({ owner, version: needed.value.version, ranges: needed.ranges });
    });
  }

  /** Yields each file once, even if several of its uploads have lapsed. */
  async *#lapsedOwners(): AsyncGenerator<FileOwner> {
    let previousOwner: FileOwner | undefined;
    for await (const { owner } of this.#options.chunks.lapsedUploads()) {
      if (previousOwner?.bucket === owner.bucket && previousOwner.path === owner.path) continue;
      previousOwner = owner;
      yield owner;
    }
  }

  async *#largeFilesHere(signal: AbortSignal): AsyncGenerator<FileOwner> {
    const { replica, clock } = this.#options;
    let previousOwner: FileOwner | undefined;
    for await (const page of replica.scans.scan()) {
      for (const scanned of page) {
        if (!this.#isFirstHolderOfLargeFile(scanned)) continue;
        const owner = ownerOfRecord(scanned.bucket, scanned.entry.path);
        if (previousOwner?.bucket !== owner.bucket || previousOwner.path !== owner.path) yield owner;
        previousOwner = owner;
      }
      await pause(clock, pagePauseMs, signal);
      await this.#yieldToClients(signal);
    }
  }

  /** Whether this is a chunked file and this node is the first of its replicas that is up. */
  #isFirstHolderOfLargeFile({ bucket, entry }: ScannedEntry): boolean {
    const { store, isLocal } = this.#options;
    if (entry.kind !== "record" || entry.value.kind !== "live" || entry.value.size <= inlineBytesMax) return false;
    const { buckets, nodes } = store.view;
    const bucketView = buckets.get(bucket);
    const voters = bucketView && store.view.place(bucketView, entry.path)?.voters.members;
    const first = voters?.find((node) => isLocal(node) || nodes.get(node)?.state === "up");
    return first !== undefined && isLocal(first);
  }

  async #walk(
    owners: AsyncIterable<FileOwner> | Iterable<FileOwner>,
    signal: AbortSignal,
    check: Check,
  ): Promise<WalkResult> {
    const { clock, log } = this.#options;
    let checked = 0;
    let failed = 0;
    for await (const owner of owners) {
      await this.#pace(signal);
      if (signal.aborted) break;
      checked += 1;
      try {
        const bucket = await this.#bucket(owner.bucket);
        // Without a tombstone, the bucket may only be missing from an old copy of the SuperNode's store.
        if (!bucket && !this.#options.store.view.isDeleted(owner.bucket)) continue;
        const deadlineMs = clock.nowMs() + operationTimeoutMs;
        await check(owner, bucket && { bucket, path: owner.path, deadlineMs });
      } catch (thrown) {
        failed += 1;
        const { code, message: reason } = QuorumError.from(thrown);
        log.debug("owner.check-failed", { bucket: owner.bucket, path: owner.path, code, reason });
      }
    }
    return { checked, failed };
  }

  async #pace(signal: AbortSignal): Promise<void> {
    const { clock, ownersPerSecond } = this.#options;
    await pause(clock, 1000 / ownersPerSecond, signal);
    await this.#yieldToClients(signal);
  }

  async #yieldToClients(signal: AbortSignal): Promise<void> {
    const { clock, isBusy } = this.#options;
    for (let pauses = 0; pauses < busyPausesMax && isBusy() && !signal.aborted; pauses += 1) {
      await pause(clock, busyPauseMs, signal);
    }
  }

  /** @returns undefined if the SuperNode does not know the bucket either */
  async #bucket(id: BucketId): Promise<BucketView | undefined> {
    const { store, refresh } = this.#options;
    const knownBucket = store.view.buckets.get(id);
    if (knownBucket) return knownBucket;
    await refresh();
    return store.view.buckets.get(id);
  }
}
