/**
 * The files that this node has to read for the sake of their chunks (PROTOCOL.md, "Keeping chunks in place"). The table
 * `chunk-duties` is part of the storage format:
 *
 *     "c" or "n", owner, reason (u8), counter (f64) → f64 owed since (wall ms)
 *
 * "c" is a check of the local chunks, and "n" a notice to all nodes. Rows are never updated, so finishing a task cannot
 * remove a later one for the same file.
 */
import { Buffer } from "node:buffer";
import {
  blockOf,
  type BucketId,
  type Clock,
  type Disk,
  GenerationCache,
  hasBlock,
  inlineBytesMax,
  isTwinBucketId,
  lastRemovalOf,
  noop,
  type Table,
  type TableWrite,
  type Value,
} from "@quorumfs/core";
import type { StoredRecord } from "../../records/record.js";
import { type FileOwner, ownerKeyBytes, ownerKeyOf } from "../chunk-key.js";
import { pagesOf, prefixRange } from "../row-range.js";
import { encodeTaskRow, isValidOwner, sinceOf } from "./task-row.js";

/**
 * - `check`: the local chunks may not be those that the file needs.
 * - `version`: this node has voted for a version that has chunks, or that replaces one that had.
 * - `purge`: it has voted for the removal of a version from a versioned file.
 * - `removed`: it has coordinated such a removal, which is therefore chosen.
 */
const reasons = ["check", "version", "purge", "removed"] as const;
export type FileTaskReason = (typeof reasons)[number];

export type FileTaskKind = "check" | "notice";

const prefixes: Readonly<Record<FileTaskKind, Buffer>> = { check: Buffer.from("c"), notice: Buffer.from("n") };
const suffixBytes = 9;

/** Covers 15 seconds at 4,000 large writes a second. Forgetting one only repeats its notice. */
const confirmationsMax = 65_536;

/** A KEEP normally follows its vote within this time. The sweep after a purge alone waits a second. */
const keepWithinMs = 3000;

export interface FileTask {
  readonly key: Buffer;
  readonly owner: FileOwner;
  readonly reason: FileTaskReason;
  /** The revision of the file that was voted for. */
  readonly counter: number;
  readonly sinceMs: number;
}

/** Says that a KEEP has reached enough nodes. */
export interface Confirmation {
  readonly owner: FileOwner;
  readonly counter: number;
  /** The notice went to all nodes and named all chunks of the file, so it also stands in for earlier ones. */
  readonly complete: boolean;
}

export class OwedFiles {
  readonly #disk: Disk;
  readonly #table: Table;
  readonly #clock: Clock;
  readonly #confirmations = new GenerationCache<string, { readonly counter: number }>({ entriesMax: confirmationsMax });
  #listener: (reason: FileTaskReason, isRoutine?: boolean) => void = noop;
  #lastCounter = 0;
  #removedAtMs = -Infinity;

  constructor({ disk, clock }: { readonly disk: Disk; readonly clock: Clock }) {
    this.#disk = disk;
    this.#table = disk.table("chunk-duties");
    this.#clock = clock;
  }

  get count(): number {
    return this.#table.count();
  }

  /** Whether this node has just voted to remove content, so that a KEEP is about to retire chunks. */
  get expectsKeep(): boolean {
    return this.#clock.nowMs() - this.#removedAtMs < keepWithinMs;
  }

  /** At most one listener. */
  onOwed(listener: (reason: FileTaskReason, isRoutine?: boolean) => void): void {
    this.#listener = listener;
  }

  /**
   * Resolves when the tasks are durable.
   *
   * @param options.isRoutine they follow from a write, and are no sign that this node has missed anything
   */
  async owe(owners: readonly FileOwner[], reason: "check" | "removed", { isRoutine = false } = {}): Promise<void> {
    if (owners.length === 0) return;
    const counter = this.nextCounter();
    await this.#disk.commit(owners.map((owner) => this.#rowOf(owner, reason, counter)));
    this.#listener(reason, isRoutine);
  }

  /** Makes the keys of {@link owe} unique. Every task that it adds from now on has a higher counter. */
  nextCounter(): number {
    return (this.#lastCounter = Math.max(this.#lastCounter + 1, this.#clock.wallMs()));
  }

  /** @returns the write to commit together with a vote for `value`, if that changes which chunks the file needs */
  noteVote(
    file: { readonly bucket: BucketId; readonly path: string },
    previous: StoredRecord | undefined,
    value: Value,
  ): TableWrite | undefined {
    // The entries of older versions change only on behalf of a vote on their head.
    const change = isTwinBucketId(file.bucket) ? undefined : chunkChangeOf(previous, value);
    if (!change) return undefined;
    const replacesChunks = previous?.hasManifest === true && !hasBlock(value);
    if (replacesChunks || change.reason === "purge") this.#removedAtMs = this.#clock.nowMs();
    this.#listener(change.reason);
    return this.#rowOf(file, change.reason, change.counter);
  }

  /** Kept in memory, because it may arrive before this node's vote is durable. */
  confirm({ owner, counter, complete }: Confirmation): void {
    const name = nameOf(owner, complete ? undefined : counter);
    if (counter > (this.#confirmations.get(name)?.counter ?? 0)) this.#confirmations.set(name, { counter });
  }

  isConfirmed({ owner, reason, counter }: FileTask): boolean {
    if (reason === "version" && this.#confirmations.get(nameOf(owner, counter))) return true;
    const isVote = reason === "version" || reason === "purge";
    return isVote && counter <= (this.#confirmations.get(nameOf(owner, undefined))?.counter ?? 0);
  }

  /** In key order, so that the tasks for a file are together. Each page is read when it is asked for. */
  async *pages(kind: FileTaskKind, tasksMax: number): AsyncGenerator<readonly FileTask[]> {
    for (const page of pagesOf(this.#table, tasksMax, prefixRange(prefixes[kind]))) {
      const tasks: FileTask[] = [];
      const invalidRows: { readonly key: Buffer }[] = [];
      for (const { key, value } of page) {
        const owner = ownerKeyOf(key.subarray(1, -suffixBytes));
        const reason = reasons[key.at(-suffixBytes) ?? reasons.length];
        if (owner && reason && isValidOwner(owner))
          tasks.push({ key, owner, reason, counter: key.readDoubleBE(key.length - 8), sinceMs: sinceOf(value) });
        else invalidRows.push({ key });
      }
      await this.finish(invalidRows);
      yield tasks;
    }
  }

  async finish(tasks: readonly Pick<FileTask, "key">[]): Promise<void> {
    if (tasks.length > 0)
      await this.#disk.commit(tasks.map(({ key }) => ({ table: this.#table, key, value: undefined })));
  }

  #rowOf(owner: FileOwner, reason: FileTaskReason, counter: number): TableWrite {
    const suffix = Buffer.allocUnsafe(suffixBytes);
    suffix.writeDoubleBE(counter, suffix.writeUInt8(reasons.indexOf(reason)));
    const key = Buffer.concat([prefixes[reason === "check" ? "check" : "notice"], ownerKeyBytes(owner), suffix]);
    return { table: this.#table, key, value: encodeTaskRow(this.#clock.wallMs()) };
  }
}

function chunkChangeOf(
  previous: StoredRecord | undefined,
  value: Value,
): Pick<FileTask, "reason" | "counter"> | undefined {
  const { counter } = value.version;
  const isNewVersion = previous?.versionCounter !== counter;
  const isLarge = value.content.kind === "manifest";
  if (!hasBlock(value)) {
    const wasLarge = previous !== undefined && previous.size > inlineBytesMax;
    return isNewVersion && (isLarge || wasLarge) ? { reason: "version", counter } : undefined;
  }
  const { id, chunksRemovedAt } = blockOf(value);
  if (chunksRemovedAt && chunksRemovedAt !== lastRemovalOf(previous?.decode().value))
    return { reason: "purge", counter: chunksRemovedAt };
  return isNewVersion && isLarge && id === counter ? { reason: "version", counter } : undefined;
}

function nameOf({ bucket, path }: FileOwner, counter: number | undefined): string {
  return `${counter ?? ""}/${bucket}/${path}`;
}
