import { QuorumError } from "@quorumfs/core";
import { StoredRow } from "./stored-row.js";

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
  const row = new StoredRow("the cluster's identity", bytes);
  const format = row.count("format");
  if (format < firstFormat || format > storeFormat) {
    const message = `the SuperNode's store has format ${format}; this program reads formats ${firstFormat} to ${storeFormat}`;
    throw new QuorumError({ code: "corrupt", message });
  }
  return {
    format,
    migrations: row.optionalCount("migrations"),
    clusterId: row.text("clusterId"),
    replicas: row.count("replicas"),
    starts: row.count("starts"),
    changes: row.count("changes"),
    bucketsMade: row.count("bucketsMade"),
    ...(row.optionalFlag("hasEnvelopes") && { hasEnvelopes: true }),
    ...(row.optionalFlag("isResized") && { isResized: true }),
    ...(row.optionalFlag("isOutdated") && { isOutdated: true }),
  };
}
