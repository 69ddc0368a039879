import { assert, bucketId, type TableWrite, type Value, withContent } from "@quorumfs/core";
import { classifyPromise, classifyRow, type NodeFiles } from "../../damage/classify.js";
import { type RowEntry, wholeTable } from "../../store/chunks/row-range.js";
import { type FileId, fileOfKey, rawKey, recordKey } from "../../store/records/record-key.js";
import type { ReplicaState, ReplicaStateOptions } from "./replica-state.js";
import { copyRow, stepsOf } from "../../store/scan-steps.js";

/** Rows scanned per event loop turn: a millisecond or two. */
const rowsPerTurn = 512;

/** A misplaced row goes or stays with its own file, whether or not the node still holds that. */
const anyFile: NodeFiles = { holds: () => true, hasBucket: () => true };

interface StoredValue {
  readonly file: FileId;
  readonly value: Value;
}

/** Changes whole partitions of a replica when they move to or from this node. */
export class ReplicaPartitions {
  readonly #state: ReplicaState;
  readonly #options: ReplicaStateOptions;

  constructor(state: ReplicaState, options: ReplicaStateOptions) {
    this.#state = state;
    this.#options = options;
  }

  /** The intact values of partitions that take no votes here any more, with their content. */
  async *values(partitions: ReadonlySet<number>): AsyncGenerator<StoredValue> {
    const state = this.#state;
    await state.batches.settled();
    for await (const page of this.#pagesOf("records")) {
      for (const { key } of page) {
        const id = fileOfKey(key);
        const file = id && this.#isIn(partitions, id) ? state.fileOf(id.bucket, id.path) : undefined;
        const content = file?.record && state.files.contentOf(file);
        if (file?.record && content) yield { file, value: withContent(file.record.decode().value, content) };
      }
    }
  }

  /**
   * Deletes the records, contents, promises, floors and cached state of partitions that this node no longer holds.
   * Resolves when that is durable, or early, with data left, if `signal` is aborted. It scans all records, so many
   * partitions take no longer than one.
   *
   * @param options.pause called between steps, each of a few hundred rows
   * @throws QuorumError `unavailable`: the disk failed
   */
  async drop(
    partitions: ReadonlySet<number>,
    options: { readonly signal: AbortSignal; readonly pause: () => Promise<void> },
  ): Promise<void> {
    const { context, disk } = this.#options;
    for (const partition of partitions)
      assert(!context.holds(partition), "a partition is dropped only when this node no longer holds it");
    // Wait for earlier votes. No new ones are accepted for these partitions.
    await this.#state.batches.settled();
    for (const table of ["records", "promises"] as const) {
      for await (const page of this.#pagesOf(table)) {
        if (options.signal.aborted) return;
        const writes = page.flatMap((row) => this.#dropRow(table, row, partitions));
        if (writes.length > 0) await disk.commit(writes);
        await options.pause();
      }
    }
    if (options.signal.aborted) return;
    await disk.commit(this.#state.floors.drop(partitions));
    this.#state.floors.onDropped(partitions);
    this.#state.files.forget(partitions);
    this.#state.erasures.forget(partitions);
    this.#state.committed.deleteWhere((_ballot, name) => partitions.has(this.#partitionOfName(name)));
    this.#options.changes?.emptied(partitions);
  }

  /**
   * Raises partition floors to those of other replicas. Call it after copying their records, because a file without a
   * record rejects votes below the floor. Resolves when durable.
   *
   * @throws QuorumError `unavailable`: the disk failed
   */
  async raiseFloors(floors: ReadonlyMap<number, number>): Promise<void> {
    // A damaged local floor is undefined, and is left alone.
    const raisedFloors = [...floors].filter(
      ([partition, floor]) => floor > (this.#state.floors.of(partition) ?? floor),
    );
    if (raisedFloors.length === 0) return;
    const highest = Math.max(...raisedFloors.map(([, floor]) => floor));
    const writes = raisedFloors.map(([partition, floor]) => this.#state.floors.raise(partition, floor));
    await this.#state.batches.commitInOrder([...writes, ...this.#state.ceiling.cover(highest)]);
    for (const [partition, floor] of raisedFloors) {
      this.#state.erasures.noteAny(partition, floor);
      this.#state.floors.onDurable(partition, floor);
    }
  }

  #pagesOf(table: "records" | "promises"): AsyncIterable<readonly RowEntry[]> {
    return stepsOf(this.#state.files[table], wholeTable, { clock: this.#options.clock, rowsMax: rowsPerTurn }, copyRow);
  }

  /** @returns no writes if the row stays */
  #dropRow(table: "records" | "promises", row: RowEntry, partitions: ReadonlySet<number>): readonly TableWrite[] {
    const state = this.#state;
    const { files } = state;
    const classify = table === "records" ? classifyRow : classifyPromise;
    const condition = classify(rawKey(row.key), row.value, { node: anyFile });
    let file = fileOfKey(row.key);
    switch (condition.kind) {
      case "misplaced":
        file = condition.home;
        break;
      case "forgotten":
      case "stray":
        // Its key may be what is damaged, so it may be the only record of a file that stays.
        if (table === "records" && state.hasOnlyCopies) file = undefined;
        break;
      case "intact":
      case "content lost":
      case "in lost range":
      case "absent":
    }
    if (!file || !this.#isIn(partitions, file)) {
      if (condition.kind !== "intact") state.reportDamage(row.key);
      return [];
    }
    const key = recordKey(file.bucket, file.path).bytes;
    const record = "record" in condition ? condition.record : undefined;
    const writes = table === "records" ? files.dropRecord(key, record) : files.dropPromiseOf(key);
    return key.equals(row.key) ? writes : [...writes, { table: files[table], key: row.key, value: undefined }];
  }

  #isIn(partitions: ReadonlySet<number>, { bucket, path }: FileId): boolean {
    return partitions.has(this.#state.partitionOf(bucket, path));
  }

  #partitionOfName(name: string): number {
    const slash = name.indexOf("/");
    return this.#state.partitionOf(bucketId(Number(name.slice(0, slash))), name.slice(slash + 1));
  }
}
