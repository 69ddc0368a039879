/**
 * Notifies DataNodes of the chunks that the chosen version of a file references (PROTOCOL.md, KEEP). A notice is only a
 * hint, since background scans (`owner-walks.ts`) make up for lost ones. So notices are never resent, and are dropped
 * when the queue is full.
 */
import {
  type Ballot,
  type ChunkRange,
  type Clock,
  compareBallots,
  type Log,
  type NodeId,
  pause,
  QuorumError,
} from "@quorumfs/core";
import type { FileOwner } from "../../../store/chunks/chunk-key.js";
import type { ClusterStore } from "../../../cluster/cluster-store.js";
import type { ChunkPeers } from "../chunk-peers.js";

export interface KeepNotice {
  readonly owner: FileOwner;
  readonly version: Ballot;
  /** All chunks that this version references, including manifest pages. */
  readonly ranges: readonly ChunkRange[];
  /** The file has other versions, whose chunks must stay too. */
  readonly adds?: boolean;
}

// About a second of writes on a busy node. All queues share a notice's ranges.
const waitingMax = 1024;
// Limit on the ranges queued for one node: about 8 MiB.
const rangesMax = 65_536;
// About 3 MiB, more than one version needs. Longer histories get no notice, and rely on each node's own checks.
const noticeRangesMax = 100_000;
// The notices of a batch share a message and a commit. A receiver can handle batches from 64 nodes at once.
const batchMax = 16;
// While files are written concurrently, notices are collected for this long, so that they cost few commits.
const gatherMs = 200;

export class KeepNotices {
  readonly #options: KeepNoticesOptions;
  readonly #queues = new Map<NodeId, NoticeQueue>();
  #dropped = 0;
  #closed = false;

  constructor(options: KeepNoticesOptions) {
    this.#options = options;
  }

  /** Notices dropped since startup, because a queue was full or the node did not answer. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Notifies every DataNode that is not down, including this one. */
  notifyAll(notice: KeepNotice): void {
    for (const { id, state } of this.#options.store.view.nodes.values()) {
      // A node that is down is notified when it returns.
      if (state !== "down") this.notify(id, notice);
    }
  }

  notify(node: NodeId, notice: KeepNotice): void {
    if (this.#closed) return;
    let queue = this.#queues.get(node);
    if (!queue) {
      queue = new NoticeQueue({
        clock: this.#options.clock,
        send: ({ owner, version, ranges, adds }) => this.#options.peers.keep(node, owner, version, ranges, { adds }),
        onDropped: (droppedNotice, reason) => this.#onDropped(node, droppedNotice, reason),
      });
      this.#queues.set(node, queue);
    }
    queue.add(notice);
  }

  /** Drops queued notices. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const queue of this.#queues.values()) queue.close();
  }

  #onDropped(node: NodeId, { owner, version }: KeepNotice, reason: string): void {
    if (this.#closed) return;
    this.#dropped += 1;
    const { bucket, path } = owner;
    this.#options.log.debug("keep.notice-dropped", { node, bucket, path, version: version.counter, reason });
  }
}

export interface KeepNoticesOptions {
  readonly peers: Pick<ChunkPeers, "keep">;
  readonly store: Pick<ClusterStore, "view">;
  readonly clock: Clock;
  readonly log: Log;
}

interface QueueOptions {
  readonly clock: Clock;
  readonly send: (notice: KeepNotice) => Promise<void>;
  readonly onDropped: (notice: KeepNotice, reason: string) => void;
}

/** The queue for one node. Of the notices that list all chunks of a file, it keeps only the newest. */
class NoticeQueue {
  readonly #options: QueueOptions;
  readonly #waiting = new Map<string, KeepNotice>();
  #rangeCount = 0;
  #isSending = false;

  constructor(options: QueueOptions) {
    this.#options = options;
  }

  add(notice: KeepNotice): void {
    if (notice.ranges.length > noticeRangesMax) {
      this.#options.onDropped(notice, "the versions of the file have too many uploads for one message");
      return;
    }
    // Notices with `adds` do not supersede each other, so each version gets a place of its own in the queue.
    const name = `${notice.adds ? notice.version.counter : ""}/${notice.owner.bucket}/${notice.owner.path}`;
    const queuedNotice = this.#waiting.get(name);
    if (queuedNotice && compareBallots(queuedNotice.version, notice.version) > 0) return;
    const rangeCount = this.#rangeCount - (queuedNotice?.ranges.length ?? 0) + notice.ranges.length;
    if (!queuedNotice && (this.#waiting.size >= waitingMax || (this.#waiting.size > 0 && rangeCount > rangesMax))) {
      this.#options.onDropped(notice, "too many are waiting for this node");
      return;
    }
    this.#waiting.set(name, notice);
    this.#rangeCount = rangeCount;
    if (!this.#isSending) void this.#sendAll();
  }

  close(): void {
    this.#waiting.clear();
    this.#rangeCount = 0;
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    while (this.#waiting.size > 0) {
      const batch = this.#takeBatch();
      await Promise.all(batch.map((notice) => this.#send(notice)));
      // Pause only after concurrent writes, and not while a full batch is waiting.
      if (batch.length > 1 && this.#waiting.size < batchMax) await pause(this.#options.clock, gatherMs);
    }
    this.#isSending = false;
  }

  #takeBatch(): readonly KeepNotice[] {
    const batch: KeepNotice[] = [];
    for (const [name, notice] of this.#waiting) {
      this.#waiting.delete(name);
      this.#rangeCount -= notice.ranges.length;
      if (batch.push(notice) === batchMax) break;
    }
    return batch;
  }

  async #send(notice: KeepNotice): Promise<void> {
    try {
      await this.#options.send(notice);
    } catch (thrown) {
      this.#options.onDropped(notice, QuorumError.from(thrown).message);
    }
  }
}
