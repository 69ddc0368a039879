/**
 * Appends to a file: reads the current version, stores the new content, and votes on both together, on condition that
 * the version is unchanged. An append that loses the race starts again from the new version, and reuses what it has
 * stored.
 *
 * Content that fits into one chunk stays in memory meanwhile, and is stored together with the short chunks before it.
 * Larger content is stored once, in chunks of its own. All attempts use the first one's request id, which is also the
 * upload id. Their conditions name different versions, so at most one takes effect.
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
} from "@quorumfs/core";
import { mutationOf } from "../files/mutation-request.js";
import type { FileContent, PutResult } from "../model/file.js";
import type { AppendOptions } from "../options.js";
import { toHex } from "../model/hex.js";
import { freeFailedUpload } from "./abort-upload.js";
import { AppendBase, type AppendScope, drain, readChunks } from "./append-base.js";
import { mergeableTail } from "./append-tail.js";
import { commit } from "./commit.js";
import { ContentReader } from "./content-reader.js";
import { continued, readHead } from "./file-put.js";
import type { Lifetime } from "./lifetime.js";
import { keptChanging, backOffAfterConflict } from "./conflict-backoff.js";
import { type ChunkOwner, ownerOf } from "./chunk-owner.js";
import { Progress } from "./progress.js";
import type { SavedSha256 } from "./saved-sha256.js";
import type { TransferContext } from "./transfer-context.js";
import { interrupted, Upload } from "./upload.js";
import { type NextPiece, uploadContent } from "./upload-content.js";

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

interface AppendTerms {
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
  #index = 0;
  #lastUpload: Upload | undefined;

  constructor(context: TransferContext, scope: AppendScope, { progress, requestId, ifVersion }: AppendTerms) {
    this.#context = context;
    this.#scope = scope;
    this.#progress = progress;
    this.#ifVersion = ifVersion;
    this.#requestId = requestId;
  }

  async run(reader: ContentReader): Promise<PutResult> {
    try {
      const { lifetime } = this.#scope;
      const head = await readHead(reader, lifetime);
      if (head.ended) return await this.#appendPieces(head.pieces);
      const next = continued(head.pieces, reader);
      return await lifetime.within(this.#context.largeAppends, async () => {
        const chunk = await readHead({ next, keepsPieces: reader.keepsPieces }, lifetime, chunkBytesMax);
        return chunk.ended ? this.#appendPieces(chunk.pieces) : this.#appendStream(continued(chunk.pieces, { next }));
      });
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      // An append cannot be resumed.
      if (this.#lastUpload) await freeFailedUpload(this.#context, this.#lastUpload.options, error);
      throw interrupted(error, toHex(this.#requestId));
    }
  }

  async #appendPieces(pieces: readonly Uint8Array[]): Promise<PutResult> {
    const [first] = pieces;
    const bytes = first && pieces.length === 1 ? first : Buffer.concat(pieces);
    this.#progress.totalBytes = bytes.length;
    const result = await this.#retryOnConflict((base) => this.#appendBytes(base, bytes), await this.#current());
    this.#progress.add(bytes.length);
    return result;
  }

  async #current(): Promise<AppendBase> {
    const base = await AppendBase.read(this.#context, this.#scope);
    const currentVersion = base.found?.file.version ?? 0;
    const counter = this.#ifVersion ?? currentVersion;
    if (counter === currentVersion) return base;
    throw conditionFailed({ file: this.#scope.name, condition: { kind: "version", counter }, currentVersion });
  }

  /** Retries until an attempt no longer loses the race to another writer. */
  async #retryOnConflict(attempt: (base: AppendBase) => Promise<PutResult>, first: AppendBase): Promise<PutResult> {
    const { clock } = this.#context;
    const { name, lifetime, timeoutMs } = this.#scope;
    const startedAtMs = clock.nowMs();
    let base = first;
    for (let round = 1; ; round += 1) {
      try {
        return await attempt(base);
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        if (error.code !== "precondition_failed" || this.#ifVersion !== undefined) throw error;
        if (clock.nowMs() - startedAtMs >= timeoutMs) throw keptChanging(name, timeoutMs, error);
        // Without a version in the error, this request id was refused permanently.
        if (error.details.currentVersion === undefined) this.#renewId();
      }
      await backOffAfterConflict(this.#context, lifetime, round);
      base = await this.#current();
    }
  }

  #renewId(): void {
    this.#requestId = this.#context.random.bytes(16);
    this.#index = 0;
  }

  async #appendBytes(base: AppendBase, bytes: Uint8Array): Promise<PutResult> {
    const { name } = this.#scope;
    if (base.found && bytes.length === 0) {
      const { file, acknowledged, replicas, durability } = base.found;
      return { file, acknowledged, replicas, durability };
    }
    const { inline } = base;
    if (inline && inline.length + bytes.length <= inlineBytesMax) {
      const body = { kind: "inline", bytes: Buffer.concat([inline, bytes]) } as const;
      return this.#context.calls.put(name, { body, ...this.#terms(base) });
    }
    const owner = await this.#owner();
    const hash = await base.hash(owner);
    hash.update(bytes);
    const extents = await base.extents(owner);
    const tail = mergeableTail(extents, bytes.length);
    const before = inline?.length ?? tail.bytes;
    const upload = this.#upload(owner, undefined);
    const source = { extents, offset: base.size - tail.bytes, length: tail.bytes, owner };
    const { extent } = await readChunks(this.#context, this.#scope, source, (next) => {
      const pieces = oneAfterAnother([inline ? piecesOf([inline]) : next, piecesOf([bytes])]);
      return uploadContent(upload, pieces, { first: this.#index, size: before + bytes.length });
    });
    assert(extent !== undefined, "an append has bytes");
    this.#index += extent.checksums.length;
    return this.#commit(upload, base, { extents: [...tail.kept, extent], size: base.size + bytes.length, hash });
  }

  /** Appends more than a chunk: stores it while reading, then retries the vote as needed. */
  async #appendStream(next: NextPiece): Promise<PutResult> {
    const owner = await this.#owner();
    const first = await this.#current();
    let hash: SavedSha256 | undefined = await first.hash(owner);
    let upload = this.#upload(owner, this.#progress);
    const stored = await uploadContent(upload, next, { first: 0, hash });
    const { size } = stored;
    this.#progress.totalBytes = size;
    let added = stored.extent;
    assert(added !== undefined, "more than a chunk has bytes");
    let extent: Extent = added;
    return this.#retryOnConflict(async (base) => {
      if (upload.options.upload !== this.#requestId) {
        upload = this.#upload(owner, undefined);
        added = await this.#copied(upload, { extent, size });
        assert(added !== undefined, "a copy has bytes");
        extent = added;
      }
      hash ??= await this.#rehashed(base, { extent, size }, owner);
      const whole = { extents: [...(await this.#before(upload, base)), extent], size: base.size + size, hash };
      // The hash computed so far included the old base version, so discard it.
      hash = undefined;
      return this.#commit(upload, base, whole);
    }, first);
  }

  /** The extents that precede the appended content. */
  async #before(upload: Upload, base: AppendBase): Promise<readonly Extent[]> {
    const { inline } = base;
    if (!inline) return base.extents(upload.options.owner);
    const first = prefixIndex + this.#index;
    this.#index += 1;
    const { extent } = await uploadContent(upload, piecesOf([inline]), { first, size: inline.length });
    return extent ? [extent] : [];
  }

  /** Copies the appended content into chunks of another upload. */
  async #copied(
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
  async #rehashed(
    base: AppendBase,
    { extent, size }: { readonly extent: Extent; readonly size: number },
    owner: ChunkOwner,
  ): Promise<SavedSha256> {
    const hash = await base.hash(owner);
    const source = { extents: [extent], offset: 0, length: size, owner };
    await readChunks(this.#context, this.#scope, source, (next) => drain(next, hash));
    return hash;
  }

  #owner(): Promise<ChunkOwner> {
    return ownerOf(this.#context, this.#scope.name, this.#scope.lifetime);
  }

  /** @param progress undefined if the upload includes old content, or is a resend */
  #upload(owner: ChunkOwner, progress: Progress | undefined): Upload {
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
    whole: { readonly extents: readonly Extent[]; readonly size: number; readonly hash: SavedSha256 },
  ): Promise<PutResult> {
    const { extents, size, hash } = whole;
    const stored = { extents, size, etag: hash.digest(), hashState: hash.save() };
    return commit(this.#context, upload, { ...stored, ...this.#terms(base) });
  }

  #terms({ condition, attributes }: AppendBase) {
    const { timeoutMs, signal } = this.#scope;
    const requestId = this.#requestId;
    const mutation = { requestId, mayHaveRun: false, mayBeRepeated: true, seenVersion: 0, condition };
    return { mutation, attributes, timeoutMs, signal };
  }
}

function piecesOf(pieces: readonly Uint8Array[]): NextPiece {
  const left = pieces.filter(({ length }) => length > 0);
  return async () => left.shift();
}

function oneAfterAnother(parts: readonly NextPiece[]): NextPiece {
  const left = [...parts];
  return async () => {
    for (let part = left[0]; part; part = left[0]) {
      const piece = await part();
      if (piece) return piece;
      left.shift();
    }
    return undefined;
  };
}
