/** Servers share a cluster with those of 0.9.0, and with no older ones (PROTOCOL.md, "Releases"). */
import { QuorumError } from "./errors.js";

/**
 * The cluster version of this release; 0.9.0 has 10. A DataNode reports it when it joins. What the servers of the last
 * release would get wrong is held back until all DataNodes have this version.
 */
export const ownClusterVersion = 11;

/** @param version the name of a server's release */
export function isReleaseTooOld(version: string): boolean {
  return /^0\.[0-8]\./.test(version);
}

/** The cluster version alone does not tell, since 0.8.0 has the same as 0.9.0. */
export function isDataNodeTooOld(node: { readonly clusterVersion: number; readonly version: string }): boolean {
  return node.clusterVersion < ownClusterVersion && isReleaseTooOld(node.version);
}

/** @param server such as "this DataNode" */
export function tooOldError(server: string, code: QuorumError["code"]): QuorumError {
  const message = `${server} runs a release before 0.9.0, which does not work with this one; stop all machines, upgrade them, and start them`;
  return new QuorumError({ code, message });
}
