/** Reads a tar archive, plain or compressed with gzip, as a stream of entries. */
import { pipeline, Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { isRecord, noop, QuorumError } from "@quorumfs/core";
import { S3Error } from "../s3-error.js";

export interface TarEntry {
  readonly name: string;
  /** `special` has no content, such as a symbolic link. `unreadable` is a hard link, a sparse file, or unknown. */
  readonly kind: "file" | "directory" | "special" | "unreadable";
  readonly size: number;
  /** Its extended (PAX) headers. */
  readonly records: ReadonlyMap<string, string>;
  /** What has not been read when the next entry is asked for is skipped. */
  readonly content: AsyncIterable<Uint8Array>;
}

/** The parser copies an archive's global headers into each entry, so a small archive could keep it busy for hours. */
const recordsMax = 256;

/** The first bytes of each format, in hex. */
const gzipStart = "1f8b08";
const otherStarts = {
  zstd: "28b52ffd",
  LZ4: "04224d18",
  "S2 or Snappy": "ff060000",
  bzip2: "425a68",
  xz: "fd377a585a",
};

const kinds: Readonly<Record<string, TarEntry["kind"]>> = {
  file: "file",
  "contiguous-file": "file",
  directory: "directory",
  symlink: "special",
  fifo: "special",
  "block-device": "special",
  "character-device": "special",
};

/** @throws S3Error `InvalidArgument`, `NotImplemented`, `EntityTooLarge` if it unpacks to more than `bytesMax` */
export async function* tarEntries(archive: AsyncIterable<Uint8Array>, bytesMax: number): AsyncGenerator<TarEntry> {
  const { extract } = await import("tar-stream");
  const parser = extract();
  const source = Readable.from(limited(unpacked(archive), bytesMax), { objectMode: false });
  source.on("data", (bytes) => parser.write(bytes) || source.pause());
  source.on("end", () => parser.end(undefined)).on("error", (error) => parser.destroy(error));
  parser.on("drain", () => source.resume());
  try {
    for await (const entry of parser) {
      const { name, type, size, pax } = entry.header;
      const records = new Map(Object.entries(isRecord(pax) ? pax : {}).map(([key, value]) => [key, String(value)]));
      if (records.size > recordsMax) throw new S3Error("InvalidArgument", "A file has too many extended headers.");
      const isSparse = [...records.keys()].some((key) => key.startsWith("GNU.sparse."));
      const pieces = (entry as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
      // Without `return`, a reader that stops early does not end the whole archive.
      const next = () => pieces.next().catch((cause: unknown) => Promise.reject(refusalOf(cause)));
      const content = { [Symbol.asyncIterator]: () => ({ next }) };
      yield { name, kind: (!isSparse && kinds[type]) || "unreadable", size, records, content };
      while (!(await next()).done);
    }
  } catch (cause) {
    throw refusalOf(cause);
  } finally {
    source.destroy();
  }
}

async function* unpacked(archive: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const pieces = archive[Symbol.asyncIterator]();
  try {
    const first = await pieces.next();
    if (first.done) return;
    const start = Buffer.from(first.value.subarray(0, 8)).toString("hex");
    const [format] = Object.entries(otherStarts).find(([, bytes]) => start.startsWith(bytes)) ?? [];
    if (format) {
      const advice = "Use gzip, or no compression; in MinIO's SDKs, turn the option Compress off.";
      throw new S3Error("NotImplemented", `Archives with ${format} are not supported. ${advice}`);
    }
    const all = (async function* () {
      yield first.value;
      yield* { [Symbol.asyncIterator]: () => pieces };
    })();
    // A failure reaches the reader of the last stream.
    yield* start.startsWith(gzipStart) ? pipeline(all, createGunzip(), noop) : all;
  } finally {
    await pieces.return?.();
  }
}

async function* limited(pieces: AsyncIterable<Uint8Array>, bytesMax: number): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const piece of pieces) {
    bytes += piece.length;
    if (bytes > bytesMax) throw new S3Error("EntityTooLarge", `An archive may unpack to ${bytesMax} bytes at most.`);
    yield piece;
  }
}

function refusalOf(cause: unknown): Error {
  if (cause instanceof S3Error || cause instanceof QuorumError) return cause;
  return new S3Error("InvalidArgument", "The body is not a tar archive, or it is incomplete or damaged.", { cause });
}
