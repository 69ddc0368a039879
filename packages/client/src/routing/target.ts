import type { CancelTimer, Clock, QuorumError } from "@quorumfs/core";
import { FileRequest, type Load, type Node, NodeState } from "@quorumfs/proto";
import type { BulkPeer } from "./bulk-peer.js";
import { LateWatch, WaitingList } from "./waiting-list.js";
import { Latency } from "./latency.js";
import type { TimedKind } from "./outlier-detector.js";
import { OutlierEjection } from "./outlier-ejection.js";
import type { Session } from "./session.js";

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

/** A target's health: 0 up, 1 suspected by the SuperNode, 2 down or failing. */
export type Tier = 0 | 1 | 2;

/** An operation that waits for a target's answer. */
export interface Waiting {
  readonly kind: "read" | "write" | "list";
  /** When the target was asked. */
  readonly askedAtMs: number;
  /** The answer is later than nearly all others. Called for reads, possibly more than once. */
  onLate(): void;
  /** The target has been silent for longer than usual. An operation that has waited long enough fails over. */
  onSilence(silentMs: number, usualMs: number): void;
}

/**
 * Routing preference, lowest first: 0 healthy, 1 overloaded, 2 slow or silent, 3 suspected by the SuperNode, 4 down or
 * failing.
 */
export type Rank = 0 | 1 | 2 | 3 | 4;
export const rankWorst: Rank = 4;

/** The latency of the fastest other target; undefined if unknown. */
export type PeerLatency = (kind: TimedKind, target: Target, nowMs: number) => number | undefined;

/** This client's view of one DataNode: the SuperNode's reports combined with the results of its own attempts. */
export class Target {
  readonly id: number;
  readonly address: string;
  readonly certificateId: string;
  readonly session: Session;
  readonly bulk: BulkPeer;
  readonly latency = { read: new Latency(), write: new Latency(), list: new Latency(listSilenceMinMs) };
  readonly #clock: Clock;
  readonly #waiting = new WaitingList();
  #waitingLists = 0;
  /**
   * When the silence began: requests are pending, and the node has answered neither us nor, as far as we know, others.
   */
  #silentSinceMs = 0;
  #cancelWatch: CancelTimer | undefined;
  #cancelProbe: CancelTimer | undefined;
  #stateTier: Tier = 0;
  #incarnation = 0;
  #load: Load | undefined;
  /** Whether the node was unreachable or did not answer, and has shown no sign of life since. */
  #failing = false;
  #probing = false;
  readonly #ejection: OutlierEjection;
  readonly #lateReads: LateWatch;
  readonly #lateWrites: LateWatch;
  #refusedAtMs = -Infinity;
  #closed = false;
  #answeredAtMs = 0;
  /** When a probe last showed that it completes writes of other clients. */
  #seenWritingAtMs = -Infinity;

  constructor(
    node: Node,
    parts: {
      readonly session: Session;
      readonly bulk: BulkPeer;
      readonly clock: Clock;
      readonly peerLatency: PeerLatency;
    },
  ) {
    this.#clock = parts.clock;
    this.id = node.id;
    this.address = node.address;
    this.certificateId = node.certificateId;
    this.session = parts.session;
    this.bulk = parts.bulk;
    const { clock, peerLatency } = parts;
    this.#ejection = new OutlierEjection({
      clock,
      probe: (done) => this.#ask((error) => done(!error)),
      peerLatency: (kind, nowMs) => peerLatency(kind, this, nowMs),
    });
    this.#lateReads = new LateWatch({
      kind: "read",
      clock,
      waiting: this.#waiting,
      lateMs: () => Math.min(lateReadMaxMs, Math.max(lateReadMinMs, this.latency.read.p95Ms)),
      onLate: (read) => read.onLate(),
    });
    // Two coordinators on one file slow each other down, so a late write keeps waiting; later ones may avoid the node.
    this.#lateWrites = new LateWatch({
      kind: "write",
      clock,
      waiting: this.#waiting,
      lateMs: () => this.#silentMs,
      onLate: () => {
        if (clock.nowMs() - this.#seenWritingAtMs >= busyProbeEveryMs) this.#ejection.probe();
      },
    });
  }

  /** Applies the SuperNode's report. A node that has returned counts as healthy at once. */
  update(node: Node): void {
    const tier = tierOf(node);
    const isBack = node.incarnation !== this.#incarnation || (tier === 0 && this.#stateTier !== 0);
    if (isBack) {
      this.#failing = false;
      this.bulk.worked();
      this.#ejection.readmit();
    }
    this.#stateTier = tier;
    this.#incarnation = node.incarnation;
    if (node.load) this.#load = node.load;
  }

  updateLoad(load: Load): void {
    this.#load = load;
  }

  get tier(): Tier {
    return this.#failing ? 2 : this.#stateTier;
  }

  rank(nowMs: number): Rank {
    if (this.#failing || this.#stateTier === 2) return 4;
    if (this.#stateTier === 1) return 3;
    if (this.isSlow(nowMs)) return 2;
    return nowMs - this.#refusedAtMs < overloadedForMs ? 1 : 0;
  }

  /** Whether it is much slower than the others, or has been silent for a while. */
  isSlow(nowMs: number): boolean {
    return this.#ejection.isEjected(nowMs) || this.#isSilent(nowMs);
  }

  /** Records a refusal due to overload. */
  refused(waiting: Waiting, nowMs: number): void {
    this.#refusedAtMs = nowMs;
    this.#heard(waiting, nowMs);
  }

  #isSilent(nowMs: number): boolean {
    // Listings are expected to be slow.
    if (this.#waiting.size === this.#waitingLists) return false;
    if (nowMs - this.#silentSinceMs <= this.#silentMs) return false;
    this.#ejection.probe();
    return true;
  }

  get #silentMs(): number {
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
    const own = this.#waiting.size;
    const ahead = Math.max(own, this.#load?.inFlight ?? 0) + own;
    return (this.latency.read.expectedMs(nowMs) + delayMs + 0.05) * (1 + ahead);
  }

  began(waiting: Waiting, nowMs: number): void {
    if (this.#waiting.size === 0) this.#silentSinceMs = nowMs;
    this.#waiting.add(waiting);
    if (waiting.kind === "list") this.#waitingLists += 1;
    if (!this.#cancelWatch) this.#watchFor(this.#silenceMaxMs);
    this.#lateReads.began(waiting);
    this.#lateWrites.began(waiting);
  }

  /** The operation stopped waiting, which says nothing about the target. */
  abandoned(waiting: Waiting): void {
    if (this.#waiting.delete(waiting) && waiting.kind === "list") this.#waitingLists -= 1;
  }

  answered(waiting: Waiting, nowMs: number): void {
    this.#heard(waiting, nowMs);
    const elapsedMs = nowMs - waiting.askedAtMs;
    this.latency[waiting.kind].measured(elapsedMs, nowMs);
    if (waiting.kind !== "list") this.#ejection.answered(waiting.kind, elapsedMs, nowMs);
  }

  #heard(waiting: Waiting, nowMs: number): void {
    this.abandoned(waiting);
    this.#failing = false;
    this.#silentSinceMs = nowMs;
    this.#answeredAtMs = nowMs;
  }

  /** Records that a node that was asked later answered first. */
  outrun(waiting: Waiting, nowMs: number): void {
    this.abandoned(waiting);
    this.latency[waiting.kind].measured(nowMs - waiting.askedAtMs, nowMs);
    if (waiting.kind !== "list") this.#ejection.answered(waiting.kind, Infinity, nowMs);
  }

  /** An attempt got no answer: the connection failed, or it took too long. */
  failed(waiting: Waiting): void {
    this.abandoned(waiting);
    // A node that is answering other calls is slow, not gone.
    if (this.#answeredAtMs > waiting.askedAtMs || this.#failing) return;
    this.#failing = true;
    this.#probe();
  }

  /**
   * Detects when a hung target recovers. It may still be cut off from its peers, so it is ejected for a while first.
   */
  #probe(): void {
    if (!this.#failing || this.#probing) return;
    this.#probing = this.#ask((error) => {
      this.#probing = false;
      if (error) {
        this.#cancelProbe = this.#clock.after(probeAgainMs, () => this.#probe());
        return;
      }
      this.#failing = false;
      this.#ejection.eject();
    });
  }

  /**
   * Probes with an empty request, which a live node rejects immediately. No probe is needed while disconnected: the
   * lane reconnects and reports it.
   */
  #ask(done: (error: QuorumError | undefined) => void): boolean {
    if (this.#closed || !this.session.up) return false;
    const askedAtMs = this.#clock.nowMs();
    this.session.call(FileRequest.fromPartial({}), { timeoutMs: probeTimeoutMs }, (error, response) => {
      if (response?.lastWriteAgoMs !== undefined) this.#wroteAt(askedAtMs - response.lastWriteAgoMs);
      done(error);
    });
    return true;
  }

  /**
   * The node completed a write at `atMs` or later. If that was for another client, ours may just be queued behind it,
   * and should keep its place: a second coordinator for the same file would slow both down.
   */
  #wroteAt(atMs: number): void {
    if (atMs <= this.#silentSinceMs) return;
    this.#silentSinceMs = atMs;
    this.#answeredAtMs = atMs;
    this.#seenWritingAtMs = this.#clock.nowMs();
  }

  /**
   * A target that is completely silent for this long is hung. One that answers some calls is only slow, and abandoning
   * calls would make it slower.
   */
  get #silenceMaxMs(): number {
    const { read, write, list } = this.latency;
    const filesMs = Math.max(read.timeoutMs, write.timeoutMs);
    return this.#waitingLists > 0 ? Math.max(filesMs, list.timeoutMs) : filesMs;
  }

  #watchFor(delayMs: number): void {
    this.#cancelWatch = this.#clock.after(delayMs, () => {
      this.#cancelWatch = undefined;
      if (this.#waiting.size === 0) return;
      const silentMs = this.#clock.nowMs() - this.#silentSinceMs;
      const silenceMaxMs = this.#silenceMaxMs;
      if (silentMs < silenceMaxMs) return this.#watchFor(silenceMaxMs - silentMs);
      for (const waiting of [...this.#waiting]) waiting.onSilence(silentMs, silenceMaxMs);
      if (this.#waiting.size > 0 && !this.#cancelWatch) this.#watchFor(silenceMaxMs);
    });
  }

  /** The session has connected or disconnected. */
  connectionChanged(up: boolean): void {
    this.#failing = !up;
  }

  /** Idempotent. */
  close(): void {
    this.#closed = true;
    this.#cancelWatch?.();
    this.#ejection.close();
    this.#lateReads.close();
    this.#lateWrites.close();
    this.#cancelProbe?.();
    this.session.close();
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
