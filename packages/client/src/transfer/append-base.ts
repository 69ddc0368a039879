import type { Extent } from "@quorumfs/core";
import { isContentHash, QuorumError } from "@quorumfs/core";
import type { Condition } from "@quorumfs/proto";
import type { FoundFile } from "../files/file-calls.js";
import { attributesOf } from "../files/mutation-request.js";
import { toHex } from "../model/hex.js";
import { Download } from "./download.js";
import { extentsOf } from "./file-extents.js";
import type { Lifetime } from "./lifetime.js";
import { SavedSha256 } from "./saved-sha256.js";
import type { ChunkOwner } from "./chunk-owner.js";
import type { TransferContext } from "./transfer-context.js";
import type { NextPiece, IncrementalHash } from "./upload-content.js";

/** The file to append to, and the append's timeout. */
export interface AppendScope {
  readonly name: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly lifetime: Lifetime;
}

const noBytes = new Uint8Array(0);

/** The version that an append extends; the file may not exist yet. */
export class AppendBase {
  readonly #context: TransferContext;
  readonly #scope: AppendScope;
  readonly current: FoundFile | undefined;

  private constructor(context: TransferContext, scope: AppendScope, current: FoundFile | undefined) {
    this.#context = context;
    this.#scope = scope;
    this.current = current;
  }

  /** Reads the current version. */
  static async read(context: TransferContext, scope: AppendScope): Promise<AppendBase> {
    const { name, timeoutMs, signal } = scope;
    try {
      const current = await context.calls.get(name, signal ? { timeoutMs, signal } : { timeoutMs });
      return new AppendBase(context, scope, current);
    } catch (thrown) {
      // The bucket may be missing instead; the vote will report that.
      if (thrown instanceof QuorumError && thrown.code === "not_found")
        return new AppendBase(context, scope, undefined);
      throw thrown;
    }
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
    return attributesOf(this.current?.file.attributes);
  }

  async extents(owner: ChunkOwner): Promise<readonly Extent[]> {
    if (this.current?.kind !== "manifest") return [];
    const { name } = this.#scope;
    const { manifest } = this.current;
    return extentsOf(this.#context, { name, owner, size: this.size, manifest }, this.#scope);
  }

  /**
   * The hash state at the end of the file. Reads the file if none was saved.
   * @throws QuorumError `corrupt`
   */
  async hash(owner: ChunkOwner): Promise<SavedSha256> {
    if (this.current?.kind !== "manifest") {
      const hash = await SavedSha256.start();
      hash.update(this.inline ?? noBytes);
      return hash;
    }
    const { file, manifest } = this.current;
    const resumedHash = await SavedSha256.resume(manifest.hashState, file.etag);
    if (resumedHash) return resumedHash;
    const hash = await SavedSha256.start();
    const source = { extents: await this.extents(owner), offset: 0, length: file.size, owner };
    await readChunks(this.#context, this.#scope, source, (next) => hashAll(next, hash));
    // The etag of a file uploaded in several parts is not its SHA-256, so there is nothing to compare with.
    if (!isContentHash(file.etag) || toHex(hash.digest()) === file.etag) return hash;
    const message = `the content of ${file.name} does not match its SHA-256; nothing was appended`;
    throw new QuorumError({ code: "corrupt", message });
  }
}

/** Opens a download of a range, passes it to `action`, and closes it afterwards. */
export function readChunks<Result>(
  context: TransferContext,
  scope: AppendScope,
  source: {
    readonly extents: readonly Extent[];
    readonly offset: number;
    readonly length: number;
    readonly owner: ChunkOwner;
  },
  action: (next: NextPiece) => Promise<Result>,
): Promise<Result> {
  const { extents, offset, length, owner } = source;
  const { name, timeoutMs } = scope;
  if (length === 0) return action(async () => undefined);
  return scope.lifetime.withChild((lifetime) => {
    const range = { offset, length };
    const download = new Download(context, { name, owner, extents, range, timeoutMs, lifetime });
    return action(() => download.next());
  });
}

export async function hashAll(next: NextPiece, hash: IncrementalHash): Promise<void> {
  for (let piece = await next(); piece; piece = await next()) hash.update(piece);
}
