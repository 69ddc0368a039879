import type { QuorumError } from "@quorumfs/core";
import type { QuarantineUsage } from "@quorumfs/proto";
import type { MaintenanceOptions } from "../options.js";

/** What a DataNode cannot account for, and keeps in case it is needed. */
export interface QuarantineInfo {
  readonly chunks: number;
  /** Directories of records that were set aside. */
  readonly stores: number;
  /** The size of both. */
  readonly bytes: number;
}

/** A DataNode's quarantine before and after it was emptied, or why that failed. */
export type EmptiedQuarantine =
  | {
      readonly node: number;
      readonly before: QuarantineInfo;
      readonly after: QuarantineInfo;
      readonly error?: undefined;
    }
  | { readonly node: number; readonly error: QuorumError };

/** `nodes()` shows what each DataNode has set aside, as `load.quarantine`. */
export interface Quarantine {
  /**
   * Deletes for good what the DataNodes have set aside. Chunks that a file needs are never deleted. Stores, and chunks
   * that cannot be checked against a file, stay unless the cluster is in sync. The default timeout is a day.
   *
   * @returns a result for each node; its error is `precondition_failed` during a recovery
   */
  empty(options?: MaintenanceOptions): Promise<readonly EmptiedQuarantine[]>;
}

export function toQuarantineInfo(usage: QuarantineUsage | undefined): QuarantineInfo {
  const { chunks = 0, stores = 0, bytes = 0 } = usage ?? {};
  return { chunks, stores, bytes };
}
