import {
  bulkFragmentBytesMax,
  type Clock,
  type Duplex,
  fragmentBytesMax,
  QuorumError,
  unavailable,
} from "@quorumfs/core";
import {
  type ChunkHeader,
  ChunkServiceService,
  type WriteChunkRequest,
  type WriteChunkResponse,
} from "@quorumfs/proto";
import type { BulkPeer } from "../../routing/bulk-peer.js";

export interface ChunkWriteOptions {
  readonly peer: BulkPeer;
  readonly header: ChunkHeader;
  /** Must not change until the write has ended. */
  readonly bytes: Uint8Array;
  readonly clock: Clock;
  /**
   * Called whenever the stream takes more or the replica answers.
   *
   * @param progress the bytes that the stream has taken, plus those that the replica has reported as received
   */
  readonly onProgress: (progress: number) => void;
  /**
   * Called once, without an error if the replica has stored the chunk durably. Never called from the constructor or
   * after {@link ChunkWrite.cancel}.
   */
  readonly onEnd: (error: QuorumError | undefined) => void;
}

/** Sends one chunk to one replica. */
export class ChunkWrite {
  readonly #options: ChunkWriteOptions;
  readonly #stream: Duplex<WriteChunkRequest, WriteChunkResponse>;
  readonly #fragmentBytes: number;
  #position = 0;
  #acknowledgedBytes = 0;
  #ended = false;
  readonly startedAtMs: number;
  /** The replica's receipt, if it has given one. */
  receipt: Uint8Array | undefined;
  /** When the stream last accepted data, the replica answered, or the attempt began. */
  lastProgressAtMs: number;

  constructor(options: ChunkWriteOptions) {
    const { peer, header, bytes, clock } = options;
    this.#options = options;
    this.startedAtMs = clock.nowMs();
    this.lastProgressAtMs = this.startedAtMs;
    // No deadline here: the chunk's upload cancels writes that make no progress.
    this.#stream = peer.channel.duplex(ChunkServiceService.writeChunk, {});
    this.#stream.onMessage((message) => this.#onMessage(message));
    this.#stream.onDrain(() => {
      // At position 0, only the header has been sent, and the content waits for the replica's `proceed`.
      if (this.#position === 0 || this.#ended || this.#position === bytes.length) return;
      this.#reportProgress();
      this.#send();
    });
    this.#stream.onEnd((error) => {
      if (!this.#ended) this.#end(this.#failureOf(error));
    });
    const { isBulk = false } = this.#stream;
    this.#fragmentBytes = isBulk && peer.isFast ? bulkFragmentBytesMax : fragmentBytesMax;
    // A chunk that fits in one piece is sent at once, without first asking whether the replica needs it.
    const isEager = isBulk && bytes.length <= this.#fragmentBytes;
    this.#stream.write({ part: { $case: "header", value: isEager ? { ...header, eager: true } : header } });
    if (isEager) this.#send();
  }

  get peer(): BulkPeer {
    return this.#options.peer;
  }

  /** Whether the stream has accepted content, megabytes of which may still be in buffers. */
  get hasSent(): boolean {
    return this.#position > 0;
  }

  #onMessage({ step, received }: WriteChunkResponse): void {
    if (this.#ended) return;
    if (received !== undefined) this.#acknowledgedBytes = Math.min(received, this.#position);
    this.#reportProgress();
    switch (step?.$case) {
      case "proceed":
        if (this.#position === 0) this.#send();
        return;
      case "stored":
        // A replica that already has the chunk says so without waiting for the content.
        if (this.#position < this.#options.bytes.length) this.#stream.end();
        this.receipt = step.value.receipt;
        this.#end(undefined);
        return;
      case undefined:
        return;
    }
  }

  #send(): void {
    const { bytes } = this.#options;
    for (let canWrite = true; canWrite && this.#position < bytes.length;) {
      const value = bytes.subarray(this.#position, this.#position + this.#fragmentBytes);
      this.#position += value.length;
      canWrite = this.#stream.write({ part: { $case: "data", value } });
    }
    if (this.#position === bytes.length) this.#stream.end();
  }

  #reportProgress(): void {
    this.lastProgressAtMs = this.#options.clock.nowMs();
    this.#options.onProgress(this.#position + this.#acknowledgedBytes);
  }

  #failureOf(error: Error | undefined): QuorumError {
    if (error) return QuorumError.from(error);
    const { id, address } = this.#options.peer;
    return unavailable(`DataNode ${id} at ${address} stopped receiving a chunk before it was stored`);
  }

  #end(error: QuorumError | undefined): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#options.onEnd(error);
  }

  /** Idempotent; does nothing after the end. */
  cancel(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#stream.cancel();
  }
}
