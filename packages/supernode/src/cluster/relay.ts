/** The SuperNode of a single machine passes connections on to its DataNodes, so that clients need only one address. */
import { splitAddress } from "@quorumfs/core";
import { isContainerId } from "@quorumfs/security";
import type { ClusterState } from "./cluster-state.js";

/** @returns all DataNodes if they have TLS and run on this machine, and otherwise none */
export function relayedNodes(
  state: ClusterState,
  own: { readonly address: string; readonly hostName: string | undefined },
): ClusterState["members"] {
  const hosts = [splitAddress(own.address).host, own.hostName?.toLowerCase()];
  const isSingleMachine = state.members.every(({ id, address, certificateId }) => {
    const { host } = splitAddress(address);
    // The node of a dead disk keeps the id of an earlier container.
    return certificateId !== "" && (hosts.includes(host) || (isContainerId(host) && state.healthOf(id) !== "up"));
  });
  return isSingleMachine ? state.members : [];
}
