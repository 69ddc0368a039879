/**
 * The chunks of one upload. The caller fills a buffer, hands it over, and fills the next one while the first is being
 * sent; the client's buffer pool limits how many are in flight.
 */
import { createHash } from "node:crypto";
import { noop, QuorumError, assert, chunkBytesMax, type Extent } from "@quorumfs/core";
import { type ChunkPlacement, hasQuorum } from "../../cluster/chunk-placement.js";
import type { Lifetime } from "../lifetime.js";
import type { Progress } from "../progress.js";
import type { ChunkOwner, TransferContext } from "../context.js";
import { inventoryChunksMax, type ChunkInventory, fetchInventory } from "./inventory.js";
import type { ChunkBuffer } from "./buffers.js";
import { type ChunkStorage, storageOf } from "./chunk.js";
import { StagedChunk } from "./staging.js";

// Grace time for replicas that are nearly done when W others are; otherwise they would have to fetch the chunk.
const stragglerGraceMs = 50;

export interface UploadScope {
  /** `bucket/path`, for messages. */
  readonly name: string;
  /** The bucket part of `name`. */
  readonly bucket: string;
  readonly owner: ChunkOwner;
  /** 16 bytes. */
  readonly upload: Uint8Array;
  /** The longest time without progress of a chunk. */
  readonly timeoutMs: number;
  readonly lifetime: Lifetime;
  readonly progress: Progress;
  /** Whether an earlier attempt may already have stored chunks of this upload. */
  readonly resume: boolean;
}

export class Upload {
  readonly #context: TransferContext;
  readonly #options: UploadScope;
  /** Chunks that have not reached their write quorum. */
  readonly #pending = new Set<ChunkStorage>();
  /** Chunks whose buffers are still in use, with or without a quorum. */
  readonly #unreleased = new Set<ChunkStorage>();
  readonly #receipts: Uint8Array[] = [];
  #wake: () => void = noop;
  #inventory: { readonly first: number; readonly inventory: ChunkInventory } | undefined;

  constructor(context: TransferContext, options: UploadScope) {
    this.#context = context;
    this.#options = options;
    options.lifetime.onEnd((error) => {
      for (const chunk of [...this.#unreleased]) chunk.cancel(error);
      this.#wake();
    });
  }

  get options(): UploadScope {
    return this.#options;
  }

  /** See `PutRequest.receipts`. */
  get receipts(): Uint8Array | undefined {
    return this.#receipts.length > 0 ? Buffer.concat(this.#receipts) : undefined;
  }

  /**
   * Waits for an empty buffer.
   *
   * @param bytes the size of the chunk
   * @throws QuorumError if the upload has failed meanwhile
   */
  async buffer(bytes: number): Promise<ChunkBuffer> {
    const { lifetime } = this.#options;
    const buffer = await this.#context.buffers.take(lifetime, bytes);
    // The failure that ended the upload may be what freed this buffer.
    if (lifetime.ended) this.giveBack(buffer);
    lifetime.check();
    return buffer;
  }

  /** Starts collecting the bytes of a chunk. The caller closes it. */
  stage(): StagedChunk {
    return new StagedChunk(this.#context.staging, this.#options);
  }

  /** Waits for a buffer, and moves a complete chunk into it: the staged bytes, followed by `last`. */
  async assemble(staged: StagedChunk, last?: Uint8Array): Promise<ChunkBuffer> {
    staged.stopStarving();
    const buffer = await this.buffer(staged.size + (last?.length ?? 0));
    try {
      await staged.moveTo(buffer.extend(staged.size));
    } catch (thrown) {
      this.giveBack(buffer);
      throw thrown;
    }
    if (last) buffer.append(last);
    return buffer;
  }

  giveBack(buffer: ChunkBuffer): void {
    this.#context.buffers.giveBack(buffer);
  }

  /**
   * Takes ownership of a filled buffer, and returns once the chunk is being sent or is known to be durable already. A
   * failure ends the lifetime.
   *
   * @returns the chunk's CRC-32C
   */
  async send(index: number, buffer: ChunkBuffer): Promise<number> {
    const { resume, progress } = this.#options;
    const bytes = buffer.size;
    const checksum = buffer.checksum();
    if (resume && (await this.#isDurable(index, { bytes, checksum }, buffer))) {
      this.giveBack(buffer);
      progress.add(bytes, { resumed: true });
    } else {
      this.#start(index, { checksum, buffer, onQuorum: () => progress.add(bytes) });
    }
    return checksum;
  }

  /** Like {@link send}, for a chunk that has lost its quorum. */
  sendAgain(index: number, buffer: ChunkBuffer): void {
    this.#start(index, { checksum: buffer.checksum(), buffer, onQuorum: noop });
  }

  #start(
    index: number,
    chunkData: { readonly checksum: number; readonly buffer: ChunkBuffer; readonly onQuorum: () => void },
  ): void {
    const { name, owner, upload, timeoutMs, lifetime } = this.#options;
    const { checksum, buffer, onQuorum } = chunkData;
    if (lifetime.ended) this.giveBack(buffer);
    lifetime.check();
    // Only the last chunk is short, so the put follows at once.
    const isOnlyChunk = index === 0 && buffer.size < chunkBytesMax;
    const chunk: ChunkStorage = storageOf(this.#context, {
      title: `chunk ${index} of ${name}`,
      owner,
      upload,
      index,
      checksum,
      buffer,
      placement: () => this.placement(index),
      timeoutMs,
      onReceipt: isOnlyChunk ? (receipt) => this.#receipts.push(receipt) : undefined,
      onSettled: (error) => {
        this.#pending.delete(chunk);
        if (error) lifetime.end(error);
        else onQuorum();
        this.#wake();
      },
      onReleased: () => {
        this.#unreleased.delete(chunk);
        this.#wake();
      },
    });
    this.#pending.add(chunk);
    this.#unreleased.add(chunk);
    chunk.start();
  }

  /** The chunk's current replicas and write quorum. */
  placement(index: number): ChunkPlacement {
    const { bucket, upload } = this.#options;
    return this.#context.view().chunkPlacement(bucket, upload, index);
  }

  async #isDurable(
    index: number,
    chunk: { readonly bytes: number; readonly checksum: number },
    buffer: ChunkBuffer,
  ): Promise<boolean> {
    try {
      const holders = (await this.#inventoryCovering(index)).holders(index, chunk);
      return hasQuorum(this.placement(index), (node) => holders.includes(node));
    } catch (thrown) {
      this.giveBack(buffer);
      throw thrown;
    }
  }

  async #inventoryCovering(index: number): Promise<ChunkInventory> {
    const { owner, upload, lifetime } = this.#options;
    const cached = this.#inventory;
    if (cached && index >= cached.first && index < cached.first + inventoryChunksMax) return cached.inventory;
    const range = { upload, first: index, count: inventoryChunksMax };
    const inventory = await lifetime.race(fetchInventory(this.#context, owner, [range], { renew: true }));
    this.#inventory = { first: index, inventory };
    return inventory;
  }

  /** Resolves when every chunk is durable on a quorum. @throws QuorumError why the upload has failed */
  async settle(): Promise<void> {
    const { lifetime } = this.#options;
    while (this.#pending.size > 0 && !lifetime.ended) await this.#nextStateChange();
    lifetime.check();
    await this.#waitForStragglers();
    lifetime.check();
  }

  async #waitForStragglers(): Promise<void> {
    let isGraceOver = false;
    const cancel = this.#context.clock.after(stragglerGraceMs, () => {
      isGraceOver = true;
      this.#wake();
    });
    while (this.#unreleased.size > 0 && !isGraceOver && !this.#options.lifetime.ended) await this.#nextStateChange();
    cancel();
  }

  #nextStateChange(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}

/** Adds the request id to an error, so that the caller can resume the upload. */
export function withRequestId(error: QuorumError, requestId: string): QuorumError {
  const { code, message, details, cause } = error;
  if (details.requestId !== undefined) return error;
  return new QuorumError({ code, message, details: { ...details, requestId }, cause });
}

/** Bytes, one piece after another; undefined at the end. */
export type NextPiece = () => Promise<Uint8Array | undefined>;

/** A hash that is updated incrementally. */
export interface IncrementalHash {
  update(bytes: Uint8Array): void;
}

export interface UploadedContent {
  /** One extent of the upload; undefined if there were no bytes. */
  readonly extent: Extent | undefined;
  readonly size: number;
}

/**
 * Splits content into chunks, numbered from `first`, and waits until all are durable on a quorum. Reading and hashing
 * overlap with sending.
 *
 * @param options.size the total length, if known
 * @param options.head a whole chunk that precedes what `next` yields
 * @throws QuorumError the error that ended the upload's lifetime, or what `next` throws
 */
export async function uploadContent(
  upload: Upload,
  next: NextPiece,
  options: {
    readonly first: number;
    readonly hash?: IncrementalHash;
    readonly size?: number | undefined;
    readonly head?: StagedChunk;
  },
): Promise<UploadedContent> {
  const { first, hash, head, size: declaredSize } = options;
  const { lifetime } = upload.options;
  const checksums: number[] = [];
  let size = 0;
  let staged = upload.stage();
  const send = async (buffer: ChunkBuffer): Promise<void> => {
    staged = upload.stage();
    checksums.push(await upload.send(first + checksums.length, buffer));
  };
  try {
    if (head) {
      const buffer = await upload.assemble(head);
      hash?.update(buffer.bytes);
      size = buffer.size;
      await send(buffer);
    }
    for (let piece = await lifetime.race(next()); piece; piece = await lifetime.race(next())) {
      for (let from = 0; from < piece.length;) {
        const part = piece.subarray(from, from + chunkBytesMax - staged.size);
        hash?.update(part);
        from += part.length;
        size += part.length;
        // The part that completes a chunk is not staged, so content that is in memory already is copied only once.
        if (size % chunkBytesMax === 0 || size === declaredSize) await send(await upload.assemble(staged, part));
        else {
          const waiting = staged.append(part);
          if (waiting) await waiting;
        }
      }
    }
    if (staged.size > 0) await send(await upload.assemble(staged));
  } finally {
    staged.close();
  }
  await upload.settle();
  return { extent: extentOf(upload.options.upload, { first, checksums, size }), size };
}

function extentOf(
  upload: Uint8Array,
  chunks: { readonly first: number; readonly checksums: readonly number[]; readonly size: number },
): Extent | undefined {
  const { first, checksums, size } = chunks;
  assert(checksums.length === Math.ceil(size / chunkBytesMax), "only the last chunk is shorter than the others");
  if (checksums.length === 0) return undefined;
  const lastBytes = size - (checksums.length - 1) * chunkBytesMax;
  return { upload, first, chunkBytes: chunkBytesMax, lastBytes, checksums };
}

/** An incremental SHA-256. */
export function incrementalSha256(): IncrementalHash & { digest(): Uint8Array } {
  const hash = createHash("sha256");
  return {
    update: (bytes) => {
      hash.update(bytes);
    },
    digest: () => hash.digest(),
  };
}
