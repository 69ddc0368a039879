/**
 * Buckets.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/buckets` | | {@link BucketList} |
 * | `GET /api/buckets/summaries?buckets` | | a list of {@link BucketSummary}, for these names (`a,b`) or else all |
 * | `POST /api/buckets` | {@link CreateBucketRequest} | 201 {@link BucketView} |
 * | `DELETE /api/buckets?bucket` | | 204 |
 */
import type { UsageView } from "./bucket.js";

export type Durability = "fsync" | "memory";

export interface BucketList {
  /** The replica count, N. */
  readonly replicas: number;
  /** Sorted by name. */
  readonly buckets: readonly BucketView[];
  /** Every valid R and W for a new bucket, with its meaning, for the form. */
  readonly choices: readonly QuorumChoice[];
}

export interface BucketView {
  readonly name: string;
  readonly id: number;
  /** N, R and W. */
  readonly replicas: number;
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly durability: Durability;
  readonly createdAtMs: number;
  /** The failures that these quorums tolerate, and their cost. */
  readonly meaning: QuorumMeaning;
  /** How large files are stored once they are `afterMs` old. Null, or the scheme `default`: as N copies. */
  readonly store: { readonly scheme: string; readonly afterMs: number } | null;
  readonly versioning: "enabled" | "suspended" | null;
  /** It has Object Lock. */
  readonly hasLock: boolean;
  readonly quotaBytes: number | null;
  /** The quota has been reached. */
  readonly full: boolean;
  readonly audit: "off" | "writes" | "all";
}

/** Quorums default to majorities. The name has 3 to 63 characters: a-z, 0-9 and, except at the ends, `-`. */
export interface CreateBucketRequest {
  readonly name: string;
  readonly readQuorum?: number;
  readonly writeQuorum?: number;
  /** Default `fsync`. */
  readonly durability?: Durability;
  readonly versioned?: boolean;
}

export interface QuorumChoice {
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly durability: Durability;
  /** Whether this is the default. */
  readonly isDefault: boolean;
  readonly meaning: QuorumMeaning;
}

/** What a choice of R, W and durability means, in words. */
export interface QuorumMeaning {
  /** How many of a file's N DataNodes can be down while it stays readable, and writable. */
  readonly readsTolerate: number;
  readonly writesTolerate: number;
  /** One line: `Reads and writes go on with one of three DataNodes down`. */
  readonly summary: string;
  /** Sentences: what it tolerates, what it costs, what to beware of. */
  readonly tolerates: string;
  readonly costs: string;
  /** Null if there is nothing to warn about. */
  readonly warning: string | null;
}

/** Facts about a bucket that are slow to fetch. A field is null if the key may not see it, or it is not known yet. */
export interface BucketSummary {
  readonly name: string;
  readonly usage: UsageView | null;
  readonly isPublic: boolean | null;
}
