import { type CopyPart, invalidArgument, type ListingGap, QuorumError, refused } from "@quorumfs/core";
import type { PendingTask } from "./backlog.js";
import type { StoredDowntimes } from "./downtimes.js";
import type { Sides } from "./reconcile.js";
import { hasFiles, type Proof } from "./target.js";

/** A full comparison of source and target in progress. */
export interface Pass {
  /** All paths up to this one have been compared: they are equal, or in `pending`. */
  after: string;
  /**
   * The target may lack changes made after this time. Absent in a routine pass, which is not expected to find anything.
   */
  readonly sinceMs?: number | undefined;
  /** What the paths that differ get. A routine pass has none. */
  readonly proof?: Proof;
}

/**
 * Everything that a replication needs to resume. Invariant: every path that differs is pending or kept, or has not been reached
 * by the pass, or has a change after the cursor. This stays true over time, so resuming from an old checkpoint only
 * repeats work.
 *
 * Times are in milliseconds since 1970.
 */
export interface Checkpoint {
  readonly format: 1;
  /** The identities of the two sides. */
  readonly source: string;
  readonly target: string;
  /** The position in the source's change feed. */
  cursor: string;
  /** A cursor from after the last read of the source. */
  readonly seen: string;
  /** Paths whose copies differ, and were left alone for lack of a proof. */
  readonly kept?: readonly string[];
  /** Where the last pass found that the source has lost records. Any path there may differ. */
  readonly gaps?: readonly ListingGap[];
  /** Absent until the first run has begun. */
  readonly downtimes?: StoredDowntimes;
  /** All changes before this time have been read from the feed. */
  readUntilMs: number;
  pass?: Pass | undefined;
  /** When the last pass ended, or else when the replication began. */
  lastPassMs: number;
  /** The losses that the user has accepted. Absent in a file of 0.8.0, whose copies may lack anything. */
  readonly allowedLosses?: readonly CopyPart[];
  readonly pending: readonly PendingTask[];
}

/** The target has every change that was made before this time. */
export function completeUntilMs({ readUntilMs, pass, pending }: Checkpoint): number {
  return pending.reduce(
    (oldest, { sinceMs }) => Math.min(oldest, sinceMs),
    Math.min(readUntilMs, pass?.sinceMs ?? Infinity),
  );
}

/**
 * Decides where to start, and refuses to start if that would destroy a backup or unrelated files.
 *
 * @throws QuorumError `precondition_failed`, `invalid_argument`
 */
export async function startingPoint(
  { source, target, deletes, judgement }: Sides,
  { stored, overwrite, nowMs }: { stored: Checkpoint | undefined; overwrite: boolean; nowMs: number },
): Promise<Checkpoint> {
  const identity = await source.identify();
  if (identity.startsWith(target.identity) || target.identity.startsWith(identity))
    throw invalidArgument("source and target overlap");
  const hasCopies = await hasFiles(target);
  if (hasCopies) {
    if (stored) requireSameSource(stored, identity);
    if (stored?.target === target.identity) return resumed(stored, judgement.allowed, nowMs);
    if (deletes && !(await hasFiles(source)))
      throw refused("the source is empty and the target is not; replicating would delete all files in the target");
    if (!overwrite)
      throw refused(
        `the target already has files; add --overwrite to replace${deletes ? " or delete" : ""} those that differ from the source`,
      );
  }
  // An empty target may have been wiped, so start over. Keep only the pending tasks, which hold the open uploads.
  const pending = stored?.source === identity && stored.target === target.identity ? stored.pending : [];
  const cursor = await source.cursor();
  return {
    format: 1,
    source: identity,
    target: target.identity,
    cursor,
    seen: cursor,
    readUntilMs: nowMs,
    pass: { after: "", sinceMs: nowMs, proof: hasCopies ? "deleted" : "missed" },
    lastPassMs: nowMs,
    allowedLosses: judgement.allowed,
    pending,
  };
}

/** If a loss is no longer accepted, all copies are compared again, since the feed has passed those that have it. */
function resumed(stored: Checkpoint, allowedLosses: readonly CopyPart[], nowMs: number): Checkpoint {
  if (stored.allowedLosses?.every((part) => allowedLosses.includes(part))) return { ...stored, allowedLosses };
  return { ...stored, allowedLosses, pass: { ...stored.pass, after: "", sinceMs: stored.pass?.sinceMs ?? nowMs } };
}

/**
 * Refuses a source that was recreated. If the source is lost and an empty bucket takes its name, replicating would wipe
 * the copy just when it is needed most.
 */
export function requireSameSource({ source }: Checkpoint, identity: string): void {
  if (source === identity) return;
  throw new QuorumError({
    code: "precondition_failed",
    message: "the source is not the bucket that was replicated before",
    details: { wentBack: true },
  });
}
