/**
 * A DataNode that sends no heartbeats may still run: it waits for witnesses of its store, or its heartbeats get lost.
 * Only the node can tell, so the leader asks it.
 */
import {
  type CancelSignal,
  type Clock,
  isDisplaced,
  type Method,
  type NodeId,
  nodesText,
  type NodeWait,
  pause,
  type PortProbe,
  refused,
  waitAdvice,
  waitText,
} from "@quorumfs/core";
import { MaintenanceServiceService } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { Member } from "../cluster/member.js";
import type { DataNodes } from "../state/data-nodes.js";
import type { Heartbeats } from "./heartbeats.js";

const askEveryMs = 1000;

export interface SilentNodesOptions {
  readonly state: ClusterState;
  readonly dataNodes: Pick<DataNodes, "ask">;
  readonly heartbeats: Pick<Heartbeats, "hasHeardFrom">;
  readonly probePort: PortProbe | undefined;
  readonly clock: Clock;
  readonly stopping: CancelSignal;
}

export class SilentNodes {
  readonly #options: SilentNodesOptions;

  constructor(options: SilentNodesOptions) {
    this.#options = options;
  }

  /** Keeps the nodes' waits and faults in the cluster state up to date, until the leader stops. Never rejects. */
  async watch(): Promise<void> {
    const { state, clock, stopping } = this.#options;
    while (!stopping.aborted) {
      // Without a timer while all are up, so that a single machine can rest.
      if (this.#silent.length === 0) await state.changed.next(stopping);
      else {
        await pause(clock, askEveryMs, stopping);
        await Promise.all(this.#silent.flatMap((member) => [this.#askForWait(member.id), this.#checkFault(member)]));
      }
    }
  }

  /**
   * A node that runs may have the only newest version of a file, so it is never given up.
   *
   * @throws QuorumError `precondition_failed`
   */
  async requireStopped(nodes: readonly number[]): Promise<void> {
    const check = async (member: Member): Promise<void> => {
      const { id } = member;
      const [wait, health] = await Promise.all([
        this.#askForWait(id),
        this.#ask(id, MaintenanceServiceService.checkHealth),
      ]);
      const refusal = `${nodesText([member])} runs, so it cannot be declared lost`;
      if (wait) throw refused(`${refusal}: it ${waitText(wait)}; ${waitAdvice(id, wait)}`);
      if (health?.fault === "") throw refused(`${refusal}; only its heartbeats are missing, so run quorumfs doctor`);
    };
    await Promise.all(this.#silent.filter(({ id }) => nodes.includes(id)).map(check));
  }

  get #silent(): readonly Member[] {
    const { state } = this.#options;
    return state.members.filter((one) => state.healthOf(one.id) !== "up" && one.role !== "lost" && !isDisplaced(one));
  }

  async #askForWait(node: NodeId): Promise<NodeWait | undefined> {
    const { awaited, waitEndsInMs } = (await this.#ask(node, MaintenanceServiceService.describeProcess)) ?? {};
    const wait = awaited === undefined ? undefined : { awaited, endsInMs: waitEndsInMs };
    this.#options.state.observations.setWait(node, wait);
    return wait;
  }

  /** A fault says that a node runs but does not work. One that has stopped while no SuperNode led could tell nobody. */
  async #checkFault({ id, address }: Member): Promise<void> {
    const { state, heartbeats, probePort } = this.#options;
    if (!probePort || state.observations.faultOf(id) === undefined) return;
    const link = await probePort(address);
    // Its machine may have been shut down since.
    const isOff =
      (link === "timed_out" || link === "no_route" || link === "unknown_name") && !heartbeats.hasHeardFrom(id);
    if (link === "refused" || isOff) state.observations.clearFault(id);
  }

  #ask<Response>(node: NodeId, method: Method<object, Response>): Promise<Response | undefined> {
    return this.#options.dataNodes.ask(node, method, {}, this.#options.stopping);
  }
}
