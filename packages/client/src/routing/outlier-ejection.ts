import type { CancelTimer, Clock } from "@quorumfs/core";
import { isSlow, OutlierDetector, type TimedKind } from "./outlier-detector.js";

export interface OutlierEjectionOptions {
  readonly clock: Clock;
  /**
   * Sends the node a no-op request.
   * @returns false, and does nothing, if it cannot be sent now
   */
  readonly probe: (done: (alive: boolean) => void) => boolean;
  /** The latency of the fastest other node; undefined if unknown. */
  readonly peerLatency: (kind: TimedKind, nowMs: number) => number | undefined;
}

// The baseline until another node has been measured. A probe may take tens of ms because of the network or this
// process.
const assumedUsualMs = 50;

/** Keeps operations away from a node for as long as it is slow (see {@link OutlierDetector}). */
export class OutlierEjection {
  readonly #options: OutlierEjectionOptions;
  readonly #detector = new OutlierDetector();
  /** When the outstanding probe was sent. */
  #probedAtMs: number | undefined;
  #cancelProbe: CancelTimer | undefined;

  constructor(options: OutlierEjectionOptions) {
    this.#options = options;
  }

  /** Whether the node should get no new operations. */
  isEjected(nowMs: number): boolean {
    return (
      this.#detector.isEjected || (this.#probedAtMs !== undefined && this.#isSlow(nowMs - this.#probedAtMs, nowMs))
    );
  }

  /** @param elapsedMs Infinity if a node that was asked later answered first */
  recordAnswer(kind: TimedKind, elapsedMs: number, nowMs: number): void {
    const hasEnoughSamples = this.#detector.recordAnswer(kind, elapsedMs, nowMs);
    if (!hasEnoughSamples) return;
    const ownMs = this.#detector.usualMs(kind, nowMs);
    const usualMs = this.#options.peerLatency(kind, nowMs);
    if (ownMs === undefined || usualMs === undefined || !isSlow(ownMs, usualMs)) return;
    // A slow read means a slow node. A slow write may only have queued behind other writes of its file, so probe first.
    if (kind === "read") this.eject();
    else this.probe();
  }

  usualMs(kind: TimedKind, nowMs: number): number | undefined {
    return this.#detector.usualMs(kind, nowMs);
  }

  /** Measures the node's latency for a no-op request. */
  probe(): void {
    if (this.#probedAtMs !== undefined) return;
    const { clock, probe } = this.#options;
    const sentAtMs = clock.nowMs();
    const wasSent = probe((alive) => {
      this.#probedAtMs = undefined;
      const nowMs = clock.nowMs();
      if (alive && !this.#isSlow(nowMs - sentAtMs, nowMs)) this.readmit();
      else this.eject();
    });
    // If an ejected node cannot be probed now, ejecting it again schedules the next probe.
    if (wasSent) this.#probedAtMs = sentAtMs;
    else if (this.#detector.isEjected) this.eject();
  }

  /** Keeps operations away from the node for a while, and then probes it. */
  eject(): void {
    const { clock } = this.#options;
    const ejectionMs = this.#detector.eject(clock.nowMs());
    this.#cancelProbe?.();
    this.#cancelProbe = clock.after(ejectionMs, () => this.probe());
  }

  #isSlow(elapsedMs: number, nowMs: number): boolean {
    const { peerLatency } = this.#options;
    return isSlow(elapsedMs, peerLatency("read", nowMs) ?? peerLatency("write", nowMs) ?? assumedUsualMs);
  }

  /** Called when the node has restarted or is known to be healthy. */
  readmit(): void {
    this.#cancelProbe?.();
    if (this.#detector.isEjected) this.#detector.readmit(this.#options.clock.nowMs());
  }

  close(): void {
    this.#cancelProbe?.();
  }
}
