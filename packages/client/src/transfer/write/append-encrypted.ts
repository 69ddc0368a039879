/**
 * The content of an append to an encrypted file. A part's last segment is sealed as such, so the new bytes become a
 * further part, as in an upload in parts, which every release can read. The list of parts must fit into an attribute,
 * so short parts at the end are encrypted again together with the new bytes, under a new salt.
 */
import { assert, chunkBytesMax, type Extent, extentBytes, extentsBytes, inlineBytesMax } from "@quorumfs/core";
import {
  bytesOf,
  ciphertextSizeOf,
  encrypted,
  lendOnce,
  type EncryptedPart,
  type EncryptedRun,
  encryptedPartsMax,
  openSealedAttribute,
  partsOfRuns,
  plaintextBytesIn,
  RangeDecryption,
} from "@quorumfs/platform";
import type { ByteSink } from "../../model/file.js";
import type { TransferContext } from "../context.js";
import { type FileRange, readChunks } from "../read/download.js";
import type { AppendBase } from "./append-base.js";
import type { Upload } from "./upload.js";

/** Plaintext to append. */
export interface Addition {
  /** Undefined for more than a chunk. */
  readonly size: number | undefined;
  writeTo(sink: ByteSink): unknown;
}

type Stored = Uint8Array | readonly Extent[];

export interface EncryptedVersion {
  readonly stored: Stored;
  readonly parts: readonly EncryptedPart[];
  /** Reads the added bytes back, for another attempt. */
  readonly addition: Addition;
  /** How many chunk indices were used. */
  readonly chunks: number;
}

const mergedBytesMax = 2 * chunkBytesMax;
/** This many take 2 KiB of every listing of the file. */
const runsMax = 256;

/**
 * The parts that an append leaves as they are. One is merged unless it is at least twice as large as all that follows
 * it, so few remain, and a byte is rewritten only when its part grows by half. Large ones are merged only once the list
 * is full.
 */
export function keptParts(runs: readonly EncryptedRun[], addedBytes: number): readonly EncryptedPart[] {
  const kept = partsOfRuns(runs);
  const isFull = runs.length >= runsMax || kept.length >= encryptedPartsMax;
  let bytes = addedBytes + (isFull ? sizeOf(kept.splice(-1)) : 0);
  for (let last = kept.at(-1); last && last.size < 2 * bytes; last = kept.at(-1)) {
    if (!isFull && bytes + last.size > mergedBytesMax) break;
    bytes += last.size;
    kept.pop();
  }
  return kept;
}

/** Stores all that the new version does not share with `base`. A base that is not encrypted shares nothing. */
export async function storeEncrypted(
  context: TransferContext,
  { base, addition, dataKey }: { readonly base: AppendBase; readonly addition: Addition; readonly dataKey: Uint8Array },
  { upload, first }: { readonly upload: Upload; readonly first: number },
): Promise<EncryptedVersion> {
  const { name, owner, timeoutMs, lifetime } = upload.options;
  const read = async (stored: Stored, range: FileRange, sink: ByteSink): Promise<void> => {
    if (range.length === 0) return;
    if (stored instanceof Uint8Array) return sink(stored.subarray(range.offset, range.offset + range.length));
    return readChunks(context, { name, owner, timeoutMs, lifetime, extents: stored, range }, sink);
  };
  const decrypt = (stored: Stored, parts: readonly EncryptedRun[], range: FileRange, sink: ByteSink): Promise<void> => {
    const decryption = new RangeDecryption({ name, dataKey, parts }, range);
    return read(stored, decryption.stored, (fragment) => lendOnce(decryption.push(fragment), sink));
  };

  const extents = await base.extents();
  const before = base.inline ?? extents;
  const runs = base.key && base.current && openSealedAttribute(base.current.file, dataKey).parts;
  const kept = runs && !base.inline ? keptParts(runs, addition.size ?? chunkBytesMax) : [];
  const merged = { offset: sizeOf(kept), length: (runs ? sizeOf(partsOfRuns(runs)) : base.size) - sizeOf(kept) };
  const number = (kept.at(-1)?.number ?? -1) + 1;
  const size = addition.size === undefined ? undefined : merged.length + addition.size;
  const plaintext = async (sink: ByteSink): Promise<void> => {
    await (runs ? decrypt(before, runs, merged, sink) : read(before, merged, sink));
    await addition.writeTo(sink);
  };
  const ciphertext = (sink: ByteSink) =>
    encrypted({ writeTo: plaintext }, { dataKey, number, size, random: context.random }).writeTo(sink);
  if (kept.length === 0 && size !== undefined && ciphertextSizeOf(size) <= inlineBytesMax) {
    return { stored: await bytesOf({ writeTo: ciphertext }), parts: [{ number, size }], addition, chunks: 0 };
  }

  const keptBytes = kept.reduce((sum, part) => sum + ciphertextSizeOf(part.size), 0);
  const shared = wholeChunksIn(extents, keptBytes);
  // Parts end with a chunk, except in a copy that was stored in one piece, as by a restore.
  const rest = { offset: extentsBytes(shared), length: keptBytes - extentsBytes(shared) };
  const cut = await upload.write((sink) => read(before, rest, sink), { first });
  const cutChunks = cut ? cut.checksums.length : 0;
  const added = await upload.write(ciphertext, { first: first + cutChunks, size: size && ciphertextSizeOf(size) });
  assert(added !== undefined, "ciphertext is never empty");
  const part = { number, size: plaintextBytesIn(extentBytes(added)) };
  const range = { offset: merged.length, length: part.size - merged.length };
  const readBack = (sink: ByteSink) => decrypt([added], [{ size: part.size, count: 1, step: number }], range, sink);
  return {
    stored: [...shared, ...(cut ? [cut] : []), added],
    parts: [...kept, part],
    addition: addition.size === undefined ? { size: range.length, writeTo: readBack } : addition,
    chunks: cutChunks + added.checksums.length,
  };
}

function sizeOf(parts: readonly EncryptedPart[]): number {
  return parts.reduce((sum, { size }) => sum + size, 0);
}

/** The chunks that lie entirely within the first `bytes`. */
function wholeChunksIn(extents: readonly Extent[], bytes: number): readonly Extent[] {
  let left = bytes;
  return extents.flatMap((extent) => {
    const count = Math.floor(left / extent.chunkBytes);
    left -= extentBytes(extent);
    if (left >= 0) return extent;
    return count > 0 ? { ...extent, lastBytes: extent.chunkBytes, checksums: extent.checksums.slice(0, count) } : [];
  });
}
