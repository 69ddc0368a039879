import type { FileState } from "../../store/records/file-state.js";
import type { RecordChanges } from "../../store/records/record-changes.js";
import type { StoredRecord } from "../../store/records/record.js";

/** Reports stored tombstones, and forwards all changes. */
export class TombstoneWatch implements RecordChanges {
  readonly #next: RecordChanges;
  readonly #onTombstone: (modifiedAtMs: number) => void;

  constructor(options: { readonly next: RecordChanges; readonly onTombstone: (modifiedAtMs: number) => void }) {
    this.#next = options.next;
    this.#onTombstone = options.onTombstone;
  }

  changed(file: FileState, before: StoredRecord | undefined): void {
    this.#next.changed(file, before);
    if (file.record?.isTombstone === true && !file.record.isVersioned) this.#onTombstone(file.record.modifiedAtMs);
  }

  unsettled(): void {
    this.#next.unsettled();
  }

  emptied(partitions: ReadonlySet<number>): void {
    this.#next.emptied(partitions);
  }
}
