/**
 * The chunks of which this node should hold a piece, and may not (PROTOCOL.md, "Keeping chunks in place"). Part of the
 * storage format:
 *
 *     chunk-owed      chunk → f64 owed since (wall ms)
 *     chunk-unfound   the same, for chunks that no running node could deliver
 *
 * A row is added in the commit of the KEEP that names the chunk, and removed in the commit that stores it. It needs no
 * checksum, since it only makes this node read the file.
 */
import type { Buffer } from "node:buffer";
import { noop } from "@quorumfs/core";
import type { ChunkIndex } from "../chunk-index.js";
import { type ChunkKey, chunkKeyBytes, chunkKeyOf } from "../chunk-key.js";
import { pagesOf } from "../row-range.js";
import { isValidOwner, sinceOf } from "./debt-row.js";

export type DebtKind = "owed" | "unfound";

export interface ChunkDebt {
  readonly chunk: ChunkKey;
  readonly sinceMs: number;
}

export class OwedChunks {
  readonly #index: ChunkIndex;
  #listener: () => void = noop;

  constructor(index: ChunkIndex) {
    this.#index = index;
  }

  count(kind: DebtKind): number {
    return this.#index.tables[kind].count();
  }

  /** Called after chunks have become owed. At most one listener. */
  onOwed(listener: () => void): void {
    this.#listener = listener;
  }

  /** Notifies the {@link onOwed} listener. Only the chunk store calls this. */
  notifyOwed(): void {
    this.#listener();
  }

  /** Owes chunks that another node keeps, also if they were not found before. Resolves when that is durable. */
  async owe(chunks: readonly ChunkKey[]): Promise<void> {
    if (chunks.length === 0) return;
    await this.#file(chunks, "owed");
    this.#listener();
  }

  markUnfound(chunks: readonly ChunkKey[]): Promise<void> {
    return this.#file(chunks, "unfound");
  }

  forgive(chunks: readonly ChunkKey[]): Promise<void> {
    return this.#forgive(chunks.map(chunkKeyBytes));
  }

  /** In key order, so that the chunks of a file are together. Each page is read when it is asked for. */
  async *pages(kind: DebtKind, chunksMax: number): AsyncGenerator<readonly ChunkDebt[]> {
    for (const page of pagesOf(this.#index.tables[kind], chunksMax)) {
      const debts: ChunkDebt[] = [];
      const invalidKeys: Buffer[] = [];
      for (const { key, value } of page) {
        const chunk = chunkKeyOf(key);
        if (chunk && isValidOwner(chunk.owner) && chunkKeyBytes(chunk).equals(key))
          debts.push({ chunk, sinceMs: sinceOf(value) });
        else invalidKeys.push(key);
      }
      await this.#forgive(invalidKeys);
      yield debts;
    }
  }

  #file(chunks: readonly ChunkKey[], kind: DebtKind): Promise<void> {
    return this.#index.change((change) => {
      for (const chunk of chunks) change.fileDebt(chunkKeyBytes(chunk), kind);
    });
  }

  #forgive(keys: readonly Buffer[]): Promise<void> {
    return this.#index.change((change) => {
      for (const key of keys) change.forgive(key);
    });
  }
}
