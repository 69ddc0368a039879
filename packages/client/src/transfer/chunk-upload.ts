/**
 * Sends one chunk to all replicas of its partition in parallel. It is safe once W have it on disk; slower replicas may
 * continue as long as the memory is not needed. A failed replica is retried only if W cannot be reached without it,
 * since it will fetch missing chunks from its peers anyway.
 */
import { type CancelTimer, type NodeFailure, QuorumError } from "@quorumfs/core";
import type { ChunkHeader } from "@quorumfs/proto";
import { type ChunkPlaces, isPrevented, isSafe, isWanted, worstOf } from "../cluster/chunk-places.js";
import type { BulkPeer } from "../routing/bulk-peer.js";
import type { ChunkBuffer } from "./chunk-buffer.js";
import { ChunkWrite } from "./chunk-write.js";
import type { ChunkOwner } from "./chunk-owner.js";
import type { TransferContext } from "./transfer-context.js";
import type { Straggler } from "./upload-buffers.js";

// A replica that accepts no data for this long, while enough others are done, counts as hung.
const stallMs = 2_000;
// A chunk that was written to the stream may still sit in our buffers and the kernel's. Draining them at 1 Mbit/s takes
// this long.
const buffersMsMax = 35_000;

export interface ChunkUploadOptions {
  /** For messages: `chunk 17 of files/x`. */
  readonly title: string;
  readonly owner: ChunkOwner;
  readonly upload: Uint8Array;
  readonly index: number;
  readonly checksum: number;
  /** Already filled. Returned to the pool once all sends have ended. */
  readonly buffer: ChunkBuffer;
  /** The chunk's replicas and write quorum. Called before every attempt, since the layout may change. */
  readonly places: () => ChunkPlaces;
  /** The longest time without progress. */
  readonly timeoutMs: number;
  /** Called once, when the chunk is safe or has failed for good. */
  readonly onSettled: (error: QuorumError | undefined) => void;
  /** Called once, when the buffer has been given back. */
  readonly onReleased: () => void;
}

export class ChunkUpload implements Straggler {
  readonly #options: ChunkUploadOptions;
  readonly #context: TransferContext;
  readonly #header: ChunkHeader;
  readonly #writes = new Map<number, ChunkWrite>();
  readonly #stored = new Set<number>();
  /** The latest error of each node that has failed. */
  readonly #failures = new Map<number, QuorumError>();
  /** The most progress that a write to each node has made. */
  readonly #furthest = new Map<number, number>();
  #settled = false;
  #released = false;
  #progressedAtMs: number;
  /** How long the latest successful replica took; the others may share the same slow link. */
  #storedWithinMs: number | undefined;
  #cancelTimer: CancelTimer | undefined;

  constructor(context: TransferContext, options: ChunkUploadOptions) {
    const { owner, upload, index, checksum, buffer } = options;
    this.#context = context;
    this.#options = options;
    this.#header = { owner: { ...owner }, upload, index, size: buffer.size, crc32c: checksum };
    this.#progressedAtMs = context.clock.nowMs();
  }

  get buffer(): ChunkBuffer {
    return this.#options.buffer;
  }

  get storedWithinMs(): number {
    return this.#storedWithinMs ?? 0;
  }

  /** To be called once, after construction. */
  start(): void {
    this.#advance();
  }

  /** Checks for a quorum, starts any writes that are needed, and schedules the next check. */
  #advance(): void {
    if (this.#settled) return;
    this.#cancelTimer?.();
    try {
      const places = this.#options.places();
      if (isSafe(places, (node) => this.#stored.has(node))) return this.#onSafe();
      const refusal = this.#finalRefusal(places);
      if (refusal) return this.#settle(refusal);
      this.#begin(places);
      const buffersMs = Math.max(0, ...[...this.#writes.values()].map((write) => this.#buffersMs(write)));
      const silentMs = this.#context.clock.nowMs() - this.#progressedAtMs;
      const remainingMs = this.#options.timeoutMs + buffersMs - silentMs;
      if (remainingMs <= 0) return this.#settle(this.#outOfTime(places));
      this.#advanceIn(Math.min(remainingMs, this.#nextRetryMs(places.nodes)));
    } catch (thrown) {
      this.#settle(QuorumError.from(thrown));
    }
  }

  /** How long a replica may stay silent because its data is still in transit. */
  #buffersMs(write: ChunkWrite): number {
    if (!write.hasSent) return 0;
    return this.#storedWithinMs === undefined ? buffersMsMax : 2 * this.#storedWithinMs;
  }

  /** How long a replica has made no progress, as far as that can be known. */
  #idleMs(write: ChunkWrite, nowMs: number): number {
    return nowMs - write.progressedAtMs - this.#buffersMs(write);
  }

  #advanceIn(delayMs: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#context.clock.after(delayMs, () => this.#advance());
  }

  /** Sends to healthy nodes: to all of them at first, later only to as many as the quorum lacks. */
  #begin(places: ChunkPlaces): void {
    const { clock, dataNodes, buffers } = this.#context;
    const nowMs = clock.nowMs();
    const isFirst = this.#writes.size === 0 && this.#failures.size === 0 && this.#stored.size === 0;
    const isBegun = (node: number) => this.#writes.has(node) || this.#stored.has(node);
    // A hung replica may recover, but do not count on it for the quorum.
    const isExpected = (node: number) => {
      const write = this.#writes.get(node);
      return write ? this.#idleMs(write, nowMs) < stallMs : this.#stored.has(node);
    };
    if (!isFirst && isSafe(places, isExpected)) return;
    const peers: BulkPeer[] = [];
    for (const node of places.nodes) {
      const peer = dataNodes.target(node)?.bulk;
      if (peer && !isBegun(node) && peer.backoffLeftMs(nowMs) === 0) peers.push(peer);
    }
    peers.sort((a, b) => a.straggling - b.straggling);
    for (const peer of peers) {
      // Skip a replica whose unfinished chunks already hold their share of memory, if the others make a quorum.
      if (peer.straggling > 0 && buffers.crowded && !isWanted(places, peer.id, isExpected)) continue;
      this.#write(peer);
    }
  }

  #write(peer: BulkPeer): void {
    const { clock } = this.#context;
    const write: ChunkWrite = new ChunkWrite({
      peer,
      header: this.#header,
      bytes: this.buffer.bytes,
      clock,
      onProgress: (progress) => this.#onProgress(peer.id, progress),
      onEnd: (error) => this.#onEnd(write, error),
    });
    this.#writes.set(peer.id, write);
  }

  /**
   * Only bytes beyond the previous maximum count as progress, so a replica that keeps failing at one offset times out.
   */
  #onProgress(node: number, progress: number): void {
    if (progress <= (this.#furthest.get(node) ?? -1)) return;
    this.#furthest.set(node, progress);
    this.#progressedAtMs = this.#context.clock.nowMs();
  }

  #onEnd(write: ChunkWrite, error: QuorumError | undefined): void {
    const { peer } = write;
    const { clock, log } = this.#context;
    this.#writes.delete(peer.id);
    if (error) {
      this.#failures.set(peer.id, error);
      peer.failed(clock.nowMs(), error.details.retryAfterMs);
      log.debug("chunk.refused", { chunk: this.#options.title, node: peer.id, code: error.code, error: error.message });
    } else {
      this.#stored.add(peer.id);
      this.#progressedAtMs = clock.nowMs();
      this.#storedWithinMs = this.#progressedAtMs - write.beganAtMs;
      peer.worked();
      peer.transferred(this.#header.size, this.#storedWithinMs);
    }
    if (!this.#settled) return this.#advance();
    peer.straggling -= 1;
    this.#releaseIfIdle();
  }

  #onSafe(): void {
    this.#settled = true;
    for (const { peer } of this.#writes.values()) peer.straggling += 1;
    if (this.#writes.size > 0) {
      this.#context.buffers.addStraggler(this);
      this.#watchStragglers();
    }
    this.#options.onSettled(undefined);
    this.#releaseIfIdle();
  }

  #watchStragglers(): void {
    const nowMs = this.#context.clock.nowMs();
    let leftMs = stallMs;
    for (const write of [...this.#writes.values()]) {
      const idleMs = this.#idleMs(write, nowMs);
      if (idleMs < stallMs) {
        leftMs = Math.min(leftMs, stallMs - idleMs);
        continue;
      }
      this.#leaveBehind(write);
      write.peer.failed(nowMs);
    }
    this.#releaseIfIdle();
    if (!this.#released) this.#cancelTimer = this.#context.clock.after(leftMs, () => this.#watchStragglers());
  }

  #leaveBehind(write: ChunkWrite): void {
    write.cancel();
    write.peer.straggling -= 1;
    this.#writes.delete(write.peer.id);
  }

  cut(): void {
    for (const write of [...this.#writes.values()]) this.#leaveBehind(write);
    this.#releaseIfIdle();
  }

  /** Abandons the chunk on all replicas. Idempotent. */
  cancel(error: QuorumError): void {
    if (this.#settled) this.cut();
    else this.#settle(error);
  }

  #settle(error: QuorumError): void {
    if (this.#settled) return;
    this.#settled = true;
    for (const write of this.#writes.values()) write.cancel();
    this.#writes.clear();
    this.#options.onSettled(error);
    this.#releaseIfIdle();
  }

  #releaseIfIdle(): void {
    if (this.#released || this.#writes.size > 0) return;
    this.#released = true;
    this.#cancelTimer?.();
    this.#context.buffers.removeStraggler(this);
    this.#context.buffers.give(this.#options.buffer);
    this.#options.onReleased();
  }

  /** The time until the first node's back-off ends. */
  #nextRetryMs(nodes: readonly number[]): number {
    const { clock, dataNodes } = this.#context;
    const nowMs = clock.nowMs();
    let shortestMs = stallMs;
    for (const node of nodes) {
      const backoffLeftMs = this.#writes.has(node) ? 0 : (dataNodes.target(node)?.bulk.backoffLeftMs(nowMs) ?? 0);
      if (backoffLeftMs > 0) shortestMs = Math.min(shortestMs, backoffLeftMs);
    }
    return shortestMs;
  }

  /** Returns an error if so many replicas reject the chunk permanently that it can never be safe. */
  #finalRefusal(places: ChunkPlaces): QuorumError | undefined {
    const refusals = new Map<number, QuorumError>();
    for (const node of places.nodes) {
      const failure = this.#failures.get(node);
      if (failure && isFinal(failure) && !this.#stored.has(node)) refusals.set(node, failure);
    }
    return isPrevented(places, (node) => refusals.has(node)) ? [...refusals.values()][0] : undefined;
  }

  #outOfTime(places: ChunkPlaces): QuorumError {
    const { title, timeoutMs } = this.#options;
    const reasons: NodeFailure[] = [];
    for (const node of places.nodes) {
      const failure = this.#failures.get(node);
      if (failure) reasons.push({ node, reason: failure.message });
      else if (!this.#stored.has(node)) reasons.push({ node, reason: "no progress" });
    }
    const full = new Map([...this.#failures].filter(([, { code }]) => code === "resource_exhausted"));
    const isFull = isPrevented(places, (node) => full.has(node));
    const { needed, got } = worstOf(places, (node) => this.#stored.has(node));
    return new QuorumError({
      code: isFull ? "resource_exhausted" : "quorum_unavailable",
      message: isFull
        ? `${title} needs ${needed} DataNodes, but too many accept no new content (${[...full.values()][0]?.message ?? ""}); delete files or add DataNodes`
        : `${title} needs ${needed} DataNodes but only ${got} stored it; no progress for ${Math.round(timeoutMs)} ms`,
      details: { needed, got, nodes: reasons },
    });
  }
}

/** Whether the refusal is permanent, so that a retry cannot help. */
function isFinal({ code }: QuorumError): boolean {
  return code === "invalid_argument" || code === "precondition_failed" || code === "permission_denied";
}
