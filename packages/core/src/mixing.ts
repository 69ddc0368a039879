/**
 * All that it takes to run beside servers of 0.7.0, and to keep older ones out (PROTOCOL.md, "Releases"). The next
 * release replaces this file's content with what it takes to run beside this one.
 *
 * Two rules have no code here. A DataNode of 0.7.0 ignores `only` in `setAttributes`, so callers pass all attributes.
 * A leader of 0.7.0 ignores `if_revision` on keys and the like, so such calls travel inside `ChangeIfUnchanged`.
 */
import type { Principal } from "./access/principal.js";
import { s3FactsAttribute } from "./content/s3-facts.js";
import { QuorumError } from "./errors.js";

/** The cluster version of 0.7.0. */
export const oldestClusterVersion = 9;

/** Whether a release with this name is older than 0.7.0. */
export function isReleaseTooOld(release: string): boolean {
  return /^0\.[0-6]\./.test(release);
}

/** 0.6.0 reports the same number as 0.7.0, so its name has to tell. */
export function isDataNodeTooOld({
  fileRules,
  version,
}: {
  readonly fileRules: number;
  readonly version: string;
}): boolean {
  return fileRules < oldestClusterVersion || (fileRules === oldestClusterVersion && isReleaseTooOld(version));
}

/**
 * A following SuperNode does not name its release, and since 0.4.0 reports the same format. But it refuses this call of
 * AccessService because it does not lead, whereas one before 0.7.0 does not know the call.
 */
export const callSinceOldestRelease = "compareWrite";

/** @param server such as "this DataNode" */
export function tooOldError(server: string, code: QuorumError["code"]): QuorumError {
  const message = `${server} runs a release before 0.7.0, which cannot share a cluster with this one; stop all machines, upgrade them, and start them`;
  return new QuorumError({ code, message });
}

/** Whether the vote on a put looks at the key of the file that it replaces. Until then, a client has to. */
export function votesGuardKeys(clusterVersion: number): boolean {
  return clusterVersion > oldestClusterVersion;
}

/** A leader of 0.7.0 would give new buckets N copies, and leave the default scheme out of the view. */
export function knowsDefaultScheme(clusterVersion: number): boolean {
  return clusterVersion > oldestClusterVersion;
}

/** A DataNode of 0.7.0 answers them as if the files did not exist. Until then, deleting a bucket needs every DataNode. */
export function refusesReadsOfDeletedBuckets(clusterVersion: number): boolean {
  return clusterVersion > oldestClusterVersion;
}

/** A SuperNode of 0.7.0 withholds keys and lifecycle rules from a caller that does not say this. */
export const claimedAbilities = { knowsPolicies: true, knowsAllVersions: true } as const;

/** A DataNode of 0.7.0 takes slower ways to a peer whose frames do not say this. */
export const claimedVotes = { takesRecords: true, takesCreates: true, takesRanges: true, takesReplaces: true } as const;

/** A gateway of 0.7.0 confirms no view, but usually has one within a second. It is named after this time. */
export const unconfirmedViewWaitMs = 2000;

/**
 * A gateway of 0.7.0 does not say that its puts replace any file, as S3 has it. Without TLS, only the ETag that it
 * stores shows that a put is a gateway's.
 */
export function isGatewaysPut(attributes: ReadonlyMap<string, string>, principal: Principal | undefined): boolean {
  return principal && principal.kind !== "trusted" ? principal.kind === "gateway" : attributes.has(s3FactsAttribute);
}
