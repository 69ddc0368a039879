import { Buffer } from "node:buffer";
import { type Ballot, type Table, type TableWrite, type UploadStanding, zeroBallot } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { type BucketChunks, diskBytesOf, noCounters, withPiece } from "./bucket-chunks.js";
import { bucketPartOf, isShardKey, ownerPartOf, uploadPartOf } from "./chunk-key.js";
import type { ChunkTables } from "./chunk-index.js";
import {
  type ChunkRow,
  encodeChunkRow,
  encodeKeptRow,
  encodeLeaseRow,
  encodeOwnerRow,
  type LeaseRow,
  openChunkRow,
  openKeptRow,
  openLeaseRow,
  openOwnerRow,
  placeKey,
  retiredKey,
} from "./chunk-rows.js";
import { type ChunkTotals, lastSubdirectoryKey, noTotals } from "./chunk-summary.js";
import type { KeptDigests, ToggledEntry } from "./kept-digests.js";
import { type KeyRange, pageOf, prefixRange, type RowEntry } from "./row-range.js";

const noBytes = Buffer.alloc(0);

interface Upload {
  readonly standing: UploadStanding;
  /** The total size of the upload's chunks that are not retired. It is tracked only while the upload is leased. */
  readonly bytes: number;
}

export interface IndexChangeOptions {
  readonly tables: ChunkTables;
  readonly digests: Pick<KeptDigests, "entryOf">;
  /** The counters before this change. */
  readonly buckets: Pick<BucketChunks, "get">;
  /** See `ChunkIndex.newUploads`. */
  readonly newUploads: Set<string>;
  readonly onNewUpload: () => void;
  /** When a lease that begins now will end, by the wall clock. */
  readonly newLeaseEndMs: () => number;
  /** The timestamp to store when a version first references an upload; undefined if its bucket needs none. */
  readonly keptTimestampOf: (uploadKey: Buffer) => number | undefined;
  /** Called when a chunk arrives for an upload that is already kept. */
  readonly onLateChunk: (key: Buffer) => void;
  /** Called within the change that adds a piece. */
  readonly onAdded: (change: IndexChange, key: Buffer, bytes: number) => void;
  /** Called within the change that deletes a piece. */
  readonly onDropped: (change: IndexChange, key: Buffer) => void;
  /** Called within the change that deletes a piece or gives it another file, with the row that it had. */
  readonly onFileLeft: (change: IndexChange, row: ChunkRow) => void;
  /** Called when a row is replaced or deleted whose share of the totals is unknown. */
  readonly onDamagedRow: () => void;
}

/**
 * The next commit of the index. Its reads see its own writes, and its methods keep related rows consistent: the chunk,
 * its place on disk, its entry among the retired chunks, its upload's byte count, its owner, the digests,
 * and the task for it.
 */
export class IndexChange {
  /** The entries that this change adds to the digests, or removes from them. */
  readonly toggledEntries: ToggledEntry[] = [];
  /** The new counters of the buckets that this change concerns. */
  readonly buckets: BucketChunks = new Map();
  /** What has to run once this change is durable. */
  readonly effects: (() => void)[] = [];
  readonly #options: IndexChangeOptions;
  readonly #tables: ChunkTables;
  readonly #pendingWrites = new Map<Table, Map<string, TableWrite>>();
  /** The stored rows that were read, also the absent ones. A new chunk asks for its upload's rows a dozen times. */
  readonly #storedRows = new Map<Table, Map<string, Buffer | undefined>>();
  /** An upload that has no rows, as long as nothing has been written since. */
  #unknownUpload: Buffer | undefined;
  /** What this change adds to the totals of the index; negative for what it removes. */
  readonly #totals = noTotals();

  constructor(options: IndexChangeOptions) {
    this.#options = options;
    this.#tables = options.tables;
  }

  get writes(): readonly TableWrite[] {
    const writes: TableWrite[] = [];
    for (const rows of this.#pendingWrites.values()) for (const write of rows.values()) writes.push(write);
    return writes;
  }

  hasWritten(table: Table, key: Uint8Array): boolean {
    return this.#pendingWrites.get(table)?.has(latin1(key)) === true;
  }

  /** Copies of the first `max` entries of a range. */
  rows(table: Table, range: KeyRange, max: number): RowEntry[] {
    const [start, end] = [latin1(range.start), range.end && latin1(range.end)];
    const pending: TableWrite[] = [];
    for (const [name, write] of this.#pendingWrites.get(table) ?? []) {
      if (name >= start && (end === undefined || name < end)) pending.push(write);
    }
    const storedRows = pageOf(table, range, max + pending.length);
    if (pending.length === 0) return storedRows;
    const rows = storedRows.filter(({ key }) => !this.hasWritten(table, key));
    for (const { key, value } of pending) if (value) rows.push({ key: asBuffer(key), value: asBuffer(value) });
    return rows.sort((a, b) => Buffer.compare(a.key, b.key)).slice(0, max);
  }

  hasAny(table: Table, prefix: Buffer): boolean {
    const pendingWrites = this.#pendingWrites.get(table);
    const prefixText = latin1(prefix);
    for (const [name, { value }] of pendingWrites ?? []) if (value && name.startsWith(prefixText)) return true;
    for (const { key } of table.range(prefixRange(prefix))) if (!pendingWrites?.has(latin1(key))) return true;
    return false;
  }

  addTo(totals: ChunkTotals): void {
    totals.chunks += this.#totals.chunks;
    totals.bytes += this.#totals.bytes;
    totals.diskBytes += this.#totals.diskBytes;
    totals.shards += this.#totals.shards;
    totals.shardBytes += this.#totals.shardBytes;
    totals.retiredBytes += this.#totals.retiredBytes;
    totals.leasedBytes += this.#totals.leasedBytes;
    // A damaged row leaves its family unseen, until the next start counts again.
    totals.sharedBytes = Math.max(0, totals.sharedBytes + this.#totals.sharedBytes);
  }

  chunk(key: Buffer): ChunkRow | "damaged" | undefined {
    const bytes = this.#get(this.#tables.chunks, key);
    return bytes && (openChunkRow(key, bytes) ?? "damaged");
  }

  /** The newest version of a file that is known to be chosen; undefined if this node has no chunks of the file. */
  owner(ownerKey: Buffer): Ballot | "damaged" | undefined {
    const bytes = this.#get(this.#tables.owners, ownerKey);
    return bytes && (openOwnerRow(ownerKey, bytes) ?? "damaged");
  }

  setOwner(ownerKey: Buffer, version: Ballot): void {
    this.#put(this.#tables.owners, ownerKey, encodeOwnerRow(ownerKey, version));
  }

  /**
   * Returns undefined if the upload is unknown. If its row is damaged, it gets a new lease, so that nothing is deleted
   * too early.
   */
  upload(uploadKey: Buffer): UploadStanding | undefined {
    return this.#upload(uploadKey)?.standing;
  }

  /** When a version first referenced the upload, as {@link openKeptRow}; undefined if none has. */
  keptAtMs(uploadKey: Buffer): number | undefined {
    const keptRow = this.#get(this.#tables.kept, uploadKey);
    return keptRow && openKeptRow(uploadKey, keptRow);
  }

  /**
   * Changes the state of an upload, unless it is already kept (referenced by a version).
   *
   * @param update receives what {@link upload} returns; returns undefined to change nothing
   */
  updateUpload(uploadKey: Buffer, update: (before: UploadStanding | undefined) => UploadStanding | undefined): void {
    const { leases, kept } = this.#tables;
    const { newUploads } = this.#options;
    const before = this.#upload(uploadKey);
    const standing = update(before?.standing);
    if (!standing || before?.standing.kind === "kept") return;
    const bytes = before?.bytes ?? 0;
    const name = latin1(uploadKey);
    const wasNew = newUploads.delete(name);
    if (standing.kind === "kept") {
      if (before) this.#delete(leases, uploadKey);
      this.#totals.leasedBytes -= bytes;
      this.#put(kept, uploadKey, encodeKeptRow(uploadKey, this.#options.keptTimestampOf(uploadKey)));
      this.#ensureOwnerRow(uploadKey);
    } else if (standing.abortable && (wasNew || !before)) {
      // For now, only `newUploads` says that it is abortable, so that protecting it needs no commit.
      newUploads.add(name);
      this.#options.onNewUpload();
      this.#putLease(uploadKey, { untilMs: standing.untilMs, isShort: standing.isShort, bytes });
    } else {
      this.#putLease(uploadKey, { ...standing, bytes });
    }
  }

  /** Records in their rows that the new uploads are abortable, so that they still are after a restart. */
  persistNewUploads(names: readonly string[]): void {
    const { newUploads } = this.#options;
    for (const name of names) {
      newUploads.delete(name);
      const uploadKey = Buffer.from(name, "latin1");
      const lease = this.#lease(uploadKey);
      if (lease) this.#putLease(uploadKey, { ...lease, abortable: true });
    }
  }

  /** Adds a chunk. Its upload must already have a row. */
  addChunk(key: Buffer, row: ChunkRow): void {
    const uploadKey = uploadPartOf(key);
    this.#put(this.#tables.chunks, key, encodeChunkRow(key, row));
    // Most uploads are not kept yet, and their KEEP puts them into the digests.
    if (this.#get(this.#tables.kept, uploadKey)) this.updateDigests(key);
    this.#addToTotals(key, 1, row.size);
    this.#count(key, row, 1);
    this.addPlace(row.place, key);
    this.#ensureOwnerRow(uploadKey);
    if (!this.#addLeasedBytes(uploadKey, row.size)) this.#reportIfLate(key);
    this.#options.onAdded(this, key, row.size);
  }

  /** Points the chunk at a different file. */
  moveChunk(key: Buffer, before: ChunkRow | "damaged", row: ChunkRow): void {
    this.#putChunk(key, row);
    if (before === "damaged") {
      this.#options.onDamagedRow();
      this.#addToTotals(key, 0, row.size);
      this.#reportIfLate(key);
    } else this.#leaveFile(before);
    this.addPlace(row.place, key);
  }

  retire(key: Buffer, row: ChunkRow, retiredAtMs: number): void {
    this.#putChunk(key, { ...row, retiredAtMs });
    this.addRetiredEntry(key, retiredAtMs);
    this.#totals.retiredBytes += row.size;
    this.#addLeasedBytes(uploadPartOf(key), -row.size);
  }

  addRetiredEntry(key: Buffer, retiredAtMs: number): void {
    this.#put(this.#tables.retired, retiredKey(retiredAtMs, key), noBytes);
  }

  revive(key: Buffer, row: ChunkRow): void {
    this.#putChunk(key, { ...row, retiredAtMs: 0 });
    this.#delete(this.#tables.retired, retiredKey(row.retiredAtMs, key));
    this.#totals.retiredBytes -= row.size;
    this.#addLeasedBytes(uploadPartOf(key), row.size);
  }

  /** Deletes the rows of a retired chunk. */
  dropRetired(key: Buffer, row: ChunkRow): void {
    this.#delete(this.#tables.retired, retiredKey(row.retiredAtMs, key));
    this.#delete(this.#tables.chunks, key);
    this.#leaveFile(row);
    this.#addToTotals(key, -1, -row.size);
    this.#count(key, row, -1);
    this.#totals.retiredBytes -= row.size;
    this.#options.onDropped(this, key);
  }

  /**
   * Deletes the rows of a chunk, needed or not, and those of its upload if it was the last chunk.
   * @returns the place of its file, if it is known
   */
  drop(key: Buffer, nowMs: number): string | undefined {
    const row = this.chunk(key);
    if (row === undefined) return undefined;
    if (row === "damaged") this.dropDamaged(key);
    else {
      const retired = row.retiredAtMs > 0 ? row : { ...row, retiredAtMs: nowMs };
      if (row.retiredAtMs === 0) this.retire(key, row, nowMs);
      this.dropRetired(key, retired);
    }
    this.dropUploadIfEmpty(uploadPartOf(key));
    return row === "damaged" ? undefined : row.place;
  }

  /** Deletes a damaged chunk row. */
  dropDamaged(key: Buffer): void {
    this.#options.onDamagedRow();
    this.#delete(this.#tables.chunks, key);
    this.updateDigests(key);
    this.#addToTotals(key, -1, 0);
    this.#options.onDropped(this, key);
  }

  /**
   * Puts a piece into the digests if it is kept, and takes it out otherwise.
   *
   * @param storedEntry an entry that names the piece, and may be damaged
   */
  updateDigests(key: Buffer, storedEntry?: Buffer): void {
    const { digests, kept } = this.#tables;
    const rightEntry = this.#options.digests.entryOf(key);
    const entry = storedEntry ?? rightEntry;
    if (!entry) return;
    const row = rightEntry?.equals(entry) ? this.chunk(key) : undefined;
    const isLive = row === "damaged" || row?.retiredAtMs === 0;
    const isKept = isLive && this.#get(kept, uploadPartOf(key)) !== undefined;
    if (isKept === (this.#get(digests, entry) !== undefined)) return;
    this.#put(digests, entry, isKept ? noBytes : undefined);
    this.toggledEntries.push({ entry, change: isKept ? 1 : -1 });
  }

  /** Adds the entries that follow from a chunk's row, if they are missing. */
  restoreEntries(key: Buffer): void {
    this.updateDigests(key);
    const row = this.chunk(key);
    if (typeof row !== "object" || row.retiredAtMs === 0) return;
    if (!this.#get(this.#tables.retired, retiredKey(row.retiredAtMs, key))) this.addRetiredEntry(key, row.retiredAtMs);
  }

  setLastSubdirectory(subdirectory: string): void {
    this.#put(this.#tables.summary, lastSubdirectoryKey, Buffer.from(subdirectory, "latin1"));
  }

  taskRow(key: Buffer): Buffer | undefined {
    return this.#get(this.#tables.tasks, key);
  }

  /** Without a row, deletes it. */
  setTaskRow(key: Buffer, row?: Buffer): void {
    this.#put(this.#tables.tasks, key, row);
  }

  /** @param entryKey as made by {@link retiredKey} */
  dropRetiredEntry(entryKey: Buffer): void {
    this.#delete(this.#tables.retired, entryKey);
  }

  addPlace(place: string, key: Buffer): void {
    this.#put(this.#tables.places, placeKey(place), key);
  }

  dropPlace(place: string): void {
    this.#delete(this.#tables.places, placeKey(place));
  }

  linkRow(entry: Buffer): Buffer | undefined {
    return this.#get(this.#tables.links, entry);
  }

  addSharedBytes(bytes: number): void {
    this.#totals.sharedBytes += bytes;
  }

  /** Without a chunk's key, deletes the row. */
  setLinkRow(entry: Buffer, chunkKey: Buffer | undefined): void {
    this.#put(this.#tables.links, entry, chunkKey);
  }

  quarantineRow(key: Buffer): Buffer | undefined {
    return this.#get(this.#tables.quarantine, key);
  }

  /** @param row undefined deletes it */
  setQuarantineRow(key: Buffer, row: Buffer | undefined): void {
    this.#put(this.#tables.quarantine, key, row);
  }

  /** Deletes an upload's rows if it has no chunks, and then its file's owner row if that has no other uploads. */
  dropUploadIfEmpty(uploadKey: Buffer): void {
    const { chunks, leases, kept, owners } = this.#tables;
    if (this.hasAny(chunks, uploadKey)) return;
    this.#options.newUploads.delete(latin1(uploadKey));
    for (const table of [leases, kept]) if (this.#get(table, uploadKey)) this.#delete(table, uploadKey);
    const ownerKey = ownerPartOf(uploadKey);
    if (!this.hasAny(leases, ownerKey) && !this.hasAny(kept, ownerKey)) this.#delete(owners, ownerKey);
  }

  #leaveFile(row: ChunkRow): void {
    this.dropPlace(row.place);
    this.#options.onFileLeft(this, row);
  }

  #count(key: Buffer, row: ChunkRow, sign: 1 | -1): void {
    const bucket = bucketPartOf(key);
    const before = this.buckets.get(bucket) ?? this.#options.buckets.get(bucket) ?? noCounters;
    this.buckets.set(bucket, withPiece(before, key, row, sign));
    this.#totals.diskBytes += sign * diskBytesOf(key, row);
  }

  #addToTotals(key: Buffer, chunks: number, bytes: number): void {
    this.#totals.chunks += chunks;
    this.#totals.bytes += bytes;
    if (!isShardKey(key)) return;
    this.#totals.shards += chunks;
    this.#totals.shardBytes += bytes;
  }

  #upload(uploadKey: Buffer): Upload | undefined {
    if (this.#unknownUpload?.equals(uploadKey)) return undefined;
    const { chunks, leases, kept } = this.#tables;
    const lease = this.#get(leases, uploadKey);
    const row = lease && openLeaseRow(uploadKey, lease);
    if (row) {
      const { untilMs, bytes, abortId, isShort } = row;
      if (abortId !== undefined) return { standing: { kind: "leased", untilMs, abortId }, bytes };
      const abortable = row.abortable === true || this.#options.newUploads.has(latin1(uploadKey));
      return { standing: { kind: "leased", untilMs, isShort, ...(abortable && { abortable }) }, bytes };
    }
    const keptRow = this.#get(kept, uploadKey);
    if (keptRow && openKeptRow(uploadKey, keptRow) !== undefined) return { standing: { kind: "kept" }, bytes: 0 };
    if (lease || keptRow || this.hasAny(chunks, uploadKey)) return this.#restoreUpload(uploadKey);
    this.#unknownUpload = uploadKey;
    return undefined;
  }

  /** Replaces the damaged or lost row of an upload. */
  #restoreUpload(uploadKey: Buffer): Upload {
    this.#options.onDamagedRow();
    const untilMs = this.#options.newLeaseEndMs();
    let bytes = 0;
    for (const { key, value } of this.rows(this.#tables.chunks, prefixRange(uploadKey), Infinity)) {
      const row = openChunkRow(key, value);
      if (row?.retiredAtMs === 0) bytes += row.size;
    }
    this.#options.newUploads.delete(latin1(uploadKey));
    this.#delete(this.#tables.kept, uploadKey);
    this.#putLease(uploadKey, { untilMs, bytes });
    this.#totals.leasedBytes += bytes;
    return { standing: { kind: "leased", untilMs }, bytes };
  }

  #lease(uploadKey: Buffer): LeaseRow | undefined {
    const bytes = this.#get(this.#tables.leases, uploadKey);
    return bytes && openLeaseRow(uploadKey, bytes);
  }

  #putLease(uploadKey: Buffer, row: LeaseRow): void {
    this.#put(this.#tables.leases, uploadKey, encodeLeaseRow(uploadKey, row));
  }

  /** @returns whether the upload is leased */
  #addLeasedBytes(uploadKey: Buffer, bytes: number): boolean {
    const lease = this.#lease(uploadKey);
    if (!lease) return false;
    this.#putLease(uploadKey, { ...lease, bytes: lease.bytes + bytes });
    this.#totals.leasedBytes += bytes;
    return true;
  }

  /** A new owner row holds the zero ballot, which means that no chosen version is known yet. */
  #ensureOwnerRow(uploadKey: Buffer): void {
    const ownerKey = ownerPartOf(uploadKey);
    if (!this.#get(this.#tables.owners, ownerKey)) this.setOwner(ownerKey, zeroBallot);
  }

  #reportIfLate(key: Buffer): void {
    if (this.#get(this.#tables.kept, uploadPartOf(key))) this.#options.onLateChunk(key);
  }

  #putChunk(key: Buffer, row: ChunkRow): void {
    const before = this.chunk(key);
    if (typeof before === "object") this.#count(key, before, -1);
    this.#count(key, row, 1);
    this.#put(this.#tables.chunks, key, encodeChunkRow(key, row));
    this.updateDigests(key);
  }

  #get(table: Table, key: Uint8Array): Buffer | undefined {
    const name = latin1(key);
    const write = this.#pendingWrites.get(table)?.get(name);
    if (write) return write.value && asBuffer(write.value);
    const rows = this.#storedRows.getOrInsertComputed(table, () => new Map<string, Buffer | undefined>());
    if (!rows.has(name)) {
      const bytes = table.get(key);
      rows.set(name, bytes && asBuffer(bytes));
    }
    return rows.get(name);
  }

  #put(table: Table, key: Buffer, value: Buffer | undefined): void {
    const rows = this.#pendingWrites.getOrInsertComputed(table, () => new Map<string, TableWrite>());
    rows.set(latin1(key), { table, key, value });
    this.#unknownUpload = undefined;
  }

  #delete(table: Table, key: Buffer): void {
    this.#put(table, key, undefined);
  }
}

function latin1(key: Uint8Array): string {
  return asBuffer(key).toString("latin1");
}
