/**
 * Stops a node that comes back after the cluster has declared it lost and recovered without it (PROTOCOL.md,
 * "Recovery").
 *
 * Such a node must not serve: together with other returning nodes it could form quorums, which would be a split brain.
 * It must also keep its store, which may hold the only copy of some files. So it neither follows the new layout, under
 * which it would delete its partitions, nor starts again with an empty store.
 */
import { type CallContext, QuorumError, type Recovery, type Route, type ServedDuplex } from "@quorumfs/core";
import type { ClusterView } from "./cluster-view.js";

/** Whether the cluster has declared this node lost, and recovered without it. */
export function wasGivenUp(
  layout: { readonly recovery?: Recovery | undefined } | undefined,
  node: number | undefined,
): boolean {
  return node !== undefined && (layout?.recovery?.lostNodes.includes(node) ?? false);
}

/** The error has no `storeFault`, so the store is not set aside. */
export function givenUpError(): QuorumError {
  const message =
    "the cluster has recovered without this DataNode, so it cannot join again. Its data directory was not changed, and may " +
    'hold files that the cluster has lost; see "If a lost machine comes back" in docs/guides/RECOVERY.md';
  return new QuorumError({ code: "permission_denied", message });
}

/**
 * Rejects duplex streams, such as the vote lane, from nodes that were declared lost. It tells them why, since their own
 * SuperNode may not know. The caller's id need not be verified, because the answer stops only the caller.
 */
export function refuseGivenUp(routes: readonly Route[], store: { readonly view: ClusterView }): readonly Route[] {
  return routes.map((route): Route => {
    if (route.kind !== "duplex") return route;
    const handle = (stream: ServedDuplex<unknown, unknown>, call: CallContext): void => {
      const { clusterId, layout } = store.view;
      const node = Number(call.identity.get("quorumfs-node"));
      if (!wasGivenUp(layout, node) || call.identity.get("quorumfs-cluster") !== clusterId)
        return route.handle(stream, call);
      const message = `the cluster has recovered without DataNode ${node}`;
      // On a vote lane, the caller takes `retired` to mean that it was given up: it stops, and keeps its store.
      stream.fail(new QuorumError({ code: "permission_denied", message, details: { storeFault: "retired" } }));
    };
    return { ...route, handle };
  });
}
