import { attributesAfter, corrupt, type Extent, isContentHash, QuorumError, chunkBytesMax } from "@quorumfs/core";
import type { Condition } from "@quorumfs/proto";
import type { IHasher } from "hash-wasm";
import { attributesOf } from "../../files/mutation-request.js";
import { locateChunks, readChunks } from "../read/download.js";
import type { TransferContext, TransferScope } from "../context.js";
import { findWithKey, type OpenedFile } from "../read/decryption.js";

/** The file to append to, and the append's timeout. */
export interface AppendScope extends TransferScope {
  readonly name: string;
  readonly signal?: AbortSignal | undefined;
}

const noBytes = new Uint8Array(0);

/** The version that an append extends; the file may not exist yet. */
export class AppendBase {
  readonly #context: TransferContext;
  readonly #scope: AppendScope;
  readonly current: OpenedFile | undefined;

  private constructor(context: TransferContext, scope: AppendScope, current: OpenedFile | undefined) {
    this.#context = context;
    this.#scope = scope;
    this.current = current;
  }

  /** Reads the current version. */
  static async read(context: TransferContext, scope: AppendScope): Promise<AppendBase> {
    const { name, timeoutMs, signal } = scope;
    await context.calls.snapshotNames.requireWritable(name);
    try {
      const current = await findWithKey(context, name, signal ? { timeoutMs, signal } : { timeoutMs });
      if (current.kind === "manifest") {
        // Another writer may replace this version before its last chunks have been read.
        const { extents, pages } = current.manifest;
        context.openReads.add({ extents: pages ? [pages] : extents, lifetime: scope.lifetime });
      }
      return new AppendBase(context, scope, current);
    } catch (thrown) {
      // The bucket may be missing instead; the vote will report that.
      if (thrown instanceof QuorumError && thrown.code === "not_found")
        return new AppendBase(context, scope, undefined);
      throw thrown;
    }
  }

  /** Undefined unless the file is encrypted. */
  get key(): OpenedFile["key"] {
    return this.current?.key;
  }

  get size(): number {
    return this.current?.file.size ?? 0;
  }

  /** The inline content; undefined if the file is stored in chunks. */
  get inline(): Uint8Array | undefined {
    return this.current?.kind === "manifest" ? undefined : (this.current?.bytes ?? noBytes);
  }

  /** The condition that no other writer has changed the file since. */
  get condition(): Condition {
    if (!this.current) return { test: { $case: "ifAbsent", value: true } };
    return { test: { $case: "ifVersion", value: this.current.file.version } };
  }

  get attributes(): Map<string, string> {
    return attributesOf(this.current && attributesAfter("append", this.current.file.attributes));
  }

  async extents(): Promise<readonly Extent[]> {
    if (this.current?.kind !== "manifest") return [];
    return (await locateChunks(this.#context, this.current, this.#scope)).extents;
  }

  /**
   * The hash state at the end of the file. Reads the file if none was saved.
   * @throws QuorumError `corrupt`
   */
  async hash(): Promise<SavedSha256> {
    if (this.current?.kind !== "manifest") {
      const hash = await SavedSha256.start();
      hash.update(this.inline ?? noBytes);
      return hash;
    }
    const { file, manifest } = this.current;
    const resumedHash = await SavedSha256.resume(manifest.hashState, file.etag);
    if (resumedHash) return resumedHash;
    const hash = await SavedSha256.start();
    const chunks = await locateChunks(this.#context, this.current, this.#scope);
    const range = { offset: 0, length: file.size };
    await readChunks(this.#context, { ...this.#scope, ...chunks, range }, (fragment) => hash.update(fragment));
    // The etag of a file uploaded in several parts is not its SHA-256, so there is nothing to compare with.
    if (!isContentHash(file.etag) || hash.digest().toHex() === file.etag) return hash;
    throw corrupt(`the content of ${file.name} does not match its SHA-256; nothing was appended`);
  }
}

/** The extents that an append keeps, and how many trailing bytes it rewrites together with the new content. */
export interface Tail {
  readonly kept: readonly Extent[];
  readonly bytes: number;
}

// A rewrite produces at most two chunks.
const rewrittenBytesMax = 2 * chunkBytesMax;

/**
 * A short chunk at the end of a file is merged with the appended bytes if it is no larger than all that follows it.
 * Appends of one size thus combine as in a binary counter: few short chunks remain however small the appends are, and a
 * byte is rewritten only when its chunk doubles.
 */
export function mergeableTail(extents: readonly Extent[], addedBytes: number): Tail {
  const kept = [...extents];
  let bytes = 0;
  for (let last = kept.at(-1); last; last = kept.at(-1)) {
    const { lastBytes } = last;
    const isShort = lastBytes < chunkBytesMax && lastBytes <= addedBytes + bytes;
    if (!isShort || addedBytes + bytes + lastBytes > rewrittenBytesMax) break;
    kept.pop();
    const shorter = withoutLastChunk(last);
    if (shorter) kept.push(shorter);
    bytes += lastBytes;
  }
  return { kept, bytes };
}

function withoutLastChunk(extent: Extent): Extent | undefined {
  const checksums = extent.checksums.slice(0, -1);
  return checksums.length === 0 ? undefined : { ...extent, lastBytes: extent.chunkBytes, checksums };
}

let createHasher: (() => Promise<IHasher>) | undefined;

/**
 * A SHA-256 whose state can be saved and restored, unlike Node's, so that an append can continue the file's hash. It is
 * slower than Node's, which is why nothing else uses it.
 */
export class SavedSha256 {
  readonly #hasher: IHasher;

  private constructor(hasher: IHasher) {
    this.#hasher = hasher;
  }

  /** Starts an empty hash. */
  static async start(): Promise<SavedSha256> {
    // Loaded on the first append, so that other programs do not pay for it.
    createHasher ??= (await import("hash-wasm")).createSHA256;
    return new SavedSha256((await createHasher()).init());
  }

  /**
   * Restores a saved state.
   *
   * @param etag the hexadecimal SHA-256 of the bytes hashed so far
   * @returns undefined if the state does not match `etag`, or is from another release of the library
   */
  static async resume(state: Uint8Array, etag: string): Promise<SavedSha256 | undefined> {
    if (state.length === 0) return undefined;
    const hash = await SavedSha256.start();
    try {
      hash.#hasher.load(state);
    } catch {
      return undefined;
    }
    return hash.digest().toHex() === etag ? hash : undefined;
  }

  update(bytes: Uint8Array): void {
    this.#hasher.update(bytes);
  }

  save(): Uint8Array {
    return this.#hasher.save();
  }

  /** The digest so far; hashing can continue afterwards. */
  digest(): Uint8Array {
    const state = this.#hasher.save();
    const digest = this.#hasher.digest("binary");
    this.#hasher.load(state);
    return digest;
  }
}
