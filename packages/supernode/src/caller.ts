import { type CallContext, describeAuditName, describePrincipal, type Principal, QuorumError } from "@quorumfs/core";

/**
 * Rejects a node that belongs to another cluster. Callers that name no cluster, such as clients, pass.
 *
 * @throws QuorumError `permission_denied`
 */
export function checkCallersCluster(call: CallContext, clusterId: string): void {
  const claimed = call.identity.get("quorumfs-cluster");
  if (claimed === undefined || claimed === "" || claimed === clusterId) return;
  throw new QuorumError({
    code: "permission_denied",
    message: `this is cluster ${clusterId}, but the caller belongs to cluster ${JSON.stringify(claimed.slice(0, 80))}`,
    details: { storeFault: "foreign" },
  });
}

/**
 * Names the caller that made a change, for its event.
 *
 * @param actsFor the name of the access key on whose behalf a gateway calls; believed only if the caller is a gateway,
 *   or the cluster has no authentication
 */
export function describeCaller(principal: Principal | undefined, actsFor: string | undefined): string {
  const isTrusted = principal?.kind === "gateway" || principal?.kind === "trusted";
  return actsFor && isTrusted
    ? `${describeAuditName(actsFor.slice(0, 400))} through a gateway`
    : describePrincipal(principal);
}
