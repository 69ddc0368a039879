import { comparePaths, QuorumError } from "@quorumfs/core";
import type { ListResponse } from "@quorumfs/proto";
import { wallDate } from "../adapters/wall-date.js";
import { addPlaintextSize, type FileInfo, noAttributes, toFileInfo } from "./file.js";

/** One line of a listing. */
export type ListEntry =
  | ({ readonly kind: "file" } & FileInfo)
  /** Stands for all paths that begin with `path`, which ends with the delimiter. */
  | { readonly kind: "prefix"; readonly name: string; readonly bucket: string; readonly path: string };

/** The entries of a page, files and common prefixes merged into byte order. */
export function entriesOf(bucket: string, page: ListResponse): readonly ListEntry[] {
  const files = page.packedFiles
    ? unpackFiles(bucket, page.packedFiles)
    : page.files.map((file): ListEntry => ({ kind: "file", ...toFileInfo(bucket, file) }));
  if (page.commonPrefixes.length === 0) return files;
  const prefixes = page.commonPrefixes.map((path): ListEntry => ({
    kind: "prefix",
    name: `${bucket}/${path}`,
    bucket,
    path,
  }));
  // Both are in order already, and V8 merges two such runs in linear time.
  return [...files, ...prefixes].sort((a, b) => comparePaths(a.path, b.path));
}

const lengthBytes = 2;
/** Offsets from the end of a packed file's path. */
const fieldOffsets = { version: 0, size: 8, modifiedAt: 16, etag: 24, attributeCount: 56, attributes: 58 } as const;

/** Reads `ListResponse.packed_files`, whose format is described in `file.proto`. */
function unpackFiles(bucket: string, packed: Uint8Array): readonly ListEntry[] {
  const reader = new PackedFiles(packed);
  const files: ListEntry[] = [];
  try {
    while (!reader.isAtEnd) files.push(addPlaintextSize(reader.next(bucket)));
  } catch (cause) {
    throw new QuorumError({ code: "internal", message: "a DataNode sent a listing that is cut off", cause });
  }
  return files;
}

class PackedFiles {
  readonly #bytes: Buffer;
  readonly #view: DataView;
  #offset = 0;
  /** The attribute names of the previous file, with their offsets. Consecutive files usually have the same names. */
  readonly #previousNames: { readonly name: string; readonly start: number; readonly end: number }[] = [];

  constructor({ buffer, byteOffset, length }: Uint8Array) {
    this.#bytes = Buffer.from(buffer, byteOffset, length);
    this.#view = new DataView(buffer, byteOffset, length);
  }

  get isAtEnd(): boolean {
    return this.#offset === this.#bytes.length;
  }

  /** @throws RangeError if the file is cut off */
  next(bucket: string): ListEntry & FileInfo {
    const view = this.#view;
    const pathStart = this.#offset + lengthBytes;
    const pathEnd = pathStart + view.getUint16(this.#offset, true);
    const path = this.#bytes.toString("utf8", pathStart, pathEnd);
    this.#offset = pathEnd + fieldOffsets.attributes;
    return {
      kind: "file",
      name: `${bucket}/${path}`,
      bucket,
      path,
      version: view.getFloat64(pathEnd + fieldOffsets.version, true),
      size: view.getFloat64(pathEnd + fieldOffsets.size, true),
      etag: this.#bytes.toString("hex", pathEnd + fieldOffsets.etag, pathEnd + fieldOffsets.attributeCount),
      modifiedAt: wallDate(view.getFloat64(pathEnd + fieldOffsets.modifiedAt, true)),
      attributes: this.#attributes(view.getUint16(pathEnd + fieldOffsets.attributeCount, true)),
    };
  }

  #attributes(count: number): FileInfo["attributes"] {
    if (count === 0) return noAttributes;
    const attributes: Record<string, string> = {};
    for (let index = 0; index < count; index += 1) {
      const nameStart = this.#offset + 2 * lengthBytes;
      const nameEnd = nameStart + this.#view.getUint16(this.#offset, true);
      this.#offset = nameEnd + this.#view.getUint16(this.#offset + lengthBytes, true);
      if (this.#offset > this.#bytes.length) throw new RangeError("an attribute ends outside the listing");
      const name = this.#attributeName(index, nameStart, nameEnd);
      const value = this.#bytes.toString("utf8", nameEnd, this.#offset);
      if (name !== "__proto__") attributes[name] = value;
      // An assignment would set the prototype.
      else Object.defineProperty(attributes, name, { value, enumerable: true, writable: true, configurable: true });
    }
    return attributes;
  }

  /** Reusing a name saves decoding it, and V8's search for it among the known property names. */
  #attributeName(index: number, start: number, end: number): string {
    const bytes = this.#bytes;
    const previous = this.#previousNames[index];
    if (previous && previous.end - previous.start === end - start) {
      let matchingBytes = 0;
      while (start + matchingBytes < end && bytes[start + matchingBytes] === bytes[previous.start + matchingBytes])
        matchingBytes += 1;
      if (start + matchingBytes === end) return previous.name;
    }
    const name = bytes.toString("utf8", start, end);
    this.#previousNames[index] = { name, start, end };
    return name;
  }
}
