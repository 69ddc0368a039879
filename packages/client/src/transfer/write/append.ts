/**
 * Appends to a file: reads the current version (the *base*), stores the new content, and commits a version that
 * consists of both, on condition that the base is still current. An append that loses the race starts again from the
 * new version, and reuses what it has stored.
 *
 * Content that fits into one chunk stays in memory meanwhile. It is merged with short chunks at the end of the file, so
 * that small appends do not pile up tiny chunks. Larger content is stored once, in chunks of its own. All attempts use
 * the first one's request id and upload, unless that id is refused for good. Their conditions name
 * different versions, so at most one takes effect.
 */
import {
  assert,
  chunkBytesMax,
  conditionFailed,
  type Extent,
  extentBytes,
  extentsBytes,
  inlineBytesMax,
  invalidArgument,
  KeyedQueue,
  QuorumError,
  withPlaintextSize,
} from "@quorumfs/core";
import { storedMarkOf } from "@quorumfs/platform";
import { attributesOf, mutationOf } from "../../files/mutation-request.js";
import type { ByteSink, ByteSource, FileContent, PutResult } from "../../model/file.js";
import type { AppendOptions } from "../../options.js";
import type { Lifetime } from "../lifetime.js";
import { type ChunkOwner, ownerOf, type TransferContext } from "../context.js";
import { Progress } from "../progress.js";
import type { QueueLimit } from "../../operation/queue-limit.js";
import { freeFailedUpload, freeUpload } from "./unfinished.js";
import { readChunks } from "../read/download.js";
import { AppendBase, type AppendScope, mergeableTail, type SavedSha256 } from "./append-base.js";
import { commit, contentionError, backOffAfterConflict } from "./commit.js";
import { Content } from "./content.js";
import { StagedChunk } from "./staging.js";
import { uploadIdsOf } from "./upload-ids.js";
import { Upload, withRequestId } from "./upload.js";
import { randomEtag } from "../../files/content-hash.js";
import type { FileKey } from "../../keys/data-keys.js";
import { type Addition, storeEncrypted } from "./append-encrypted.js";
import { encryptedAttributes } from "./encryption.js";

// The chunk index for a file's former inline content when the appended bytes are already in chunks. It is above any
// index that an upload can reach.
const prefixIndex = 0x4000_0000;

export interface CheckedAppendOptions extends AppendOptions {
  readonly timeoutMs: number;
}

export async function appendContent(
  context: TransferContext,
  name: string,
  content: FileContent | ByteSource,
  call: { readonly options: CheckedAppendOptions; readonly lifetime: Lifetime },
): Promise<PutResult> {
  const { options, lifetime } = call;
  const { timeoutMs, signal, ifVersion } = options;
  if (options.requestId !== undefined && ifVersion === undefined) {
    throw invalidArgument(`an append to ${name} can have a requestId only together with ifVersion`);
  }
  const mutation = mutationOf(name, options, context.random);
  const { requestId } = mutation;
  // If the file is encrypted, an earlier call with this id has stored other ciphertext.
  const mayDiffer = options.requestId !== undefined && !context.dataKeys.obstacle;
  const ownUpload = options.ownUpload ?? (mayDiffer ? {} : undefined);
  const { upload: uploadId } = uploadIdsOf(context, { mutation, ownUpload });
  const source = new Content(name, content, { size: options.size, lifetime });
  const progress = new Progress(context.clock, { onProgress: options.onProgress, totalBytes: source.size, lifetime });
  const scope = { name, timeoutMs, signal, lifetime };
  const result = await new Append(context, scope, { progress, requestId, uploadId, ifVersion }).run(source);
  progress.finish();
  return { ...result, file: withPlaintextSize(result.file) };
}

interface AppendParams {
  readonly progress: Progress;
  readonly requestId: Uint8Array;
  readonly uploadId: Uint8Array;
  readonly ifVersion: number | undefined;
}

class Append {
  readonly #context: TransferContext;
  readonly #scope: AppendScope;
  readonly #progress: Progress;
  readonly #ifVersion: number | undefined;
  #requestId: Uint8Array;
  #uploadId: Uint8Array;
  /** The index of the upload's next chunk. */
  #nextChunkIndex = 0;
  /** By upload id. */
  readonly #uploads = new Map<Uint8Array, Upload>();
  #hasLostRace = false;

  constructor(
    context: TransferContext,
    scope: AppendScope,
    { progress, requestId, uploadId, ifVersion }: AppendParams,
  ) {
    this.#context = context;
    this.#scope = scope;
    this.#progress = progress;
    this.#ifVersion = ifVersion;
    this.#requestId = requestId;
    this.#uploadId = uploadId;
  }

  async run(content: Content): Promise<PutResult> {
    try {
      // Find out how large the content is: first read up to the inline limit, then, if there is more, up to one chunk.
      const small = await content.readIfSmall();
      if (small) return await this.#appendInMemory(small);
      if ((content.size ?? 0) > chunkBytesMax) return await this.#appendStream(content);
      const { bytes } = content;
      if (!bytes) return await this.#appendStaged(content);
      return await this.#scope.lifetime.within(this.#context.largeAppends, () => this.#appendInMemory(bytes));
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      // An append cannot be resumed.
      const upload = this.#uploads.get(this.#uploadId);
      if (upload) await freeFailedUpload(this.#context, upload.options, error);
      throw withRequestId(error, this.#requestId.toHex());
    } finally {
      for (const [id, { options }] of this.#uploads)
        if (id !== this.#uploadId) await freeUpload(this.#context, options);
    }
  }

  /** Stages up to a chunk, so that a slow source holds nothing that other appends wait for. */
  async #appendStaged(content: Content): Promise<PutResult> {
    const { lifetime } = this.#scope;
    const staged = new StagedChunk(this.#context.staging, this.#scope);
    try {
      const hasEnded = await content.writeTo((fragment) => staged.append(fragment), chunkBytesMax);
      if (!hasEnded) return await this.#appendStream(content, staged);
      // The chunk goes on starving, so that it can be spilled if the appends ahead of it need its pages.
      return await lifetime.within(this.#context.largeAppends, async () => {
        const bytes = Buffer.allocUnsafeSlow(staged.size);
        await staged.moveTo(bytes);
        return this.#appendInMemory(bytes);
      });
    } finally {
      staged.close();
    }
  }

  async #appendInMemory(bytes: Uint8Array): Promise<PutResult> {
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
      this.#hasLostRace = true;
      await backOffAfterConflict(this.#context, lifetime, round);
      base = await this.#readBase();
    }
  }

  #renewRequestId(): void {
    this.#requestId = this.#context.random.bytes(16);
    this.#uploadId = this.#requestId;
    this.#nextChunkIndex = 0;
  }

  async #appendBytes(base: AppendBase, bytes: Uint8Array): Promise<PutResult> {
    const { name } = this.#scope;
    if (base.current && bytes.length === 0) {
      const { file, acknowledged, replicas, durability } = base.current;
      return { file, acknowledged, replicas, durability };
    }
    const key = await this.#keyFor(base);
    if (key) return this.#appendEncrypted(base, key, { size: bytes.length, writeTo: (sink) => sink(bytes) });
    const { inline } = base;
    if (inline && inline.length + bytes.length <= inlineBytesMax) {
      const body = { kind: "inline", bytes: Buffer.concat([inline, bytes]) } as const;
      return this.#context.calls.put(name, { body, ...this.#putOptions(base) });
    }
    const owner = await this.#owner();
    const hash = await base.hash();
    hash.update(bytes);
    const extents = await base.extents();
    const tail = mergeableTail(extents, bytes.length);
    const rewrittenBytes = inline?.length ?? tail.bytes;
    const upload = this.#newUpload(owner, undefined);
    const source = async (sink: ByteSink): Promise<void> => {
      const range = { offset: base.size - tail.bytes, length: tail.bytes };
      await (inline ? sink(inline) : readChunks(this.#context, { ...this.#scope, owner, extents, range }, sink));
      await sink(bytes);
    };
    const extent = await upload.write(source, { first: this.#nextChunkIndex, size: rewrittenBytes + bytes.length });
    assert(extent !== undefined, "a non-empty append produced no extent");
    this.#nextChunkIndex += extent.checksums.length;
    return this.#commit(upload, base, { extents: [...tail.kept, extent], size: base.size + bytes.length, hash });
  }

  /** Appends more than a chunk: stores it while reading, then retries the vote as needed. */
  async #appendStream(content: Content, head?: StagedChunk): Promise<PutResult> {
    const owner = await this.#owner();
    const firstBase = await this.#readBase();
    const firstKey = await this.#keyFor(firstBase);
    if (firstKey) return this.#appendEncryptedStream(firstBase, firstKey, { content, head });
    const firstHash = await firstBase.hash();
    let upload = this.#newUpload(owner, this.#progress);
    const hashes: ByteSink[] = [(chunk) => firstHash.update(chunk)];
    const stored = await upload.write((sink) => content.writeTo(sink), { first: 0, hashes, head });
    assert(stored !== undefined, "an append of more than a chunk produced no extent");
    let extent = stored;
    const size = (this.#progress.totalBytes = extentBytes(extent));
    const readAgain = (sink: ByteSink): Promise<void> =>
      readChunks(this.#context, { ...this.#scope, owner, extents: [extent], range: { offset: 0, length: size } }, sink);
    return this.#retryOnConflict(async (base) => {
      if (base.key) {
        if (extent.upload === this.#uploadId)
          this.#nextChunkIndex = Math.max(this.#nextChunkIndex, extent.first + extent.checksums.length);
        return this.#appendEncrypted(base, base.key, { size, writeTo: readAgain });
      }
      // The request id has been renewed since the content was stored, so copy the content to the new upload.
      if (upload.options.upload !== this.#uploadId) {
        upload = this.#newUpload(owner, undefined);
        const copy = await upload.write(readAgain, { first: this.#nextChunkIndex, size });
        assert(copy !== undefined, "copying the appended content produced no extent");
        extent = copy;
      }
      const hash = base === firstBase ? firstHash : await base.hash();
      if (base !== firstBase) await readAgain((fragment) => hash.update(fragment));
      const extents = [...(await this.#baseExtents(upload, base)), extent];
      return this.#commit(upload, base, { extents, size: base.size + size, hash });
    }, firstBase);
  }

  /** An encrypted file keeps its key. Any other gets one if its bucket asks for that. */
  async #keyFor(base: AppendBase): Promise<FileKey | undefined> {
    return base.key ?? this.#context.dataKeys.create(this.#scope.name, this.#scope);
  }

  async #appendEncrypted(base: AppendBase, key: FileKey, addition: Addition): Promise<PutResult> {
    return (await this.#storeEncrypted(base, key, addition)).vote();
  }

  /** Ciphertext fits only one base, so each further attempt reads the first one's back, and encrypts it again. */
  async #appendEncryptedStream(
    firstBase: AppendBase,
    firstKey: FileKey,
    { content, head }: { readonly content: Content; readonly head: StagedChunk | undefined },
  ): Promise<PutResult> {
    const writeTo = async (sink: ByteSink): Promise<void> => {
      const pass: ByteSink = (fragment) => {
        this.#progress.add(fragment.length);
        return sink(fragment);
      };
      if (head) {
        await this.#scope.lifetime.within(this.#context.largeAppends, async () => {
          const bytes = Buffer.allocUnsafeSlow(head.size);
          await head.moveTo(bytes);
          await pass(bytes);
        });
      }
      await content.writeTo(pass);
    };
    const { addition, vote } = await this.#storeEncrypted(firstBase, firstKey, { size: undefined, writeTo });
    this.#progress.totalBytes = addition.size;
    return this.#retryOnConflict(
      async (base) =>
        base === firstBase ? vote() : this.#appendEncrypted(base, (await this.#keyFor(base)) ?? firstKey, addition),
      firstBase,
    );
  }

  async #storeEncrypted(base: AppendBase, key: FileKey, added: Addition) {
    const { calls, dataKeys, random } = this.#context;
    const { name } = this.#scope;
    const hadUpload = this.#uploads.has(this.#uploadId);
    const upload = this.#newUpload(await this.#owner(), undefined);
    const { stored, parts, addition, chunks } = await storeEncrypted(
      this.#context,
      { base, addition: added, dataKey: key.dataKey },
      { upload, first: this.#nextChunkIndex },
    );
    this.#nextChunkIndex += chunks;
    if (chunks === 0 && !hadUpload) this.#uploads.delete(this.#uploadId);
    const vote = async (): Promise<PutResult> => {
      const plain = this.#putOptions(base);
      const renewed = await dataKeys.renew(name, key, this.#scope);
      // The put that began the file may still be repeated.
      const mark = base.current && storedMarkOf(base.current.file);
      const attributes = attributesOf(encryptedAttributes(Object.fromEntries(plain.attributes), renewed, parts, mark));
      const options = { ...plain, attributes };
      if (stored instanceof Uint8Array) return calls.put(name, { body: { kind: "inline", bytes: stored }, ...options });
      // A hash cannot be taken back to before the merged parts. Each segment has its tag instead.
      const content = { extents: stored, size: extentsBytes(stored), etag: randomEtag(random) };
      return commit(this.#context, upload, { ...content, hashState: new Uint8Array(0), ...options });
    };
    return { addition, vote };
  }

  /** The extents that precede the appended content. */
  async #baseExtents(upload: Upload, base: AppendBase): Promise<readonly Extent[]> {
    const { inline } = base;
    if (!inline) return base.extents();
    // Each attempt takes a new index: its base may have other content, and chunks cannot be overwritten.
    const first = prefixIndex + this.#nextChunkIndex;
    this.#nextChunkIndex += 1;
    return inline.length === 0 ? [] : [await upload.writeBytes(inline, first)];
  }

  /** The bucket id and path of the file, to which its chunks belong. */
  #owner(): Promise<ChunkOwner> {
    return ownerOf(this.#context, this.#scope.name, this.#scope.lifetime);
  }

  /** @param progress undefined if the upload includes old content, or is a resend */
  #newUpload(owner: ChunkOwner, progress: Progress | undefined): Upload {
    const upload = new Upload(this.#context, {
      ...this.#scope,
      owner,
      upload: this.#uploadId,
      progress,
      shortLease: true,
    });
    this.#uploads.set(this.#uploadId, upload);
    return upload;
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
    const { name: keepTagsOf, timeoutMs, signal } = this.#scope;
    const requestId = this.#requestId;
    const mutation = { requestId, keepTagsOf, mayHaveRun: false, mayBeRepeated: true, seenVersion: 0, condition };
    const hasUnusedChunks = (this.#hasLostRace && this.#uploads.has(this.#uploadId)) || undefined;
    return { mutation, attributes, hasUnusedChunks, timeoutMs, signal };
  }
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
