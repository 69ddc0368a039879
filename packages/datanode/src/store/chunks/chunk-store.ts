/**
 * This node's chunks: data files (`chunk-file.ts`), and rows that describe them and their retention (`chunk-rows.ts`).
 * A chunk counts as stored once its file and then its row are durable. Deletion removes the row first, then the file.
 * So every row has a file unless the disk lost it, and a crash can only leave a file without a row.
 */
import { Buffer } from "node:buffer";
import {
  type Ballot,
  type BucketId,
  type CancelSignal,
  type ChunkRange,
  type Clock,
  type ContentFiles,
  type Disk,
  expiryTimeMs,
  isLeaseOver,
  type Log,
  partitionOfChunk,
  pause,
  pieceBytesMax,
  QuorumError,
  type Random,
} from "@quorumfs/core";
import type { ChunkSpace, StoredShard } from "@quorumfs/proto";
import type { Jobs } from "../../jobs/jobs.js";
import { bucketBytes } from "../records/record-key.js";
import type {
  ChosenVersion,
  ChunkContent,
  ChunkEntry,
  ChunkLink,
  ChunkSender,
  ChunkWrite,
  ChunkUsage,
  KeepOptions,
  LeasedUpload,
  StoredPiece,
} from "./chunk.js";
import { CachePolicy } from "./cache-policy.js";
import { ChunkDamage } from "./chunk-damage.js";
import { ChunkIndex } from "./chunk-index.js";
import { chunkSpaceOf } from "./chunk-space.js";
import type { SummaryRuns } from "./chunk-summary.js";
import { OwedChunks, type OwedChunksOptions } from "./debts/owed-chunks.js";
import type { KeptDigests } from "./kept-digests.js";
import { LocalPieces } from "./local-pieces.js";
import { ChunkWriter } from "./chunk-writer.js";
import { ChunkKeeper } from "./retention/chunk-keeper.js";
import {
  type ChunkKey,
  chunkKeyBytes,
  chunkKeyOf,
  type FileOwner,
  ownerKeyBytes,
  ownerKeyOf,
  uploadKeyBytes,
  uploadKeyOf,
} from "./chunk-key.js";
import { openChunkRow, openLeaseRow, openOwnerRow } from "./chunk-rows.js";
import { DiskSpace } from "./disk-space.js";
import { fileNameIn, newFileName, type StoreMoment } from "./chunk-name.js";
import { ChunkQuarantine } from "./quarantine/chunk-quarantine.js";
import { Inventory } from "./quarantine/inventory.js";
import { checkRanges } from "./retention/chunk-set.js";
import { OwnerRound } from "./retention/owner-round.js";
import { receiptValidityMs } from "./retention/receipt.js";
import { ReceiptIssuer, type Withdraw } from "./retention/receipt-issuer.js";
import { Reaper, type ReaperOptions } from "./retention/reaper.js";
import { keyAfter, pageOf, prefixRange, wholeTable } from "./row-range.js";
import { SharedChunks } from "./shared-chunks.js";
import { ChunkReader } from "./chunk-reader.js";
import { type AbortResult, UnfinishedUploads, type UploadPage } from "./retention/unfinished-uploads.js";
import { type StatOptions, UploadLeases } from "./retention/upload-leases.js";

/** Maximum number of chunks in one stat request. */
export const statChunksMax = 65_536;

/** How many entries a scan reads ahead. A scrub needs seconds to verify that many chunks. */
const entriesPerPage = 64;

/** A file goes within this time of its row. If it takes longer, it passes through the quarantine. */
const deletionMsMax = 10_000;

/** An abort can overtake the bytes that its client has already sent. A sender that stalls must not hold it up for long. */
const lateChunks = { waitMsMax: 3000, pollMs: 20 };

export interface ChunkStoreOptions {
  readonly disk: Disk;
  readonly files: ContentFiles;
  /** The store on `disk`, as this process found it. */
  readonly opened: StoreMoment;
  readonly runs: SummaryRuns;
  /** See `inventory.ts`. */
  readonly newestFilesMin?: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The number of this node, for its receipts. */
  readonly self?: () => number;
  /** Whether this node is among the replicas of a chunk. */
  readonly belongsHere: (upload: Uint8Array, index: number) => boolean;
  /** A chunk's partition, which never changes. By default, the cluster has the usual number of them. */
  readonly partitionOf?: (upload: Uint8Array, index: number) => number;
  /** Whether the bucket may have shards. By default, no bucket does. */
  readonly hasStore?: (bucket: BucketId) => boolean;
  readonly holdsShard?: OwedChunksOptions["holdsShard"];
  readonly isPinned?: ReaperOptions["isPinned"];
  /** Whether a KEEP is about to retire chunks. By default, none is. */
  readonly expectsKeep?: () => boolean;
  /** Undefined for a store without a node. */
  readonly jobs?: Jobs;
  /** How long an upload is kept while no version references it. */
  readonly leaseMs: number;
  /** How long a chunk stays readable after it is retired. */
  readonly retireAfterMs: number;
  /** New content is refused when less than this fraction of the volume is free. */
  readonly fullBelow: number;
  /** The DataNodes of this machine that use the volume; 1 by default. */
  readonly nodesOnVolume?: number;
  /** Whether {@link ChunkStore.link} may make links. */
  readonly linksCopies?: boolean;
  /** Called when the disk can no longer be trusted: nothing more is acknowledged, and the process must exit. */
  readonly onDiskFailure: (error: QuorumError) => void;
}

export class ChunkStore {
  /** The copy and the shards of each chunk. */
  readonly pieces: LocalPieces;
  readonly quarantine: ChunkQuarantine;
  readonly receipts: ReceiptIssuer;
  readonly receiptValidityMs: number;
  readonly owed: OwedChunks;
  readonly ownerRound: OwnerRound;
  readonly digests: Pick<KeptDigests, "digestOf" | "countOf" | "subRangesOf" | "chunksIn">;
  readonly #options: ChunkStoreOptions;
  readonly #index: ChunkIndex;
  readonly #shared: SharedChunks;
  readonly #damage: ChunkDamage;
  readonly #leases: UploadLeases;
  readonly #unfinishedUploads: UnfinishedUploads;
  readonly #writer: ChunkWriter;
  readonly #chunkReader: ChunkReader;
  readonly #keeper: ChunkKeeper;
  readonly #reaper: Reaper;
  readonly #inventory: Inventory;
  readonly #diskSpace: DiskSpace;
  readonly #linksCheck = Promise.withResolvers<void>();
  #isOpen = false;
  #failure: QuorumError | undefined;
  #closing: Promise<void> | undefined;

  private constructor(options: ChunkStoreOptions) {
    const { disk, files, clock, random, log, fullBelow, leaseMs, retireAfterMs, belongsHere } = options;
    const { opened, holdsShard, self = () => 0, hasStore = () => false } = options;
    const partitionOf = options.partitionOf ?? partitionOfChunk;
    const index: ChunkIndex = new ChunkIndex({
      disk,
      clock,
      leaseMs,
      hasStore,
      runs: options.runs,
      owesInventory: () => this.#owesInventory,
      partitionOf,
      onAdded: (change, key, bytes) => owed.onPiece(change, key, bytes),
      onDropped: (change, key) => owed.onDropped(change, key),
      onFileLeft: (change, row) => shared.remove(change, row),
      onLateChunk: (key) => this.#keeper.onLateChunk(key),
      onFailure: (error) => this.#fail(error),
    });
    const owed = (this.owed = new OwedChunks({ index, clock, partitionOf, belongsHere, hasStore, holdsShard }));
    const shared = (this.#shared = new SharedChunks(index));
    const damage = new ChunkDamage(index, shared, log);
    const onUse = (uploadKey: Buffer): void => reaper.recordUse(uploadKey);
    const cache = new CachePolicy(clock);
    const adopt = (chunk: ChunkKey) => writer.adopt(chunk);
    const reader: ChunkReader = new ChunkReader({ index, files, damage, cache, onUse, adopt });
    const { expectsKeep = () => false, nodesOnVolume = 1 } = options;
    const diskSpace: DiskSpace = new DiskSpace({
      files,
      disk,
      clock,
      fullBelow,
      nodesOnVolume,
      expectsKeep,
      sharedBytes: () => index.totals.sharedBytes,
      reaper: () => reaper,
    });
    const validityMs = (this.receiptValidityMs = receiptValidityMs(options));
    const receipts = new ReceiptIssuer({ self, newUploads: index.newUploads, validityMs, clock, random });
    this.receipts = receipts;
    const reaper = new Reaper({
      isPinned: options.isPinned,
      diskSpace,
      index,
      receipts,
      jobs: options.jobs,
      files,
      reader,
      clock,
      log,
      retireAfterMs,
    });
    const leases = new UploadLeases({ index, damage, clock, leaseMs, onUse });
    const onDiskError = (error: QuorumError) => this.#fail(error);
    const drop = (select: () => readonly ChunkKey[]) => this.#drop(select);
    this.pieces = new LocalPieces({ index, damage, drop });
    const onFilesDeleted = () => diskSpace.resample();
    const quarantine = (this.quarantine = new ChunkQuarantine({ index, files, reader, opened, onFilesDeleted }));
    const parts = { index, files, reader, damage, cache, leases, receipts, diskSpace, quarantine, shared };
    const writer = new ChunkWriter({
      ...parts,
      newFileName: (key, family) => {
        const now = { ...opened, commits: disk.commits };
        return family ? fileNameIn(family, key, now) : newFileName(key, now, random);
      },
      linksCopies: options.linksCopies === true,
      log,
      onDiskError,
    });
    this.#options = options;
    this.#index = index;
    this.ownerRound = new OwnerRound(disk, index);
    this.digests = index.digests;
    this.#damage = damage;
    this.#leases = leases;
    this.#unfinishedUploads = new UnfinishedUploads({ index, receipts, files, reader, leaseMs, clock, random });
    this.#writer = writer;
    this.#chunkReader = reader;
    this.#keeper = new ChunkKeeper({ index, quarantine, owed, clock, belongsHere, hasStore });
    this.#reaper = reaper;
    this.#inventory = new Inventory({ ...options, index, reader });
    this.#diskSpace = diskSpace;
  }

  /** Compares the rows with the files, and starts garbage collection. */
  static async open(options: ChunkStoreOptions): Promise<ChunkStore> {
    const store = new ChunkStore(options);
    await store.owed.load();
    const { unindexed, lost } = await store.#inventory.take();
    if (!store.#index.hasLoadedSharedBytes) store.#index.totals.sharedBytes = await store.#shared.count();
    store.quarantine.open(unindexed);
    store.#damage.markLost(lost);
    store.#isOpen = true;
    store.#reaper.start();
    return store;
  }

  /**
   * Starts writing a chunk, once there is buffer space for it. Waits for disk space that is about to be freed.
   *
   * @param sender.fromClient an upload can be aborted only if all its chunks came from clients
   * @returns "held" if the chunk is already durable here
   * @throws QuorumError `resource_exhausted`: too many writers are waiting, or the disk is nearly full;
   * `invalid_argument`: a different chunk is stored under this key; `cancelled` by `signal`, which ends the wait
   */
  begin(
    key: ChunkKey,
    content: ChunkContent,
    signal: CancelSignal,
    sender: ChunkSender = { fromClient: false },
  ): Promise<"held" | ChunkWrite> {
    const refusal = this.#refusal();
    return refusal ? Promise.reject(refusal) : this.#writer.begin(key, content, signal, sender);
  }

  /**
   * Stores a copy of a chunk that is here, by a link to its file. Resolves when the copy is durable.
   *
   * @returns false if the bytes have to be written instead: see {@link begin}
   * @throws QuorumError as {@link begin}; `corrupt`: the source has just turned out to be damaged
   */
  async link(link: ChunkLink, signal: CancelSignal, sender: ChunkSender): Promise<boolean> {
    this.#checkOpen();
    return this.#writer.link(link, signal, sender);
  }

  /** Compares the links that the rows know of with the files, once. Call it only once the cluster has checked the store. */
  async checkLinks(): Promise<void> {
    const { links } = this.#options.files;
    if (links) await this.#shared.tidy(links);
    this.#diskSpace.resample();
    this.#linksCheck.resolve();
  }

  /** Resolves after {@link checkLinks}, or when the store closes. */
  get linksChecked(): Promise<void> {
    return this.#linksCheck.promise;
  }

  /** The places of the other files that have the same bytes on the disk as this one. */
  sharersOf(place: string): readonly string[] {
    return this.#shared.sharersOf(place).map(({ row }) => row.place);
  }

  /**
   * Replaces a damaged chunk with a good copy. `commit` verifies the copy by reading it back, and quarantines the
   * damaged file, or deletes it on a full disk; it does nothing if the chunk is no longer needed by then.
   *
   * @throws QuorumError as {@link begin}. A full disk is an error only if deleting the damaged file would free too little
   */
  async replace(key: ChunkKey, content: ChunkContent, signal: CancelSignal): Promise<ChunkWrite> {
    this.#checkOpen();
    return this.#writer.replace(key, content, signal);
  }

  /**
   * Takes a copy or shard out of the quarantine after verifying all of it, as if another node had sent it. `begin`,
   * `read` and `verify` try this themselves.
   *
   * @returns false if the quarantine has no intact file with this content, or the index has one already
   */
  async adopt(key: ChunkKey, content: ChunkContent): Promise<boolean> {
    this.#checkOpen();
    return this.#writer.adopt(key, content);
  }

  /** Shelves of files that have not been compared with the rows since the start. */
  get shelvesLeft(): number {
    return this.#inventory.shelvesLeft;
  }

  /**
   * Compares the next shelf with the rows. Sets aside the files without a row, and counts the others as
   * {@link lostChunks}.
   *
   * @returns whether it has set files aside
   * @throws QuorumError `unavailable`: the disk failed
   */
  async compareShelf(signal: CancelSignal): Promise<boolean> {
    const found = await this.#inventory.compareNext(() => pause(this.#options.clock, deletionMsMax, signal));
    if (signal.aborted) return false;
    if (found.lost.length > 0) this.#damage.addLost(found.lost);
    if (found.stray.length > 0) await this.quarantine.add(found.stray);
    await this.#inventory.advance();
    return found.stray.length > 0;
  }

  /**
   * Spares the next start the counting, even if nothing changes until then. Call it only once the cluster has checked
   * the store. @returns false if that has to wait for repairs
   */
  async saveSummary(): Promise<boolean> {
    await this.quarantine.ready();
    const isSaved = !this.#owesInventory;
    await this.#index.saveSummary();
    return isSaved;
  }

  get #owesInventory(): boolean {
    return !this.#isOpen || this.lostChunks > 0 || !this.quarantine.isReady;
  }

  /** How many needed chunks have no file, as of the last {@link reportLost}. */
  get lostChunks(): number {
    return this.#damage.lostChunks;
  }

  /** Called when {@link compareShelf} has found that files are missing. At most one listener. */
  onLost(listener: (count: number) => void): void {
    this.#damage.onLost = listener;
  }

  /** Reports each chunk that has no file to {@link onDamage}, and yields after each. */
  reportLost(): AsyncGenerator<void> {
    return this.#damage.reportLost();
  }

  /**
   * Yields the whole blocks that overlap a range, in order.
   *
   * @param range.length 0 reads to the end of the chunk
   * @param pieceBytes the maximum size of a piece, a multiple of the block size
   * @param options.isUnverified the caller checks the blocks itself
   * @throws QuorumError `not_found`; `corrupt`; `invalid_argument`: the range starts past the end of the chunk
   */
  read(
    key: ChunkKey,
    range: { readonly offset: number; readonly length: number },
    pieceBytes = pieceBytesMax,
    { isUnverified = false } = {},
  ): AsyncIterableIterator<StoredPiece> {
    return this.#chunkReader.read(key, range, { pieceBytes, isUnverified });
  }

  /** Reads the whole chunk. "damaged" is also reported to {@link onDamage}; "gone" means that it does not exist. */
  verify(key: ChunkKey): Promise<"intact" | "damaged" | "gone"> {
    return this.#chunkReader.verify(key);
  }

  /**
   * The size and checksum of each chunk, in order; undefined if it is not here, or damaged. What is reported is
   * durable, and so are the renewal of the lease and the protection from an abort, if the options request them.
   *
   * @param ranges at most 65,536 chunks
   * @throws QuorumError `invalid_argument`; `unavailable`: the disk failed
   */
  stat(
    owner: FileOwner,
    ranges: readonly ChunkRange[],
    { renew = false, forVote = false, reliedOn = forVote }: Partial<StatOptions> = {},
  ): Promise<readonly (ChunkContent | undefined)[]> {
    try {
      if (renew) this.#checkOpen();
      checkRanges(ranges, statChunksMax);
    } catch (thrown) {
      return Promise.reject(QuorumError.from(thrown));
    }
    const stat = () => this.#leases.stat(owner, ranges, { renew, forVote, reliedOn });
    return forVote && !this.quarantine.isEmpty ? this.#adoptParts(owner, ranges).then(stat) : stat();
  }

  /** Like {@link stat}, for the shards of these chunks, of whichever scheme. */
  async statShards(owner: FileOwner, ranges: readonly ChunkRange[], options: StatOptions): Promise<StoredShard[]> {
    if (options.renew) this.#checkOpen();
    checkRanges(ranges, statChunksMax);
    return await this.#leases.statShards(owner, ranges, options);
  }

  /** No version names the parts of an open upload, so they leave the quarantine when it is completed. */
  async #adoptParts(owner: FileOwner, ranges: readonly ChunkRange[]): Promise<void> {
    for (const { upload, first, count } of ranges) {
      for (let index = first; index < first + count; index += 1) {
        if (!this.has({ owner, upload, index })) await this.#writer.adopt({ owner, upload, index });
      }
    }
  }

  /**
   * One page of the uploads that no known version references, in path order.
   *
   * @param prefix a bucket and a path prefix
   * @param after `nextAfter` of the previous page; empty for the first
   */
  listUploads(prefix: FileOwner, after: Uint8Array): UploadPage {
    return this.#unfinishedUploads.list(prefix, after);
  }

  /**
   * Deletes the chunks of an upload, unless another DataNode has relied on them. Resolves when their space is free.
   *
   * @param withdraw without it, a chunk whose receipt another node can verify stays
   * @throws QuorumError `unavailable`: the disk failed
   */
  async abortUpload(owner: FileOwner, upload: Uint8Array, withdraw?: Withdraw): Promise<AbortResult> {
    const uploadKey = uploadKeyBytes(owner, upload);
    // Wait for chunks that are being committed or still arriving, or the abort would miss them.
    await this.#writer.settled();
    for (let ms = 0; ms < lateChunks.waitMsMax && this.#writer.isWriting(uploadKey); ms += lateChunks.pollMs)
      await pause(this.#options.clock, lateChunks.pollMs);
    if (withdraw) await this.receipts.withdraw(uploadKey, withdraw);
    this.#checkOpen();
    const result = await this.#unfinishedUploads.abort(owner, upload);
    this.#diskSpace.resample();
    return result;
  }

  /**
   * Aborts an upload whose client has fallen silent. The abort is always deferred, so the file is read before anything
   * goes, and a client that returns in time finds its chunks again.
   */
  endShortLease(owner: FileOwner, upload: Uint8Array): Promise<void> {
    return this.#unfinishedUploads.endShortLease(owner, upload);
  }

  /** Called when {@link abortUpload} has had to leave chunks. At most one listener. */
  onAbortDeferred(listener: () => void): void {
    this.#unfinishedUploads.onAbortDeferred = listener;
  }

  /**
   * Applies the chosen version of a file and its list of chunks (PROTOCOL.md, KEEP). Resolves when that is durable.
   *
   * @returns the file, if it needs a check: the notice has kept chunks, but a newer version was known already
   * @throws QuorumError `invalid_argument`; `resource_exhausted`: too many notices in progress; `unavailable`: the disk
   * failed
   */
  async keep(
    owner: FileOwner,
    version: Ballot,
    ranges: readonly ChunkRange[],
    options: KeepOptions = {},
  ): Promise<readonly FileOwner[]> {
    this.#checkOpen();
    const { afterIdentityRound = false, adds = false, ended = [] } = options;
    // Pinned chunks are safe when they are retired, and stay readable.
    const quarantines = options.quarantines === true && !this.isPinned(owner);
    if (quarantines) await this.quarantine.ready();
    return await this.#keeper.keep(owner, version, ranges, { afterIdentityRound, adds, quarantines, ended });
  }

  /** Like {@link keep}, for several files in one commit. Invalid ranges throw at once. */
  keepAll(notices: readonly ChosenVersion[]): Promise<readonly FileOwner[]> {
    const refusal = this.#refusal();
    return refusal ? Promise.reject(refusal) : this.#keeper.keepAll(notices);
  }

  /** Whether a file's chunks must stay even if no version names them. */
  isPinned(owner: FileOwner): boolean {
    return this.#options.isPinned?.(ownerKeyBytes(owner)) === true;
  }

  /** Whether the chunk is here, not known to be damaged, and not retired. */
  has(key: ChunkKey): boolean {
    const keyBytes = chunkKeyBytes(key);
    const row = this.#index.chunk(keyBytes);
    return row !== undefined && row !== "damaged" && row.retiredAtMs === 0 && !this.#damage.has(keyBytes);
  }

  /** @param select called inside the index change that deletes the chunks */
  async #drop(select: () => readonly ChunkKey[]): Promise<void> {
    this.#checkOpen();
    const { clock, files } = this.#options;
    const nowMs = Math.floor(clock.wallMs());
    const places = await this.#index.change((change) =>
      select().flatMap((key) => change.drop(chunkKeyBytes(key), nowMs) ?? []),
    );
    for (const place of places) this.#chunkReader.forget(place);
    // If the process crashes here, the files are removed after the next start.
    await files.remove(places);
    this.#diskSpace.resample();
  }

  /**
   * Retires all chunks of a file, also those of unfinished uploads. Call it only if the file's bucket was
   * deleted, so that no new version can follow. Resolves when the change is durable.
   *
   * @throws QuorumError as {@link keep}
   */
  async release(owner: FileOwner): Promise<void> {
    this.#checkOpen();
    await this.#keeper.release(owner);
  }

  /**
   * Whether this node knows of a chosen version of the file. The node remembers that as long as it has any of the
   * file's chunks.
   */
  knowsChosenVersion(owner: FileOwner): boolean {
    return this.knownVersionCounter(owner) > 0;
  }

  /** The counter of the newest chosen version of the file that this node has heard of; 0 if none. */
  knownVersionCounter(owner: FileOwner): number {
    const ownerKey = ownerKeyBytes(owner);
    const row = this.#index.tables.owners.get(ownerKey);
    const version = row && openOwnerRow(ownerKey, Buffer.from(row));
    return version?.counter ?? 0;
  }

  /**
   * Files with uploads whose lease expired before any version referenced them, and files whose version is unknown. A
   * file is yielded once per upload. Each needs an identity round, then a `keep` of the result with
   * `afterIdentityRound`.
   */
  async *lapsedUploads(): AsyncGenerator<{ readonly owner: FileOwner }, void, undefined> {
    for (const owner of this.#keeper.filesWithUnknownVersion) yield { owner };
    for await (const { key, value } of this.#index.scan(this.#index.tables.leases, wholeTable)) {
      const lease = openLeaseRow(key, value);
      const nowMs = expiryTimeMs(this.#options.clock);
      // An upload with no bytes left was already retired after the previous round.
      // A damaged lease counts as expired.
      const hasExpired = lease
        ? lease.bytes > 0 && isLeaseOver({ kind: "leased", untilMs: lease.untilMs }, nowMs)
        : true;
      const upload = hasExpired ? uploadKeyOf(key) : undefined;
      if (upload) yield { owner: upload.owner };
    }
  }

  /** In the order of their files. */
  async *leasedUploads(): AsyncGenerator<LeasedUpload, void, undefined> {
    for await (const { key, value } of this.#index.scan(this.#index.tables.leases, wholeTable)) {
      const [upload, lease] = [uploadKeyOf(key), openLeaseRow(key, value)];
      if (!upload) continue;
      const signOfLife = lease?.isShort && `${lease.untilMs} ${this.#reaper.announcedAtMs(upload.upload)}`;
      yield { ...upload, signOfLife, abortId: lease?.abortId, bytes: lease?.bytes, isRetired: lease?.bytes === 0 };
    }
  }

  /** The files that have chunks here, in the buckets that are wanted. Any other bucket costs one lookup. */
  *ownersIn(isWanted: (bucket: BucketId) => boolean): Generator<FileOwner, void, undefined> {
    for (let start: Uint8Array | undefined = wholeTable.start; start;) {
      const key: Buffer | undefined = pageOf(this.#index.tables.owners, { start }, 1)[0]?.key;
      if (!key) return;
      const owner = ownerKeyOf(key);
      start = keyAfter(key);
      if (owner && isWanted(owner.bucket)) yield owner;
      else if (owner) start = prefixRange(key.subarray(0, bucketBytes)).end;
    }
  }

  /** Whether this node knows that the upload's mutation has taken effect. */
  isUploadKept(owner: FileOwner, upload: Uint8Array): boolean {
    return this.#index.tables.kept.get(uploadKeyBytes(owner, upload)) !== undefined;
  }

  /** Whether this node has a chunk of the file, or knows that it should. */
  knowsOwner(owner: FileOwner): boolean {
    return this.#index.tables.owners.get(ownerKeyBytes(owner)) !== undefined;
  }

  /** Makes {@link digests} agree with the rows, which they may not after damage. */
  rebuildDigests(signal: CancelSignal): Promise<void> {
    return this.#index.rebuildDigests(signal);
  }

  /** Chunks that are here or should be, in key order, starting after `after`. */
  async *entries(after?: Uint8Array): AsyncGenerator<ChunkEntry, void, undefined> {
    const range = after ? { start: keyAfter(after) } : wholeTable;
    for await (const { key, value } of this.#index.scan(this.#index.tables.chunks, range, entriesPerPage)) {
      const chunk = chunkKeyOf(key);
      const row = openChunkRow(key, value);
      if (chunk) yield { key: chunk, position: key, content: row, isRetired: row !== undefined && row.retiredAtMs > 0 };
    }
  }

  /** The disk space of each bucket that has chunks here. */
  space(): Promise<ReadonlyMap<BucketId, ChunkSpace>> {
    return chunkSpaceOf(this.#index, this.#options);
  }

  usage(): ChunkUsage {
    const { chunks, bytes, retiredBytes, leasedBytes } = this.#index.totals;
    const lapsedBytes = Math.min(leasedBytes, this.#reaper.lapsedBytes);
    return {
      chunks,
      bytes,
      reclaimableBytes: retiredBytes + lapsedBytes,
      uploadingBytes: leasedBytes - lapsedBytes,
    };
  }

  /** Whether new content is refused. Cheap enough to call for every operation. */
  get isFull(): boolean {
    return this.#diskSpace.isFull;
  }

  /** Whether content of this size, which the cluster has accepted, is refused. */
  lacksRoomFor(bytes: number): boolean {
    return this.isFull && !this.#diskSpace.hasRoom({ purpose: "owed", bytes });
  }

  /** How much more the chunks would take if none shared its bytes. */
  get sharedBytes(): number {
    return this.#index.totals.sharedBytes;
  }

  /** See {@link DiskSpace.copiesBytes}. */
  get copiesBytes(): number {
    return this.#diskSpace.copiesBytes;
  }

  /** See {@link DiskSpace.overbookedBytes}. */
  get overbookedBytes(): number {
    return this.#diskSpace.overbookedBytes;
  }

  /** The final refusal of new content. */
  get fullError(): QuorumError {
    return this.#diskSpace.fullError;
  }

  /** Whether even new manifests and the restores of small files are refused. */
  get isReserveSpent(): boolean {
    return this.isFull && this.#diskSpace.isReserveSpent;
  }

  /** Whether a chunk has room, or will have within seconds. */
  get expectsSpace(): boolean {
    return this.#diskSpace.expectsSpace;
  }

  /** Keeps the retired chunks of these uploads from giving way, for a few seconds. @throws QuorumError `invalid_argument` */
  announceReads(uploads: readonly Uint8Array[]): void {
    this.#reaper.announceReads(uploads);
  }

  /** Whether the disk will soon be full. */
  get isLowOnSpace(): boolean {
    return this.#diskSpace.isLowOnSpace;
  }

  /** Chunks that were refused because the disk was full, since the start. */
  get fullRefusals(): number {
    return this.#diskSpace.refusals;
  }

  /** Bytes reserved for writes that are still receiving data. */
  get incomingBytes(): number {
    return this.#writer.incomingBytes;
  }

  /** Writers waiting for buffer space. */
  get waitingWrites(): number {
    return this.#writer.waiting;
  }

  /** Reports a damaged chunk, possibly repeatedly. At most one listener. */
  onDamage(listener: (chunk: ChunkKey) => void): void {
    this.#damage.onDamage(listener);
  }

  /**
   * Refuses new chunks, drops those that are not complete, and waits for the others. Does not close the disk or the
   * content files. Idempotent.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const reason = stoppingError();
    this.#linksCheck.resolve();
    this.#writer.refuse(reason);
    await Promise.all([this.#reaper.close(), this.#shared.close(), this.quarantine.settled()]);
    await this.#writer.close(reason);
    await this.#keeper.settled();
    // A failed commit has been reported through `onDiskFailure`.
    await this.#index.persistNewUploads(this.receipts).catch(() => undefined);
    await this.#index.settled();
  }

  #checkOpen(): void {
    const refusal = this.#refusal();
    if (refusal) throw refusal;
  }

  #refusal(): QuorumError | undefined {
    return this.#failure ?? (this.#closing && stoppingError());
  }

  #fail(error: QuorumError): void {
    if (this.#failure) return;
    this.#failure = new QuorumError({ code: "unavailable", message: error.message, cause: error });
    this.#writer.refuse(this.#failure);
    this.#options.log.error("chunk.disk-failed", { error });
    this.#options.onDiskFailure(error);
  }
}

function stoppingError(): QuorumError {
  return new QuorumError({ code: "unavailable", message: "the node is stopping" });
}
