import { type CancelTimer, type Clock, ongoingGraceMs, type QuorumError } from "@quorumfs/core";
import { FileRequest, type Load, type Node, NodeState } from "@quorumfs/proto";
import type { BulkPeer } from "./bulk-peer.js";
import { LateRequestDetector, WaitingList } from "./waiting-list.js";
import { Latency } from "./latency.js";
import type { TimedKind } from "./outlier-detector.js";
import { OutlierEjection } from "./outlier-ejection.js";
import type { NodeLane } from "./node-lane.js";

// A hung node answers the probe when it recovers. If the probe is lost, another follows after this timeout.
const probeTimeoutMs = 5000;
const probeAgainMs = 1000;
// Limits probes of a busy node: writes queued for a busy file are always late, and probing each time adds load.
const busyProbeEveryMs = 200;
// A longer limit for listings, because a page takes longer to read than a file.
const listSilenceMinMs = 3000;

// A read is hedged after the time within which nearly all answers arrive. A shorter delay would hedge too often, since
// timers and event loop turns take milliseconds; a longer one would be noticeable.
const lateReadMinMs = 10;
const lateReadMaxMs = 150;
// A target that has been silent this long gets no new operations, though pending ones wait a while longer.
const silentMinMs = 30;
const silentFactor = 4;
// Long enough for another refusal to arrive if the overload persists.
const overloadedForMs = 1000;

/** A target's health: 0 up, 1 suspected by the SuperNode, 2 down or failing. Unlike {@link Rank}, it ignores speed. */
export type Tier = 0 | 1 | 2;

/** An operation that waits for a target's answer. */
export interface WaitingRequest {
  readonly kind: "read" | "write" | "list";
  /** When the target was asked. */
  readonly sentAtMs: number;
  /** The answer is later than nearly all others. Called for reads, possibly more than once. */
  onLate(): void;
  /**
   * The target has been silent for so long that it counts as hung. An operation that has waited long enough fails over.
   *
   * @param usualMs the usual timeout at this target, which the silence has reached
   */
  onSilence(silentMs: number, usualMs: number): void;
  /** The SuperNode reports that the target is down. It may answer all the same. */
  onDown(): void;
}

/**
 * Routing preference, lowest first: 0 healthy, 1 overloaded, 2 slow or silent, 3 suspected by the SuperNode, 4 down or
 * failing.
 */
export type Rank = 0 | 1 | 2 | 3 | 4;
export const worstRank: Rank = 4;

/** The latency of the fastest other target; undefined if unknown. */
export type PeerLatency = (kind: TimedKind, target: Target, nowMs: number) => number | undefined;

/** This client's view of one DataNode: the SuperNode's reports combined with the results of its own attempts. */
export class Target {
  readonly id: number;
  readonly address: string;
  readonly certificateId: string;
  readonly lane: NodeLane;
  readonly bulk: BulkPeer;
  readonly latency = { read: new Latency(), write: new Latency(), list: new Latency(listSilenceMinMs) };
  readonly #clock: Clock;
  readonly #waiting = new WaitingList();
  /** How many of the waiting requests are listings. */
  #waitingListings = 0;
  /**
   * When the silence began: requests are pending, and the node has answered neither us nor, as far as we know, others.
   */
  #silentSinceMs = 0;
  #cancelSilenceCheck: CancelTimer | undefined;
  #cancelProbe: CancelTimer | undefined;
  #reportedTier: Tier = 0;
  #incarnation = 0;
  #load: Load | undefined;
  /** Whether the node was unreachable or did not answer, and has shown no sign of life since. */
  #isFailing = false;
  #isProbing = false;
  #hasConnected = false;
  /** Ejects a slow node: for a while it ranks as slow, so that new operations prefer other nodes. */
  readonly #ejection: OutlierEjection;
  readonly #lateReads: LateRequestDetector;
  readonly #lateWrites: LateRequestDetector;
  #refusedAtMs = -Infinity;
  #closed = false;
  #answeredAtMs = 0;
  /** When a probe last showed that the node completes writes of other clients. */
  #seenWritingAtMs = -Infinity;

  constructor(
    node: Node,
    deps: {
      readonly lane: NodeLane;
      readonly bulk: BulkPeer;
      readonly clock: Clock;
      readonly peerLatency: PeerLatency;
    },
  ) {
    this.#clock = deps.clock;
    this.id = node.id;
    this.address = node.address;
    this.certificateId = node.certificateId;
    this.lane = deps.lane;
    this.bulk = deps.bulk;
    const { clock, peerLatency } = deps;
    this.#ejection = new OutlierEjection({
      clock,
      probe: (done) => this.#sendProbe((error) => done(!error)),
      peerLatency: (kind, nowMs) => peerLatency(kind, this, nowMs),
    });
    this.#lateReads = new LateRequestDetector({
      kind: "read",
      clock,
      waiting: this.#waiting,
      lateMs: () => Math.min(lateReadMaxMs, Math.max(lateReadMinMs, this.latency.read.p95Ms)),
      onLate: (read) => read.onLate(),
    });
    // Two coordinators on one file slow each other down, so a late write keeps waiting; later ones may avoid the node.
    this.#lateWrites = new LateRequestDetector({
      kind: "write",
      clock,
      waiting: this.#waiting,
      lateMs: () => this.#silentAfterMs,
      onLate: () => {
        if (clock.nowMs() - this.#seenWritingAtMs >= busyProbeEveryMs) this.#ejection.probe();
      },
    });
  }

  /** Applies the SuperNode's report. A node that has returned counts as healthy at once. */
  update(node: Node): void {
    const tier = tierOf(node);
    const isBack = node.incarnation !== this.#incarnation || (tier === 0 && this.#reportedTier !== 0);
    if (isBack) {
      this.#isFailing = false;
      this.bulk.recordSuccess();
      this.#ejection.readmit();
    }
    this.#reportedTier = tier;
    this.#incarnation = node.incarnation;
    if (node.load) this.#load = node.load;
    if (this.isDown) for (const request of [...this.#waiting]) request.onDown();
  }

  updateLoad(load: Load): void {
    this.#load = load;
  }

  get tier(): Tier {
    return this.#isFailing ? 2 : this.#reportedTier;
  }

  /** As the SuperNode reports. A node that only fails this client may be overloaded. */
  get isDown(): boolean {
    return this.#reportedTier === 2;
  }

  /** Whether this client has found it unreachable, and has seen no sign of life since. */
  get isFailing(): boolean {
    return this.#isFailing;
  }

  /** Whether the SuperNode reports it as up, but this client has never had a lane to it. */
  get isUpButUnreached(): boolean {
    return this.#reportedTier === 0 && !this.#hasConnected;
  }

  rank(nowMs: number): Rank {
    if (this.#isFailing || this.#reportedTier === 2) return 4;
    if (this.#reportedTier === 1) return 3;
    if (this.isSlow(nowMs)) return 2;
    return nowMs - this.#refusedAtMs < overloadedForMs ? 1 : 0;
  }

  /** Whether it is much slower than the others, or has been silent for a while. */
  isSlow(nowMs: number): boolean {
    return this.#ejection.isEjected(nowMs) || this.#isSilent(nowMs);
  }

  /** Records a refusal due to overload. */
  recordRefusal(request: WaitingRequest, nowMs: number): void {
    this.#refusedAtMs = nowMs;
    this.#recordResponse(request, nowMs);
  }

  /** Also probes a silent node, and ejects it if the answer to the probe is slow too. */
  #isSilent(nowMs: number): boolean {
    // Listings are expected to be slow.
    if (this.#waiting.size === this.#waitingListings) return false;
    if (nowMs - this.#silentSinceMs <= this.#silentAfterMs + ongoingGraceMs(this.#clock)) return false;
    this.#ejection.probe();
    return true;
  }

  get #silentAfterMs(): number {
    const usualMs = Math.max(this.latency.read.p95Ms, this.latency.write.p95Ms);
    return Math.max(silentMinMs, usualMs * silentFactor);
  }

  /** The latency of its fastest recent answer. */
  usualMs(kind: TimedKind, nowMs: number): number | undefined {
    return this.#ejection.usualMs(kind, nowMs);
  }

  /** The expected cost of a read, for ranking nodes: latency times queue length. */
  readCost(nowMs: number): number {
    const delayMs = this.#load?.eventLoopDelayMs ?? 0;
    // The node's reported load includes our own requests, as they were up to a second ago.
    const ownRequests = this.#waiting.size;
    const requestsAhead = Math.max(ownRequests, this.#load?.inFlight ?? 0) + ownRequests;
    // Adding 0.05 ms keeps the queue length relevant while the latency is 0.
    return (this.latency.read.expectedMs(nowMs) + delayMs + 0.05) * (1 + requestsAhead);
  }

  recordSent(request: WaitingRequest, nowMs: number): void {
    if (this.#waiting.size === 0) this.#silentSinceMs = nowMs;
    this.#waiting.add(request);
    if (request.kind === "list") this.#waitingListings += 1;
    if (!this.#cancelSilenceCheck) this.#checkSilenceAfter(this.#hungAfterMs);
    this.#lateReads.recordSent(request);
    this.#lateWrites.recordSent(request);
  }

  /** The operation stopped waiting, which says nothing about the target. */
  stopWaitingFor(request: WaitingRequest): void {
    if (this.#waiting.delete(request) && request.kind === "list") this.#waitingListings -= 1;
  }

  recordAnswer(request: WaitingRequest, nowMs: number): void {
    this.#recordResponse(request, nowMs);
    const elapsedMs = nowMs - request.sentAtMs;
    this.latency[request.kind].measured(elapsedMs, nowMs);
    if (request.kind !== "list") this.#ejection.recordAnswer(request.kind, elapsedMs, nowMs);
  }

  #recordResponse(request: WaitingRequest, nowMs: number): void {
    this.stopWaitingFor(request);
    this.#isFailing = false;
    this.#silentSinceMs = nowMs;
    this.#answeredAtMs = nowMs;
  }

  /** Records that a node that was asked later answered first. */
  recordLostRace(request: WaitingRequest, nowMs: number): void {
    this.stopWaitingFor(request);
    this.latency[request.kind].measured(nowMs - request.sentAtMs, nowMs);
    if (request.kind !== "list") this.#ejection.recordAnswer(request.kind, Infinity, nowMs);
  }

  /** An attempt got no answer: the connection failed, or it took too long. */
  recordFailure(request: WaitingRequest): void {
    this.stopWaitingFor(request);
    // A node that is answering other calls is slow, not gone.
    if (this.#answeredAtMs > request.sentAtMs || this.#isFailing) return;
    this.#isFailing = true;
    this.#probeForRecovery();
  }

  /**
   * Detects when a hung target recovers. It may still be cut off from its peers, so it is ejected for a while first.
   */
  #probeForRecovery(): void {
    if (!this.#isFailing || this.#isProbing) return;
    this.#isProbing = this.#sendProbe((error) => {
      this.#isProbing = false;
      if (error) {
        this.#cancelProbe = this.#clock.after(probeAgainMs, () => this.#probeForRecovery());
        return;
      }
      this.#isFailing = false;
      this.#ejection.eject();
    });
  }

  /**
   * Probes with an empty request, which a live node rejects immediately. No probe is needed while disconnected: the
   * lane reconnects and reports it.
   */
  #sendProbe(done: (error: QuorumError | undefined) => void): boolean {
    if (this.#closed || !this.lane.up) return false;
    const sentAtMs = this.#clock.nowMs();
    this.lane.call(FileRequest.fromPartial({}), { timeoutMs: probeTimeoutMs }, (error, response) => {
      if (response?.lastWriteAgoMs !== undefined) this.#recordWriteAt(sentAtMs - response.lastWriteAgoMs);
      done(error);
    });
    return true;
  }

  /**
   * The node completed a write at `atMs` or later. If that was for another client, ours may just be queued behind it,
   * and should keep its place: a second coordinator for the same file would slow both down.
   */
  #recordWriteAt(atMs: number): void {
    if (atMs <= this.#silentSinceMs) return;
    this.#silentSinceMs = atMs;
    this.#answeredAtMs = atMs;
    this.#seenWritingAtMs = this.#clock.nowMs();
  }

  /**
   * A target that is completely silent for this long is hung. One that answers some calls is only slow, and abandoning
   * calls would make it slower.
   */
  get #hungAfterMs(): number {
    const { read, write, list } = this.latency;
    const filesMs = Math.max(read.timeoutMs, write.timeoutMs);
    return this.#waitingListings > 0 ? Math.max(filesMs, list.timeoutMs) : filesMs;
  }

  #checkSilenceAfter(delayMs: number): void {
    this.#cancelSilenceCheck = this.#clock.after(delayMs, () => {
      this.#cancelSilenceCheck = undefined;
      if (this.#waiting.size === 0) return;
      const silentMs = Math.max(0, this.#clock.nowMs() - this.#silentSinceMs - ongoingGraceMs(this.#clock));
      const hungAfterMs = this.#hungAfterMs;
      if (silentMs < hungAfterMs) return this.#checkSilenceAfter(hungAfterMs - silentMs);
      for (const request of [...this.#waiting]) request.onSilence(silentMs, hungAfterMs);
      if (this.#waiting.size > 0 && !this.#cancelSilenceCheck) this.#checkSilenceAfter(hungAfterMs);
    });
  }

  /** The lane has connected or disconnected. */
  connectionChanged(up: boolean): void {
    this.#hasConnected ||= up;
    this.#isFailing = !up;
  }

  /** Idempotent. */
  close(): void {
    this.#closed = true;
    this.#cancelSilenceCheck?.();
    this.#ejection.close();
    this.#lateReads.close();
    this.#lateWrites.close();
    this.#cancelProbe?.();
    this.lane.close();
    this.bulk.close();
  }
}

function tierOf(node: Node): Tier {
  switch (node.state) {
    case NodeState.NODE_STATE_DOWN:
      return 2;
    case NodeState.NODE_STATE_SUSPECT:
      return 1;
    case NodeState.NODE_STATE_UP:
    case NodeState.NODE_STATE_UNSPECIFIED:
    case NodeState.UNRECOGNIZED:
      return 0;
  }
}
