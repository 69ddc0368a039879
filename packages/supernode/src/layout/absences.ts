import type { NodeId } from "@quorumfs/core";

/** A longer gap between two checks means that this process was paused; the gap does not count as absence. */
const gapMsMax = 5000;

/**
 * Tracks how long nodes have been down, counting only time that this process has observed. Before its start and while
 * it was paused, it may itself have been the one that was cut off. Pure: the caller supplies the time.
 */
export class Absences {
  readonly #awayMs = new Map<NodeId, number>();
  #updatedAtMs: number | undefined;

  /**
   * @param downNodes the nodes that are currently down
   * @param machines the nodes of each machine. When a machine returns, the absence of its other nodes starts again, so
   * that the first one to be up does not take over from those that need a little longer.
   */
  update(downNodes: readonly NodeId[], nowMs: number, machines: readonly (readonly NodeId[])[] = []): void {
    for (const nodes of machines) {
      const hasReturned =
        nodes.every((node) => this.#awayMs.has(node)) && nodes.some((node) => !downNodes.includes(node));
      if (hasReturned) for (const node of nodes) this.#awayMs.delete(node);
    }
    const elapsedMs = this.#updatedAtMs === undefined ? 0 : nowMs - this.#updatedAtMs;
    this.#updatedAtMs = nowMs;
    const observedMs = elapsedMs > gapMsMax ? 0 : elapsedMs;
    for (const node of this.#awayMs.keys()) if (!downNodes.includes(node)) this.#awayMs.delete(node);
    for (const node of downNodes) {
      const previousMs = this.#awayMs.get(node);
      this.#awayMs.set(node, previousMs === undefined ? 0 : previousMs + observedMs);
    }
  }

  /** The nodes that have been down for longer than this. */
  longerThan(ms: number): readonly NodeId[] {
    const overdue = [...this.#awayMs].filter(([, awayMs]) => awayMs >= ms);
    return overdue.map(([node]) => node);
  }
}
