/** What clients saw of versioned files. The simulator and nemesis record it, and `violations.ts` checks it. */

/** The value of a delete marker. That of any other version is the SHA-256 of its content. */
export const markerValue = "a delete marker";

export interface SeenVersion {
  /** The version's id, or the sequence number of a null version. */
  readonly id: number;
  readonly value: string;
  readonly isNull: boolean;
  /** The label that this version's last amendment has set. */
  readonly label?: string | undefined;
}

export type VersionRequest =
  /** A put, a delete, or a restore of version `source`. */
  | { readonly kind: "create"; readonly value: string; readonly source?: number }
  | { readonly kind: "purge"; readonly id: number | "null" }
  /** Each amendment has a label of its own. */
  | { readonly kind: "amend"; readonly id: number; readonly label: string }
  | { readonly kind: "read"; readonly id: number | "current" }
  | { readonly kind: "list" };

export type VersionOutcome =
  /** The version that was created or read, or those that were listed, in the order of the listing. */
  | { readonly kind: "done"; readonly versions: readonly SeenVersion[] }
  /** `not_found`: the version that the request names does not exist. `failed`: the request had no effect. */
  | { readonly kind: "not_found" | "failed" | "unknown" };

export interface VersionOperation {
  readonly client: string;
  readonly file: string;
  readonly request: VersionRequest;
  readonly startedAt: number;
  /** Infinity until it ends, which it never does if its client dies. */
  endedAt: number;
  outcome: VersionOutcome;
}
