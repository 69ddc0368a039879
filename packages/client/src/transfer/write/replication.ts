/**
 * Sends one chunk to all replicas of its partition in parallel. It has its quorum once W have it on disk; slower
 * replicas may continue as long as the memory is not needed. A failed replica is retried only if W cannot be reached
 * without it, since it will fetch missing chunks from its peers anyway.
 */
import { type CancelTimer, type ErrorDetails, type NodeFailure, QuorumError } from "@quorumfs/core";
import type { ChunkHeader } from "@quorumfs/proto";
import {
  type ChunkPlacement,
  isQuorumImpossible,
  hasQuorum,
  wouldHelpQuorum,
  weakestGroup,
} from "../../cluster/chunk-placement.js";
import type { BulkPeer } from "../../routing/bulk-peer.js";
import type { TransferContext } from "../context.js";
import type { ChunkBuffer, Straggler } from "./buffers.js";
import type { ChunkStorage, OutgoingChunk } from "./chunk.js";
import { ChunkWrite } from "./stream.js";

// A replica that accepts no data for this long, while enough others are done, counts as hung.
const stallMs = 2_000;
// A chunk that was written to the stream may still sit in our buffers and the kernel's. Draining them at 1 Mbit/s takes
// this long.
const transitAllowanceMsMax = 35_000;
// A full node is asked again after this time, if the quorum is still in doubt.
const fullForMs = 1000;

export class ChunkUpload implements ChunkStorage, Straggler {
  readonly #options: OutgoingChunk;
  readonly #context: TransferContext;
  readonly #header: ChunkHeader;
  readonly #writes = new Map<number, ChunkWrite>();
  readonly #storedOn = new Set<number>();
  /** The latest error of each node that has failed. */
  readonly #failures = new Map<number, QuorumError>();
  /** A full node gets no back-off, which would delay its reads, and the refusal of the next upload. */
  readonly #fullUntilMs = new Map<number, number>();
  /** The most progress that a write to each node has made. */
  readonly #progressByNode = new Map<number, number>();
  #settled = false;
  #released = false;
  #lastProgressAtMs: number;
  /** How long the latest successful replica took; the others may share the same slow link. */
  #storedWithinMs: number | undefined;
  #cancelTimer: CancelTimer | undefined;

  constructor(context: TransferContext, options: OutgoingChunk) {
    const { owner, upload, index, checksum, buffer } = options;
    this.#context = context;
    this.#options = options;
    const wantsReceipt = options.onReceipt && true;
    this.#header = {
      owner: { ...owner },
      upload,
      index,
      size: buffer.size,
      crc32c: checksum,
      wantsReceipt,
      shortLease: options.shortLease,
    };
    this.#lastProgressAtMs = context.clock.nowMs();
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
      const placement = this.#options.placement();
      if (hasQuorum(placement, (node) => this.#storedOn.has(node))) return this.#onQuorum();
      const refusal = this.#permanentRefusal(placement);
      if (refusal) return this.#fail(refusal);
      if (isQuorumImpossible(placement, (node) => this.#isFull(node)))
        return this.#fail(this.#shortfallError(placement, { storageFull: true }));
      const outage = this.#outageError(placement);
      if (outage) return this.#fail(outage);
      this.#startWrites(placement);
      const transitAllowanceMs = Math.max(
        0,
        ...[...this.#writes.values()].map((write) => this.#transitAllowanceMs(write)),
      );
      const silentMs = this.#context.clock.nowMs() - this.#lastProgressAtMs;
      const remainingMs = this.#options.timeoutMs + transitAllowanceMs - silentMs;
      if (remainingMs <= 0) return this.#fail(this.#shortfallError(placement));
      this.#advanceIn(Math.min(remainingMs, this.#nextRetryMs(placement.nodes)));
    } catch (thrown) {
      this.#fail(QuorumError.from(thrown));
    }
  }

  /** How long a replica may stay silent because its data is still in transit. */
  #transitAllowanceMs(write: ChunkWrite): number {
    if (!write.hasSent) return 0;
    return this.#storedWithinMs === undefined ? transitAllowanceMsMax : 2 * this.#storedWithinMs;
  }

  /** How long a replica has made no progress, as far as that can be known. */
  #idleMs(write: ChunkWrite, nowMs: number): number {
    return nowMs - write.lastProgressAtMs - this.#transitAllowanceMs(write);
  }

  #advanceIn(delayMs: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#context.clock.after(delayMs, () => this.#advance());
  }

  /** Sends to the healthy nodes that lack the chunk. After the first round, only if the quorum is in doubt. */
  #startWrites(placement: ChunkPlacement): void {
    const { clock, dataNodes, buffers } = this.#context;
    const nowMs = clock.nowMs();
    const isFirstRound = this.#writes.size === 0 && this.#failures.size === 0 && this.#storedOn.size === 0;
    const isStarted = (node: number) => this.#writes.has(node) || this.#storedOn.has(node);
    // A hung replica may recover, but do not count on it for the quorum.
    const isExpectedToStore = (node: number) => {
      const write = this.#writes.get(node);
      return write ? this.#idleMs(write, nowMs) < stallMs : this.#storedOn.has(node);
    };
    if (!isFirstRound && hasQuorum(placement, isExpectedToStore)) return;
    const peers: BulkPeer[] = [];
    for (const node of placement.nodes) {
      if (nowMs < (this.#fullUntilMs.get(node) ?? -Infinity)) continue;
      const peer = dataNodes.target(node)?.bulk;
      if (peer && !isStarted(node) && peer.backoffRemainingMs(nowMs) === 0) peers.push(peer);
    }
    peers.sort((a, b) => a.stragglerCount - b.stragglerCount);
    for (const peer of peers) {
      // Skip a replica whose unfinished chunks already hold their share of memory, if the others make a quorum.
      if (peer.stragglerCount > 0 && buffers.isUnderPressure && !wouldHelpQuorum(placement, peer.id, isExpectedToStore))
        continue;
      this.#startWrite(peer);
    }
  }

  #startWrite(peer: BulkPeer): void {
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
    if (progress <= (this.#progressByNode.get(node) ?? -1)) return;
    this.#progressByNode.set(node, progress);
    this.#lastProgressAtMs = this.#context.clock.nowMs();
  }

  #onEnd(write: ChunkWrite, error: QuorumError | undefined): void {
    const { peer } = write;
    const { clock, log } = this.#context;
    this.#writes.delete(peer.id);
    if (error) {
      this.#failures.set(peer.id, error);
      if (error.details.storageFull) this.#fullUntilMs.set(peer.id, clock.nowMs() + fullForMs);
      else peer.recordFailure(clock.nowMs(), error.details.retryAfterMs);
      log.debug("chunk.refused", { chunk: this.#options.title, node: peer.id, code: error.code, error: error.message });
    } else {
      if (write.receipt) this.#options.onReceipt?.(write.receipt);
      this.#storedOn.add(peer.id);
      this.#lastProgressAtMs = clock.nowMs();
      this.#storedWithinMs = this.#lastProgressAtMs - write.startedAtMs;
      peer.recordSuccess();
      peer.recordTransfer(this.#header.size, this.#storedWithinMs);
    }
    if (!this.#settled) return this.#advance();
    peer.stragglerCount -= 1;
    this.#releaseIfIdle();
  }

  #onQuorum(): void {
    this.#settled = true;
    for (const { peer } of this.#writes.values()) peer.stragglerCount += 1;
    if (this.#writes.size > 0) {
      this.#context.buffers.addStraggler(this);
      this.#watchStragglers();
    }
    this.#options.onSettled(undefined);
    this.#releaseIfIdle();
  }

  #watchStragglers(): void {
    const nowMs = this.#context.clock.nowMs();
    let nextCheckMs = stallMs;
    for (const write of [...this.#writes.values()]) {
      const idleMs = this.#idleMs(write, nowMs);
      if (idleMs < stallMs) {
        nextCheckMs = Math.min(nextCheckMs, stallMs - idleMs);
        continue;
      }
      this.#abandonWrite(write);
      write.peer.recordFailure(nowMs);
    }
    this.#releaseIfIdle();
    if (!this.#released) this.#cancelTimer = this.#context.clock.after(nextCheckMs, () => this.#watchStragglers());
  }

  #abandonWrite(write: ChunkWrite): void {
    write.cancel();
    write.peer.stragglerCount -= 1;
    this.#writes.delete(write.peer.id);
  }

  /** Gives up on the stragglers, the writes that still run after the quorum, and so frees the buffer. */
  abandon(): void {
    for (const write of [...this.#writes.values()]) this.#abandonWrite(write);
    this.#releaseIfIdle();
  }

  /** Abandons the chunk on all replicas. Idempotent. */
  cancel(error: QuorumError): void {
    if (this.#settled) this.abandon();
    else this.#fail(error);
  }

  #fail(error: QuorumError): void {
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
    this.#context.buffers.giveBack(this.#options.buffer);
    this.#options.onReleased();
  }

  /** The time until the first node's back-off ends. */
  #nextRetryMs(nodes: readonly number[]): number {
    const { clock, dataNodes } = this.#context;
    const nowMs = clock.nowMs();
    let shortestMs = stallMs;
    for (const node of nodes) {
      const backoffRemainingMs = this.#writes.has(node)
        ? 0
        : (dataNodes.target(node)?.bulk.backoffRemainingMs(nowMs) ?? 0);
      if (backoffRemainingMs > 0) shortestMs = Math.min(shortestMs, backoffRemainingMs);
    }
    return shortestMs;
  }

  /** Returns an error if so many replicas reject the chunk permanently that it can never reach its quorum. */
  #permanentRefusal(placement: ChunkPlacement): QuorumError | undefined {
    const refusals = new Map<number, QuorumError>();
    for (const node of placement.nodes) {
      const failure = this.#failures.get(node);
      if (failure && isPermanent(failure) && !this.#storedOn.has(node)) refusals.set(node, failure);
    }
    return isQuorumImpossible(placement, (node) => refusals.has(node)) ? [...refusals.values()][0] : undefined;
  }

  /** Only the first group counts: if the nodes that take a partition over fail, the SuperNode calls the move off. */
  #outageError({ groups }: ChunkPlacement): QuorumError | undefined {
    if (this.#failures.size + this.#writes.size + this.#storedOn.size === 0) return undefined;
    const { title, timeoutMs } = this.#options;
    const waiter = { timeoutMs, hasFailed: (node: number) => this.#failures.has(node) };
    return this.#context.dataNodes.outages.quorumError(title, groups.slice(0, 1), waiter);
  }

  #isFull(node: number): boolean {
    return (
      this.#failures.get(node)?.details.storageFull === true && !this.#writes.has(node) && !this.#storedOn.has(node)
    );
  }

  #shortfallError(placement: ChunkPlacement, details: ErrorDetails = {}): QuorumError {
    const { title, timeoutMs } = this.#options;
    const reasons: NodeFailure[] = [];
    for (const node of placement.nodes) {
      const failure = this.#failures.get(node);
      if (failure) reasons.push({ node, reason: failure.message });
      else if (!this.#storedOn.has(node)) reasons.push({ node, reason: "no progress" });
    }
    const fullNodes = new Map([...this.#failures].filter(([, { code }]) => code === "resource_exhausted"));
    const isFull = isQuorumImpossible(placement, (node) => fullNodes.has(node));
    const { needed, got } = weakestGroup(placement, (node) => this.#storedOn.has(node));
    const { dataNodes } = this.#context;
    const advice = [...this.#failures]
      .map(([node, failure]) => dataNodes.closedPortAdvice(node, failure))
      .find(Boolean);
    const error = new QuorumError({
      code: isFull ? "resource_exhausted" : "quorum_unavailable",
      message: isFull
        ? `${title} needs ${needed} DataNodes, but too many are refusing new content (${[...fullNodes.values()][0]?.message ?? ""})`
        : `${title} needs ${needed} DataNodes but only ${got} stored it; no progress for ${Math.round(timeoutMs)} ms${advice ?? ""}`,
      details: { ...details, needed, got, nodes: reasons },
    });
    return dataNodes.outages.withMachines(error);
  }
}

/** Whether the refusal is permanent, so that a retry cannot help. */
function isPermanent({ code }: QuorumError): boolean {
  return code === "invalid_argument" || code === "precondition_failed" || code === "permission_denied";
}
