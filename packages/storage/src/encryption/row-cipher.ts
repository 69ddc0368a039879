/**
 * Encrypts rows of a table one by one. Part of the storage format; numbers are little-endian.
 *
 *     0  u16  number of the data key        2  16 bytes: salt of the run that wrote it       18  u48  nonce, a counter
 *    24  the row and a CRC-32, encrypted                                                   end  16 bytes: tag
 *
 * Tag and checksum also cover the row's id, so one row cannot be substituted for another.
 *
 * A flipped bit in a stored row flips the same bit of its plaintext (GCM encrypts as CTR does), and the CRC-32 inside
 * locates it. So a single wrong bit is corrected here, as everywhere else in a store.
 */
import { Buffer } from "node:buffer";
import { createCipheriv, createDecipheriv } from "node:crypto";
import { crc32 } from "node:zlib";
import { crcBefore, flip, flippedBit, isSingleBit } from "../journal/flipped-bit.js";
import { algorithm, type DataKeys, derivedKey, nonceBytes, saltBytes, tagBytes } from "./data-keys.js";

const offsets = { key: 0, salt: 2, counter: 18, text: 24 } as const;
const counterBytes = 6;
const checksumBytes = 4;

/** Bytes that encryption adds to a row. */
export const rowOverheadBytes = offsets.text + checksumBytes + tagBytes;

/** Size of the run key cache. There is one key for each process run whose rows still exist. */
const runKeysMax = 1024;

export class RowCipher {
  readonly #keys: DataKeys;
  readonly #rowPrefix: Buffer;
  readonly #runKey: Buffer;
  #counter = 0;
  readonly #runKeys = new Map<string, Buffer>();

  /** @param options.salt random, and unique to this instance */
  constructor(options: { readonly keys: DataKeys; readonly salt: Uint8Array }) {
    const { keys, salt } = options;
    this.#keys = keys;
    this.#rowPrefix = Buffer.alloc(offsets.counter);
    this.#rowPrefix.writeUInt16LE(keys.current.number, offsets.key);
    this.#rowPrefix.set(salt, offsets.salt);
    this.#runKey = derivedKey(keys.current.bytes, "rows", salt);
  }

  /** @param id the key under which the row will be stored */
  encrypt(id: Uint8Array, text: Uint8Array): Buffer {
    const row = Buffer.allocUnsafe(text.length + rowOverheadBytes);
    row.set(this.#rowPrefix);
    this.#counter += 1;
    row.writeUIntLE(this.#counter, offsets.counter, counterBytes);
    const cipher = createCipheriv(algorithm, this.#runKey, nonceOf(row)).setAAD(id);
    const checksum = Buffer.allocUnsafe(checksumBytes);
    checksum.writeUInt32LE(crc32(text, crc32(id)));
    row.set(cipher.update(text), offsets.text);
    row.set(cipher.update(checksum), offsets.text + text.length);
    cipher.final();
    row.set(cipher.getAuthTag(), row.length - tagBytes);
    return row;
  }

  /**
   * If more than one bit is wrong, the plaintext has the same damage, which the caller's checksum must detect.
   *
   * @returns undefined if the row cannot be decrypted at all
   */
  decrypt(id: Uint8Array, row: Uint8Array): Buffer | undefined {
    if (row.length < rowOverheadBytes) return undefined;
    const bytes = Buffer.from(row.buffer, row.byteOffset, row.length);
    const decrypted = this.#decrypt(id, bytes);
    if (decrypted?.isAuthentic) return decrypted.text.subarray(0, -checksumBytes);
    return this.#correctSingleBit(id, bytes, decrypted?.text);
  }

  /** @returns undefined if any bit is wrong */
  decryptIntact(id: Uint8Array, row: Buffer): Buffer | undefined {
    const decrypted = this.#decrypt(id, row);
    return decrypted?.isAuthentic ? decrypted.text.subarray(0, -checksumBytes) : undefined;
  }

  /** Works out an intact row's id from its checksum. That succeeds if all but the id's last four bytes are zeros. */
  idOf(row: Buffer, idBytes: number): Buffer | undefined {
    const id = Buffer.alloc(idBytes);
    const text = this.#decrypt(id, row)?.text;
    if (!text) return undefined;
    const ofId = crcBefore(text.subarray(0, -checksumBytes), text.readUInt32LE(text.length - checksumBytes));
    // Four bytes have the same effect on a CRC as four zeros after an XOR of those bytes into its initial value.
    const [head, tail] = [id.subarray(0, -checksumBytes), id.subarray(-checksumBytes)];
    tail.writeInt32LE(crcBefore(tail, ofId) ^ crc32(head));
    return this.decryptIntact(id, row) && id;
  }

  /** Whether a row was written with an earlier data key. */
  isOutdated(row: Uint8Array): boolean {
    return keyNumberOf(row) !== this.#keys.current.number;
  }

  #decrypt(id: Uint8Array, row: Buffer): { readonly text: Buffer; readonly isAuthentic: boolean } | undefined {
    if (row.length < rowOverheadBytes) return undefined;
    const key = this.#keyOf(row);
    if (!key) return undefined;
    const decipher = createDecipheriv(algorithm, key, nonceOf(row)).setAAD(id);
    decipher.setAuthTag(row.subarray(row.length - tagBytes));
    const text = decipher.update(row.subarray(offsets.text, row.length - tagBytes));
    try {
      decipher.final();
      return { text, isAuthentic: true };
    } catch {
      return { text, isAuthentic: false };
    }
  }

  /** Tries to correct a single flipped bit. @param text the decrypted text, including any damage */
  #correctSingleBit(id: Uint8Array, row: Buffer, text: Buffer | undefined): Buffer | undefined {
    // A wrong bit in the header gives a wrong key or nonce, which the CRC-32 cannot locate, so try each bit.
    for (let bit = 0; bit < offsets.text * 8; bit += 1) {
      const candidate = Buffer.from(row);
      flip(candidate, bit);
      const decrypted = this.#decrypt(id, candidate);
      if (decrypted?.isAuthentic) return decrypted.text.subarray(0, -checksumBytes);
    }
    // LMDB stores the row's length. If a bit of that length flipped from 0 to 1, the real row ends earlier.
    for (let bytes = 1; bytes < row.length; bytes *= 2) {
      const decrypted = (row.length & bytes) === 0 ? undefined : this.#decrypt(id, row.subarray(0, row.length - bytes));
      if (decrypted?.isAuthentic) return decrypted.text.subarray(0, -checksumBytes);
    }
    if (!text) return undefined;
    const bytes = text.subarray(0, -checksumBytes);
    const difference = crc32(bytes, crc32(id)) ^ text.readUInt32LE(bytes.length);
    // The content is intact if the checksum matches, or if the wrong bit is in the checksum itself.
    const bit = difference === 0 || isSingleBit(difference) ? undefined : flippedBit(bytes.length, difference);
    if (bit !== undefined) flip(bytes, bit);
    return bytes;
  }

  #keyOf(row: Buffer): Buffer | undefined {
    const head = row.subarray(0, offsets.counter);
    if (head.equals(this.#rowPrefix)) return this.#runKey;
    const name = head.toString("latin1");
    const cached = this.#runKeys.get(name);
    if (cached) return cached;
    const key = this.#keys.derive(
      row.readUInt16LE(offsets.key),
      "rows",
      row.subarray(offsets.salt, offsets.salt + saltBytes),
    );
    if (!key) return undefined;
    if (this.#runKeys.size >= runKeysMax) this.#runKeys.clear();
    this.#runKeys.set(name, key);
    return key;
  }
}

function nonceOf(row: Buffer): Buffer {
  const nonce = Buffer.alloc(nonceBytes);
  row.copy(nonce, 0, offsets.counter, offsets.text);
  return nonce;
}

export function keyNumberOf(row: Uint8Array): number {
  return (row[offsets.key] ?? 0) + (row[offsets.key + 1] ?? 0) * 256;
}
