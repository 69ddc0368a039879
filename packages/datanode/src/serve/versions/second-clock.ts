import { type CancelSignal, type Clock, hostOf, type NodeId, QuorumError } from "@quorumfs/core";
import { MaintenanceServiceService } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { Peers } from "../../cluster/peers.js";

export interface SecondClockOptions {
  readonly peers: Pick<Peers, "find">;
  readonly store: Pick<ClusterStore, "view">;
  readonly isLocal: (node: NodeId) => boolean;
  readonly clock: Clock;
}

// Ask two nodes, in case one has just died.
const peersToAskMax = 2;
const timeoutMs = 2000;

/**
 * Reads the wall clock of another machine of the cluster, or of this one if there is no other. It confirms that a
 * retention has ended, so that one wrong clock cannot unlock a version.
 *
 * @throws QuorumError `unavailable`
 */
export async function secondClockMs(
  { peers, store, isLocal, clock }: SecondClockOptions,
  signal: CancelSignal,
): Promise<number> {
  const nodes = [...store.view.nodes.values()];
  const localHosts = nodes.filter(({ id }) => isLocal(id)).map(hostOf);
  const remoteNodes = nodes.filter((node) => !localHosts.includes(hostOf(node)));
  if (remoteNodes.length === 0) return clock.wallMs();
  const peersToAsk = remoteNodes
    .flatMap(({ id, state }) => (state === "down" ? [] : (peers.find(id) ?? [])))
    .slice(0, peersToAskMax);
  try {
    const answers = peersToAsk.map(({ bulk }) =>
      bulk.unary(MaintenanceServiceService.describeProcess, {}, { timeoutMs, signal }),
    );
    // An answer without a time counts as 0, by which no retention has ended.
    return (await Promise.any(answers)).process?.wallMs ?? 0;
  } catch (cause) {
    const message = "no other machine could confirm that the retention has ended; try again";
    throw new QuorumError({ code: "unavailable", message, cause });
  }
}
