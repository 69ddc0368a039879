import {
  blockBytes,
  bulkFragmentBytesMax,
  type CancelSignal,
  type Clock,
  invalidArgument,
  noop,
  fragmentBytesMax,
  type QuorumError,
  type ServedDuplex,
  unavailable,
} from "@quorumfs/core";
import type { ChunkHeader, WriteChunkRequest, WriteChunkResponse } from "@quorumfs/proto";
import type { TrafficCounts } from "../../observe/chunk-traffic.js";
import { corruptedInTransit } from "../../store/chunks/chunk-file-write.js";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import type { ChunkContent, ChunkWrite } from "../../store/chunks/chunk.js";
import { ProgressWatch } from "../../content/pieces/progress-watch.js";
import type { SlowCalls } from "./slow-calls.js";

/**
 * A sender that delivers no block within this time is disconnected, since it holds buffer space that others are waiting
 * for.
 */
export const stallMs = 30_000;

/**
 * How often the receiver reports progress. The sender cannot see it on a slow link, since its socket can buffer a whole
 * chunk.
 */
const reportEveryMs = 10_000;

/** A chunk's bytes go to the disk together, unless they come in more fragments than this, or slowly. */
const gatheredFragmentsMax = 16;

export interface CallOptions {
  /** Aborted when the caller disconnects. */
  readonly signal: CancelSignal;
  readonly clock: Clock;
  readonly slowCalls: SlowCalls;
  /** Traffic counters for this kind of caller. */
  readonly counts: TrafficCounts;
}

export interface WriteCallOptions extends CallOptions {
  readonly stream: ServedDuplex<WriteChunkResponse, WriteChunkRequest>;
  /** Works like `ChunkStore.begin`. */
  readonly begin: (key: ChunkKey, content: ChunkContent, header: ChunkHeader) => Promise<"held" | ChunkWrite>;
  /** Decodes and validates the chunk's key. @throws QuorumError */
  readonly keyOf: (header: ChunkHeader) => ChunkKey;
}

/** One WriteChunk call: the header, then `proceed` (skipped if the header sets `eager`), the bytes, and `stored`. */
export class WriteCall {
  readonly #options: WriteCallOptions;
  readonly #watch: ProgressWatch;
  readonly #fragmentBytesMax: number;
  #header: ChunkHeader | undefined;
  #chunk: ChunkWrite | undefined;
  #receivedBytes = 0;
  #receivedAtLastBlock = 0;
  #reportedAtMs: number;
  /** The fragments that have arrived since the last write began. */
  #gatheredFragments = 0;
  #isWriting = false;
  /** Whether the call has to give back the memory that is reserved for its whole chunk. */
  #isSlow = false;
  #paused = false;
  #halfClosed = false;
  #ended = false;
  #stopWatchingPace: () => void = noop;

  constructor(options: WriteCallOptions) {
    this.#options = options;
    const { stream, signal, clock } = options;
    this.#fragmentBytesMax = stream.isBulk ? bulkFragmentBytesMax : fragmentBytesMax;
    this.#reportedAtMs = clock.nowMs();
    this.#watch = new ProgressWatch({
      clock,
      limitMs: stallMs,
      hasProgressed: () => this.#countPartialProgress(),
      onStall: () => this.#fail(stalledError()),
    });
    signal.addEventListener("abort", () => this.#abort(), { once: true });
    stream.onEnd((error) => this.#onEnd(error));
    stream.onMessage(({ part }) => this.#onPart(part));
    this.#watch.wait();
  }

  #onPart(part: WriteChunkRequest["part"]): void {
    if (this.#ended) return;
    if (!part) return this.#fail(invalidArgument("the message is empty"));
    if (part.$case === "data") return this.#onData(part.value);
    if (this.#header) return this.#fail(invalidArgument("a call can write only one chunk, with one header"));
    const { stream } = this.#options;
    if (part.value.eager && !stream.isBulk) return this.#fail(invalidArgument("eager needs a bulk connection"));
    // The bytes wait in the socket until there is room for them.
    if (part.value.eager) stream.pause();
    this.#header = part.value;
    this.#watch.stopWaiting();
    this.#begin(part.value);
  }

  #begin(header: ChunkHeader): void {
    const { keyOf, begin } = this.#options;
    const whole = header.whole && { size: header.whole.size, blocks: header.whole.blockCrc32c };
    try {
      begin(keyOf(header), { size: header.size, checksum: header.crc32c, whole }, header).then(
        (chunk) => (chunk === "held" ? this.#finish(undefined) : this.#receive(header, chunk)),
        this.#fail,
      );
    } catch (error) {
      this.#fail(error);
    }
  }

  #receive(header: ChunkHeader, chunk: ChunkWrite): void {
    const { stream, slowCalls } = this.#options;
    this.#chunk = chunk;
    // Meanwhile the sender may have disconnected, or closed its side without sending data.
    if (this.#ended) return void chunk.discard();
    if (this.#halfClosed) return this.#fail(corruptedInTransit(`expected ${header.size} bytes, got 0`));
    this.#stopWatchingPace = slowCalls.watch({
      bytes: Math.min(header.size + blockBytes, bulkFragmentBytesMax),
      isWaitingForCaller: () => this.#watch.isWaiting && !this.#isWriting,
      releaseSlot: () => {
        this.#isSlow = true;
        this.#advance(header, chunk);
      },
    });
    this.#watch.wait();
    if (header.eager) stream.resume();
    else stream.write({ step: { $case: "proceed", value: {} } });
  }

  #onData(data: Uint8Array): void {
    const chunk = this.#chunk;
    if (!this.#header || !chunk)
      return this.#fail(invalidArgument("wait for proceed from the server before sending bytes"));
    if (data.length > this.#fragmentBytesMax)
      return this.#fail(invalidArgument(`a message can have at most ${this.#fragmentBytesMax} bytes`));
    this.#receivedBytes += data.length;
    const { size } = this.#header;
    if (this.#receivedBytes > size) return this.#fail(invalidArgument(`got more than the expected ${size} bytes`));
    if (data.length === 0) return;
    this.#countProgress(size);
    const { counts, stream } = this.#options;
    chunk.gather(data, () => {
      counts.bytesWritten += data.length;
      stream.reuse?.(data);
    });
    this.#gatheredFragments += 1;
    this.#advance(this.#header, chunk);
  }

  /** Only whole blocks count as progress, so a sender cannot keep its reservation by trickling bytes. */
  #countProgress(size: number): void {
    if (this.#receivedBytes < size && this.#receivedBytes - this.#receivedAtLastBlock < blockBytes) return;
    this.#receivedAtLastBlock = this.#receivedBytes;
    if (this.#receivedBytes === size) return this.#watch.stopWaiting();
    this.#watch.wait();
    this.#reportProgress();
  }

  /** On a slow link, a large fragment can take longer than the limit although its blocks keep arriving. */
  #countPartialProgress(): boolean {
    const arrivedBytes = this.#receivedBytes + (this.#options.stream.partialBytes ?? 0);
    if (!this.#chunk || arrivedBytes - this.#receivedAtLastBlock < blockBytes) return false;
    this.#receivedAtLastBlock = arrivedBytes;
    this.#reportProgress();
    return true;
  }

  #reportProgress(): void {
    const { stream, clock } = this.#options;
    if (!stream.isBulk || clock.nowMs() - this.#reportedAtMs < reportEveryMs) return;
    this.#reportedAtMs = clock.nowMs();
    stream.write({ step: undefined, received: this.#receivedAtLastBlock });
  }

  /** Writes or commits if that is due. Stops reading while the next write has to wait for the disk. */
  #advance(header: ChunkHeader, chunk: ChunkWrite): void {
    if (this.#ended) return;
    const isComplete = this.#receivedBytes === header.size;
    const isDue = this.#gatheredFragments >= (this.#isSlow ? 1 : gatheredFragmentsMax);
    if (this.#isWriting) return this.#setPaused(isDue && !isComplete);
    if (isComplete) {
      this.#isWriting = true;
      chunk.commit(header).then((receipt) => {
        this.#options.counts.chunksWritten += 1;
        this.#finish(receipt);
      }, this.#fail);
    } else if (isDue) {
      this.#isWriting = true;
      this.#gatheredFragments = 0;
      chunk.flush().then(() => {
        this.#isWriting = false;
        if (this.#isSlow) chunk.releaseBufferSpace();
        this.#advance(header, chunk);
      }, this.#fail);
    } else if (this.#isSlow) chunk.releaseBufferSpace();
    this.#setPaused(false);
  }

  #setPaused(paused: boolean): void {
    if (paused === this.#paused) return;
    const { stream } = this.#options;
    this.#paused = paused;
    if (paused || this.#receivedBytes === this.#header?.size) this.#watch.stopWaiting();
    else this.#watch.wait();
    if (paused) stream.pause();
    else stream.resume();
  }

  #onEnd(error: Error | undefined): void {
    if (error) return this.#abort();
    const { size } = this.#header ?? { size: 0 };
    // The sender may close its side once it has sent all bytes.
    if (this.#header && this.#receivedBytes === size) return;
    this.#halfClosed = true;
    const reason = `expected ${size} bytes, got ${this.#receivedBytes}`;
    if (this.#chunk) this.#fail(corruptedInTransit(reason));
    // With a header, keep going: the chunk may already be stored.
    else if (!this.#header) this.#fail(invalidArgument(reason));
  }

  #finish(receipt: Uint8Array | undefined): void {
    if (this.#ended) return;
    this.#end();
    const { stream } = this.#options;
    stream.write({ step: { $case: "stored", value: { receipt } } });
    stream.end();
  }

  readonly #fail = (error: unknown): void => {
    if (this.#ended) return;
    this.#abort();
    this.#options.stream.fail(error);
  };

  #abort(): void {
    if (this.#ended) return;
    this.#end();
    void this.#chunk?.discard();
  }

  #end(): void {
    this.#ended = true;
    this.#watch.end();
    this.#stopWatchingPace();
  }
}

function stalledError(): QuorumError {
  return unavailable(`the upload was cancelled because no data arrived for ${stallMs / 1000} s; send the chunk again`);
}
