/** What a leader withholds while its store is, or may be, an old copy (PROTOCOL.md, "Lineage"). */
import { continues, QuorumError } from "@quorumfs/core";
import type { ViewPosition } from "@quorumfs/proto";
import type { ClusterState } from "./cluster-state.js";
import { outdatedMessage } from "./identity.js";

/** Why a leader that is not confirmed waits. Every new leader does for a moment, so this is no sign of a lost node. */
export function unconfirmedMessage({ isOutdated }: ClusterState): string {
  return isOutdated
    ? outdatedMessage
    : "the SuperNode waits for the DataNodes of most machines to confirm that its store is up to date; " +
        "if this lasts, run quorumfs doctor";
}

/** @throws QuorumError `unavailable` */
export function requireConfirmed(state: ClusterState): void {
  if (!state.isConfirmed) throw new QuorumError({ code: "unavailable", message: unconfirmedMessage(state) });
}

/**
 * Lets a watcher that knows another history keep its view and keys. Once most machines follow this history, as after a
 * restore of the whole cluster, the watcher has to follow too.
 *
 * @throws QuorumError `unavailable`
 */
export function requireFollowable(state: ClusterState, position: ViewPosition | undefined): void {
  if (position?.clusterId === state.clusterId && !continues(state.storedView, position)) requireConfirmed(state);
}
