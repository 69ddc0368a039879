import { QuorumError } from "@quorumfs/core";

/** A cluster's identity and its durable counters. */
export interface Identity {
  /** The format of the whole store. */
  readonly format: number;
  /** The newest format that the release knew which created the cluster. Absent before 0.4.0, and after a reseed. */
  readonly createdWith?: number;
  /** 16 random bytes in hex. */
  readonly clusterId: string;
  /** N when the cluster was created. */
  readonly replicas: number;
  /** Set if N has been changed since; only the layout has the current N then. */
  readonly isResized?: true;
  /** How often a SuperNode has opened this store. */
  readonly starts: number;
  /**
   * Grows by 2 with every stored change, and by 1 with every start. Revisions are based on it, so an old copy of the
   * store, which lacks at least one change, starts below the revision that the DataNodes know.
   */
  readonly changes: number;
  /** Bucket ids up to this one have been used. */
  readonly bucketsMade: number;
  /**
   * Set once a member has shown that this store is an old copy. `changes` then stands still until a reseed, because
   * DataNodes before 0.3.0 would install the old view as soon as its revision had overtaken theirs.
   */
  readonly isOutdated?: true;
}

/** What is wrong with an old copy of the store, and what to do about it. */
export const outdatedMessage =
  "the SuperNode's store is out of date, perhaps restored from a snapshot, so it changes nothing; bring it up to date " +
  "from what the DataNodes know: quorumfs supernode reseed";

/** Enough for one revision a second for two years between stored changes; 2^26 stored changes still fit below 2^53. */
export const revisionsPerChange = 2 ** 26;

/** The format of a new store, and the oldest that this release reads. */
export const identityFormat = 2;
/**
 * The format of a store that is replicated among SuperNodes. Earlier releases refuse it, since they would ignore the
 * other SuperNodes.
 */
export const replicatedFormat = 3;
/**
 * The format once a bucket has had settings, or N has changed. Earlier releases refuse it, since they would ignore
 * both.
 */
export const settingsFormat = 4;
/** The format once the store also has shard tables, which earlier releases would not publish. */
export const shardsFormat = 5;
/** The format once there has been a policy, a group or a role. Earlier releases would ignore a Deny. */
export const policiesFormat = 6;
/** The format once a lifecycle rule has had one of MinIO's actions. Earlier releases would ignore those actions. */
export const minioFormat = 7;
/** The format once an object has had a data key. Earlier DataNodes would hand out its ciphertext as content. */
export const envelopesFormat = 8;
/** The format once there has been a snapshot or a second site. Earlier DataNodes would let clients change either. */
export const snapshotsFormat = 9;
/** The newest format that this release can open. */
export const newestFormat = 9;

export function encodeIdentity(identity: Identity): Uint8Array {
  return Buffer.from(JSON.stringify(identity));
}

/** @throws QuorumError `corrupt` if the bytes are invalid, or were written by a later release */
export function decodeIdentity(bytes: Uint8Array): Identity {
  const content = parse(Buffer.from(bytes).toString("utf8"));
  const { format, clusterId, replicas, starts, changes, bucketsMade } = content;
  if (!isCount(format) || format < identityFormat || format > newestFormat) {
    throw corrupt(`format ${String(format)}; this program reads formats ${identityFormat} to ${newestFormat}`);
  }
  const isComplete =
    isCount(replicas) && isCount(starts) && isCount(changes) && isCount(bucketsMade) && typeof clusterId === "string";
  if (!isComplete) {
    throw corrupt("missing or invalid fields");
  }
  return {
    format,
    clusterId,
    replicas,
    starts,
    changes,
    bucketsMade,
    ...(isCount(content.createdWith) && { createdWith: content.createdWith }),
    ...(content.isResized === true && { isResized: true }),
    ...(content.isOutdated === true && { isOutdated: true }),
  };
}

function parse(text: string): Partial<Record<keyof Identity, unknown>> {
  try {
    const content: unknown = JSON.parse(text);
    if (typeof content === "object" && content !== null) return content;
  } catch {
    // Reported below, like any other invalid text.
  }
  throw corrupt("an unreadable identity");
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

function corrupt(what: string): QuorumError {
  return new QuorumError({ code: "corrupt", message: `the SuperNode's store has ${what}` });
}
