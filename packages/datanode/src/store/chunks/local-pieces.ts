import { type BucketId, noop } from "@quorumfs/core";
import { type ChunkContent, type LocalPiece, wholeContentOf } from "./chunk.js";
import type { ChunkDamage } from "./chunk-damage.js";
import type { ChunkIndex } from "./chunk-index.js";
import { bucketKeyBytes, type ChunkKey, chunkKeyBytes, chunkKeyOf, uploadPartOf } from "./chunk-key.js";
import { openChunkRow } from "./chunk-rows.js";
import type { IndexChange } from "./index-change.js";
import { prefixRange, wholeTable } from "./row-range.js";

export interface LocalPiecesOptions {
  readonly index: ChunkIndex;
  readonly damage: ChunkDamage;
  /** Whether the bucket may have shards. */
  readonly hasStore: (bucket: BucketId) => boolean;
  /** Deletes the pieces that `select` returns. `select` is called within a change of the index. */
  readonly drop: (select: () => readonly ChunkKey[]) => Promise<void>;
}

/** The chunk store's interface for erasure coding: the copy and shards that this node holds of each chunk. */
export class LocalPieces {
  readonly #options: LocalPiecesOptions;
  #listener: (chunk: ChunkKey) => void = noop;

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

  /** Deletes pieces durably, unless `isAllowed` has become false by the time of the commit. */
  drop(keys: readonly ChunkKey[], isAllowed: () => boolean): Promise<void> {
    return this.#options.drop(() => (isAllowed() ? keys : []));
  }

  /** Yields each chunk of the bucket that has a piece here, once per chunk. */
  async *chunksOf(bucket: BucketId): AsyncGenerator<ChunkKey, void, undefined> {
    const { index } = this.#options;
    let last: Buffer | undefined;
    for await (const { key } of index.scan(index.tables.chunks, prefixRange(bucketKeyBytes(bucket)))) {
      const piece = chunkKeyOf(key);
      if (!piece || last?.equals(key.subarray(0, last.length))) continue;
      const chunk = { ...piece, shard: undefined };
      last = chunkKeyBytes(chunk);
      yield chunk;
    }
  }

  /** Yields each chunk that has a shard here, in an upload that no known version references, once per chunk. */
  async *openShards(): AsyncGenerator<{ readonly chunk: ChunkKey; readonly content: ChunkContent }, void, undefined> {
    const { index } = this.#options;
    if (index.totals.shards === 0) return;
    for await (const lease of index.scan(index.tables.leases, wholeTable)) {
      let lastIndex: number | undefined;
      for await (const { key, value } of index.scan(index.tables.chunks, prefixRange(lease.key))) {
        const [piece, row] = [chunkKeyOf(key), openChunkRow(key, value)];
        if (!piece || !row?.whole || row.retiredAtMs > 0 || piece.index === lastIndex) continue;
        lastIndex = piece.index;
        yield { chunk: { ...piece, shard: undefined }, content: wholeContentOf(row) };
      }
    }
  }

  /**
   * Reports a chunk in an erasure-coded bucket when one of its pieces is stored, referenced or retired. At most one
   * listener.
   */
  onChange(listener: (chunk: ChunkKey) => void): void {
    this.#listener = listener;
  }

  /** Notifies the {@link onChange} listener. Only the chunk store calls this. */
  notifyChanged({ owner, upload, index }: ChunkKey): void {
    if (this.#options.hasStore(owner.bucket)) this.#listener({ owner, upload, index });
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
