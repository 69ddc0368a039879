/**
 * Delivers a range of a file in order. Chunks are prefetched, each from one of its replicas or shard by shard, as far
 * as the client's read-ahead memory allows.
 */
import {
  assert,
  blockBytes,
  type ChunkRef,
  chunksOf,
  corrupt,
  type Extent,
  type Manifest,
  noop,
  checkManifest,
  extentBytes,
  QuorumError,
} from "@quorumfs/core";
import { plainBuffers } from "@quorumfs/platform";
import { decodeManifest } from "@quorumfs/rpc";
import type { ShardRoute } from "../../cluster/shard-route.js";
import type { FoundFile } from "../../files/file-calls.js";
import type { ByteSink } from "../../model/file.js";
import { type ChunkOwner, ownerOf, type TransferContext, type TransferScope } from "../context.js";
import type { ChunkSpan } from "./stream.js";
import { CachedSpanRead } from "./cache.js";
import { DecodingRead, type ShardSources, sourcesToDecode } from "./decoding.js";
import { ReadShare } from "./read-ahead.js";
import { SpanRead } from "./span.js";

// A download that waits for a stalled DataNode passes its turn on after this time.
const turnMsMax = 2_000;
// The same limit as the DataNodes'. The extents of a 5 TiB file in chunks of 4 MiB take only 5.3 MiB.
const pagesBytesMax = 16 * 1024 * 1024;

export interface FileRange {
  readonly offset: number;
  readonly length: number;
}

/** Content that is stored in chunks. */
export interface ChunkedFile {
  /** `bucket/path`, for messages. */
  readonly name: string;
  readonly owner: ChunkOwner;
  readonly extents: readonly Extent[];
}

export interface DownloadOptions extends ChunkedFile, TransferScope {
  readonly range: FileRange;
  /** When the file was written, used to guess whether its chunks have been erasure coded yet. Default: assume not. */
  readonly modifiedAtMs?: number;
}

interface ChunkRemainder {
  /** Describes the whole chunk; `offset` and `end` are positions in it. */
  readonly chunkRef: ChunkRef;
  offset: number;
  readonly end: number;
}

export class Download {
  readonly #context: TransferContext;
  readonly #options: DownloadOptions;
  readonly #share: ReadShare;
  /** The offset in the file of the next byte to deliver. */
  #position: number;
  #chunks: Iterator<ChunkRef, void, undefined>;
  /** The part of the current chunk that has not been requested yet. */
  #remainder: ChunkRemainder | undefined;
  /** In file order; the first is being read. */
  readonly #spans: (SpanRead | CachedSpanRead | DecodingRead)[] = [];
  /** A fragment that is delivered in blocks. All of it is in memory, and so stays reserved, until the last one. */
  #split: { readonly fragment: Uint8Array; readonly offset: number } | undefined;
  #hasDelivered = false;
  #wake: () => void = noop;
  readonly #notify = (): void => {
    const wake = this.#wake;
    this.#wake = noop;
    wake();
  };

  constructor(context: TransferContext, options: DownloadOptions) {
    const { extents, range, lifetime } = options;
    this.#context = context;
    this.#options = options;
    this.#share = new ReadShare(context.readAhead, () => this.#rewind());
    this.#position = range.offset;
    this.#chunks = chunksOf(extents, range);
    lifetime.onEnd(this.#notify);
    // The reader is away until its first read. Fetching starts before that.
    this.#share.onDelivered(0);
    lifetime.finally(() => {
      this.#discard();
      this.#share.onRead();
    });
    if (!lifetime.ended) this.#prefetch();
  }

  get isDone(): boolean {
    return this.#remainingBytes === 0;
  }

  get #remainingBytes(): number {
    const { offset, length } = this.#options.range;
    return offset + length - this.#position;
  }

  /**
   * The next bytes, verified. If there are none, and the download is not done, wait for {@link changed}.
   *
   * @throws QuorumError `unavailable`, `corrupt`, or why the lifetime has ended
   */
  take(): Uint8Array | undefined {
    this.#options.lifetime.check();
    this.#share.onRead();
    if (this.#split) return this.#deliver(this.#split.fragment);
    while (this.#spans[0]?.done) this.#spans.shift();
    if (!this.#share.needsTurn) this.#prefetch();
    const [span] = this.#spans;
    const bytes = span?.take();
    if (bytes) return this.#deliver(bytes);
    if (span?.error) throw span.error;
    assert(span !== undefined || this.isDone || this.#share.needsTurn, "a download ended before its last byte");
    return undefined;
  }

  /** Resolves when {@link take} may have something new. One call at a time, right after it has returned nothing. */
  changed(): Promise<void> {
    const change = new Promise<void>((resolve) => (this.#wake = resolve));
    if (this.#share.needsTurn) void this.#fetchInTurn(change);
    return change;
  }

  /** Like {@link changed}, but calls `listener` in the socket's event that has brought the bytes. It must not throw. */
  whenChanged(listener: () => void): void {
    if (this.#share.needsTurn) void this.changed().then(listener);
    else this.#wake = listener;
  }

  /** Holds a turn until the first bytes are there. */
  async #fetchInTurn(change: Promise<void>): Promise<void> {
    const { clock, readAhead } = this.#context;
    const { lifetime } = this.#options;
    const release = await readAhead.turns.acquire();
    const cancelTimer = clock.after(turnMsMax, release);
    try {
      if (lifetime.ended) return;
      this.#prefetch();
      await change;
    } catch (thrown) {
      lifetime.end(QuorumError.from(thrown));
    } finally {
      cancelTimer();
      release();
    }
  }

  #deliver(fragment: Uint8Array): Uint8Array {
    const isSplit = this.#split !== undefined || (fragment.length > blockBytes && this.#context.readAhead.isCrowded);
    const bytes = isSplit ? this.#splitBlock(fragment) : fragment;
    if (!this.#split) this.#share.free(fragment.length);
    this.#position += bytes.length;
    this.#share.onDelivered(bytes.length);
    this.#hasDelivered = true;
    this.#prefetch();
    return bytes;
  }

  /** Copies the next block, since a view would keep the whole fragment in memory for as long as the reader takes. */
  #splitBlock(fragment: Uint8Array): Uint8Array {
    const start = this.#split?.offset ?? 0;
    const end = Math.min(fragment.length, start + blockBytes);
    const block = plainBuffers.take(end - start);
    block.set(fragment.subarray(start, end));
    this.#split = end < fragment.length ? { fragment, offset: end } : undefined;
    if (!this.#split) plainBuffers.giveBack(fragment);
    return block;
  }

  #prefetch(): void {
    // Start with one chunk: more would delay the first byte, and be wasted if the reader stops early.
    for (let hasMoreShards = false; this.#hasDelivered || this.#spans.length === 0 || hasMoreShards;) {
      const remainder = this.#remainder ?? this.#nextRemainder();
      if (!remainder) return;
      this.#remainder = remainder;
      const route = this.#routeOf(remainder);
      const sources = route && this.#sourcesToDecode(remainder, route);
      const wantedEnd = route && !sources ? Math.min(remainder.end, route.end) : remainder.end;
      const grantedBytes = this.#share.take(wantedEnd - remainder.offset);
      if (grantedBytes === 0) return;
      // Reads cost whole blocks, so cut at a block boundary to avoid reading a block twice.
      const grantedEnd = remainder.offset + grantedBytes;
      const end = grantedEnd === wantedEnd ? grantedEnd : grantedEnd - (grantedEnd % blockBytes);
      this.#share.free(grantedEnd - end);
      this.#startRead(
        remainder.chunkRef,
        { offset: remainder.offset, end },
        route,
        end === remainder.end ? sources : undefined,
      );
      if (end === remainder.end) this.#remainder = undefined;
      else remainder.offset = end;
      hasMoreShards = end === route?.end && end < remainder.end;
    }
  }

  /** The holder of the shard at `offset`, and where that shard ends; undefined if the chunk is probably in N copies. */
  #routeOf({ chunkRef, offset }: ChunkRemainder): ShardRoute | undefined {
    const { clock, view } = this.#context;
    const { owner, modifiedAtMs } = this.#options;
    if (modifiedAtMs === undefined) return undefined;
    // The coordinator's clock may be ahead of ours.
    const ageMs = Math.max(0, clock.wallMs() - modifiedAtMs);
    return view().shardRoute({ bucket: owner.bucket, ageMs }, chunkRef, offset);
  }

  /** Decoding needs the whole chunk, so it does not suit a part of one, or a cache that may hold a part. */
  #sourcesToDecode({ chunkRef, offset, end }: ChunkRemainder, route: ShardRoute): ShardSources | undefined {
    const isWhole = offset === 0 && end === chunkRef.bytes && !this.#context.chunkCache;
    return isWhole ? sourcesToDecode(this.#context, route) : undefined;
  }

  #nextRemainder(): ChunkRemainder | undefined {
    const next = this.#chunks.next();
    if (next.done === true) return undefined;
    const { range } = this.#options;
    const chunkRef = next.value;
    return {
      chunkRef,
      offset: Math.max(0, this.#position - chunkRef.fileOffset),
      end: Math.min(chunkRef.bytes, range.offset + range.length - chunkRef.fileOffset),
    };
  }

  #startRead(
    chunkRef: ChunkRef,
    span: ChunkSpan,
    route: ShardRoute | undefined,
    sources: ShardSources | undefined,
  ): void {
    const { name, owner, timeoutMs } = this.#options;
    const { chunkCache } = this.#context;
    let isStarted = false;
    const options = {
      name,
      owner,
      chunkRef,
      span,
      route,
      timeoutMs,
      onChange: (): void => {
        if (this.#spans[0] !== read) return;
        // The listener takes bytes and starts reads, which only a running SpanRead is prepared for at this point.
        if (isStarted && read instanceof SpanRead) this.#notify();
        else queueMicrotask(this.#notify);
      },
    };
    let read: SpanRead | CachedSpanRead | DecodingRead;
    if (chunkCache) read = new CachedSpanRead(this.#context, chunkCache, options);
    else if (route && sources) read = new DecodingRead(this.#context, { ...options, route, sources });
    else read = new SpanRead(this.#context, options);
    this.#spans.push(read);
    read.start();
    isStarted = true;
  }

  /** Gives up what was fetched ahead. The next read requests it again. */
  #rewind(): void {
    this.#discard();
    this.#remainder = undefined;
    this.#chunks = chunksOf(this.#options.extents, { offset: this.#position, length: this.#remainingBytes });
  }

  #discard(): void {
    for (const span of this.#spans.splice(0)) {
      span.cancel();
      for (let fragment = span.take(); fragment; fragment = span.take()) plainBuffers.giveBack(fragment);
    }
    if (this.#split) plainBuffers.giveBack(this.#split.fragment);
    this.#split = undefined;
    this.#share.free();
  }
}

/** Lends the bytes of a range to `sink`, fragment by fragment. */
export function readChunks(context: TransferContext, options: DownloadOptions, sink: ByteSink): Promise<void> {
  return options.lifetime.withChild(async (lifetime) => {
    context.openReads.add({ extents: options.extents, lifetime });
    const download = new Download(context, { ...options, lifetime });
    while (!download.isDone) {
      const fragment = download.take();
      await (fragment ? sink(fragment) : download.changed());
      if (fragment) plainBuffers.giveBack(fragment);
    }
  });
}

/** A sink that copies into `target`. */
export function fillerOf(target: Uint8Array): ByteSink {
  let filled = 0;
  return (fragment) => {
    target.set(fragment, filled);
    filled += fragment.length;
  };
}

/** Reads a small extent into memory. */
export async function readExtent(
  context: TransferContext,
  options: Omit<DownloadOptions, "extents" | "range">,
  extent: Extent,
): Promise<Uint8Array> {
  const bytes = Buffer.allocUnsafe(extentBytes(extent));
  const range = { offset: 0, length: bytes.length };
  await readChunks(context, { ...options, extents: [extent], range }, fillerOf(bytes));
  return bytes;
}

/** What was read from the pages of a manifest, which the client may have cached. */
const pagedExtents = new WeakMap<Manifest, readonly Extent[]>();

/**
 * Finds the extents of a version: in its manifest or, for a very large file, in the manifest's pages.
 *
 * @throws QuorumError `not_found` (the bucket), `corrupt`, `unavailable`, or why the lifetime has ended
 */
export async function locateChunks(
  context: TransferContext,
  { file: { name, size }, manifest, ownerName = name }: FoundFile & { kind: "manifest" },
  { timeoutMs, lifetime }: TransferScope,
): Promise<ChunkedFile> {
  const owner = await ownerOf(context, ownerName, lifetime);
  if (!manifest.pages) return { name, owner, extents: manifest.extents };
  const extents = pagedExtents.get(manifest);
  if (extents) return { name, owner, extents };
  const length = extentBytes(manifest.pages);
  if (length > pagesBytesMax)
    throw corrupt(`the manifest of ${name} has ${length} bytes; the limit is ${pagesBytesMax}`);
  const inner = decodeManifest(await readExtent(context, { name, owner, timeoutMs, lifetime }, manifest.pages));
  if (inner.pages) throw corrupt(`the manifest of ${name} is nested too deeply`);
  checkManifest(inner, size);
  pagedExtents.set(manifest, inner.extents);
  return { name, owner, extents: inner.extents };
}
