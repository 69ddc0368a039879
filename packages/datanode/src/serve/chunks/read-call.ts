import {
  bulkFragmentBytesMax,
  chunkBytesMax,
  invalidArgument,
  noop,
  fragmentBytesMax,
  QuorumError,
  type Semaphore,
  type ServedDuplex,
} from "@quorumfs/core";
import type { ReadChunkRequest, ReadChunkResponse } from "@quorumfs/proto";
import type { StoredFragment } from "../../store/chunks/chunk.js";
import { type CallOptions, stallMs } from "./write-call.js";
import { ProgressWatch } from "../../content/pieces/progress-watch.js";

/** Each read buffers up to three fragments. To bound memory, reads beyond this many at once use small fragments. */
const largeReadsMax = 16;

export interface ReadCallOptions extends CallOptions {
  readonly stream: ServedDuplex<ReadChunkResponse, ReadChunkRequest>;
  /** Validates the request, and finds out how to serve it. @throws QuorumError */
  readonly sourceOf: (request: ReadChunkRequest) => ReadSource | Promise<ReadSource>;
}

export interface ReadSource {
  /** Limits concurrent reads. */
  readonly reads: Semaphore;
  /** Whether the read may have to build its whole range in memory. */
  readonly mayAssemble: boolean;
  /** Works like `ChunkStore.read`. */
  readonly read: (fragmentBytes: number, options: { readonly isUnverified: boolean }) => AsyncIterable<StoredFragment>;
}

/** A fragment is read while at most this many wait to be sent. */
const unsentFragmentsMax = 2;

/** One ReadChunk call: a request, then fragments as fast as the caller takes them. */
export class ReadCall {
  readonly #options: ReadCallOptions;
  readonly #watch: ProgressWatch;
  #hasRequest = false;
  #ended = false;
  /** Fragments written to the stream but not sent yet. */
  #unsentFragments = 0;
  /** Undefined until the call has its slot, and after the last fragment. */
  #fragments: AsyncIterator<StoredFragment> | undefined;
  #isFirst = true;
  #isReading = false;
  /** Only a fragment from the store has a buffer of its own, and no checksums but those just computed from it. */
  #mayHandOver = false;
  #releaseSlot: () => void = noop;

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
      this.#admit(request);
    });
    this.#watch.wait();
  }

  #admit(request: ReadChunkRequest): void {
    try {
      const source = this.#options.sourceOf(request);
      if (source instanceof Promise) source.then((found) => this.#takeSlot(request, found)).catch(this.#fail);
      else this.#takeSlot(request, source);
    } catch (error) {
      this.#fail(error);
    }
  }

  #takeSlot(request: ReadChunkRequest, source: ReadSource): void {
    const { signal } = this.#options;
    const release = source.reads.tryAcquire(1, signal);
    if (release) return this.#serve(request, source, release);
    source.reads
      .acquire(1, signal)
      .then((releaseSlot) => this.#serve(request, source, releaseSlot))
      .catch(this.#fail);
  }

  #serve(request: ReadChunkRequest, { reads, read, mayAssemble }: ReadSource, releaseSlot: () => void): void {
    if (this.#ended) return releaseSlot();
    const { stream, slowCalls } = this.#options;
    const isLarge = request.largePieces && stream.isBulk && reads.taken <= largeReadsMax;
    const stopWatchingPace = slowCalls.watch({
      bytes: isLarge || mayAssemble ? chunkBytesMax : 4 * fragmentBytesMax,
      isWaitingForCaller: () => this.#watch.isWaiting,
      releaseSlot,
    });
    this.#releaseSlot = () => {
      stopWatchingPace();
      releaseSlot();
    };
    this.#mayHandOver = !mayAssemble;
    // The check is a third of this thread's time for a large read, and a gateway may have more threads.
    const isUnverified = request.callerVerifies === true && stream.handOver !== undefined;
    this.#fragments = read(isLarge ? bulkFragmentBytesMax : fragmentBytesMax, { isUnverified })[Symbol.asyncIterator]();
    this.#advance();
  }

  /** Reads the next fragment, unless the caller has to take some first. The last hold the slot until sent. */
  #advance(): void {
    if (this.#ended || this.#isReading) return;
    if (!this.#fragments && this.#unsentFragments === 0) return this.#end();
    if (!this.#fragments || this.#unsentFragments > unsentFragmentsMax) return this.#watch.wait();
    this.#watch.stopWaiting();
    this.#isReading = true;
    this.#fragments.next().then(this.#onRead, (error: unknown) => {
      this.#isReading = false;
      this.#fail(error);
      this.#releaseSlot();
    });
  }

  readonly #onRead = (next: IteratorResult<StoredFragment>): void => {
    const { stream, counts } = this.#options;
    this.#isReading = false;
    if (this.#ended) return this.#end();
    if (next.done) {
      this.#fragments = undefined;
      counts.chunksRead += 1;
      stream.end();
    } else {
      const fragment = next.value;
      counts.bytesRead += fragment.data.length;
      this.#unsentFragments += 1;
      const message = messageOf(fragment, this.#isFirst);
      if (stream.handOver && this.#mayHandOver) stream.handOver(message, this.#onSent);
      else stream.write(message, () => this.#onSent(fragment));
      this.#isFirst = false;
    }
    this.#advance();
  };

  readonly #onSent = (copied?: StoredFragment): void => {
    copied?.release?.();
    this.#unsentFragments -= 1;
    this.#advance();
  };

  readonly #fail = (error: unknown): void => {
    if (this.#ended) return;
    this.#end();
    this.#options.stream.fail(error);
  };

  /** A read that is under way keeps the slot, and ends the call again. */
  #end(): void {
    this.#ended = true;
    this.#watch.end();
    if (this.#isReading) return;
    this.#fragments?.return?.().catch(noop);
    this.#fragments = undefined;
    this.#releaseSlot();
  }
}

function messageOf({ data, checksums, offset, chunkChecksums }: StoredFragment, isFirst: boolean): ReadChunkResponse {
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
