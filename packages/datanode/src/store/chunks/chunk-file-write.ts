import { Buffer } from "node:buffer";
import {
  assert,
  blockBytes,
  checksumOfBlocks,
  type ContentDraft,
  invalidArgument,
  noop,
  QuorumError,
  type Semaphore,
} from "@quorumfs/core";
import { crc32c } from "@quorumfs/platform";
import { type ChunkFooter, encodeFooter } from "./chunk-file.js";
import type { ChunkContent, ChunkWrite, CommitOptions } from "./chunk.js";

export interface ChunkFileWriteOptions {
  readonly draft: ContentDraft;
  readonly keyBytes: Uint8Array;
  readonly expected: ChunkContent;
  /** Set if the draft begins with the bytes of another chunk, and lacks only its footer. */
  readonly linked?: ChunkFooter | undefined;
  /** Only a few chunks may be made durable at once. */
  readonly publishSlots: Semaphore;
  /** Adds the file, which is durable at this place, to the index. @returns its receipt, if it gets one */
  readonly addToIndex: (place: string, options: CommitOptions) => Promise<Uint8Array | undefined>;
  /** Called if the file cannot be written, or may not be durable. */
  readonly onDiskError: (error: QuorumError) => void;
  /** Called, possibly more than once, when the memory that was reserved for arriving bytes can be released. */
  readonly onReceived: () => void;
  readonly onEnd: () => void;
}

/** Writes the file of one chunk, and leaves nothing behind unless its size and checksum are as announced. */
export class ChunkFileWrite implements ChunkWrite {
  readonly #options: ChunkFileWriteOptions;
  #state: "open" | "committing" | "discarding" | "ended" = "open";
  #committing: Promise<Uint8Array | undefined> | undefined;
  #writing: Promise<void> | undefined;
  #size: number;
  readonly #gathered: { readonly bytes: Uint8Array; readonly onWritten: () => void }[] = [];
  /** The CRC-32C of each block so far; the last block may be incomplete. */
  readonly #blocks: number[];

  constructor(options: ChunkFileWriteOptions) {
    this.#options = options;
    this.#size = options.linked?.size ?? 0;
    this.#blocks = [...(options.linked?.blocks ?? [])];
  }

  write(bytes: Uint8Array): Promise<void> {
    this.gather(bytes, noop);
    return this.flush();
  }

  /** Computes the checksums now, while the bytes are in the processor's cache. */
  gather(bytes: Uint8Array, onWritten: () => void): void {
    this.#addChecksums(bytes);
    this.#gathered.push({ bytes, onWritten });
  }

  async flush(): Promise<void> {
    this.#checkOpen();
    const { draft, expected } = this.#options;
    if (this.#size > expected.size) {
      await this.discard();
      throw invalidArgument(`the chunk was not stored: got more than the expected ${expected.size} bytes`);
    }
    const fragments = this.#gathered.splice(0);
    try {
      await (this.#writing = append(
        draft,
        fragments.map(({ bytes }) => bytes),
      ));
    } catch (error) {
      const failure = await this.#handleFailure(error);
      if (this.#state === "open") this.#end();
      throw failure;
    } finally {
      this.#writing = undefined;
    }
    for (const { onWritten } of fragments) onWritten();
  }

  releaseBufferSpace(): void {
    this.#options.onReceived();
  }

  commit(options: CommitOptions = {}): Promise<Uint8Array | undefined> {
    this.#committing ??= this.#commit(options);
    return this.#committing;
  }

  /** Resolves when the commit under way, if there is one, has succeeded or failed. */
  async commitSettled(): Promise<void> {
    await this.#committing?.catch(noop);
  }

  async discard(): Promise<void> {
    if (this.#state !== "open") return;
    this.#state = "discarding";
    await this.#writing?.catch(noop);
    await this.#options.draft.discard();
    this.#end();
  }

  #addChecksums(bytes: Uint8Array): void {
    for (let start = 0; start < bytes.length;) {
      const block = Math.floor(this.#size / blockBytes);
      const part = bytes.subarray(start, start + blockBytes - (this.#size % blockBytes));
      this.#blocks[block] = crc32c(part, this.#blocks[block] ?? 0);
      this.#size += part.length;
      start += part.length;
    }
  }

  async #commit(options: CommitOptions): Promise<Uint8Array | undefined> {
    this.#checkOpen();
    const { draft, keyBytes, expected, addToIndex, publishSlots, onReceived } = this.#options;
    const size = this.#size;
    const blocks = this.#blocks;
    const checksum = checksumOfBlocks({ size, blocks });
    if (size !== expected.size || checksum !== expected.checksum) {
      await this.discard();
      throw corruptedInTransit(
        size !== expected.size ? `expected ${expected.size} bytes, got ${size}` : "the bytes do not match the checksum",
      );
    }
    this.#state = "committing";
    let releaseSlot = noop;
    try {
      // Not cancellable: a complete chunk is committed even if its caller disconnects.
      releaseSlot = publishSlots.tryAcquire() ?? (await publishSlots.acquire());
      await append(draft, [
        ...this.#gathered.map(({ bytes }) => bytes),
        encodeFooter(keyBytes, { size, checksum, blocks }),
      ]);
      for (const { onWritten } of this.#gathered.splice(0)) onWritten();
      onReceived();
      return await addToIndex(await draft.publish(), options);
    } catch (error) {
      throw await this.#handleFailure(error);
    } finally {
      releaseSlot();
      this.#end();
    }
  }

  #checkOpen(): void {
    if (this.#state === "discarding" || this.#state === "ended")
      throw new QuorumError({ code: "cancelled", message: "the upload of this chunk was cancelled" });
    assert(
      this.#state === "open" && this.#writing === undefined,
      "the bytes of a chunk must be written one fragment at a time",
    );
  }

  async #handleFailure(thrown: unknown): Promise<QuorumError> {
    await this.#options.draft.discard();
    return reportWriteFailure(thrown, this.#options.onDiskError);
  }

  #end(): void {
    if (this.#state === "ended") return;
    this.#state = "ended";
    this.#options.onReceived();
    this.#options.onEnd();
  }
}

/**
 * The error for a chunk that was corrupted in transit. If it is sent again, to this node or another, it may arrive
 * intact.
 */
export function corruptedInTransit(message: string): QuorumError {
  return new QuorumError({ code: "corrupt", message: `the chunk was not stored: ${message}; send it again` });
}

/** Calls `onDiskError` if the disk has failed. @returns the error for the sender of the chunk */
export function reportWriteFailure(thrown: unknown, onDiskError: (error: QuorumError) => void): QuorumError {
  const error = QuorumError.from(thrown);
  // The content files report a failed disk as `internal`; a full one, for example, is no reason to stop.
  if (error.code !== "internal") return error;
  onDiskError(error);
  // Report `unavailable`: the request is valid, and another replica may accept the chunk.
  return new QuorumError({ code: "unavailable", message: error.message, cause: error });
}

function append(draft: ContentDraft, fragments: readonly Uint8Array[]): Promise<void> {
  return draft.writev ? draft.writev(fragments) : draft.write(Buffer.concat(fragments));
}
