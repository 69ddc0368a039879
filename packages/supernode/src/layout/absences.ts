import type { NodeId } from "@quorumfs/core";

/** A longer gap between two checks means that this process was paused; the gap does not count as absence. */
const gapMsMax = 5000;

/**
 * Tracks how long nodes have been down, counting only time that this process has observed. Before its start and while
 * it was paused, it may itself have been the one that was cut off. Pure: the caller supplies the time.
 */
export class Absences {
  readonly #awayMs = new Map<NodeId, number>();
  readonly #excused = new Set<NodeId>();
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
    for (const node of [...this.#awayMs.keys(), ...this.#excused]) {
      if (downNodes.includes(node)) continue;
      this.#awayMs.delete(node);
      this.#excused.delete(node);
    }
    for (const node of downNodes) {
      const previousMs = this.#awayMs.get(node);
      this.#awayMs.set(node, previousMs === undefined ? 0 : previousMs + observedMs);
    }
  }

  /** Ignores these nodes' current absence. */
  excuse(nodes: readonly NodeId[]): void {
    for (const node of nodes) this.#excused.add(node);
  }

  isExcused(node: NodeId): boolean {
    return this.#excused.has(node);
  }

  /** The nodes that have been down for longer than this. */
  longerThan(ms: number): readonly NodeId[] {
    const overdue = [...this.#awayMs].filter(([node, awayMs]) => awayMs >= ms && !this.#excused.has(node));
    return overdue.map(([node]) => node);
  }
}
