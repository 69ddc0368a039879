import type { Clock, Route } from "@quorumfs/core";
import { Callers, Guard } from "@quorumfs/security";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { KnownKeys } from "./known-keys.js";

/** Wraps a SuperNode's routes in the permission checks. */
export function guardSuperNode(
  routes: readonly Route[],
  { state, keys, clock }: { readonly state: ClusterState; readonly keys: KnownKeys; readonly clock: Clock },
): readonly Route[] {
  const callers = new Callers({
    clusterId: () => state.clusterId,
    tlsMode: () => state.tlsMode,
    server: () => "supernode",
    nodeOf: (certificateId) => state.memberWithCertificate(certificateId)?.id,
    keys,
    clock,
  });
  const guard = new Guard(callers, clock);
  guard.onKeyUsed = (name) => keys.noteUse(name);
  keys.onChange(() => guard.recheck());
  return guard.protect(routes);
}
