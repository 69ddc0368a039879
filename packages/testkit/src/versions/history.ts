/**
 * The history of client operations on versioned files. The simulator and nemesis record it, and `violations.ts` checks
 * it.
 */

/** The value that stands for a delete marker. Any other version's value is the SHA-256 of its content. */
export const markerValue = "a delete marker";

export interface SeenVersion {
  /** The version's id, or the sequence number of a null version. */
  readonly id: number;
  readonly value: string;
  readonly isNull: boolean;
  /** The label set by this version's last amendment. */
  readonly label?: string | undefined;
}

export type VersionRequest =
  /** A put, a delete, or a restore of version `source`. */
  | { readonly kind: "create"; readonly value: string; readonly source?: number }
  | { readonly kind: "purge"; readonly id: number | "null" }
  /** Each amendment sets a unique label. */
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
  /** Infinity until the operation ends. It never ends if its client dies. */
  endedAt: number;
  outcome: VersionOutcome;
}
