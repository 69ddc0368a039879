/**
 * A version as each side lists it, and how the two histories of a key line up. An import needs no checkpoint: a version
 * is written in one step with its time and id, so the cluster's listing says what is done.
 */
import {
  canKeepVersionId,
  parseS3Tags,
  retentionMsMax,
  type VersionLock,
  counterOfVersionId,
  numberOfVersionId,
} from "@quorumfs/core";
import { storedTagsOf, systemClock } from "@quorumfs/platform";
import type { History } from "./history.js";

interface Version {
  readonly key: string;
  /** `null` in a bucket without versions. */
  readonly id: string;
  readonly isLatest: boolean;
  readonly isMarker: boolean;
  readonly modifiedMs: number;
  readonly size: number;
  /** S3's ETag without quotes; empty for a marker. */
  readonly etag: string;
  readonly storageClass: string;
}

export interface SourceVersion extends Version {
  /** Why the cluster cannot store its key. */
  readonly keyFault?: string | undefined;
  /** What only MinIO's listing tells. */
  readonly extras?:
    | {
        /** See {@link sortedTags}. */
        readonly tags: string;
        readonly lock: VersionLock;
        readonly encryption: "none" | "by the store" | "by the client's key";
        /** Why the cluster cannot store its metadata. */
        readonly metadataFault?: string | undefined;
      }
    | undefined;
}

/** A version in the cluster. */
export interface Copy extends Version {
  /** Whether an import of this source has written it, and not an application. Absent outside an import. */
  readonly isImported?: boolean;
  readonly isRestored?: boolean;
  readonly hasHiddenAttributes?: true;
  /** The SDK's `sequence`, `version` and `etag`. */
  readonly sequence: number;
  readonly revision: number;
  readonly hash: string;
  /** More than `size` if it is encrypted. */
  readonly storedBytes: number;
  readonly attributes: Readonly<Record<string, string>>;
  readonly lock: VersionLock;
}

export interface Histories<Original extends SourceVersion = SourceVersion> {
  readonly source: History<Original>;
  readonly copies: History<Copy>;
}

export type Match<Original = SourceVersion> =
  | { readonly kind: "both"; readonly version: Original; readonly copy: Copy }
  /** Only in the source. A `new` one can be added; a `passed` one is older than a version that the cluster has. */
  | { readonly kind: "new" | "passed"; readonly version: Original }
  | { readonly kind: "extra"; readonly copy: Copy };

/** Every version of both histories once, oldest first. */
export async function* matchesOf<Original extends SourceVersion>({
  source,
  copies,
}: Histories<Original>): AsyncGenerator<Match<Original>> {
  const remaining = copies.oldestFirst();
  let copy = (await remaining.next()).value;
  const comesLater = (later: Copy, version: SourceVersion): boolean =>
    // Times nearly always grow with the versions. Where they do not, the result is a report, never a wrong purge.
    source.inMemory?.some((other) => isCopyOf(later, other)) ?? later.modifiedMs > version.modifiedMs;
  for await (const version of source.oldestFirst()) {
    for (; copy && !isCopyOf(copy, version) && !comesLater(copy, version); copy = (await remaining.next()).value)
      yield { kind: "extra", copy };
    if (copy && isCopyOf(copy, version)) {
      yield { kind: "both", version, copy };
      copy = (await remaining.next()).value;
    } else yield { kind: copy ? "passed" : "new", version };
  }
  for (; copy; copy = (await remaining.next()).value) yield { kind: "extra", copy };
}

export function isCopyOf(copy: Copy, version: SourceVersion): boolean {
  return (
    copy.modifiedMs === version.modifiedMs &&
    copy.isMarker === version.isMarker &&
    copy.size === version.size &&
    copy.etag === version.etag &&
    (copy.id === version.id || !keepsId(version) || isRenumbered(copy, version))
  );
}

/** An import gives a new id to a version whose number the key has not reserved. A second site has its own way. */
function isRenumbered(copy: Copy, { id }: SourceVersion): boolean {
  return copy.isImported !== undefined && hasNewId(copy) && numberOfVersionId(id) !== undefined;
}

export async function findById(source: Histories["source"], { id }: Copy): Promise<SourceVersion | undefined> {
  for await (const version of source.oldestFirst()) if (version.id === id) return version;
  return undefined;
}

/** Whether the cluster could not keep the source's id, so that the source cannot be asked about the version. */
export function hasNewId({ id, sequence }: Pick<Copy, "id" | "sequence">): boolean {
  return counterOfVersionId(id) === sequence;
}

export function keepsId({ id }: SourceVersion): boolean {
  return id === "null" || canKeepVersionId(id);
}

/** In the format of `x-amz-tagging`, sorted because stores return tags in any order. */
export function sortedTags(text: string | undefined): string {
  if (!text) return "";
  const tags = new URLSearchParams(parseS3Tags(text).map(([...pair]) => pair));
  tags.sort();
  return storedTagsOf(tags);
}

/** How far the clocks of the DataNodes may be behind ours. */
const clockLeewayMs = 3_600_000;
const yearMs = retentionMsMax / 100;

/** The latest end of a retention that the cluster accepts. A later one, which stands for "forever", gets this end. */
export function latestRetentionEndMs(wallMs = systemClock().wallMs()): number {
  return wallMs + retentionMsMax - clockLeewayMs;
}

export function isRetainedTooLong({ retention }: VersionLock): boolean {
  return retention !== undefined && retention.untilMs > latestRetentionEndMs();
}

/** A retention that had to be shortened counts as the same for a year, so that not every pass extends it. */
export function isSameRetention({ retention: a }: VersionLock, { retention: b }: VersionLock): boolean {
  if (!a || !b || a.mode !== b.mode) return a === b;
  return a.untilMs === b.untilMs || Math.min(a.untilMs, b.untilMs) > latestRetentionEndMs() - yearMs;
}

export function isSameLock(a: VersionLock, b: VersionLock): boolean {
  return isSameRetention(a, b) && a.legalHold === b.legalHold;
}

export function weakensLock(before: VersionLock, after: VersionLock): boolean {
  if (before.legalHold && !after.legalHold) return true;
  return (after.retention?.untilMs ?? 0) < (before.retention?.untilMs ?? 0);
}

/** Whether somebody else has written to the key in the cluster. An import then leaves all of it alone. */
export async function hasForeignVersions(histories: Histories): Promise<boolean> {
  if (!histories.copies.newest) return false;
  for await (const match of matchesOf(histories)) if (match.kind === "extra" && !match.copy.isImported) return true;
  return false;
}
