import {
  bulkPieceBytesMax,
  type CancelSignal,
  chunkBytesMax,
  type Clock,
  invalidArgument,
  noop,
  pieceBytesMax,
  QuorumError,
  type Semaphore,
  type ServedDuplex,
} from "@quorumfs/core";
import type { ReadChunkRequest, ReadChunkResponse } from "@quorumfs/proto";
import type { TrafficCounts } from "../../observe/chunk-traffic.js";
import type { StoredPiece } from "../../store/chunks/chunk.js";
import { stallMs } from "./write-call.js";
import { ProgressWatch } from "./progress-watch.js";
import type { SlowCalls } from "./slow-calls.js";

/** Each read buffers up to four pieces. To bound memory, reads beyond this many at once use small pieces. */
const largeReadsMax = 16;

export interface ReadCallOptions {
  readonly stream: ServedDuplex<ReadChunkResponse, ReadChunkRequest>;
  /** Aborted when the caller disconnects. */
  readonly signal: CancelSignal;
  readonly clock: Clock;
  readonly slowCalls: SlowCalls;
  /** Traffic counters for this kind of caller. */
  readonly counts: TrafficCounts;
  /** Validates the request, and finds out how to serve it. @throws QuorumError */
  readonly sourceOf: (request: ReadChunkRequest) => ReadSource;
}

export interface ReadSource {
  /** Limits concurrent reads. */
  readonly reads: Semaphore;
  /** Whether the read may have to build its whole range in memory. */
  readonly mayAssemble: boolean;
  /** Works like `ChunkStore.read`. */
  readonly read: (pieceBytes: number) => AsyncIterable<StoredPiece>;
}

/** One ReadChunk call: a request, then pieces as fast as the caller takes them. */
export class ReadCall {
  readonly #options: ReadCallOptions;
  readonly #watch: ProgressWatch;
  #hasRequest = false;
  #ended = false;
  /** Pieces written to the stream but not sent yet. */
  #unsentPieces = 0;
  #wake: () => void = noop;

  constructor(options: ReadCallOptions) {
    this.#options = options;
    const { stream, signal, clock } = options;
    this.#watch = new ProgressWatch({ clock, limitMs: stallMs, onStall: () => this.#fail(stalledError()) });
    signal.addEventListener("abort", () => this.#end(), { once: true });
    stream.onEnd((error) => {
      if (error) this.#end();
      else if (!this.#hasRequest) this.#fail(invalidArgument("a call must ask for a chunk"));
    });
    stream.onMessage((request) => {
      if (this.#ended) return;
      if (this.#hasRequest) return this.#fail(invalidArgument("a call can ask for only one chunk"));
      this.#hasRequest = true;
      this.#watch.stopWaiting();
      this.#serve(request).catch((error: unknown) => this.#fail(error));
    });
    this.#watch.wait();
  }

  async #serve(request: ReadChunkRequest): Promise<void> {
    const { stream, signal, counts, sourceOf, slowCalls } = this.#options;
    const { reads, read, mayAssemble } = sourceOf(request);
    const release = await reads.acquire(1, signal);
    const isLarge = request.largePieces && stream.isBulk && reads.taken <= largeReadsMax;
    const stopWatchingPace = slowCalls.watch({
      bytes: isLarge || mayAssemble ? chunkBytesMax : 4 * pieceBytesMax,
      isWaitingForCaller: () => this.#watch.isWaiting,
      releaseSlot: release,
    });
    try {
      let isFirst = true;
      for await (const piece of read(isLarge ? bulkPieceBytesMax : pieceBytesMax)) {
        await this.#untilUnsentAtMost(1);
        if (this.#ended) return;
        counts.bytesRead += piece.data.length;
        this.#unsentPieces += 1;
        stream.write(messageOf(piece, isFirst), () => {
          piece.release?.();
          this.#unsentPieces -= 1;
          this.#wake();
        });
        isFirst = false;
      }
      counts.chunksRead += 1;
      stream.end();
      // The last pieces hold memory until they are sent.
      await this.#untilUnsentAtMost(0);
      this.#end();
    } finally {
      stopWatchingPace();
      release();
    }
  }

  /** Resolves when at most `pieces` pieces are unsent, or the call has ended. */
  async #untilUnsentAtMost(pieces: number): Promise<void> {
    while (this.#unsentPieces > pieces && !this.#ended) {
      this.#watch.wait();
      await new Promise<void>((resolve) => (this.#wake = resolve));
      this.#watch.stopWaiting();
    }
  }

  #fail(error: unknown): void {
    if (this.#ended) return;
    this.#end();
    this.#options.stream.fail(error);
  }

  #end(): void {
    this.#ended = true;
    this.#watch.end();
    this.#wake();
  }
}

function messageOf({ data, checksums, offset, chunkChecksums }: StoredPiece, isFirst: boolean): ReadChunkResponse {
  return {
    data,
    blockCrc32c: [...checksums],
    offset,
    chunkCrc32c: isFirst && chunkChecksums ? [...chunkChecksums] : [],
  };
}

function stalledError(): QuorumError {
  return new QuorumError({
    code: "unavailable",
    message: `the read was cancelled because the caller read nothing for ${stallMs / 1000} s; resume where it stopped`,
  });
}
