/**
 * Entries are stored by id, so only a listing of a file's history tells which version has an alias. This remembers what
 * such listings have shown. A hint proves nothing: its user reads the entry, and compares the alias.
 *
 * A stored index would take a further vote for each version, and would lack those that are imported already.
 */
import { crc32 } from "node:zlib";
import { GenerationCache } from "@quorumfs/core";
import type { FileRequest } from "../../vote/coordinator/operations.js";

/** About 10 MiB. */
const hintsMax = 100_000;

type File = Pick<FileRequest, "bucket" | "path">;

export interface AliasHint {
  readonly id: number;
  /** The id of the head at the time of the listing. Only versions from there on can have taken the alias over. */
  readonly headId: number;
}

export class AliasHints {
  readonly #hints = new GenerationCache<number, AliasHint>({ entriesMax: hintsMax });

  get(file: File, alias: string): AliasHint | undefined {
    return this.#hints.get(keyOf(file, alias));
  }

  set(file: File, alias: string, hint: AliasHint): void {
    this.#hints.set(keyOf(file, alias), hint);
  }
}

/** Small, however long the path is. A collision costs a listing. */
function keyOf({ bucket, path }: File, alias: string): number {
  return crc32(`${bucket.id} ${alias} ${path}`) | 0;
}
