/** Validates parts from callers, who may have stored or altered them in the meantime. */
import { fileBytesMax, invalidArgument, type QuorumError } from "@quorumfs/core";
import type { UploadedPart } from "../model/uploaded-part.js";

export const partNumberMax = 10_000;
export const partBytesMax = 5 * 1024 ** 3;

/** @throws QuorumError `invalid_argument` */
export function checkPartNumber(number: number): void {
  if (Number.isInteger(number) && number >= 1 && number <= partNumberMax) return;
  throw invalidArgument(`a part number must be a whole number from 1 to ${partNumberMax}, got ${number}`);
}

/** @throws QuorumError `invalid_argument` */
export function checkParts(name: string, parts: readonly UploadedPart[]): readonly UploadedPart[] {
  if (parts.length === 0 || parts.length > partNumberMax) {
    throw invalidArgument(`an upload must have 1 to ${partNumberMax} parts, got ${parts.length}`);
  }
  const seen = new Set<number>();
  let total = 0;
  for (const { number, size, etag, chunks, proof = "" } of parts) {
    checkPartNumber(number);
    if (seen.has(number)) throw invalidArgument(`part ${number} was given twice`);
    seen.add(number);
    const isValidSize = Number.isSafeInteger(size) && size >= 0 && size <= partBytesMax;
    if (!isValidSize || typeof chunks !== "string" || typeof proof !== "string" || !/^[0-9a-f]{64}$/.test(etag))
      throw alteredPartError(number);
    total += size;
  }
  if (total <= fileBytesMax) return parts;
  throw invalidArgument(`${name} would be ${total} bytes; the limit is ${fileBytesMax} bytes (5 TiB)`);
}

export function alteredPartError(number: number): QuorumError {
  return invalidArgument(`part ${number} differs from the description that was returned when it was stored`);
}

export function partTooLargeError(number: number): QuorumError {
  return invalidArgument(`part ${number} is larger than ${partBytesMax} bytes (5 GiB)`);
}
