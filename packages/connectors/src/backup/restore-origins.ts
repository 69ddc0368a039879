/**
 * Decides which restored versions keep their times and ids. One that cannot keep its id gets a number above all saved
 * ones, so that an id which an application has stored never returns other content.
 */
import type { QuorumFs, VersionOrigin } from "@quorumfs/client";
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
import type { Restoration } from "./restoration.js";
import type { Target } from "./restore-settings.js";
import type { BackupRun } from "./run.js";
import type { Histories } from "./same-version.js";

/** The original has gone on counting after the backup, and applications may have stored those ids too. */
const idsAhead = 1_000_000;

/** `saved` has the versions that the file is to have. */
interface RestoredHistory extends Histories {
  /** They are the file's only versions, and not just a new current one. */
  readonly isHistory: boolean;
  readonly allSaved: readonly Entry[];
}

export type OriginOf = (entry: Entry) => VersionOrigin;

export interface Origins {
  /** Why no version can have an origin. */
  readonly obstacle: string | undefined;
  /** @returns undefined if the file's versions are ordinary writes */
  of(history: RestoredHistory): OriginOf | undefined;
}

export async function restoredOrigins(restoration: Restoration, target: Target): Promise<Origins> {
  const { run, cluster, bucket, isOriginal } = restoration;
  const { clock, call, reporter } = run;
  let hasNoted = false;
  const noteOnce = (note: string): undefined => {
    if (!hasNoted) reporter.note(note);
    hasNoted = true;
  };
  const obstacle = await obstacleToOrigins(cluster, call);
  if (obstacle) return { obstacle, of: () => noteOnce(`the files of ${bucket} get new times, because ${obstacle}`) };
  const policy = new LifecyclePolicy(target.lifecycle ?? target.laterLifecycle ?? []);
  // Rules go by the cluster's time. While it has none, this machine's is the best guess.
  const agreed = policy.rules.length > 0 ? await cluster.time.now({ signal: call.signal }).catch(noop) : undefined;
  const behindMs = agreed ? agreed.getTime() - clock.wallMs() : 0;
  const wallMs = () => clock.wallMs() + behindMs;
  const of = (history: RestoredHistory): OriginOf | undefined => {
    const { saved, allSaved, isHistory } = history;
    const highest = highestNumberOf(allSaved);
    const hasIds = target.versioning === "enabled" && allSaved.some(({ versionId }) => versionId !== undefined);
    const isCopy = ({ versionId = "" }: Entry, file: ListedFile) =>
      (versionId === file.versionId || !canKeepVersionId(versionId)) && (file.sequence ?? 0) > highest;
    const keepsIds = hasIds && isHistory && hasOnlyCopies(history, isCopy);
    const reservesIds = keepsIds || (hasIds && !isOriginal);
    const isActive = target.lifecycle !== undefined;
    const isExpired = hasExpiredVersion(saved, policy, { nowMs: wallMs(), isActive });
    if (isExpired) noteOnce(`files of ${bucket} that its lifecycle rules would remove at once get new times`);
    const keepsTimes =
      !isExpired && hasOnlyCopies(history, (entry, file) => entry.modifiedAt === file.modifiedAt.toISOString());
    if (!reservesIds && !keepsTimes) return undefined;
    return ({ modifiedAt, versionId = "" }) => ({
      modifiedAt: dateOf(keepsTimes ? modifiedAt : wallMs()),
      ...(keepsIds && canKeepVersionId(versionId) && { versionId }),
      ...(reservesIds && { reservedIds: Math.min(highest + idsAhead, reservedIdsMax) }),
    });
  };
  return { obstacle, of };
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
function hasOnlyCopies({ saved, existing }: Histories, isCopy: (entry: Entry, file: ListedFile) => boolean): boolean {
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

/**
 * Every number that the history had, so that a copy can be told from its original by its sequence number. Those from
 * after a recovery are too large to be reserved, and no counter gets there.
 */
function highestNumberOf(saved: readonly Entry[]): number {
  return saved
    .flatMap(({ version, versionId = "" }) => [version, numberOfVersionId(versionId) ?? 0])
    .reduce((highest, number) => (number > reservedIdsMax ? highest : Math.max(highest, number)), 0);
}
