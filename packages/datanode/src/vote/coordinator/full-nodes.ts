import type { Clock, NodeId } from "@quorumfs/core";
import type { NodeLoad } from "@quorumfs/proto";

// The maximum age of a load report if one heartbeat is lost. Freed space is noticed after this time.
const fullForMs = 3000;

/**
 * Tracks which replicas are full, from recent load reports and refusals. If the rest are not a write quorum, a put is
 * refused before any vote, because afterwards its outcome would be unknown.
 */
export class FullNodes {
  readonly #clock: Clock;
  readonly #fullUntilMs = new Map<number, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  markFull(node: number): void {
    this.#fullUntilMs.set(node, this.#clock.nowMs() + fullForMs);
  }

  noteLoads(loads: readonly NodeLoad[]): void {
    for (const { node, load } of loads) if (load?.full === true) this.markFull(node);
  }

  get isEmpty(): boolean {
    return this.#fullUntilMs.size === 0;
  }

  has(node: NodeId): boolean {
    const untilMs = this.#fullUntilMs.get(node);
    if (untilMs === undefined) return false;
    if (this.#clock.nowMs() < untilMs) return true;
    this.#fullUntilMs.delete(node);
    return false;
  }
}
