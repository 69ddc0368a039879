/**
 * Reads through a cache of chunks. Chunks never change, and the manifest that names them still comes from a vote, so
 * the cache needs no invalidation and grants no access.
 */
import { createHash } from "node:crypto";
import { blockBytes, type QuorumError } from "@quorumfs/core";
import type { TransferContext } from "../context.js";
import type { ChunkSpan } from "./stream.js";
import { SpanRead, type SpanReadOptions } from "./span.js";

/**
 * Stores blocks of chunks. Offsets are multiples of the block size. No method fails: a broken cache behaves like an
 * empty one.
 */
export interface ChunkCache {
  /** The intact blocks at the start of the span, possibly none. */
  read(key: string, span: ChunkSpan): Promise<Uint8Array>;
  /** Stores blocks in the background, or drops them. Takes ownership of `bytes`. */
  write(key: string, offset: number, bytes: Uint8Array): void;
  /** Waits for the writes. */
  close(): Promise<void>;
}

/** A {@link SpanRead} that takes what it can from the cache, and adds the rest to it. */
export class CachedSpanRead {
  readonly #context: TransferContext;
  readonly #cache: ChunkCache;
  readonly #options: SpanReadOptions;
  readonly #key: string;
  /** The span, widened to whole blocks. */
  readonly #alignedSpan: ChunkSpan;
  readonly #readyFragments: Uint8Array[] = [];
  #position: number;
  #remainderRead: SpanRead | undefined;
  #isCancelled = false;

  constructor(context: TransferContext, cache: ChunkCache, options: SpanReadOptions) {
    const { owner, chunkRef: chunk, span } = options;
    this.#context = context;
    this.#cache = cache;
    this.#options = options;
    // Writers choose upload ids, so without the owner one file could poison the cache for another.
    const keyParts = [context.view().clusterId, owner.bucket, owner.path, chunk.index, chunk.bytes, chunk.checksum];
    this.#key = createHash("sha256").update(JSON.stringify(keyParts)).update(chunk.upload).digest("hex");
    this.#position = span.offset - (span.offset % blockBytes);
    this.#alignedSpan = {
      offset: this.#position,
      end: Math.min(chunk.bytes, Math.ceil(span.end / blockBytes) * blockBytes),
    };
  }

  start(): void {
    void this.#cache.read(this.#key, this.#alignedSpan).then((cached) => {
      if (this.#isCancelled) return;
      this.#deliver(cached);
      if (this.#position < this.#alignedSpan.end) this.#fetchRemainder();
      this.#options.onChange();
    });
  }

  #fetchRemainder(): void {
    const span = { offset: this.#position, end: this.#alignedSpan.end };
    // A copy, because the reader may change or reuse what it is given.
    const copy = Buffer.allocUnsafeSlow(span.end - span.offset);
    const onChange = (): void => {
      for (let bytes = remainderRead.take(); bytes; bytes = remainderRead.take()) {
        copy.set(bytes, this.#position - span.offset);
        this.#deliver(bytes);
        if (this.#position === span.end) this.#cache.write(this.#key, span.offset, copy);
      }
      this.#options.onChange();
    };
    const remainderRead: SpanRead = new SpanRead(this.#context, { ...this.#options, span, onChange });
    this.#remainderRead = remainderRead;
    remainderRead.start();
  }

  #deliver(bytes: Uint8Array): void {
    const { offset, end } = this.#options.span;
    const bytesInSpan = bytes.subarray(Math.max(0, offset - this.#position), Math.max(0, end - this.#position));
    this.#position += bytes.length;
    if (bytesInSpan.length > 0) this.#readyFragments.push(bytesInSpan);
  }

  take(): Uint8Array | undefined {
    return this.#readyFragments.shift();
  }

  get done(): boolean {
    return this.#readyFragments.length === 0 && (this.#remainderRead?.done ?? this.#position === this.#alignedSpan.end);
  }

  get error(): QuorumError | undefined {
    return this.#remainderRead?.error;
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#remainderRead?.cancel();
  }
}
