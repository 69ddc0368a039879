/**
 * The name of a chunk's file, in hexadecimal. Part of the storage format.
 *
 *     12 bytes   of the SHA-256 of the chunk's key: finds a file that has no row, without opening any
 *      6 bytes   of the id of the store that wrote it
 *      6 bytes   that store's number of commits at the time
 *      8 bytes   random, so that no file is ever overwritten. A linked file has those of its source: its _family_
 *
 * Each file thus says which records it belongs with, even if directories of different stores or ages are mixed. Up to
 * 0.2.0 the hash had 24 bytes, so those files look like another store's.
 */
import { createHash } from "node:crypto";
import type { Random } from "@quorumfs/core";

const namePattern = /([0-9a-f]{24})([0-9a-f]{12})([0-9a-f]{12})[0-9a-f]{16}$/;

export const keyHashDigits = 24;
export const familyDigits = 16;

/** A store at one moment of its history. */
export interface StorePosition {
  readonly storeId: Uint8Array;
  readonly commits: number;
}

export function newFileName(chunkKey: Uint8Array, position: StorePosition, random: Random): string {
  return fileNameIn(random.bytes(familyDigits / 2).toHex(), chunkKey, position);
}

export function fileNameIn(family: string, chunkKey: Uint8Array, { storeId, commits }: StorePosition): string {
  return `${keyHashOf(chunkKey)}${tagOf(storeId)}${commits.toString(16).padStart(12, "0")}${family}`;
}

export function familyOf(place: string): string {
  return place.slice(-familyDigits);
}

export function keyHashOf(chunkKey: Uint8Array): string {
  return createHash("sha256").update(chunkKey).digest("hex").slice(0, keyHashDigits);
}

/** Zeros if the file is not named like a chunk. */
export function keyHashIn(place: string): string {
  return namePattern.exec(place)?.[1] ?? "0".repeat(keyHashDigits);
}

/** A file's writer: this store up to the given position, this store after it, or another one. */
export function originOf(place: string, { storeId, commits }: StorePosition): "earlier" | "later" | "foreign" {
  const [, , tag, commitsThen] = namePattern.exec(place) ?? [];
  if (tag !== tagOf(storeId) || commitsThen === undefined) return "foreign";
  return Number.parseInt(commitsThen, 16) > commits ? "later" : "earlier";
}

function tagOf(storeId: Uint8Array): string {
  return storeId.subarray(0, 6).toHex();
}
