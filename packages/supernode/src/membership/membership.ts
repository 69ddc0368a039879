/**
 * The failure detector for DataNodes. Pure: the caller supplies the time.
 *
 * A node is `up` while its heartbeats arrive, `suspect` when they stop or its stream breaks, and `down` a while later,
 * or as soon as it reports that its disk hangs. Safety does not depend on this: it only tells clients which node to try first, and operators what is wrong.
 */
import type { NodeId } from "@quorumfs/core";

export type Health = "up" | "suspect" | "down";

export interface HealthChange {
  readonly node: NodeId;
  readonly from: Health;
  readonly to: Health;
}

export interface MembershipTimes {
  readonly suspectAfterMs: number;
  readonly downAfterMs: number;
}

/** An unused node checks its leader only once a second, so it may be late to notice that a hung one was replaced. */
const takeoverGraceMs = 500;

interface NodeStatus {
  health: Health;
  /** The time of its last heartbeat; if there was none, the time at which the wait for it began. */
  heardAtMs: number;
  /** How much longer than usual it may be silent before it is down. */
  extraMs: number;
  /** It is not suspected before this time. */
  graceEndsAtMs?: number;
}

export class Membership {
  readonly #times: MembershipTimes;
  readonly #nodes = new Map<NodeId, NodeStatus>();

  constructor(times: MembershipTimes) {
    this.#times = times;
  }

  /** Registers a member from before this process started. It is suspect until it sends a heartbeat or times out. */
  expect(node: NodeId, nowMs: number): void {
    this.#nodes.set(node, { health: "suspect", heardAtMs: nowMs, extraMs: 0 });
  }

  /** Records that the node has joined, or sent a heartbeat. @param extraMs for a node that is known to be slow */
  heard(node: NodeId, nowMs: number, extraMs = 0): readonly HealthChange[] {
    const status = this.#nodes.get(node);
    if (!status) {
      this.#nodes.set(node, { health: "up", heardAtMs: nowMs, extraMs });
      return [{ node, from: "down", to: "up" }];
    }
    status.heardAtMs = nowMs;
    status.extraMs = extraMs;
    return change(node, status, "up");
  }

  /** Gives a node time to find this new leader before it is suspected. It is down after the usual timeout. */
  allowForTakeover(node: NodeId): void {
    const status = this.#nodes.get(node);
    const { suspectAfterMs, downAfterMs } = this.#times;
    if (status) status.graceEndsAtMs = status.heardAtMs + Math.min(suspectAfterMs + takeoverGraceMs, downAfterMs);
  }

  /** Counts the silence of a node that has announced a rest from now on. */
  endRest(node: NodeId, nowMs: number): void {
    const status = this.#nodes.get(node);
    if (status) status.heardAtMs = Math.min(status.heardAtMs, nowMs);
  }

  /** Forgets a node that has left the cluster. */
  forget(node: NodeId): void {
    this.#nodes.delete(node);
  }

  /** Records that the node's stream has broken. The node is suspect at once, and down after the usual timeout. */
  lost(node: NodeId): readonly HealthChange[] {
    const status = this.#nodes.get(node);
    if (status) status.extraMs = 0;
    return status?.health === "up" ? change(node, status, "suspect") : [];
  }

  /** Records that the node has reported a fault of its disk. It is down until it is heard from again. */
  failed(node: NodeId): readonly HealthChange[] {
    const status = this.#nodes.get(node);
    return status ? change(node, status, "down") : [];
  }

  /** Applies the timeouts. */
  tick(nowMs: number): readonly HealthChange[] {
    const changes: HealthChange[] = [];
    for (const [node, status] of this.#nodes) {
      if (nowMs >= this.#downAtMs(status)) changes.push(...change(node, status, "down"));
      else if (nowMs >= this.#suspectAtMs(status) && status.health === "up") {
        changes.push(...change(node, status, "suspect"));
      }
    }
    return changes;
  }

  /** When `tick` may next change something; undefined if all nodes are down. */
  nextTickMs(): number | undefined {
    let next: number | undefined;
    for (const status of this.#nodes.values()) {
      if (status.health === "down") continue;
      const dueMs = status.health === "up" ? this.#suspectAtMs(status) : this.#downAtMs(status);
      next = next === undefined ? dueMs : Math.min(next, dueMs);
    }
    return next;
  }

  /** When the node's silence began; -Infinity if it is no member. */
  heardAtMs(node: NodeId): number {
    return this.#nodes.get(node)?.heardAtMs ?? -Infinity;
  }

  healthOf(node: NodeId): Health {
    return this.#nodes.get(node)?.health ?? "down";
  }

  #downAtMs({ heardAtMs, extraMs }: NodeStatus): number {
    return heardAtMs + this.#times.downAfterMs + extraMs;
  }

  #suspectAtMs({ heardAtMs, graceEndsAtMs = -Infinity }: NodeStatus): number {
    return Math.max(heardAtMs + this.#times.suspectAfterMs, graceEndsAtMs);
  }
}

function change(node: NodeId, status: NodeStatus, to: Health): readonly HealthChange[] {
  const from = status.health;
  if (from === to) return [];
  status.health = to;
  return [{ node, from, to }];
}
