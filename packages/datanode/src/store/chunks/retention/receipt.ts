/**
 * A receipt says that a node has made a piece durable (PROTOCOL.md, "Receipts"). Numbers are big-endian.
 *
 *      0  u32  the node        4  u48  the id of its key        10  u32  serial number under that key
 *     14  18 bytes: HMAC-SHA-256 of the preceding bytes, the whole chunk's size and checksum, and the piece's name
 */
import { Buffer } from "node:buffer";
import { createHmac } from "node:crypto";
import { asBuffer } from "@quorumfs/platform";
import { type ChunkContent, wholeContentOf } from "../chunk.js";

const offsets = { node: 0, keyId: 4, serial: 10, mac: 14 } as const;
export const keyIdBytes = offsets.serial - offsets.keyId;
const receiptBytes = 32;

/** More than a chunk has holders. */
const receiptsMax = 64;

/** How long the holder and the users of a receipt remember it. An abort that comes later is deferred. */
export const receiptMemoryMs = 60_000;

export interface ReceiptName {
  readonly node: number;
  readonly keyId: number;
  readonly serial: number;
}

/** A receipt that has not been verified. */
export interface Receipt extends ReceiptName {
  readonly bytes: Uint8Array;
}

/**
 * How long a coordinator may use a key. That is less than it waits for StatChunks, and too short for a lease to end or
 * for a retired chunk to be deleted.
 */
export function receiptValidityMs(times: { readonly leaseMs: number; readonly retireAfterMs: number }): number {
  return Math.min(3000, times.leaseMs / 8, times.retireAfterMs);
}

/** @param piece.keyBytes names the file, the upload, the index and the shard */
export function signReceipt(
  { node, keyId, serial }: ReceiptName,
  { keyBytes, content }: { readonly keyBytes: Uint8Array; readonly content: ChunkContent },
  secret: Uint8Array,
): Buffer {
  // A coordinator knows only the whole chunk, from the manifest.
  const { size, checksum } = wholeContentOf(content);
  const numbers = [size, checksum];
  const text = Buffer.allocUnsafe(offsets.mac + 4 * numbers.length + keyBytes.length);
  text.writeUInt32BE(node, offsets.node);
  text.writeUIntBE(keyId, offsets.keyId, keyIdBytes);
  let at = text.writeUInt32BE(serial, offsets.serial);
  for (const number of numbers) at = text.writeUInt32BE(number, at);
  text.set(keyBytes, at);
  return Buffer.concat(
    [text.subarray(0, offsets.mac), createHmac("sha256", secret).update(text).digest()],
    receiptBytes,
  );
}

/** Splits `PutRequest.receipts`. Ignores an incomplete receipt at the end. */
export function receiptsIn(all: Uint8Array): readonly Receipt[] {
  const receipts: Receipt[] = [];
  for (let at = 0; at + receiptBytes <= all.length && receipts.length < receiptsMax; at += receiptBytes) {
    const bytes = asBuffer(all).subarray(at, at + receiptBytes);
    const [node, serial] = [bytes.readUInt32BE(offsets.node), bytes.readUInt32BE(offsets.serial)];
    receipts.push({ node, keyId: bytes.readUIntBE(offsets.keyId, keyIdBytes), serial, bytes });
  }
  return receipts;
}
