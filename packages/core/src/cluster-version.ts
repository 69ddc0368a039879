/**
 * The cluster version of this release. A DataNode reports it when it joins, as `JoinRequest.file_rules`. Raise it for
 * something that the servers of the last release would get wrong, and let `mixing.ts` hold that back until the whole
 * cluster has the new version.
 */
export const ownClusterVersion = 10;

/** @param members the DataNodes that are not lost */
export function clusterVersionOf(members: readonly { readonly fileRules: number }[]): number {
  return Math.min(ownClusterVersion, ...members.map(({ fileRules }) => fileRules));
}
