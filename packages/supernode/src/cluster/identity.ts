import { QuorumError } from "@quorumfs/core";

/** A cluster's identity and its durable counters. */
export interface Identity {
  /** The format of the whole store. A release refuses one that is above its own. */
  readonly format: number;
  /** How many of the steps in `migrations.ts` the store has had. */
  readonly migrations: number;
  /** 16 random bytes in hex. */
  readonly clusterId: string;
  /** N when the cluster was created. */
  readonly replicas: number;
  /** Set if N has been changed since; only the layout has the current N then. */
  readonly isResized?: true;
  /** Set once objects may have data keys. */
  readonly hasEnvelopes?: true;
  /** How often a SuperNode has opened this store. */
  readonly starts: number;
  /**
   * Grows by 2 with every stored change, and by 1 with every start. Revisions are based on it, so an old copy of the
   * store, which lacks at least one change, starts below the revision that the DataNodes know.
   */
  readonly changes: number;
  /** Bucket ids up to this one have been used. */
  readonly bucketsMade: number;
  /** Set once a member has shown that this store is an old copy. `changes` then stands still until a reseed. */
  readonly isOutdated?: true;
}

/** What is wrong with an old copy of the store, and what to do about it. */
export const outdatedMessage =
  "the SuperNode's store is out of date, perhaps restored from a snapshot, so it changes nothing; bring it up to date " +
  "from what the DataNodes know: quorumfs supernode reseed";

/** Enough for one revision a second for two years between stored changes; 2^26 stored changes still fit below 2^53. */
export const revisionsPerChange = 2 ** 26;

/** The format that this release writes. */
export const storeFormat = 9;
const firstFormat = 2;

/** In the table `meta`. */
export const identityKey = Buffer.from("identity");

export function encodeIdentity(identity: Identity): Uint8Array {
  return Buffer.from(JSON.stringify(identity));
}

/** @throws QuorumError `corrupt` if the bytes are invalid, or were written by a later release */
export function decodeIdentity(bytes: Uint8Array): Identity {
  const content = parse(Buffer.from(bytes).toString("utf8"));
  const { format, clusterId, replicas, starts, changes, bucketsMade } = content;
  if (!isCount(format) || format < firstFormat || format > storeFormat) {
    throw corrupt(`format ${String(format)}; this program reads formats ${firstFormat} to ${storeFormat}`);
  }
  const isComplete =
    isCount(replicas) && isCount(starts) && isCount(changes) && isCount(bucketsMade) && typeof clusterId === "string";
  if (!isComplete) {
    throw corrupt("missing or invalid fields");
  }
  return {
    format,
    migrations: isCount(content.migrations) ? content.migrations : 0,
    clusterId,
    replicas,
    starts,
    changes,
    bucketsMade,
    ...(content.hasEnvelopes === true && { hasEnvelopes: true }),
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
