/**
 * Cuts content into the chunks of one upload. Each fragment is staged as it arrives. A complete chunk gets a send
 * buffer, and is hashed and sent while the next one fills; the client's buffer pool limits how many are in flight.
 */
import {
  assert,
  chunkBytesMax,
  type Extent,
  noop,
  parseFileName,
  QuorumError,
  type ShardLocation,
} from "@quorumfs/core";
import { type ChunkPlacement, hasQuorum } from "../../cluster/chunk-placement.js";
import type { ByteSink } from "../../model/file.js";
import type { Progress } from "../progress.js";
import type { ChunkOwner, TransferContext, TransferScope } from "../context.js";
import { inventoryChunksMax, type ChunkInventory, fetchInventory } from "./inventory.js";
import type { ChunkBuffer } from "./buffers.js";
import { type ChunkStorage, storageOf } from "./chunk.js";
import { StagedChunk } from "./staging.js";

// Grace time for replicas that are nearly done when W others are; otherwise they would have to fetch the chunk.
const stragglerGraceMs = 50;

export interface UploadScope extends TransferScope {
  /** `bucket/path`. */
  readonly name: string;
  readonly owner: ChunkOwner;
  /** 16 bytes. The extents of this upload refer to this same object, so they can be recognized by identity. */
  readonly upload: Uint8Array;
  readonly progress?: Progress | undefined;
  /** Whether an earlier attempt may already have stored chunks of this upload. Default: false. */
  readonly resume?: boolean | undefined;
  /** Nobody will resume the upload, so the DataNodes free it minutes after this client has stopped announcing it. */
  readonly shortLease?: true | undefined;
}

export interface ChunkSummary {
  readonly bytes: number;
  readonly checksum: number;
}

export interface WriteOptions {
  /** The index of the first chunk. */
  readonly first: number;
  /** They get each complete chunk, in order. Its memory stays unchanged until their promises have settled. */
  readonly hashes?: readonly ByteSink[];
  /** The total length, if known. */
  readonly size?: number | undefined;
  /** Asked before each chunk is sent. Resolves to whether the chunk is durable on a quorum without that. */
  readonly isDurable?: ((index: number, chunk: ChunkSummary) => Promise<boolean>) | undefined;
  /** Bytes that precede the source's. */
  readonly head?: StagedChunk | undefined;
}

export class Upload {
  readonly #context: TransferContext;
  readonly #options: UploadScope;
  readonly #bucket: string;
  /** Chunks that have not reached their write quorum. */
  readonly #pending = new Set<ChunkStorage>();
  /** Chunks whose buffers are still in use, with or without a quorum. */
  readonly #unreleased = new Set<ChunkStorage>();
  readonly #receipts: Uint8Array[] = [];
  /** How often a coordinator has refused the upload although no chunk seemed to be missing. */
  fruitlessRepairs = 0;
  #wake: () => void = noop;
  #inventory: { readonly first: number; readonly inventory: ChunkInventory } | undefined;

  constructor(context: TransferContext, options: UploadScope) {
    this.#context = context;
    this.#options = options;
    this.#bucket = parseFileName(options.name).bucket;
    if (options.shortLease) context.openReads.add({ extents: [options], lifetime: options.lifetime });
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
   * Stores content as consecutive chunks, and waits until all are durable on a quorum.
   *
   * @param source pushes the content into the sink that it is given
   * @returns undefined if there were no bytes
   * @throws QuorumError the error that ended the lifetime, or what `source` throws
   */
  async write(source: (sink: ByteSink) => unknown, options: WriteOptions): Promise<Extent | undefined> {
    const { first, hashes = [], head } = options;
    const { staging, buffers } = this.#context;
    const { lifetime, resume } = this.#options;
    const checksums: number[] = [];
    let size = head?.size ?? 0;
    const stageNext = () =>
      new StagedChunk(staging, this.#options, options.size && Math.min(chunkBytesMax, options.size - size));
    let staged = head ?? stageNext();
    const complete = (buffer: ChunkBuffer, last: Uint8Array): ChunkBuffer => {
      buffer.append(last);
      this.#hash(buffer, hashes);
      staged = stageNext();
      return buffer;
    };
    /**
     * @param last completes the chunk without being staged, so content that is in memory is copied only once
     * @returns a promise only if the source has to pause: for a buffer, a spill file, or a resumed upload's inventory
     */
    const sendChunk = (last: Uint8Array): Promise<void> | undefined => {
      staged.markComplete();
      const buffer =
        resume || options.isDurable || staged.isSpilled
          ? undefined
          : buffers.tryTake(lifetime, staged.size + last.length);
      if (!buffer) return sendChunkLater(last);
      void staged.fill(buffer);
      checksums.push(this.#sendNew(first + checksums.length, complete(buffer, last)));
      return undefined;
    };
    const sendChunkLater = async (last: Uint8Array): Promise<void> => {
      const buffer = await this.buffer(staged.size + last.length);
      try {
        const reading = staged.fill(buffer);
        if (reading) await reading;
      } catch (thrown) {
        this.giveBack(buffer);
        throw thrown;
      }
      checksums.push(await this.send(first + checksums.length, complete(buffer, last), options.isDurable));
    };
    const sink = (fragment: Uint8Array): Promise<void> | undefined => {
      if (fragment.length === 0) return undefined;
      const roomBytes = chunkBytesMax - staged.size;
      const part = fragment.length > roomBytes ? fragment.subarray(0, roomBytes) : fragment;
      size += part.length;
      if (part.length < roomBytes && size !== options.size) return staged.append(part);
      const waiting = sendChunk(part);
      if (part === fragment) return waiting;
      const rest = fragment.subarray(roomBytes);
      return waiting ? waiting.then(() => sink(rest)) : sink(rest);
    };
    try {
      await source(sink);
      if (staged.size > 0) await sendChunk(new Uint8Array(0));
    } finally {
      staged.close();
    }
    await this.settle();
    assert(checksums.length === Math.ceil(size / chunkBytesMax), "only the last chunk is shorter than the others");
    if (size === 0) return undefined;
    const lastBytes = size - (checksums.length - 1) * chunkBytesMax;
    return { upload: this.#options.upload, first, chunkBytes: chunkBytesMax, lastBytes, checksums };
  }

  /** A failure ends the lifetime. */
  #hash(buffer: ChunkBuffer, hashes: readonly ByteSink[]): void {
    const fail = (thrown: unknown) => this.#options.lifetime.end(QuorumError.from(thrown));
    const running: Promise<unknown>[] = [];
    try {
      for (const hash of hashes) {
        const hashing = hash(buffer.bytes);
        if (hashing) running.push(hashing.catch(fail));
      }
    } catch (thrown) {
      fail(thrown);
    }
    if (running.length > 0) buffer.hashing = Promise.all(running);
  }

  /** Like {@link write}, for bytes in memory, of which there must be some. */
  async writeBytes(bytes: Uint8Array, first: number): Promise<Extent> {
    const extent = await this.write((sink) => sink(bytes), { first, size: bytes.length });
    assert(extent !== undefined, "there were no bytes to store");
    return extent;
  }

  /**
   * Waits for an empty buffer, which the caller passes to {@link send} or gives back.
   *
   * @param bytes the size of the chunk
   * @throws QuorumError if the upload has failed meanwhile
   */
  buffer(bytes: number): Promise<ChunkBuffer> {
    return this.#context.buffers.take(this.#options.lifetime, bytes);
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
  async send(index: number, buffer: ChunkBuffer, isDurable?: WriteOptions["isDurable"]): Promise<number> {
    const { resume, progress } = this.#options;
    const bytes = buffer.size;
    const checksum = buffer.checksum();
    const asking = resume ? this.#wasStored(index, { bytes, checksum }) : isDurable?.(index, { bytes, checksum });
    const giveBack = (thrown: unknown): never => {
      this.giveBack(buffer);
      throw thrown;
    };
    if (!asking || !(await asking.catch(giveBack))) return this.#sendNew(index, buffer, checksum);
    this.giveBack(buffer);
    progress?.add(bytes, { resumed: resume === true });
    return checksum;
  }

  #sendNew(index: number, buffer: ChunkBuffer, checksum = buffer.checksum()): number {
    const bytes = buffer.size;
    const onQuorum = () => this.#options.progress?.add(bytes);
    this.#start(index, { checksum, buffer, mayCode: this.#context.writeShards === true, onQuorum });
    return checksum;
  }

  /** Like {@link send}, for a chunk that has lost its quorum or a shard. It is written as copies. */
  sendAgain(index: number, buffer: ChunkBuffer): void {
    this.#start(index, { checksum: buffer.checksum(), buffer, mayCode: false, onQuorum: noop });
  }

  #start(
    index: number,
    chunkData: {
      readonly checksum: number;
      readonly buffer: ChunkBuffer;
      readonly mayCode: boolean;
      readonly onQuorum: () => void;
    },
  ): void {
    const { name, owner, upload, shortLease, timeoutMs, lifetime } = this.#options;
    const { checksum, buffer, mayCode, onQuorum } = chunkData;
    if (lifetime.ended) this.giveBack(buffer);
    lifetime.check();
    // Only the last chunk is short, so the put follows at once.
    const isOnlyChunk = index === 0 && buffer.size < chunkBytesMax;
    const chunk: ChunkStorage = storageOf(this.#context, {
      title: `chunk ${index} of ${name}`,
      owner,
      upload,
      shortLease,
      index,
      checksum,
      buffer,
      placement: () => this.placement(index),
      shards: mayCode ? this.shardLocations(index, buffer.size) : undefined,
      timeoutMs,
      onReceipt: isOnlyChunk ? (receipt) => this.#receipts.push(receipt) : undefined,
      onSettled: (error) => {
        this.#pending.delete(chunk);
        if (error) lifetime.end(error);
        else onQuorum();
        if (this.#pending.size === 0) this.#wake();
      },
      onReleased: () => {
        this.#unreleased.delete(chunk);
        if (this.#unreleased.size === 0) this.#wake();
      },
    });
    this.#pending.add(chunk);
    this.#unreleased.add(chunk);
    chunk.start();
  }

  /** The chunk's current replicas and write quorum. */
  placement(index: number): ChunkPlacement {
    return this.#context.view().chunkPlacement(this.#bucket, this.#options.upload, index);
  }

  /** The shards that a coordinator currently accepts in place of the chunk's copies, if any. */
  shardLocations(index: number, bytes: number): readonly ShardLocation[] | undefined {
    return this.#context.view().shardsAtOnce(this.#bucket, { upload: this.#options.upload, index, bytes });
  }

  async #wasStored(index: number, chunk: ChunkSummary): Promise<boolean> {
    const holders = (await this.#inventoryCovering(index)).holders(index, chunk);
    return hasQuorum(this.placement(index), (node) => holders.includes(node));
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
    if (this.#unreleased.size === 0) return;
    let isGraceOver = false;
    const cancel = this.#context.clock.after(stragglerGraceMs, () => {
      isGraceOver = true;
      this.#wake();
    });
    while (this.#unreleased.size > 0 && !isGraceOver && !lifetime.ended) await this.#nextStateChange();
    cancel();
    lifetime.check();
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
