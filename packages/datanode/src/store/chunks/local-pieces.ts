import type { ChunkDamage } from "./chunk-damage.js";
import type { ChunkIndex } from "./chunk-index.js";
import { type ChunkKey, chunkKeyBytes, chunkKeyOf, uploadPartOf } from "./chunk-key.js";
import { openChunkRow } from "./chunk-rows.js";
import { type ChunkContent, type LocalPiece, wholeContentOf } from "./chunk.js";
import type { IndexChange } from "./index-change.js";
import { prefixRange } from "./row-range.js";

export interface LocalPiecesOptions {
  readonly index: ChunkIndex;
  readonly damage: ChunkDamage;
  /** Deletes the pieces that `select` returns. `select` is called within a change of the index. */
  readonly drop: (select: () => readonly ChunkKey[]) => Promise<void>;
}

/** The chunk store's interface for the reconciler: the copy and shards that this node holds of each chunk. */
export class LocalPieces {
  readonly #options: LocalPiecesOptions;

  constructor(options: LocalPiecesOptions) {
    this.#options = options;
  }

  usage(): { readonly shards: number; readonly shardBytes: number } {
    const { shards, shardBytes } = this.#options.index.totals;
    return { shards, shardBytes };
  }

  /**
   * The pieces of each chunk. The lookup is queued like a change to the index, so it reports nothing that is not
   * durable yet, and nothing that an earlier {@link drop} has decided to delete.
   *
   * @param revision returns the revision of this node's view; called at the moment of the lookup
   */
  find(
    chunks: readonly ChunkKey[],
    revision: () => number,
  ): Promise<{ readonly pieces: readonly (readonly LocalPiece[])[]; readonly revision: number }> {
    return this.#options.index.change((change) => ({
      pieces: chunks.map((chunk) => this.#piecesOf(change, chunk)),
      revision: revision(),
    }));
  }

  /** Undefined if the piece is not here, or is known to be damaged. Retired pieces can still be read. */
  readable(key: ChunkKey): ChunkContent | undefined {
    const { index, damage } = this.#options;
    const keyBytes = chunkKeyBytes(key);
    const row = index.chunk(keyBytes);
    return row === "damaged" || damage.has(keyBytes) ? undefined : row;
  }

  /** The size and checksum of the whole chunk by a piece's row, even if its file is damaged. */
  recorded(key: ChunkKey): ChunkContent | undefined {
    const row = this.#options.index.chunk(chunkKeyBytes(key));
    return typeof row === "object" ? wholeContentOf(row) : undefined;
  }

  /** Deletes pieces durably, unless `isAllowed` has become false by the time of the commit. */
  drop(keys: readonly ChunkKey[], isAllowed: () => boolean): Promise<void> {
    return this.#options.drop(() => (isAllowed() ? keys : []));
  }

  #piecesOf(change: IndexChange, chunk: ChunkKey): readonly LocalPiece[] {
    const { index, damage } = this.#options;
    const chunkKey = chunkKeyBytes(chunk);
    const keptAtMs = change.keptAtMs(uploadPartOf(chunkKey));
    return change.rows(index.tables.chunks, prefixRange(chunkKey), Infinity).flatMap(({ key: keyBytes, value }) => {
      const key = chunkKeyOf(keyBytes);
      const row = openChunkRow(keyBytes, value);
      const isKept = keptAtMs !== undefined && (row?.retiredAtMs ?? 0) === 0;
      return key ? [{ key, content: damage.has(keyBytes) ? undefined : row, isKept, keptAtMs: keptAtMs ?? 0 }] : [];
    });
  }
}
