import { type Clock, clockToleranceMs, ClusterClock } from "@quorumfs/core";

/** Twenty heartbeats of any one DataNode. */
const agreedForMs = 10_000;

/**
 * The cluster's time, as DataNodes report it in their heartbeats. Without recent reports it is the machine's time, so
 * that correcting the machine's clock always makes certificates and signed requests work again.
 */
export class ReportedClock extends ClusterClock {
  constructor(machine: Clock) {
    super(machine, clockToleranceMs);
  }

  report(agreedTimeMs: number): void {
    this.set({ originMs: agreedTimeMs - this.nowMs(), agreedForMs });
  }

  override wallMs(): number {
    return this.isInDoubt ? this.machine.wallMs() : super.wallMs();
  }
}
