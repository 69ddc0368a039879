/**
 * Appends to a file: reads the current version (the *base*), stores the new content, and commits a version that
 * consists of both, on condition that the base is still current. An append that loses the race starts again from the
 * new version, and reuses what it has stored.
 *
 * Content that fits into one chunk stays in memory meanwhile. It is merged with short chunks at the end of the file, so
 * that small appends do not pile up tiny chunks. Larger content is stored once, in chunks of its own. All attempts use
 * the first one's request id, which is also the upload id, unless that id is refused for good. Their conditions name
 * different versions, so at most one takes effect.
 */
import {
  assert,
  chunkBytesMax,
  conditionFailed,
  type Extent,
  inlineBytesMax,
  invalidArgument,
  parseFileName,
  QuorumError,
  KeyedQueue,
} from "@quorumfs/core";
import { mutationOf } from "../../files/mutation-request.js";
import type { FileContent, PutResult } from "../../model/file.js";
import type { AppendOptions } from "../../options.js";
import { toHex } from "../../model/hex.js";
import type { Lifetime } from "../lifetime.js";
import { type ChunkOwner, ownerOf, type TransferContext } from "../context.js";
import { Progress } from "../progress.js";
import type { QueueLimit } from "../../operation/queue-limit.js";
import { freeFailedUpload } from "./unfinished.js";
import { AppendBase, type AppendScope, hashAll, readChunks, mergeableTail, type SavedSha256 } from "./append-base.js";
import { commit, contentionError, backOffAfterConflict } from "./commit.js";
import { ContentReader } from "./content.js";
import { prependPieces, readHead } from "./put.js";
import { StagedChunk } from "./staging.js";
import { withRequestId, Upload, type NextPiece, uploadContent } from "./upload.js";

// The chunk index for a file's former inline content when the appended bytes are already in chunks. It is above any
// index that an upload can reach.
const prefixIndex = 0x4000_0000;

export interface CheckedAppendOptions extends AppendOptions {
  readonly timeoutMs: number;
}

export async function appendContent(
  context: TransferContext,
  name: string,
  content: FileContent,
  call: { readonly options: CheckedAppendOptions; readonly lifetime: Lifetime },
): Promise<PutResult> {
  const { options, lifetime } = call;
  const { timeoutMs, signal, ifVersion } = options;
  if (options.requestId !== undefined && ifVersion === undefined) {
    throw invalidArgument(`an append to ${name} can have a requestId only together with ifVersion`);
  }
  const { requestId } = mutationOf(name, options, context.random);
  const reader = new ContentReader(name, content, options);
  const progress = new Progress(context.clock, { onProgress: options.onProgress, totalBytes: reader.size, lifetime });
  try {
    const scope = { name, timeoutMs, signal, lifetime };
    const result = await new Append(context, scope, { progress, requestId, ifVersion }).run(reader);
    progress.finish();
    return result;
  } finally {
    reader.close();
  }
}

interface AppendParams {
  readonly progress: Progress;
  readonly requestId: Uint8Array;
  readonly ifVersion: number | undefined;
}

class Append {
  readonly #context: TransferContext;
  readonly #scope: AppendScope;
  readonly #progress: Progress;
  readonly #ifVersion: number | undefined;
  #requestId: Uint8Array;
  /** The index of the upload's next chunk. */
  #nextChunkIndex = 0;
  #lastUpload: Upload | undefined;

  constructor(context: TransferContext, scope: AppendScope, { progress, requestId, ifVersion }: AppendParams) {
    this.#context = context;
    this.#scope = scope;
    this.#progress = progress;
    this.#ifVersion = ifVersion;
    this.#requestId = requestId;
  }

  async run(reader: ContentReader): Promise<PutResult> {
    try {
      const { lifetime } = this.#scope;
      // Find out how large the content is: first read up to the inline limit, then, if there is more, up to one chunk.
      const head = await readHead(reader, lifetime);
      if (head.ended) return await this.#appendPieces(head.pieces);
      if (reader.keepsPieces && head.bytes === reader.size && head.bytes <= chunkBytesMax) {
        return await lifetime.within(this.#context.largeAppends, () => this.#appendPieces(head.pieces));
      }
      const next = prependPieces(head.pieces, reader);
      return await ((reader.size ?? 0) > chunkBytesMax ? this.#appendStream(next) : this.#appendStaged(next));
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      // An append cannot be resumed.
      if (this.#lastUpload) await freeFailedUpload(this.#context, this.#lastUpload.options, error);
      throw withRequestId(error, toHex(this.#requestId));
    }
  }

  /** Stages up to a chunk, so that a slow source holds nothing that other appends wait for. */
  async #appendStaged(next: NextPiece): Promise<PutResult> {
    const { lifetime } = this.#scope;
    const staged = new StagedChunk(this.#context.staging, this.#scope);
    try {
      for (let piece = await lifetime.race(next()); piece; piece = await lifetime.race(next())) {
        const roomBytes = chunkBytesMax - staged.size;
        await staged.append(piece.subarray(0, roomBytes));
        if (piece.length <= roomBytes) continue;
        return await this.#appendStream(prependPieces([piece.subarray(roomBytes)], { next }), staged);
      }
      // The chunk goes on starving, so that it can be spilled if the appends ahead of it need its pages.
      return await lifetime.within(this.#context.largeAppends, async () => {
        const bytes = Buffer.allocUnsafeSlow(staged.size);
        await staged.moveTo(bytes);
        return this.#appendPieces([bytes]);
      });
    } finally {
      staged.close();
    }
  }

  async #appendPieces(pieces: readonly Uint8Array[]): Promise<PutResult> {
    const [first] = pieces;
    const bytes = first && pieces.length === 1 ? first : Buffer.concat(pieces);
    this.#progress.totalBytes = bytes.length;
    const result = await this.#retryOnConflict((base) => this.#appendBytes(base, bytes), await this.#readBase());
    this.#progress.add(bytes.length);
    return result;
  }

  async #readBase(): Promise<AppendBase> {
    const base = await AppendBase.read(this.#context, this.#scope);
    const currentVersion = base.current?.file.version ?? 0;
    const expectedVersion = this.#ifVersion ?? currentVersion;
    if (expectedVersion === currentVersion) return base;
    throw conditionFailed({
      file: this.#scope.name,
      condition: { kind: "version", counter: expectedVersion },
      currentVersion,
    });
  }

  /** Retries until an attempt no longer loses the race to another writer. */
  async #retryOnConflict(attempt: (base: AppendBase) => Promise<PutResult>, firstBase: AppendBase): Promise<PutResult> {
    const { clock } = this.#context;
    const { name, lifetime, timeoutMs } = this.#scope;
    const startedAtMs = clock.nowMs();
    let base = firstBase;
    for (let round = 1; ; round += 1) {
      try {
        return await attempt(base);
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        if (error.code !== "precondition_failed" || this.#ifVersion !== undefined) throw error;
        if (clock.nowMs() - startedAtMs >= timeoutMs) throw contentionError(name, timeoutMs, error);
        // Without a version in the error, this request id was refused permanently.
        if (error.details.currentVersion === undefined) this.#renewRequestId();
      }
      await backOffAfterConflict(this.#context, lifetime, round);
      base = await this.#readBase();
    }
  }

  #renewRequestId(): void {
    this.#requestId = this.#context.random.bytes(16);
    this.#nextChunkIndex = 0;
  }

  async #appendBytes(base: AppendBase, bytes: Uint8Array): Promise<PutResult> {
    const { name } = this.#scope;
    if (base.current && bytes.length === 0) {
      const { file, acknowledged, replicas, durability } = base.current;
      return { file, acknowledged, replicas, durability };
    }
    const { inline } = base;
    if (inline && inline.length + bytes.length <= inlineBytesMax) {
      const body = { kind: "inline", bytes: Buffer.concat([inline, bytes]) } as const;
      return this.#context.calls.put(name, { body, ...this.#putOptions(base) });
    }
    const owner = await this.#owner();
    const hash = await base.hash(owner);
    hash.update(bytes);
    const extents = await base.extents(owner);
    const tail = mergeableTail(extents, bytes.length);
    const rewrittenBytes = inline?.length ?? tail.bytes;
    const upload = this.#newUpload(owner, undefined);
    const source = { extents, offset: base.size - tail.bytes, length: tail.bytes, owner };
    const { extent } = await readChunks(this.#context, this.#scope, source, (next) => {
      const pieces = concatPieces([inline ? piecesOf([inline]) : next, piecesOf([bytes])]);
      return uploadContent(upload, pieces, { first: this.#nextChunkIndex, size: rewrittenBytes + bytes.length });
    });
    assert(extent !== undefined, "a non-empty append produced no extent");
    this.#nextChunkIndex += extent.checksums.length;
    return this.#commit(upload, base, { extents: [...tail.kept, extent], size: base.size + bytes.length, hash });
  }

  /** Appends more than a chunk: stores it while reading, then retries the vote as needed. */
  async #appendStream(next: NextPiece, head?: StagedChunk): Promise<PutResult> {
    const owner = await this.#owner();
    const firstBase = await this.#readBase();
    let hash: SavedSha256 | undefined = await firstBase.hash(owner);
    let upload = this.#newUpload(owner, this.#progress);
    const stored = await uploadContent(upload, next, { first: 0, hash, ...(head && { head }) });
    const { size } = stored;
    this.#progress.totalBytes = size;
    let addedExtent = stored.extent;
    assert(addedExtent !== undefined, "an append of more than a chunk produced no extent");
    let extent: Extent = addedExtent;
    return this.#retryOnConflict(async (base) => {
      // The request id has been renewed since the content was stored, so copy the content to the new upload.
      if (upload.options.upload !== this.#requestId) {
        upload = this.#newUpload(owner, undefined);
        addedExtent = await this.#copyToUpload(upload, { extent, size });
        assert(addedExtent !== undefined, "copying the appended content produced no extent");
        extent = addedExtent;
      }
      hash ??= await this.#rehash(base, { extent, size }, owner);
      const newVersion = {
        extents: [...(await this.#baseExtents(upload, base)), extent],
        size: base.size + size,
        hash,
      };
      // The hash computed so far included the old base version, so discard it.
      hash = undefined;
      return this.#commit(upload, base, newVersion);
    }, firstBase);
  }

  /** The extents that precede the appended content. */
  async #baseExtents(upload: Upload, base: AppendBase): Promise<readonly Extent[]> {
    const { inline } = base;
    if (!inline) return base.extents(upload.options.owner);
    // Each attempt takes a new index: its base may have other content, and chunks cannot be overwritten.
    const first = prefixIndex + this.#nextChunkIndex;
    this.#nextChunkIndex += 1;
    const { extent } = await uploadContent(upload, piecesOf([inline]), { first, size: inline.length });
    return extent ? [extent] : [];
  }

  /** Copies the appended content into chunks of another upload. */
  async #copyToUpload(
    upload: Upload,
    { extent, size }: { readonly extent: Extent; readonly size: number },
  ): Promise<Extent | undefined> {
    const source = { extents: [extent], offset: 0, length: size, owner: upload.options.owner };
    const copy = await readChunks(this.#context, this.#scope, source, (next) =>
      uploadContent(upload, next, { first: 0, size }),
    );
    return copy.extent;
  }

  /** The hash of another base version followed by the appended content. */
  async #rehash(
    base: AppendBase,
    { extent, size }: { readonly extent: Extent; readonly size: number },
    owner: ChunkOwner,
  ): Promise<SavedSha256> {
    const hash = await base.hash(owner);
    const source = { extents: [extent], offset: 0, length: size, owner };
    await readChunks(this.#context, this.#scope, source, (next) => hashAll(next, hash));
    return hash;
  }

  /** The bucket id and path of the file, to which its chunks belong. */
  #owner(): Promise<ChunkOwner> {
    return ownerOf(this.#context, this.#scope.name, this.#scope.lifetime);
  }

  /** @param progress undefined if the upload includes old content, or is a resend */
  #newUpload(owner: ChunkOwner, progress: Progress | undefined): Upload {
    const { name, timeoutMs, lifetime } = this.#scope;
    this.#lastUpload = new Upload(this.#context, {
      name,
      bucket: parseFileName(name).bucket,
      owner,
      upload: this.#requestId,
      timeoutMs,
      lifetime,
      progress: progress ?? new Progress(this.#context.clock, { totalBytes: undefined, lifetime }),
      resume: false,
    });
    return this.#lastUpload;
  }

  #commit(
    upload: Upload,
    base: AppendBase,
    newVersion: { readonly extents: readonly Extent[]; readonly size: number; readonly hash: SavedSha256 },
  ): Promise<PutResult> {
    const { extents, size, hash } = newVersion;
    const stored = { extents, size, etag: hash.digest(), hashState: hash.save() };
    return commit(this.#context, upload, { ...stored, ...this.#putOptions(base) });
  }

  #putOptions({ condition, attributes }: AppendBase) {
    const { timeoutMs, signal } = this.#scope;
    const requestId = this.#requestId;
    const mutation = { requestId, mayHaveRun: false, mayBeRepeated: true, seenVersion: 0, condition };
    return { mutation, attributes, timeoutMs, signal };
  }
}

function piecesOf(pieces: readonly Uint8Array[]): NextPiece {
  const remaining = pieces.filter(({ length }) => length > 0);
  return async () => remaining.shift();
}

function concatPieces(parts: readonly NextPiece[]): NextPiece {
  const remaining = [...parts];
  return async () => {
    for (let part = remaining[0]; part; part = remaining[0]) {
      const piece = await part();
      if (piece) return piece;
      remaining.shift();
    }
    return undefined;
  };
}

/** Serializes a client's appends to each file in call order; concurrent ones would only fail each other's condition. */
export class AppendTurns {
  readonly #queueLimit: QueueLimit;
  readonly #queue = new KeyedQueue();

  constructor(queueLimit: QueueLimit) {
    this.#queueLimit = queueLimit;
  }

  /**
   * Runs `action` when it is this append's turn.
   *
   * @throws QuorumError `resource_exhausted` if too many are waiting, the error that ended the lifetime, or what
   * `action` throws
   */
  async run<Result>(name: string, lifetime: Lifetime, action: () => Promise<Result>): Promise<Result> {
    const mustWait = this.#queue.isTaken(name);
    if (mustWait) this.#queueLimit.enter();
    let hasTurn = false;
    const turn = new Promise<void>((resolve) => {
      this.#queue.enter(name, () => {
        // An append that was cancelled while it waited returns false, which passes the turn on.
        hasTurn = !mustWait || !lifetime.ended;
        resolve();
        return hasTurn;
      });
    });
    try {
      if (mustWait) await lifetime.race(turn).finally(() => this.#queueLimit.leave());
      return await action();
    } finally {
      if (hasTurn) this.#queue.leave(name);
    }
  }
}
