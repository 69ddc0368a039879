/** Servers share a cluster with those of 0.8.0, and with no older ones (PROTOCOL.md, "Releases"). */
import { QuorumError } from "./errors.js";

/**
 * The cluster version of this release. A DataNode reports it when it joins, as `JoinRequest.file_rules`. Raise it for
 * something that the servers of the last release would get wrong, and hold that back until all DataNodes have it.
 */
export const ownClusterVersion = 10;

/** The cluster version of 0.8.0. */
export const oldestClusterVersion = 10;

export function isDataNodeTooOld({ fileRules }: { readonly fileRules: number }): boolean {
  return fileRules < oldestClusterVersion;
}

/** A gateway reports no cluster version, but the name of its release. */
export function isGatewayTooOld({ version }: { readonly version: string }): boolean {
  return /^0\.[0-7]\./.test(version);
}

/** @param server such as "this DataNode" */
export function tooOldError(server: string, code: QuorumError["code"]): QuorumError {
  const message = `${server} runs a release before 0.8.0, which does not work with this one; stop all machines, upgrade them, and start them`;
  return new QuorumError({ code, message });
}
