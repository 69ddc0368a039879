/**
 * Records an event for each change of a node's health, exactly once. The last reported health is durable, so a
 * restarted SuperNode repeats nothing, and reports what changed while it was down.
 */
import type { Clock, NodeId } from "@quorumfs/core";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { Member } from "../cluster/member.js";
import type { Health } from "../membership/membership.js";
import type { EventLog } from "./event-log.js";

export interface HealthEventsOptions {
  readonly state: ClusterState;
  readonly events: EventLog;
  readonly clock: Clock;
}

export class HealthEvents {
  readonly #options: HealthEventsOptions;
  /** When each absent node stopped being up, on the monotonic clock, if that is known. */
  readonly #awaySinceMs = new Map<NodeId, number>();

  constructor(options: HealthEventsOptions) {
    this.#options = options;
  }

  /** Records that a new node has joined, or that a known one has restarted. */
  started(node: NodeId, how: "new" | "restarted"): void {
    const { state, events } = this.#options;
    const member = state.member(node);
    if (!member) return;
    const { address, zone, incarnation } = member;
    const fields = { address, zone, incarnation };
    if (how === "new") events.notice("node.joined", `${nameOf(member)} has joined the cluster`, { node, fields });
    else events.notice("node.back", `${nameOf(member)} has restarted`, { node, fields });
    this.#awaySinceMs.delete(node);
    if (events.reportedHealth(node) !== "up") events.setReportedHealth(node, "up");
  }

  /** Records an event unless this health was the last one reported. */
  changed(node: NodeId, health: Health, fault?: string): void {
    const { state, events, clock } = this.#options;
    const member = state.member(node);
    const reported = events.reportedHealth(node);
    if (!member || reported === health) return;
    const awaySinceMs = this.#awaySinceMs.get(node);
    if (health === "up") this.#awaySinceMs.delete(node);
    else if (awaySinceMs === undefined) this.#awaySinceMs.set(node, clock.nowMs());
    const { address, zone } = member;
    switch (health) {
      case "up": {
        const awayMs = awaySinceMs === undefined ? undefined : Math.round(clock.nowMs() - awaySinceMs);
        const fields = { address, zone, ...(awayMs !== undefined && { away_ms: awayMs }) };
        const after = awayMs === undefined ? "" : ` after ${(awayMs / 1000).toFixed(1)} s`;
        events.notice("node.back", `${nameOf(member)} is back${after}`, { node, fields });
        break;
      }
      case "suspect":
        // A node that is coming back passes through suspect, which is not worth an event.
        if (reported === "down") return;
        events.notice("node.suspected", `${nameOf(member)} is missing heartbeats`, { node, fields: { address, zone } });
        break;
      case "down":
        events.notice("node.down", `${nameOf(member)} is down${fault === undefined ? "" : `: ${fault}`}`, {
          node,
          fields: { address, zone },
        });
        break;
    }
    events.setReportedHealth(node, health);
  }
}

function nameOf({ id, address, machine, disk }: Member): string {
  return `DataNode ${id} (${address}${disk === undefined ? "" : `, disk ${disk} of ${machine}`})`;
}
