/**
 * Notifies DataNodes of the chunks that the chosen version of a file references (PROTOCOL.md, KEEP). A notice is sent
 * once, and dropped if the queue is full. That is enough if one holder of each partition gets it, since the others then
 * differ from that one. Until the replicas of the file hear that it has come so far, they owe the notice themselves.
 */
import {
  assignmentsOf,
  CancelSource,
  type CancelTimer,
  chunkAssignmentOf,
  type ChunkRange,
  type Clock,
  compareBallots,
  type Log,
  membersOf,
  type NodeId,
  noop,
  pause,
  QuorumError,
  shardGroups,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { Confirmation } from "../../store/chunks/tasks/owed-files.js";
import { shardLocationsOf } from "../pieces/chunk-targets.js";
import type { KeepNotice, PiecePeers } from "../pieces/piece-peers.js";

// About a second of writes on a busy node. All queues share a notice's ranges.
const waitingMax = 1024;
// Limit on the ranges queued for one node: about 8 MiB.
const rangesMax = 65_536;
// About 3 MiB, more than one version needs. With a longer history, each node has to read the file itself.
export const noticeRangesMax = 100_000;
// The closed uploads that a notice takes over from those that it supersedes: ten seconds of a very busy file.
export const closedMax = 1024;
// A node that stops waits this long for its last notices.
const drainMsMax = 1000;
// The notices of a batch share a message and a commit. A receiver can handle batches from 64 nodes at once.
const batchMax = 16;
// While files are written concurrently or fast, notices are collected for this long, so that they cost few commits.
const gatherMs = 200;
// So many notices within that time are still sent one by one.
const singlesMax = 2;
// More chunks than this are on most nodes anyway.
const placedChunksMax = 1024;
// A scheme has at least this many shards.
const groupNodesMin = 2;
// Confirmations are collected for this long, or until they would fill 1 MiB with the longest paths.
const confirmAfterMs = 1000;
const confirmationsMax = 1000;

export class KeepNotices {
  readonly #options: KeepNoticesOptions;
  readonly #queues = new Map<NodeId, NoticeQueue>();
  readonly #confirmations = new Map<NodeId, Confirmation[]>();
  #cancelConfirming: CancelTimer | undefined;
  #dropped = 0;
  #closed = false;

  constructor(options: KeepNoticesOptions) {
    this.#options = options;
  }

  /** Notices dropped since startup, because a queue was full or the node did not answer. */
  get dropped(): number {
    return this.#dropped;
  }

  /**
   * Notifies every DataNode that is not down, including this one. Never throws.
   *
   * @returns whether the notice has reached a holder of every partition, as soon as that is known
   */
  notifyAll(notice: KeepNotice): Promise<boolean> {
    return this.#deliver(notice, undefined);
  }

  /** Like {@link notifyAll}, but only to the nodes on which the notice's chunks, or the replaced ones, belong. */
  notifyHolders(notice: KeepNotice, replacedRanges: readonly ChunkRange[]): Promise<boolean> {
    const { view } = this.#options.store;
    return this.#deliver(notice, holdersOf(view, notice.owner, [...notice.ranges, ...replacedRanges]));
  }

  /** @param holders undefined stands for all nodes */
  #deliver(notice: KeepNotice, holders: ReadonlySet<NodeId> | undefined): Promise<boolean> {
    const { view } = this.#options.store;
    const unreached = new Set<number>(holders ?? view.nodes.keys());
    const recipients = [...(holders ?? view.nodes.keys())].filter((id) => view.nodes.get(id)?.state !== "down");
    let waiting = recipients.length;
    return new Promise<boolean>((onKnown) => {
      let isKnown = false;
      const resolve = (isDelivered: boolean): void => {
        if (isKnown) return;
        isKnown = true;
        const { owner, version, adds } = notice;
        if (isDelivered) this.#confirm({ owner, counter: version.counter, complete: !holders && !adds }, view);
        onKnown(isDelivered);
      };
      if (waiting === 0) resolve(false);
      for (const id of recipients) {
        this.notify(id, notice, (isReached) => {
          waiting -= 1;
          if (isReached) unreached.delete(id);
          // Do not wait for a node that hangs, and do not go through all partitions for every write.
          if (unreached.size < Math.min(groupNodesMin, view.replicas)) resolve(true);
          else if (waiting === 0) resolve(!groupsOf(view).some((nodes) => nodes.every((node) => unreached.has(node))));
        });
      }
    });
  }

  /** @param done called once, with whether the node has applied this notice or a newer one */
  notify(node: NodeId, notice: KeepNotice, done: Done = noop): void {
    if (this.#closed) return done(false);
    const queue = this.#queues.getOrInsertComputed(
      node,
      () =>
        new NoticeQueue({
          clock: this.#options.clock,
          send: (notices) => this.#options.pieces.keepAll(node, notices),
          onDropped: (droppedNotice, reason) => this.#onDropped(node, droppedNotice, reason),
        }),
    );
    queue.add(notice, done);
  }

  /** Sends the queued notices, and closes. The replicas would repeat them, but without the uploads that they close. */
  async drain(): Promise<void> {
    const drained = new CancelSource();
    void Promise.all([...this.#queues.values()].map((queue) => queue.drain())).then(() => drained.abort(undefined));
    await pause(this.#options.clock, drainMsMax, drained);
    this.close();
  }

  /** Drops queued notices. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const queue of this.#queues.values()) queue.close();
    this.#cancelConfirming?.();
  }

  #confirm(confirmation: Confirmation, view: ClusterView): void {
    const { owner } = confirmation;
    const bucket = view.buckets.get(owner.bucket);
    if (!bucket || this.#closed) return;
    this.#cancelConfirming ??= this.#options.clock.after(confirmAfterMs, () => {
      this.#cancelConfirming = undefined;
      for (const node of this.#confirmations.keys()) this.#sendConfirmations(node);
    });
    for (const node of view.placement(bucket, owner.path)?.voters.members ?? []) {
      if (view.nodes.get(node)?.state === "down") continue;
      const confirmations = this.#confirmations.getOrInsert(node, []);
      if (confirmations.push(confirmation) === confirmationsMax) this.#sendConfirmations(node);
    }
  }

  #sendConfirmations(node: NodeId): void {
    // A replica that misses them only sends the notices again.
    this.#options.pieces.confirm(node, this.#confirmations.get(node) ?? []).catch(noop);
    this.#confirmations.delete(node);
  }

  #onDropped(node: NodeId, { owner, version }: KeepNotice, reason: string): void {
    if (this.#closed) return;
    this.#dropped += 1;
    const { bucket, path } = owner;
    this.#options.log.debug("keep.notice-dropped", { node, bucket, path, version: version.counter, reason });
  }
}

export interface KeepNoticesOptions {
  readonly pieces: Pick<PiecePeers, "keepAll" | "confirm">;
  readonly store: Pick<ClusterStore, "view">;
  readonly clock: Clock;
  readonly log: Log;
}

/** The nodes on which copies or shards of these chunks belong; undefined if the chunks are too many to work that out. */
function holdersOf(view: ClusterView, owner: FileOwner, ranges: readonly ChunkRange[]): Set<NodeId> | undefined {
  if (ranges.reduce((sum, { count }) => sum + count, 0) > placedChunksMax) return undefined;
  const mayHaveShards = view.buckets.get(owner.bucket)?.store !== undefined;
  const holders = new Set<NodeId>();
  for (const { upload, first, count } of ranges) {
    for (let index = first; index < first + count; index += 1) {
      const assignment = chunkAssignmentOf(view.layout, upload, index);
      for (const node of assignment ? membersOf(assignment) : []) holders.add(node);
      for (const { node } of mayHaveShards ? shardLocationsOf(view, { owner, upload, index }) : []) holders.add(node);
    }
  }
  return holders;
}

/** The holders of each partition, for copies and for each scheme. */
function groupsOf({ layout, shardTables }: ClusterView): readonly (readonly number[])[] {
  return [...assignmentsOf(layout).map(({ nodes }) => nodes), ...shardTables.flatMap(shardGroups)];
}

type Done = (isReached: boolean) => void;

interface QueuedNotice {
  readonly notice: KeepNotice;
  /** Includes those of the notices that this one has superseded. */
  readonly callbacks: Done[];
  /** Likewise. */
  readonly closed: Uint8Array[];
}

interface QueueOptions {
  readonly clock: Clock;
  readonly send: (notices: readonly KeepNotice[]) => Promise<void>;
  readonly onDropped: (notice: KeepNotice, reason: string) => void;
}

/** The queue for one node. Of the notices that list all chunks of a file, it keeps only the newest. */
class NoticeQueue {
  readonly #options: QueueOptions;
  readonly #waiting = new Map<string, QueuedNotice>();
  #rangeCount = 0;
  #isSending = false;
  #sending: Promise<void> | undefined;
  readonly #draining = new CancelSource();
  /** When the latest single notices were sent. */
  readonly #sentAtMs: number[] = [];

  constructor(options: QueueOptions) {
    this.#options = options;
  }

  add(notice: KeepNotice, done: Done): void {
    // Notices with `adds` do not supersede each other, so each version gets an entry of its own in the queue. One that
    // closes nothing may come from a retry with other chunks, and must not inherit what another closes.
    const variant = notice.adds ? `${notice.version.counter}${notice.check ? "?" : ""}${notice.closed ? "!" : ""}` : "";
    const name = `${variant}/${notice.owner.bucket}/${notice.owner.path}`;
    const queued = this.#waiting.get(name);
    const newest = queued && compareBallots(queued.notice.version, notice.version) > 0 ? queued.notice : notice;
    const rangeCount = this.#rangeCount - (queued?.notice.ranges.length ?? 0) + newest.ranges.length;
    const isFull = this.#waiting.size >= waitingMax || (this.#waiting.size > 0 && rangeCount > rangesMax);
    if (newest.ranges.length > noticeRangesMax || (isFull && !queued)) {
      this.#options.onDropped(notice, isFull ? "too many are waiting for this node" : "it is too long for one message");
      return done(false);
    }
    const { callbacks = [], closed = [] } = queued ?? {};
    callbacks.push(done);
    if (notice.closed && closed.length < closedMax) closed.push(...notice.closed);
    this.#waiting.set(name, { notice: newest, callbacks, closed });
    this.#rangeCount = rangeCount;
    if (!this.#isSending) this.#sending = this.#sendAll();
  }

  async drain(): Promise<void> {
    this.#draining.abort(undefined);
    await this.#sending;
  }

  close(): void {
    for (const { callbacks } of this.#waiting.values()) for (const done of callbacks) done(false);
    this.#waiting.clear();
    this.#rangeCount = 0;
  }

  async #sendAll(): Promise<void> {
    const { clock, send, onDropped } = this.#options;
    this.#isSending = true;
    while (this.#waiting.size > 0) {
      const batch = this.#takeBatch();
      let isReached = true;
      try {
        await send(batch.map(({ notice, closed }) => (closed.length > 0 ? { ...notice, closed } : notice)));
      } catch (thrown) {
        isReached = false;
        for (const { notice } of batch) onDropped(notice, QuorumError.from(thrown).message);
      }
      for (const { callbacks } of batch) for (const done of callbacks) done(isReached);
      if ((batch.length > 1 || this.#isBusy()) && this.#waiting.size < batchMax)
        await pause(clock, gatherMs, this.#draining);
    }
    this.#isSending = false;
  }

  /** Notes that a single notice was sent. @returns whether they follow each other too closely */
  #isBusy(): boolean {
    const nowMs = this.#options.clock.nowMs();
    if (this.#sentAtMs.push(nowMs) <= singlesMax) return false;
    return nowMs - (this.#sentAtMs.shift() ?? -Infinity) < gatherMs;
  }

  #takeBatch(): readonly QueuedNotice[] {
    const batch: QueuedNotice[] = [];
    for (const [name, queued] of this.#waiting) {
      this.#waiting.delete(name);
      this.#rangeCount -= queued.notice.ranges.length;
      if (batch.push(queued) === batchMax) break;
    }
    return batch;
  }
}
