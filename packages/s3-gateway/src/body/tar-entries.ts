/**
 * Reads a tar archive, plain or compressed with gzip, as a stream of entries. The libraries hide that a name is not
 * UTF-8, and are slower. A global header of 600 KB and 20 files cost `tar-stream` 1.1 s of CPU time, and us 6 ms. 3,000
 * small files cost `modern-tar` 110 ms, and us 40.
 */
import { isUtf8 } from "node:buffer";
import { pipeline } from "node:stream";
import { createGunzip } from "node:zlib";
import { noop, QuorumError } from "@quorumfs/core";
import { S3Error } from "../s3-error.js";
import {
  blockBytes,
  damagedArchive,
  parseDecimal,
  parseHeader,
  parseRecords,
  type TarHeader,
  untilNul,
} from "./tar-headers.js";

export interface TarEntry {
  readonly name: string;
  /** If not, `name` has replacement characters, and may equal that of another file. */
  readonly isNameUtf8: boolean;
  /** `special` has no content, such as a symbolic link. `unreadable` is a hard link, a sparse file, or unknown. */
  readonly kind: "file" | "directory" | "special" | "unreadable";
  readonly size: number;
  /** Its extended (PAX) headers. */
  readonly records: ReadonlyMap<string, string>;
  /** What has not been read when the next entry is asked for is skipped. */
  readonly content: AsyncIterable<Uint8Array>;
}

/** The limit of Go's tar reader, and so MinIO's. */
const extendedBytesMax = 1024 * 1024;
const emptyBlock = Buffer.alloc(blockBytes);

/** The first bytes of each format, in hex. */
const gzipStart = "1f8b08";
const otherStarts = {
  zstd: "28b52ffd",
  LZ4: "04224d18",
  "S2 or Snappy": "ff060000",
  bzip2: "425a68",
  xz: "fd377a585a",
};

/** By type flag. The special ones are symbolic links, devices and pipes. */
const kinds: Readonly<Record<string, TarEntry["kind"]>> = {
  "\0": "file",
  "0": "file",
  "2": "special",
  "3": "special",
  "4": "special",
  "5": "directory",
  "6": "special",
  "7": "file",
};

/** @throws S3Error `InvalidArgument`, `NotImplemented`, `EntityTooLarge` if it unpacks to more than `bytesMax` */
export async function* tarEntries(archive: AsyncIterable<Uint8Array>, bytesMax: number): AsyncGenerator<TarEntry> {
  const fragments = limited(unpacked(archive), bytesMax);
  const input = new Input(fragments);
  let extension: Extension = {};
  try {
    while (await input.hasMore()) {
      const block = await input.read(blockBytes);
      if (block.equals(emptyBlock)) continue;
      const header = parseHeader(block);
      const start = input.position;
      let { size } = header;
      switch (header.type) {
        case "x":
          extension = { ...extension, records: parseRecords(await input.read(size)) };
          break;
        case "L":
          extension = { ...extension, longName: untilNul(await input.read(size)) };
          break;
        // The target of a link is not needed. Global headers apply to no file, as in MinIO.
        case "K":
        case "g":
          break;
        default: {
          const entry = entryOf(header, extension);
          ({ size } = entry);
          if (start + size > bytesMax) throw tooLarge(bytesMax);
          extension = {};
          yield { ...entry, content: input.until(start + size) };
        }
      }
      for await (const _skipped of input.until(start + Math.ceil(size / blockBytes) * blockBytes));
    }
    if (extension.records ?? extension.longName) throw damagedArchive();
  } finally {
    await fragments.return(undefined);
  }
}

/** What earlier headers say about the next entry. */
interface Extension {
  readonly records?: ReadonlyMap<string, Buffer>;
  readonly longName?: Buffer;
}

function entryOf(header: TarHeader, { records = new Map(), longName }: Extension): Omit<TarEntry, "content"> {
  // An empty record counts as absent.
  const [path, sizeText] = [records.get("path"), records.get("size")].map((one) => (one?.length ? one : undefined));
  const name = path ?? longName ?? header.name;
  const size = sizeText ? parseDecimal(sizeText) : header.size;
  const isSparse = [...records.keys()].some((key) => key.startsWith("GNU.sparse."));
  const kind = (!isSparse && kinds[header.type]) || "unreadable";
  if (name.includes(0)) throw damagedArchive();
  if (kind === "directory" && size > 0) throw new S3Error("InvalidArgument", "A directory in the archive has a size.");
  const texts = new Map([...records].map(([key, value]) => [key, value.toString()]));
  return { name: name.toString(), isNameUtf8: isUtf8(name), kind, size, records: texts };
}

/** The unpacked archive, read from start to end. */
class Input {
  position = 0;
  readonly #fragments: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(fragments: AsyncIterator<Uint8Array>) {
    this.#fragments = fragments;
  }

  async hasMore(): Promise<boolean> {
    while (this.#rest.length === 0) {
      const next = await this.#fragments.next().catch((cause: unknown) => {
        throw cause instanceof S3Error || cause instanceof QuorumError ? cause : damagedArchive(cause);
      });
      if (next.done) return false;
      this.#rest = next.value;
    }
    return true;
  }

  async *until(end: number): AsyncGenerator<Uint8Array> {
    while (this.position < end) {
      if (!(await this.hasMore())) throw damagedArchive();
      const fragment = this.#rest.subarray(0, end - this.position);
      this.#rest = this.#rest.subarray(fragment.length);
      this.position += fragment.length;
      yield fragment;
    }
  }

  /** Reads a header into memory. */
  async read(length: number): Promise<Buffer> {
    if (length > extendedBytesMax) throw new S3Error("InvalidArgument", "An extended header is too long.");
    const fragments: Uint8Array[] = [];
    for await (const fragment of this.until(this.position + length)) fragments.push(fragment);
    return Buffer.concat(fragments);
  }
}

async function* unpacked(archive: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const fragments = archive[Symbol.asyncIterator]();
  try {
    const first = await fragments.next();
    if (first.done) return;
    const start = Buffer.from(first.value.subarray(0, 8)).toString("hex");
    const [format] = Object.entries(otherStarts).find(([, bytes]) => start.startsWith(bytes)) ?? [];
    if (format) {
      const advice = "Use gzip, or no compression; in MinIO's SDKs, turn the option Compress off.";
      throw new S3Error("NotImplemented", `Archives with ${format} are not supported. ${advice}`);
    }
    const all = (async function* () {
      yield first.value;
      yield* { [Symbol.asyncIterator]: () => fragments };
    })();
    // A failure reaches the reader of the last stream.
    yield* start.startsWith(gzipStart) ? pipeline(all, createGunzip(), noop) : all;
  } finally {
    await fragments.return?.();
  }
}

async function* limited(fragments: AsyncIterable<Uint8Array>, bytesMax: number): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const fragment of fragments) {
    bytes += fragment.length;
    if (bytes > bytesMax) throw tooLarge(bytesMax);
    yield fragment;
  }
}

function tooLarge(bytesMax: number): S3Error {
  return new S3Error("EntityTooLarge", `An archive may unpack to ${bytesMax} bytes at most.`);
}
