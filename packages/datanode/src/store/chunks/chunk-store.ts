/**
 * This node's chunks: data files (`chunk-file.ts`), and rows that describe them and their retention (`chunk-rows.ts`).
 * A chunk counts as stored once its file and then its row are durable. Deletion removes the row first, then the file.
 * So every row has a file unless the disk lost it, and a crash can only leave a file without a row.
 *
 * This file opens and closes the store, and is the way in for chunks' content and retention. `chunk-parts.ts` puts its
 * parts together.
 */
import {
  type Ballot,
  type BucketId,
  type CancelSignal,
  type ChunkRange,
  pause,
  fragmentBytesMax,
  QuorumError,
} from "@quorumfs/core";
import type { ChunkSpace, StoredShard } from "@quorumfs/proto";
import type {
  ChosenVersion,
  ChunkContent,
  ChunkEntry,
  ChunkLink,
  ChunkSender,
  ChunkWrite,
  ChunkUsage,
  KeepOptions,
  StoredFragment,
} from "./chunk.js";
import { ChunkOwners } from "./chunk-owners.js";
import { type ChunkParts, type ChunkStoreOptions, createChunkParts } from "./chunk-parts.js";
import { chunkSpaceOf } from "./chunk-space.js";
import type { OwedChunks } from "./tasks/owed-chunks.js";
import type { KeptDigests } from "./kept-digests.js";
import type { LocalPieces } from "./local-pieces.js";
import {
  type ChunkKey,
  chunkKeyBytes,
  chunkKeyOf,
  type FileOwner,
  ownerKeyBytes,
  uploadKeyBytes,
} from "./chunk-key.js";
import { openChunkRow } from "./chunk-rows.js";
import type { DiskSpace } from "./disk-space.js";
import type { ChunkQuarantine } from "./quarantine/chunk-quarantine.js";
import { checkRanges } from "./retention/chunk-set.js";
import { OwnerRound } from "./retention/owner-round.js";
import { receiptValidityMs } from "./retention/receipt.js";
import type { ReceiptIssuer, Withdraw } from "./retention/receipt-issuer.js";
import { keyAfter, wholeTable } from "./row-range.js";
import type { AbortResult, UploadPage } from "./retention/unfinished-uploads.js";
import type { StatOptions } from "./retention/upload-leases.js";

/** Maximum number of chunks in one stat request. */
export const statChunksMax = 65_536;

/** How many entries a scan reads ahead. A scrub needs seconds to verify that many chunks. */
const entriesPerPage = 64;

/** A file goes within this time of its row. If it takes longer, it passes through the quarantine. */
const deletionMsMax = 10_000;

/** An abort can overtake the bytes that its client has already sent. A sender that stalls must not hold it up for long. */
const lateChunks = { waitMsMax: 3000, pollMs: 20 };

export class ChunkStore {
  /** The copy and the shards of each chunk. */
  readonly pieces: LocalPieces;
  /** The files and uploads that have chunks here. */
  readonly owners: ChunkOwners;
  /** Whether the disk has room. */
  readonly room: DiskSpace;
  readonly quarantine: ChunkQuarantine;
  readonly receipts: ReceiptIssuer;
  readonly receiptValidityMs: number;
  readonly owed: OwedChunks;
  readonly ownerRound: OwnerRound;
  readonly digests: Pick<KeptDigests, "digestOf" | "countOf" | "subRangesOf" | "chunksIn">;
  readonly #options: ChunkStoreOptions;
  readonly #parts: ChunkParts;
  readonly #linksCheck = Promise.withResolvers<void>();
  #isOpen = false;
  #failure: QuorumError | undefined;
  #closing: Promise<void> | undefined;

  private constructor(options: ChunkStoreOptions) {
    const parts = createChunkParts(options, {
      owesInventory: () => this.#owesInventory,
      checkOpen: () => this.#checkOpen(),
      onFailure: (error) => this.#fail(error),
    });
    this.#options = options;
    this.#parts = parts;
    this.pieces = parts.pieces;
    this.owners = new ChunkOwners({ ...parts, clock: options.clock });
    this.room = parts.diskSpace;
    this.quarantine = parts.quarantine;
    this.receipts = parts.receipts;
    this.receiptValidityMs = receiptValidityMs(options);
    this.owed = parts.owed;
    this.ownerRound = new OwnerRound(options.disk, parts.index);
    this.digests = parts.index.digests;
  }

  /** Compares the rows with the files, and starts garbage collection. */
  static async open(options: ChunkStoreOptions): Promise<ChunkStore> {
    const store = new ChunkStore(options);
    await store.owed.load();
    const { inventory, index, shared, damage, reaper } = store.#parts;
    const { unindexed, lost } = await inventory.take();
    if (!index.hasLoadedSharedBytes) index.totals.sharedBytes = await shared.count();
    store.quarantine.open(unindexed);
    damage.markLost(lost);
    store.#isOpen = true;
    reaper.start();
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
    return refusal ? Promise.reject(refusal) : this.#parts.writer.begin(key, content, signal, sender);
  }

  /**
   * Stores a copy of a chunk that is here, by a link to its file. Resolves when the copy is durable.
   *
   * @returns false if the bytes have to be written instead: see {@link begin}
   * @throws QuorumError as {@link begin}; `corrupt`: the source has just turned out to be damaged
   */
  async link(link: ChunkLink, signal: CancelSignal, sender: ChunkSender): Promise<boolean> {
    this.#checkOpen();
    return this.#parts.writer.link(link, signal, sender);
  }

  /** Compares the links that the rows know of with the files, once. Call it only once the cluster has checked the store. */
  async checkLinks(): Promise<void> {
    const { links } = this.#options.files;
    if (links) await this.#parts.shared.tidy(links);
    this.room.resample();
    this.#linksCheck.resolve();
  }

  /** Resolves after {@link checkLinks}, or when the store closes. */
  get linksChecked(): Promise<void> {
    return this.#linksCheck.promise;
  }

  /** The places of the other files that have the same bytes on the disk as this one. */
  sharersOf(place: string): readonly string[] {
    return this.#parts.shared.sharersOf(place).map(({ row }) => row.place);
  }

  /**
   * Replaces a damaged chunk with a good copy. `commit` verifies the copy by reading it back, and quarantines the
   * damaged file, or deletes it on a full disk; it does nothing if the chunk is no longer needed by then.
   *
   * @throws QuorumError as {@link begin}. A full disk is an error only if deleting the damaged file would free too little
   */
  async replace(key: ChunkKey, content: ChunkContent, signal: CancelSignal): Promise<ChunkWrite> {
    this.#checkOpen();
    return this.#parts.writer.replace(key, content, signal);
  }

  /**
   * Takes a copy or shard out of the quarantine after verifying all of it, as if another node had sent it. `begin`,
   * `read` and `verify` try this themselves.
   *
   * @returns false if the quarantine has no intact file with this content, or the index has one already
   */
  async adopt(key: ChunkKey, content: ChunkContent): Promise<boolean> {
    this.#checkOpen();
    return this.#parts.writer.adopt(key, content);
  }

  /** Subdirectories of files that have not been compared with the rows since the start. */
  get subdirectoriesLeft(): number {
    return this.#parts.inventory.subdirectoriesLeft;
  }

  /**
   * Compares the next subdirectory with the rows. Sets aside the files without a row, and counts the others as
   * {@link lostChunks}.
   *
   * @returns whether it has set files aside
   * @throws QuorumError `unavailable`: the disk failed
   */
  async compareSubdirectory(signal: CancelSignal): Promise<boolean> {
    const found = await this.#parts.inventory.compareNext(() => pause(this.#options.clock, deletionMsMax, signal));
    if (signal.aborted) return false;
    if (found.lost.length > 0) this.#parts.damage.addLost(found.lost);
    if (found.stray.length > 0) await this.quarantine.add(found.stray);
    await this.#parts.inventory.advance();
    return found.stray.length > 0;
  }

  /**
   * Spares the next start the counting, even if nothing changes until then. Call it only once the cluster has checked
   * the store. @returns false if that has to wait for repairs
   */
  async saveSummary(): Promise<boolean> {
    await this.quarantine.ready();
    const isSaved = !this.#owesInventory;
    await this.#parts.index.saveSummary();
    return isSaved;
  }

  get #owesInventory(): boolean {
    return !this.#isOpen || this.lostChunks > 0 || !this.quarantine.isReady;
  }

  /** How many needed chunks have no file, as of the last {@link reportLost}. */
  get lostChunks(): number {
    return this.#parts.damage.lostChunks;
  }

  /** Called when {@link compareSubdirectory} has found that files are missing. At most one listener. */
  onLost(listener: (count: number) => void): void {
    this.#parts.damage.onLost = listener;
  }

  /** Reports each chunk that has no file to {@link onDamage}, and yields after each. */
  reportLost(): AsyncGenerator<void> {
    return this.#parts.damage.reportLost();
  }

  /**
   * Yields the whole blocks that overlap a range, in order.
   *
   * @param range.length 0 reads to the end of the chunk
   * @param fragmentBytes the maximum size of a fragment, a multiple of the block size
   * @param options.isUnverified the caller checks the blocks itself
   * @throws QuorumError `not_found`; `corrupt`; `invalid_argument`: the range starts past the end of the chunk
   */
  read(
    key: ChunkKey,
    range: { readonly offset: number; readonly length: number },
    fragmentBytes = fragmentBytesMax,
    { isUnverified = false } = {},
  ): AsyncIterableIterator<StoredFragment> {
    return this.#parts.reader.read(key, range, { fragmentBytes, isUnverified });
  }

  /** Reads the whole chunk. "damaged" is also reported to {@link onDamage}; "gone" means that it does not exist. */
  verify(key: ChunkKey): Promise<"intact" | "damaged" | "gone"> {
    return this.#parts.reader.verify(key);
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
    const stat = () => this.#parts.leases.stat(owner, ranges, { renew, forVote, reliedOn });
    return forVote && !this.quarantine.isEmpty ? this.#adoptParts(owner, ranges).then(stat) : stat();
  }

  /** Like {@link stat}, for the shards of these chunks, of whichever scheme. */
  async statShards(owner: FileOwner, ranges: readonly ChunkRange[], options: StatOptions): Promise<StoredShard[]> {
    if (options.renew) this.#checkOpen();
    checkRanges(ranges, statChunksMax);
    return await this.#parts.leases.statShards(owner, ranges, options);
  }

  /** No version names the parts of an open upload, so they leave the quarantine when it is completed. */
  async #adoptParts(owner: FileOwner, ranges: readonly ChunkRange[]): Promise<void> {
    for (const { upload, first, count } of ranges) {
      for (let index = first; index < first + count; index += 1) {
        if (!this.has({ owner, upload, index })) await this.#parts.writer.adopt({ owner, upload, index });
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
    return this.#parts.unfinishedUploads.list(prefix, after);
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
    await this.#parts.writer.settled();
    for (let ms = 0; ms < lateChunks.waitMsMax && this.#parts.writer.isWriting(uploadKey); ms += lateChunks.pollMs)
      await pause(this.#options.clock, lateChunks.pollMs);
    if (withdraw) await this.receipts.withdraw(uploadKey, withdraw);
    this.#checkOpen();
    const result = await this.#parts.unfinishedUploads.abort(owner, upload);
    this.room.resample();
    return result;
  }

  /**
   * Aborts an upload whose client has fallen silent. The abort is always deferred, so the file is read before anything
   * goes, and a client that returns in time finds its chunks again.
   */
  endShortLease(owner: FileOwner, upload: Uint8Array): Promise<void> {
    return this.#parts.unfinishedUploads.endShortLease(owner, upload);
  }

  /** Called when {@link abortUpload} has had to leave chunks. At most one listener. */
  onAbortDeferred(listener: () => void): void {
    this.#parts.unfinishedUploads.onAbortDeferred = listener;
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
    return await this.#parts.keeper.keep(owner, version, ranges, { afterIdentityRound, adds, quarantines, ended });
  }

  /** Like {@link keep}, for several files in one commit. Invalid ranges throw at once. */
  keepAll(notices: readonly ChosenVersion[]): Promise<readonly FileOwner[]> {
    const refusal = this.#refusal();
    return refusal ? Promise.reject(refusal) : this.#parts.keeper.keepAll(notices);
  }

  /** Whether a file's chunks must stay even if no version names them. */
  isPinned(owner: FileOwner): boolean {
    return this.#options.isPinned?.(ownerKeyBytes(owner)) === true;
  }

  /** Whether the chunk is here, not known to be damaged, and not retired. */
  has(key: ChunkKey): boolean {
    const keyBytes = chunkKeyBytes(key);
    const row = this.#parts.index.chunk(keyBytes);
    return row !== undefined && row !== "damaged" && row.retiredAtMs === 0 && !this.#parts.damage.has(keyBytes);
  }

  /**
   * Retires all chunks of a file, also those of unfinished uploads. Call it only if the file's bucket was
   * deleted, so that no new version can follow. Resolves when the change is durable.
   *
   * @throws QuorumError as {@link keep}
   */
  async release(owner: FileOwner): Promise<void> {
    this.#checkOpen();
    await this.#parts.keeper.release(owner);
  }

  /** Makes {@link digests} agree with the rows, which they may not after damage. */
  rebuildDigests(signal: CancelSignal): Promise<void> {
    return this.#parts.index.rebuildDigests(signal);
  }

  /** Chunks that are here or should be, in key order, starting after `after`. */
  async *entries(after?: Uint8Array): AsyncGenerator<ChunkEntry, void, undefined> {
    const range = after ? { start: keyAfter(after) } : wholeTable;
    for await (const { key, value } of this.#parts.index.scan(this.#parts.index.tables.chunks, range, entriesPerPage)) {
      const chunk = chunkKeyOf(key);
      const row = openChunkRow(key, value);
      if (chunk) yield { key: chunk, position: key, content: row, isRetired: row !== undefined && row.retiredAtMs > 0 };
    }
  }

  /** The disk space of each bucket that has chunks here. */
  space(): Promise<ReadonlyMap<BucketId, ChunkSpace>> {
    return chunkSpaceOf(this.#parts.index, this.#options);
  }

  usage(): ChunkUsage {
    const { chunks, bytes, retiredBytes, leasedBytes } = this.#parts.index.totals;
    const lapsedBytes = Math.min(leasedBytes, this.#parts.reaper.lapsedBytes);
    return {
      chunks,
      bytes,
      reclaimableBytes: retiredBytes + lapsedBytes,
      uploadingBytes: leasedBytes - lapsedBytes,
    };
  }

  /** Keeps the retired chunks of these uploads from giving way, for a few seconds. @throws QuorumError `invalid_argument` */
  announceReads(uploads: readonly Uint8Array[]): void {
    this.#parts.reaper.announceReads(uploads);
  }

  /** Bytes reserved for writes that are still receiving data. */
  get incomingBytes(): number {
    return this.#parts.writer.incomingBytes;
  }

  /** Writers waiting for buffer space. */
  get waitingWrites(): number {
    return this.#parts.writer.waiting;
  }

  /** Reports a damaged chunk, possibly repeatedly. At most one listener. */
  onDamage(listener: (chunk: ChunkKey) => void): void {
    this.#parts.damage.onDamage(listener);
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
    this.#parts.writer.refuse(reason);
    await Promise.all([this.#parts.reaper.close(), this.#parts.shared.close(), this.quarantine.settled()]);
    await this.#parts.writer.close(reason);
    await this.#parts.keeper.settled();
    // A failed commit has been reported through `onDiskFailure`.
    await this.#parts.index.persistNewUploads(this.receipts).catch(() => undefined);
    await this.#parts.index.settled();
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
    this.#parts.writer.refuse(this.#failure);
    this.#options.log.error("chunk.disk-failed", { error });
    this.#options.onDiskFailure(error);
  }
}

function stoppingError(): QuorumError {
  return new QuorumError({ code: "unavailable", message: "the node is stopping" });
}
