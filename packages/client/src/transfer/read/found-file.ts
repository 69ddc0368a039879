/** The result of a read remembers the record that it has found, so that a copy can use the same version's chunks. */
import type { FoundFile } from "../../files/file-calls.js";
import type { ReadResult } from "../../model/file.js";

const found = Symbol("found");

export function withFound(result: ReadResult, file: FoundFile): ReadResult {
  return Object.defineProperty(result, found, { value: file });
}

/** @returns undefined if the read decrypts, since its bytes are then not those of the chunks */
export function foundBy(result: ReadResult & { readonly [found]?: FoundFile }): FoundFile | undefined {
  return result[found];
}
