import type { Buffer } from "node:buffer";
import { blockBytes, bulkPieceBytesMax, invalidArgument, QuorumError } from "@quorumfs/core";
import type { ChunkDamage } from "../chunk-damage.js";
import type { ChunkIndex } from "../chunk-index.js";
import { type ChunkKey, chunkKeyBytes, uploadPartOf } from "../chunk-key.js";
import type { ChunkFileReader, ReadMode } from "./chunk-file-reader.js";
import type { ChunkRow } from "../chunk-rows.js";
import type { StoredPiece } from "../chunk.js";
import { ReadHistory } from "./read-history.js";

export interface ChunkReaderOptions {
  readonly index: ChunkIndex;
  readonly reader: ChunkFileReader;
  readonly damage: ChunkDamage;
  /** Called when a retired upload is read, to postpone its deletion. */
  readonly onUse: (uploadKey: Buffer) => void;
  /** Takes the chunk out of the quarantine. @returns whether it was there */
  readonly adopt: (key: ChunkKey) => Promise<boolean>;
}

/** Reads and verifies chunks by their keys, and reports the damage that it finds. */
export class ChunkReader {
  readonly #options: ChunkReaderOptions;
  readonly #history = new ReadHistory();

  constructor(options: ChunkReaderOptions) {
    this.#options = options;
  }

  /** See `ChunkStore.read`. */
  async *read(
    key: ChunkKey,
    range: { readonly offset: number; readonly length: number },
    pieceBytes: number,
  ): AsyncGenerator<StoredPiece, void, undefined> {
    const keyBytes = chunkKeyBytes(key);
    if (!this.#options.index.chunk(keyBytes)) await this.#options.adopt(key);
    const chunk = { key, keyBytes, row: this.#rowOf(key, keyBytes) };
    const { size, place } = chunk.row;
    if (range.offset >= size) {
      const message = `the chunk has ${size} bytes, so it has none at offset ${range.offset}`;
      throw invalidArgument(message);
    }
    const end = range.length === 0 ? size : Math.min(size, range.offset + range.length);
    let start = range.offset - (range.offset % blockBytes);
    // Use the page cache at the start of a file and after a seek: the reader is waiting, and may not want the rest.
    const isStreaming = key.index > 0 && start === 0 && end >= bulkPieceBytesMax;
    const mode = { pieceBytes, bypassCache: isStreaming && this.#history.isFirstRead(place) };
    let nextPiece: Promise<StoredPiece> | undefined = this.#readPiece(chunk, { start, end, mode });
    try {
      while (nextPiece) {
        const piece: StoredPiece = await nextPiece;
        start += piece.data.length;
        nextPiece = start < end ? this.#readPiece(chunk, { start, end, mode }) : undefined;
        // Avoid an unhandled rejection if the read fails before it is awaited.
        nextPiece?.catch(() => undefined);
        yield piece;
      }
    } finally {
      nextPiece?.then((unreadPiece) => unreadPiece.release?.()).catch(() => undefined);
    }
  }

  /** See `ChunkStore.verify`. */
  async verify(key: ChunkKey): Promise<"intact" | "damaged" | "gone"> {
    const { index, damage, adopt } = this.#options;
    const keyBytes = chunkKeyBytes(key);
    for (;;) {
      const row = index.chunk(keyBytes);
      if (row === undefined) return "gone";
      if (row !== "damaged" && (await this.#isIntact({ keyBytes, row }))) {
        damage.forget(keyBytes);
        return "intact";
      }
      const currentRow = index.chunk(keyBytes);
      if (currentRow === undefined) return "gone";
      if (!isReplaced(row, currentRow)) {
        damage.report(key, keyBytes);
        return (await adopt(key)) ? "intact" : "damaged";
      }
    }
  }

  /**
   * If a reader has reported damage, also checks through the page cache: the damage may exist only there, and only a
   * new file clears it.
   */
  async #isIntact(chunk: { readonly keyBytes: Buffer; readonly row: ChunkRow }): Promise<boolean> {
    const { reader, damage } = this.#options;
    if (!(await reader.isIntact(chunk))) return false;
    return !damage.has(chunk.keyBytes) || (await reader.isIntact(chunk, { bypassCache: false }));
  }

  /** @throws QuorumError `not_found`, `corrupt` */
  #rowOf(key: ChunkKey, keyBytes: Buffer): ChunkRow {
    const { index, damage, onUse } = this.#options;
    const row = index.chunk(keyBytes);
    if (row === undefined)
      throw new QuorumError({ code: "not_found", message: "this DataNode does not have the chunk" });
    if (row === "damaged") throw damage.report(key, keyBytes);
    if (row.retiredAtMs > 0) onUse(uploadPartOf(keyBytes));
    return row;
  }

  /** Updates `chunk.row` if a repair has replaced the file. */
  async #readPiece(
    chunk: { readonly key: ChunkKey; readonly keyBytes: Buffer; row: ChunkRow },
    { start, end, mode }: { readonly start: number; readonly end: number; readonly mode: ReadMode },
  ): Promise<StoredPiece> {
    const { reader, damage } = this.#options;
    const { key, keyBytes } = chunk;
    for (;;) {
      const { row } = chunk;
      const piece = await reader.piece({ keyBytes, row }, start, end, mode);
      if (piece) return piece;
      chunk.row = this.#rowOf(key, keyBytes);
      if (!isReplaced(row, chunk.row)) throw damage.report(key, keyBytes);
    }
  }
}

/** Whether a repair replaced the chunk during the read. Retries are finite, since repairs are verified first. */
function isReplaced(row: ChunkRow | "damaged", currentRow: ChunkRow | "damaged"): boolean {
  return currentRow !== "damaged" && (row === "damaged" || row.place !== currentRow.place);
}
