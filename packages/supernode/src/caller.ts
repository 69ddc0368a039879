import { describeAuditName, describePrincipal, type Principal } from "@quorumfs/core";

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
