/** Decides which restored versions keep their times and ids. */
import type { BucketInfo, BucketSettings, QuorumFs, VersionOrigin } from "@quorumfs/client";
import {
  canKeepVersionId,
  type Expiry,
  LifecyclePolicy,
  noop,
  numberOfVersionId,
  parseAccessRule,
  reservedIdsMax,
} from "@quorumfs/core";
import { dateOf } from "./adapters/host.js";
import type { Entry } from "./format.js";
import type { ListedFile } from "./listing.js";
import type { BackupRun } from "./run.js";

export interface RestoredHistory {
  /** The versions that the file is to have, oldest first. */
  readonly saved: readonly Entry[];
  /** Those that it has already. */
  readonly existing: readonly ListedFile[];
  readonly isVersioned: boolean;
}

export type OriginOf = (entry: Entry) => VersionOrigin;

/** @returns undefined if the file's versions are ordinary writes */
export type OriginsFor = (history: RestoredHistory) => OriginOf | undefined;

/** @param options.rules the lifecycle rules that the bucket will get, unless it has its own */
export async function restoredOrigins(
  run: BackupRun,
  cluster: QuorumFs,
  options: { bucket: string; target: Pick<BucketInfo, "objectLock">; rules: BucketSettings["lifecycle"] },
): Promise<OriginsFor> {
  const { bucket, target, rules = [] } = options;
  const { clock, call, reporter } = run;
  let hasNoted = false;
  const noteOnce = (note: string): undefined => {
    if (!hasNoted) reporter.note(note);
    hasNoted = true;
  };
  const obstacle = target.objectLock?.defaultRetention
    ? "its default retention applies to them"
    : await obstacleToOrigins(cluster, call);
  if (obstacle) return () => noteOnce(`the files of ${bucket} get new times and version ids, because ${obstacle}`);
  const { lifecycle: activeRules } = (await cluster.buckets.settings(bucket, call)).settings;
  const policy = new LifecyclePolicy(activeRules ?? rules);
  // Rules go by the cluster's time. While it has none, this machine's is the best guess.
  const agreed = policy.rules.length > 0 ? await cluster.time.now({ signal: call.signal }).catch(noop) : undefined;
  const behindMs = agreed ? agreed.getTime() - clock.wallMs() : 0;
  const wallMs = () => clock.wallMs() + behindMs;
  return (history) => {
    const { saved, isVersioned } = history;
    const reservedIds = reservedIdsOf(saved);
    const keepsIds =
      isVersioned &&
      saved.every(({ versionId = "" }) => canKeepVersionId(versionId)) &&
      hasOnlyCopies(
        history,
        (entry, { versionId, sequence = 0 }) => entry.versionId === versionId && sequence > reservedIds,
      );
    const isExpired = hasExpiredVersion(saved, policy, { nowMs: wallMs(), isActive: activeRules !== undefined });
    if (isExpired) noteOnce(`files of ${bucket} that its lifecycle rules would remove at once get new times`);
    const keepsTimes =
      !isExpired && hasOnlyCopies(history, (entry, file) => entry.modifiedAt === file.modifiedAt.toISOString());
    if (!keepsIds && !keepsTimes) return undefined;
    return ({ modifiedAt, versionId }) => ({
      modifiedAt: dateOf(keepsTimes ? modifiedAt : wallMs()),
      ...(keepsIds && { versionId, reservedIds }),
    });
  };
}

/** Why this client cannot write versions with their old times and ids; undefined if it can. */
export async function obstacleToOrigins(cluster: QuorumFs, call: BackupRun["call"]): Promise<string | undefined> {
  // Without TLS, there is no key, and every caller has every right.
  const { key } = await cluster.status(call);
  if (key && !key.allow.some((rule) => parseAccessRule(rule).rights.includes("operate"))) {
    return "only an operator may set them";
  }
  return undefined;
}

/** A history keeps its times, or its ids, only as a whole. Otherwise new ones would come before old ones. */
function hasOnlyCopies(
  { saved, existing }: RestoredHistory,
  isCopy: (entry: Entry, file: ListedFile) => boolean,
): boolean {
  return existing.length < saved.length && existing.every((file, index) => saved[index] && isCopy(saved[index], file));
}

/**
 * Whether a lifecycle rule would remove one of the versions as soon as it is back with its old time.
 *
 * @param options.isActive the rules apply during the restore, when each version is current until the next is written
 */
function hasExpiredVersion(
  saved: readonly Entry[],
  policy: LifecyclePolicy,
  { nowMs, isActive }: { readonly nowMs: number; readonly isActive: boolean },
): boolean {
  const isDue = (expiry: Expiry | undefined) => expiry !== undefined && expiry.atMs <= nowMs;
  const timeOf = ({ modifiedAt }: Entry) => dateOf(modifiedAt).getTime();
  return saved.some((entry, index) => {
    const successor = saved[index + 1];
    const asCurrent = entry.deleteMarker
      ? policy.allVersions({ ...entry, isDeleteMarker: true }, timeOf(entry))
      : policy.current(entry, timeOf(entry));
    if ((isActive || !successor) && isDue(asCurrent)) return true;
    if (!successor || entry.deleteMarker) return false;
    return isDue(policy.older(entry, { sinceMs: timeOf(successor), newer: saved.length - index - 2 }));
  });
}

/** At least every number that the history had, so that a copy can be told from its original by its sequence number. */
function reservedIdsOf(saved: readonly Entry[]): number {
  const highest = saved.reduce(
    (max, { version, versionId = "" }) => Math.max(max, version, numberOfVersionId(versionId) ?? 0),
    0,
  );
  return Math.min(highest, reservedIdsMax);
}
