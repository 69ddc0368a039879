/**
 * A backup needs one moment of a bucket, and its key should be able to destroy nothing. So whoever may read the whole
 * bucket may take a temporary snapshot, which shows it nothing new. Their number and their age are bounded, since they
 * hold space, and take the room of other snapshots.
 */
import { dayMs, invalidArgument, may, type Principal, sharerOf } from "@quorumfs/core";
import type { Snapshot } from "@quorumfs/proto";

/** For callers without the right `admin`. Leaves a schedule its 200 among the 256 of a bucket. */
export const temporariesPerBucketMax = 16;
/** A backup that takes longer continues from another snapshot when it is repeated. */
const lifeMs = 7 * dayMs;

export function mayTakeTemporary(principal: Principal | undefined, bucket: string): boolean {
  const actions = ["s3:ListBucketVersions", "s3:GetObjectVersion"] as const;
  const request = { bucket, path: "", facts: { versionId: "snapshot", snapshot: "" }, existing: "later" } as const;
  return principal?.kind === "key" && actions.every((action) => may(principal, { ...request, action }));
}

/** A reader must not take a name that an administrator or a restore needs, or would trust, such as `undo1-monday`. */
export function checkTemporaryName(name: string): void {
  if (name === "" || /^(backup-)?[0-9a-f]{8}$/.test(name)) return;
  throw invalidArgument("only a key with the right admin can choose a temporary snapshot's name; leave it out");
}

/** Stays the same from one session to the next. */
export function takerOf(principal: Principal | undefined): string {
  return sharerOf(principal).user;
}

export function expiryOf({ takenBy, createdAtMs }: Snapshot): number {
  return takenBy === undefined ? Infinity : createdAtMs + lifeMs;
}
