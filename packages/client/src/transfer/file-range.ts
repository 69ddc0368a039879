import { invalidArgument } from "@quorumfs/core";
import type { FileInfo } from "../model/file.js";

export interface FileRange {
  readonly offset: number;
  readonly length: number;
}

/**
 * Clamps the requested range to the file.
 * @throws QuorumError `invalid_argument` if it starts past the end
 */
export function rangeOf(
  file: FileInfo,
  requested: { readonly offset?: number | undefined; readonly length?: number | undefined },
): FileRange {
  const { offset = 0, length = file.size } = requested;
  checkNumber("offset", offset);
  checkNumber("length", length);
  if (offset > file.size)
    throw invalidArgument(`offset ${offset} is past the end of ${file.name} (${file.size} bytes)`);
  return { offset, length: Math.min(length, file.size - offset) };
}

function checkNumber(name: string, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0)
    throw invalidArgument(`${name} must be a whole number of bytes, got ${value}`);
}
