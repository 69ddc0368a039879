import type { Buffer } from "node:buffer";
import {
  blockBytes,
  type CancelSignal,
  chunkBytesMax,
  type ContentDraft,
  type ContentFiles,
  ignore,
  invalidArgument,
  type Log,
  noop,
  QuorumError,
  Semaphore,
  sizeOfShard,
} from "@quorumfs/core";
import { withinMemoryLimit } from "@quorumfs/platform";
import { allFetched } from "../all-fetched.js";
import type { CachePolicy } from "./cache-policy.js";
import { type ChunkDamage, logFieldsOf } from "./chunk-damage.js";
import { blocksIn, type ChunkFooter, footerBytes } from "./chunk-file.js";
import type { ChunkIndex } from "./chunk-index.js";
import { ChunkFileWrite, type ChunkFileWriteOptions, reportWriteFailure } from "./chunk-file-write.js";
import { type ChunkKey, chunkKeyBytes, indexedPartOf, uploadPartOf } from "./chunk-key.js";
import { familyOf } from "./chunk-name.js";
import type { ChunkReader } from "./chunk-reader.js";
import { type ChunkRow, openChunkRow } from "./chunk-rows.js";
import {
  type ChunkContent,
  type ChunkLink,
  type ChunkSender,
  type ChunkWrite,
  type CommitOptions,
  wholeContentOf,
} from "./chunk.js";
import type { IndexChange } from "./index-change.js";
import type { Demand, DiskSpace } from "./disk-space.js";
import type { ChunkQuarantine } from "./quarantine/chunk-quarantine.js";
import { queueFullRefusal } from "./queue-full-refusal.js";
import type { ReceiptIssuer } from "./retention/receipt-issuer.js";
import type { UploadLeases } from "./retention/upload-leases.js";
import { prefixRange } from "./row-range.js";
import type { SharedChunks } from "./shared-chunks.js";

/**
 * Limit on incoming bytes: eight chunks, enough to keep a disk busy, and half of the node's memory budget for content.
 */
const incomingBytesMax = withinMemoryLimit(32 * 1024 * 1024);

/** Limit on writers waiting for buffer space: far more than our clients send at once. */
const waitingMax = 4096;

/** Limit on chunks being made durable at once; each holds an open file. */
const publishingMax = 64;

/** A smaller chunk is written in one call, through the page cache. Direct I/O takes two more, because of the footer. */
const uncachedBytesMin = 512 * 1024;

const refusal = queueFullRefusal("uploads", 250);

export interface ChunkWriterOptions {
  readonly index: ChunkIndex;
  readonly files: ContentFiles;
  readonly reader: ChunkReader;
  readonly damage: ChunkDamage;
  readonly cache: CachePolicy;
  readonly leases: UploadLeases;
  readonly receipts: ReceiptIssuer;
  readonly diskSpace: DiskSpace;
  readonly quarantine: ChunkQuarantine;
  readonly shared: SharedChunks;
  /** @param family that of the file whose bytes the new one shares */
  readonly newFileName: (chunkKey: Buffer, family?: string) => string;
  readonly linksCopies: boolean;
  readonly log: Log;
  readonly onDiskError: (error: QuorumError) => void;
}

/** A chunk as its sender announces it, before the bytes arrive. */
interface IncomingChunk extends ChunkSender {
  readonly key: ChunkKey;
  readonly keyBytes: Buffer;
  readonly content: ChunkContent;
}

/** Writes new chunks, and replacements for damaged ones. */
export class ChunkWriter {
  readonly #options: ChunkWriterOptions;
  readonly #bufferSpace = new Semaphore({ unitsMax: incomingBytesMax, waitingMax, refusal });
  readonly #publishSlots = new Semaphore({ unitsMax: publishingMax, waitingMax, refusal });
  /** With the key of each one's chunk. */
  readonly #activeWrites = new Map<ChunkFileWrite, Buffer>();

  constructor(options: ChunkWriterOptions) {
    this.#options = options;
  }

  /** Bytes reserved for writes that are still receiving data. */
  get incomingBytes(): number {
    return this.#bufferSpace.taken;
  }

  /** Writers waiting for buffer space. */
  get waiting(): number {
    return this.#bufferSpace.waiting;
  }

  /** See `ChunkStore.begin`. */
  async begin(
    key: ChunkKey,
    content: ChunkContent,
    signal: CancelSignal,
    sender: ChunkSender,
  ): Promise<"held" | ChunkWrite> {
    const chunk = { ...checkedIncomingChunk(key, content), ...sender };
    const fetching = this.#options.index.prefetchForWrite(chunk.keyBytes);
    if (fetching) await fetching;
    const hasRow = () => this.#options.index.chunk(chunk.keyBytes) !== undefined;
    if (hasRow() && (await this.#isHeld(chunk))) return "held";
    // Before the check for space, since the disk may be full of the very chunks that a rebuild asks for.
    if (!sender.fromClient && (await this.adopt(key, content))) return "held";
    const { diskSpace } = this.#options;
    const demand = demandOf(chunk, sender.fromClient ? "new" : sender.freesSpace ? "shrinking" : "owed");
    diskSpace.check(demand);
    const freeBuffer = this.#bufferSpace.tryAcquire(bufferBytesOf(content), signal);
    const releaseBuffer = freeBuffer ?? (await this.#bufferSpace.acquire(bufferBytesOf(content), signal));
    let releaseSpace: (() => void) | undefined;
    try {
      // Writers wait for the disk with their buffer space, so only a few do at a time, and the others stay in order.
      const freeSpace = diskSpace.tryReserve(demand);
      releaseSpace = freeSpace ?? (await diskSpace.reserve(demand, signal));
      // The same chunk may have arrived from another sender while this one waited.
      if ((freeBuffer && freeSpace) || !hasRow() || !(await this.#isHeld(chunk))) {
        return this.#openWrite(chunk, {
          releaseBuffer,
          addToIndex: (place, options) => this.#addToIndex(chunk, place, options),
          releaseSpace,
        });
      }
    } catch (error) {
      releaseSpace?.();
      releaseBuffer();
      throw error;
    }
    releaseSpace();
    releaseBuffer();
    return "held";
  }

  /** See `ChunkStore.link`. */
  async link({ source, key, content }: ChunkLink, signal: CancelSignal, sender: ChunkSender): Promise<boolean> {
    const { index, files, reader, damage, shared, newFileName, linksCopies } = this.#options;
    if (!files.links || !linksCopies || source.shard || key.shard) return false;
    const chunk = { ...checkedIncomingChunk(key, content), ...sender };
    const sourceKey = chunkKeyBytes(source);
    await allFetched([index.tables.chunks.prefetcher?.keys([sourceKey]), index.prefetchForWrite(chunk.keyBytes)]);
    const row = index.chunk(sourceKey);
    // `begin` deals with a chunk that is here already.
    if (typeof row !== "object" || !isSameContent(row, content) || index.chunk(chunk.keyBytes)) return false;
    const footer = await reader.footerOf({ keyBytes: sourceKey, row });
    if (!footer || damage.has(sourceKey)) return false;
    const room = await this.#reserve(blockBytes, demandOf(chunk, "link"), signal);
    const { place: sourcePlace, size: bytes } = row;
    const draft = files.links.create(newFileName(chunk.keyBytes, familyOf(sourcePlace)), { place: sourcePlace, bytes });
    const addToIndex = (place: string) =>
      this.#addToIndex(chunk, place, {}, (change) => {
        shared.add(change, sourceKey, sourcePlace);
        shared.add(change, chunk.keyBytes, place);
      });
    const write = this.#openWrite(chunk, { ...room, addToIndex }, { draft, footer });
    const isLinked = await write.commit().then(() => true, ignore("precondition_failed"));
    // Damage that was found meanwhile has not been reported for the new name.
    if (isLinked && damage.has(sourceKey)) throw damage.report(key, chunk.keyBytes);
    return isLinked === true;
  }

  /** See `ChunkStore.replace`. */
  async replace(key: ChunkKey, content: ChunkContent, signal: CancelSignal): Promise<ChunkWrite> {
    const chunk = checkedIncomingChunk(key, content);
    const row = this.#options.index.chunk(chunk.keyBytes);
    if (row !== undefined && row !== "damaged") checkSameContent(row, content);
    const demand = typeof row === "object" && (await this.#ownsBytes(row)) ? undefined : demandOf(chunk, "repair");
    const room = await this.#reserve(bufferBytesOf(content), demand, signal);
    return this.#openWrite(chunk, { ...room, addToIndex: (place) => this.#replaceInIndex(chunk, place) });
  }

  /** Whether deleting the chunk's file frees as much as a new one takes. */
  async #ownsBytes({ place, size }: ChunkRow): Promise<boolean> {
    const { files } = this.#options;
    const measure = async () => ((await files.size(place)) ?? 0) >= size && !(await files.links?.isShared(place));
    return measure().catch(() => false);
  }

  /** Waits for buffer space, and then for disk space that is about to be freed. */
  async #reserve(bufferBytes: number, demand: Demand | undefined, signal: CancelSignal) {
    const { diskSpace } = this.#options;
    const releaseBuffer = await this.#bufferSpace.acquire(bufferBytes, signal);
    try {
      const releaseSpace = demand ? (diskSpace.tryReserve(demand) ?? (await diskSpace.reserve(demand, signal))) : noop;
      return { releaseBuffer, releaseSpace };
    } catch (error) {
      releaseBuffer();
      throw error;
    }
  }

  /** See `ChunkStore.adopt`. */
  async adopt(key: ChunkKey, expected?: ChunkContent): Promise<boolean> {
    const { index, quarantine, reader } = this.#options;
    if (quarantine.isEmpty) return false;
    const keyBytes = chunkKeyBytes(key);
    for (const { place } of await quarantine.filesOf(keyBytes)) {
      const row = index.chunk(keyBytes);
      const content = expected ?? (typeof row === "object" ? row : (await reader.identify(place))?.content);
      if (!content || !isConsistentShard(key, content)) continue;
      const isIntact = await reader.isIntact({ keyBytes, row: { ...content, retiredAtMs: 0, place } });
      if (isIntact && (await this.#adoptFile({ key, keyBytes, content, fromClient: false }, place))) return true;
    }
    return false;
  }

  /** Rejects all waiting and future writers. */
  refuse(reason: QuorumError): void {
    this.#bufferSpace.close(reason);
    this.#options.diskSpace.close(reason);
  }

  /** Resolves when every file published so far either has its row or never will. */
  async settled(): Promise<void> {
    await Promise.all([...this.#activeWrites.keys()].map((write) => write.commitSettled()));
  }

  /** Whether a chunk of this upload is arriving or being committed. */
  isWriting(uploadKey: Buffer): boolean {
    return [...this.#activeWrites.values()].some((keyBytes) => uploadKey.equals(uploadPartOf(keyBytes)));
  }

  /** Discards incomplete writes, and waits for those being committed. */
  async close(reason: QuorumError): Promise<void> {
    this.refuse(reason);
    await Promise.all([...this.#activeWrites.keys()].map((write) => write.discard()));
    await this.settled();
  }

  /** Whether the chunk is durable here. If so, renews its protection as if it had been stored again. */
  async #isHeld({ key, keyBytes, content, fromClient }: IncomingChunk): Promise<boolean> {
    const { index, reader, damage, leases } = this.#options;
    const row = index.chunk(keyBytes);
    if (row === undefined || row === "damaged") return false;
    checkSameContent(row, content);
    if (damage.has(keyBytes)) return false;
    if (!(await reader.footerOf({ keyBytes, row }))) {
      // Report damage, unless the chunk has just been removed or replaced.
      const currentRow = index.chunk(keyBytes);
      if (currentRow !== undefined && currentRow !== "damaged" && currentRow.place === row.place)
        damage.report(key, keyBytes);
      return false;
    }
    return index.change((change) => {
      const currentRow = change.chunk(keyBytes);
      if (currentRow === undefined || currentRow === "damaged") return false;
      leases.renew(change, uploadPartOf(keyBytes), [keyBytes]);
      if (!fromClient) leases.protect(change, uploadPartOf(keyBytes));
      return true;
    });
  }

  #openWrite(
    { keyBytes, content, fromClient }: IncomingChunk,
    callbacks: {
      readonly releaseBuffer: () => void;
      readonly releaseSpace: () => void;
      readonly addToIndex: ChunkFileWriteOptions["addToIndex"];
    },
    link?: { readonly draft: ContentDraft; readonly footer: ChunkFooter },
  ): ChunkWrite {
    const { files, cache, newFileName, onDiskError } = this.#options;
    const cached = fromClient && !link && cache.cachesWrite(content.size);
    const write = new ChunkFileWrite({
      linked: link?.footer,
      draft: link?.draft ?? files.create(newFileName(keyBytes), { cached: cached || content.size < uncachedBytesMin }),
      keyBytes,
      expected: content,
      publishSlots: this.#publishSlots,
      addToIndex: (place, options) => {
        if (cached) cache.isFirstUse(place);
        return callbacks.addToIndex(place, options);
      },
      onDiskError,
      onReceived: callbacks.releaseBuffer,
      onEnd: () => {
        callbacks.releaseSpace();
        this.#activeWrites.delete(write);
      },
    });
    this.#activeWrites.set(write, keyBytes);
    return write;
  }

  /** Adds a chunk to the index once its file is durable. @returns its receipt, if it gets one */
  async #addToIndex(
    chunk: IncomingChunk,
    place: string,
    options: CommitOptions,
    alongside: (change: IndexChange) => void = noop,
  ): Promise<Uint8Array | undefined> {
    const { index, damage, leases, receipts } = this.#options;
    const { key, keyBytes, content } = chunk;
    // Read a shard back before adding its row, because other nodes drop their copies once they see the row.
    if (key.shard) await this.#readBack(chunk, place);
    const wasDamaged = damage.has(keyBytes);
    let receipt: Uint8Array | undefined;
    const previousRow = await index.change((change): ChunkRow | "damaged" | "conflict" | undefined => {
      if (chunk.fromClient && this.#hasOtherContent(change, chunk)) return "conflict";
      const row = change.chunk(keyBytes);
      // An upload that is known here may be abortable on disk, or may have had its vote already.
      if (options.wantsReceipt && !change.upload(uploadPartOf(keyBytes))) receipt = receipts.issue(chunk);
      leases.extend(change, uploadPartOf(keyBytes), chunk);
      if (!chunk.fromClient) leases.protect(change, uploadPartOf(keyBytes));
      if (row === undefined) change.addChunk(keyBytes, { ...content, retiredAtMs: 0, place });
      else if (row === "damaged") change.moveChunk(keyBytes, row, { ...content, retiredAtMs: 0, place });
      else if (wasDamaged && isSameContent(row, content)) change.moveChunk(keyBytes, row, { ...row, place });
      if (row !== undefined) leases.renew(change, uploadPartOf(keyBytes), [keyBytes]);
      alongside(change);
      return row;
    });
    if (previousRow === undefined) return receipt;
    if (previousRow === "conflict") {
      await this.#removeFile(place);
      throw differentChunkError();
    }
    if (previousRow !== "damaged" && !(wasDamaged && isSameContent(previousRow, content))) {
      // Two callers sent the same chunk at the same time, and this one was slower.
      await this.#removeFile(place);
      checkSameContent(previousRow, content);
    } else await this.#onReplaced(chunk, previousRow);
    return receipt;
  }

  /** A chunk's copy and its shards have different keys, but must have the same content: a read may use any of them. */
  #hasOtherContent(change: IndexChange, { keyBytes, content }: IncomingChunk): boolean {
    if (!change.upload(uploadPartOf(keyBytes))) return false;
    const pieces = prefixRange(indexedPartOf(keyBytes));
    return change.rows(this.#options.index.tables.chunks, pieces, Infinity).some(({ key, value }) => {
      const row = openChunkRow(key, value);
      return row !== undefined && !isSameContent(wholeContentOf(row), wholeContentOf(content));
    });
  }

  async #adoptFile(chunk: IncomingChunk, place: string): Promise<boolean> {
    const { index, files, quarantine, damage, leases, shared, onDiskError } = this.#options;
    const { keyBytes, content } = chunk;
    // Its writer may have been killed just before the fsync.
    await files.sync?.(place).catch((error: unknown) => {
      throw reportWriteFailure(error, onDiskError);
    });
    const isShared = await files.links?.isShared(place);
    const adoption = await index.change((change) => {
      const row = change.chunk(keyBytes);
      const hasRow = typeof row === "object";
      if (hasRow && !(damage.has(keyBytes) && isSameContent(row, content))) return undefined;
      if (!quarantine.release(change, place)) return undefined;
      leases.extend(change, uploadPartOf(keyBytes));
      leases.protect(change, uploadPartOf(keyBytes));
      const newRow = hasRow ? { ...row, place } : { ...content, retiredAtMs: 0, place };
      if (row) change.moveChunk(keyBytes, row, newRow);
      else change.addChunk(keyBytes, newRow);
      leases.renew(change, uploadPartOf(keyBytes), [keyBytes]);
      // The store may have forgotten the file's family too.
      if (isShared) shared.add(change, keyBytes, place);
      return { previousRow: row };
    });
    if (!adoption) return false;
    if (adoption.previousRow) await this.#onReplaced(chunk, adoption.previousRow);
    return true;
  }

  /** @throws QuorumError `corrupt`, after removing the file */
  async #readBack({ keyBytes, content }: IncomingChunk, place: string): Promise<void> {
    if (await this.#options.reader.isIntact({ keyBytes, row: { ...content, retiredAtMs: 0, place } })) return;
    await this.#removeFile(place);
    throw new QuorumError({ code: "corrupt", message: "the new copy of a chunk could not be read back correctly" });
  }

  async #replaceInIndex(chunk: IncomingChunk, place: string): Promise<undefined> {
    const { index } = this.#options;
    const { keyBytes, content } = chunk;
    await this.#readBack(chunk, place);
    const previousRow = await index.change((change): ChunkRow | "damaged" | undefined => {
      const row = change.chunk(keyBytes);
      if (row !== undefined) {
        change.moveChunk(keyBytes, row, { ...content, retiredAtMs: row === "damaged" ? 0 : row.retiredAtMs, place });
      }
      return row;
    });
    if (previousRow === undefined) await this.#removeFile(place);
    else await this.#onReplaced(chunk, previousRow);
  }

  async #onReplaced({ key, keyBytes }: IncomingChunk, previousRow: ChunkRow | "damaged"): Promise<void> {
    const { files, reader, damage, diskSpace, log } = this.#options;
    damage.forget(keyBytes);
    log.info("chunk.replaced", { ...logFieldsOf(key) });
    // The file of a damaged row is unknown; the inventory of the next start finds it.
    if (previousRow === "damaged") return;
    reader.forget(previousRow.place);
    try {
      // The damaged file is kept only for inspection, which is not worth the reserve.
      diskSpace.resample();
      await (diskSpace.isFull ? files.remove([previousRow.place]) : files.quarantine(previousRow.place));
    } catch (error) {
      log.warn("chunk.quarantine-failed", { ...logFieldsOf(key), error });
    }
    diskSpace.resample();
  }

  async #removeFile(place: string): Promise<void> {
    const { files, reader, log } = this.#options;
    reader.forget(place);
    try {
      await files.remove([place]);
    } catch (error) {
      // The inventory of the next start finds it.
      log.warn("chunk.removing-failed", { error });
    }
  }
}

/** @throws QuorumError `invalid_argument` */
function checkedIncomingChunk(key: ChunkKey, content: ChunkContent): IncomingChunk {
  const { size } = content;
  if (size < 1 || size > chunkBytesMax)
    throw invalidArgument(`a chunk must have 1 to ${chunkBytesMax} bytes, got ${size}`);
  if (!isConsistentShard(key, content))
    throw invalidArgument("the shard does not match the size and checksums given for its chunk");
  return { key, keyBytes: chunkKeyBytes(key), content, fromClient: false };
}

/** Whether a shard comes with a matching digest of its whole chunk. A full copy must come without one. */
function isConsistentShard({ shard }: ChunkKey, { size, whole }: ChunkContent): boolean {
  if (!shard || !whole) return !shard && !whole;
  const isValid = whole.size <= chunkBytesMax && whole.blocks.length === blocksIn(whole.size);
  return isValid && size === sizeOfShard(shard, whole.size);
}

function demandOf({ content: { size }, keyBytes }: IncomingChunk, purpose: Demand["purpose"]): Demand {
  return { purpose, bytes: size + footerBytes({ size, keyBytes: keyBytes.length }) };
}

/** A short chunk counts as one block, because it also costs a stream and an open file. */
function bufferBytesOf({ size }: ChunkContent): number {
  return Math.max(size, blockBytes);
}

function isSameContent(row: ChunkContent, content: ChunkContent): boolean {
  return row.size === content.size && row.checksum === content.checksum;
}

/** @throws QuorumError `invalid_argument` */
function checkSameContent(row: ChunkRow, content: ChunkContent): void {
  if (!isSameContent(row, content)) throw differentChunkError();
}

function differentChunkError(): QuorumError {
  return invalidArgument("a different chunk is already stored under this upload and index");
}
