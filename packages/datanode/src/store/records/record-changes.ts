import type { FileState } from "./file-state.js";
import type { StoredRecord } from "./record.js";

/**
 * A listener for changes to records. It is called as soon as a change is made in memory, possibly before it is on disk.
 */
export interface RecordChanges {
  /**
   * @param file has its new record, or none if it was erased
   * @param before the previous record; undefined if there was none or it was unreadable
   */
  changed(file: FileState, before: StoredRecord | undefined): void;
  /** Called when a record was lost to damage or restored by a repair, whether or not {@link changed} is called too. */
  invalidated(): void;
  /** Called when these partitions have been fully deleted. */
  emptied(partitions: ReadonlySet<number>): void;
}

export const noRecordListener: RecordChanges = Object.freeze({
  changed: () => undefined,
  invalidated: () => undefined,
  emptied: () => undefined,
});
