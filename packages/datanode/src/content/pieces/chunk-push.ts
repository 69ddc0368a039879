import {
  bulkPieceBytesMax,
  type CancelSignal,
  type Channel,
  type Clock,
  type Duplex,
  noop,
  pieceBytesMax,
  QuorumError,
} from "@quorumfs/core";
import { ChunkServiceService, type WriteChunkRequest, type WriteChunkResponse } from "@quorumfs/proto";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import type { ChunkContent, StoredPiece } from "../../store/chunks/chunk.js";
import { ProgressWatch } from "./progress-watch.js";

// Generous: a healthy node accepts a chunk within 100 ms, but one that is out of buffer space makes callers wait.
const stallMs = 20_000;

type Bytes = Pick<StoredPiece, "data">;

export interface ChunkPushOptions {
  /** The peer's bulk channel. */
  readonly channel: Channel;
  readonly key: ChunkKey;
  readonly content: ChunkContent;
  /** All of the chunk's bytes, in order. They must not change afterwards. */
  readonly pieces: () => AsyncIterable<Bytes> | Iterable<Bytes>;
  readonly clock: Clock;
  readonly signal: CancelSignal;
}

/**
 * Uploads a chunk or a shard to another node, as a client would. Resolves when it is durable there.
 *
 * @throws QuorumError the other node's error: `unavailable` if its layout does not make it a replica, or
 * `resource_exhausted`; `corrupt`: the chunk cannot be read here; `cancelled` by `signal`
 */
export async function pushChunk(options: ChunkPushOptions): Promise<void> {
  const { channel, key, content, pieces, clock, signal } = options;
  const stream = channel.duplex(ChunkServiceService.writeChunk, { signal });
  const replies = new PushReplies(stream);
  const watch = new ProgressWatch({ clock, limitMs: stallMs, onStall: () => replies.fail(stalledError()) });
  let isStored = false;
  try {
    const { size, checksum: crc32c } = content;
    // Only a shard has `whole`: the size and block checksums of the chunk that it belongs to.
    const whole = content.whole && { size: content.whole.size, blockCrc32c: [...content.whole.blocks] };
    const pieceBytes = stream.isBulk ? bulkPieceBytesMax : pieceBytesMax;
    watch.wait();
    stream.write({ part: { $case: "header", value: { ...key, size, crc32c, whole } } });
    if ((await replies.nextStep()) === "stored") {
      isStored = true;
      stream.end();
      return;
    }
    for await (const { data } of pieces()) {
      for (let at = 0; at < data.length; at += pieceBytes) {
        watch.wait();
        const isWritable = stream.write({ part: { $case: "data", value: data.subarray(at, at + pieceBytes) } });
        if (!isWritable) await replies.drained();
      }
    }
    watch.wait();
    stream.end();
    await replies.nextStep();
    isStored = true;
  } finally {
    watch.end();
    // After a successful write the node ends the stream. Cancelling sends a reset, and Node.js closes a connection
    // after many resets.
    if (!isStored) stream.cancel();
  }
}

/** Queues the responses of the stream in order. */
class PushReplies {
  readonly #steps: ("proceed" | "stored")[] = [];
  #error: QuorumError | undefined;
  #wake: () => void = noop;
  #isDrained = true;

  constructor(stream: Duplex<WriteChunkRequest, WriteChunkResponse>) {
    stream.onMessage(({ step }) => {
      if (step) this.#steps.push(step.$case);
      this.#wake();
    });
    stream.onDrain(() => {
      this.#isDrained = true;
      this.#wake();
    });
    stream.onEnd((error) => this.fail(error ? QuorumError.from(error) : closedEarlyError()));
  }

  fail(error: QuorumError): void {
    this.#error ??= error;
    this.#wake();
  }

  async nextStep(): Promise<"proceed" | "stored"> {
    for (;;) {
      const step = this.#steps.shift();
      if (step) return step;
      if (this.#error) throw this.#error;
      await this.#nextEvent();
    }
  }

  async drained(): Promise<void> {
    this.#isDrained = false;
    while (!this.#isDrained) {
      if (this.#error) throw this.#error;
      await this.#nextEvent();
    }
  }

  #nextEvent(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }
}

function stalledError(): QuorumError {
  return new QuorumError({
    code: "unavailable",
    message: `the other DataNode accepted no data for ${stallMs / 1000} s`,
  });
}

function closedEarlyError(): QuorumError {
  return new QuorumError({
    code: "unavailable",
    message: "the other DataNode closed the transfer before the chunk was stored",
  });
}
