/** Reads one version of a file, whole or in part. */
import { createHash } from "node:crypto";
import { ReadableStream } from "node:stream/web";
import { isContentHash, QuorumError, invalidArgument } from "@quorumfs/core";
import { plainBuffers } from "@quorumfs/platform";
import type { FoundFile, FileCalls } from "../../files/file-calls.js";
import type { ByteSink, FileInfo } from "../../model/file.js";
import type { GetOptions, ReadOptions } from "../../options.js";
import type { Lifetime } from "../lifetime.js";
import { ownerOf, type TransferContext } from "../context.js";
import { Progress } from "../progress.js";
import type { NextPiece } from "../write/upload.js";
import { Download, extentsOf } from "./download.js";
import { LeaseRenewal } from "./lease.js";

export interface FileReadOptions extends Pick<GetOptions, "onProgress"> {
  readonly range: FileRange;
  readonly timeoutMs: number;
  /** The read's lifetime: done after the last byte is delivered, ended if the read fails. */
  readonly lifetime: Lifetime;
  /** Whether a whole file is also checked against its SHA-256; called when the first bytes are delivered. */
  readonly checksHash: () => boolean;
}

/** Starts fetching, and delivers verified bytes in order. */
export async function readFile(
  context: TransferContext,
  found: FoundFile,
  options: FileReadOptions,
): Promise<NextPiece> {
  const { range, lifetime, onProgress } = options;
  const progress = new Progress(context.clock, { onProgress, totalBytes: range.length, lifetime });
  const next = found.kind === "inline" ? onePiece(found.bytes, range) : await chunkReader(context, found, options);
  return async () => {
    try {
      const piece = await next();
      if (piece) progress.add(piece.length);
      else {
        progress.finish();
        lifetime.check();
        lifetime.done();
      }
      return piece;
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      lifetime.end(error);
      throw error;
    }
  };
}

function onePiece(bytes: Uint8Array, { offset, length }: FileRange): NextPiece {
  let rest: Uint8Array | undefined = length === 0 ? undefined : bytes.subarray(offset, offset + length);
  return async () => {
    const piece = rest;
    rest = undefined;
    return piece;
  };
}

async function chunkReader(
  context: TransferContext,
  found: Extract<FoundFile, { kind: "manifest" }>,
  options: FileReadOptions,
): Promise<NextPiece> {
  const { file, manifest } = found;
  const { range, timeoutMs, lifetime, checksHash } = options;
  const { name, size } = file;
  const owner = await ownerOf(context, name, lifetime);
  const extents = await extentsOf(context, { name, owner, size, manifest }, { timeoutMs, lifetime });
  const modifiedAtMs = file.modifiedAt.getTime();
  const download = new Download(context, { name, owner, extents, range, modifiedAtMs, timeoutMs, lifetime });
  const renewal = new LeaseRenewal(context, { name, owner, extents, lifetime });
  let next: NextPiece | undefined;
  return () => {
    renewal.onRead();
    if (next) return next();
    next = () => download.next();
    if (range.length === size && isContentHash(file.etag) && checksHash()) next = withHashCheck(next, file);
    return next();
  };
}

function withHashCheck(next: NextPiece, { name, etag }: FoundFile["file"]): NextPiece {
  const hash = createHash("sha256");
  return async () => {
    const piece = await next();
    if (piece) hash.update(piece);
    else if (hash.digest("hex") !== etag) {
      throw new QuorumError({ code: "corrupt", message: `the content of ${name} does not match its SHA-256` });
    }
    return piece;
  };
}

/** Lends each piece to `sink`, and reuses its memory afterwards. */
export async function writeTo(sink: ByteSink, next: NextPiece, lifetime: Lifetime): Promise<void> {
  // A function of its own, because a variable of the loop would keep a piece in memory while the next one is awaited.
  const lendNext = async (): Promise<boolean> => {
    const piece = await next();
    if (!piece) return false;
    try {
      await sink(piece);
    } catch (cause) {
      lifetime.end(new QuorumError({ code: "cancelled", message: "the reader cancelled the download", cause }));
      throw cause;
    }
    plainBuffers.giveBack(piece);
    return true;
  };
  while (await lendNext());
}

/** A stream over bytes that are already in memory. */
export function streamOfBytes(bytes: Uint8Array, lifetime: Lifetime): ReadableStream<Uint8Array> {
  const next = onePiece(bytes, { offset: 0, length: bytes.length });
  return streamOf(async () => {
    lifetime.check();
    const piece = await next();
    if (!piece) lifetime.done();
    return piece;
  }, lifetime);
}

/** A stream that pulls from `next` only as fast as it is read. */
export function streamOf(next: NextPiece, lifetime: Lifetime): ReadableStream<Uint8Array> {
  return new ReadableStream<Uint8Array>(
    {
      pull: async (controller) => {
        const piece = await next();
        if (piece) controller.enqueue(piece);
        else controller.close();
      },
      cancel: (reason) => {
        lifetime.end(
          new QuorumError({ code: "cancelled", message: "the reader cancelled the download", cause: reason }),
        );
      },
    },
    { highWaterMark: 0 },
  );
}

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

/**
 * The chunks of a version are deleted a few minutes after it is overwritten. To a reader of the old version, this looks
 * like damage, because no replica has them. Only checking the file's current version can tell the two apart.
 */

/**
 * @param file the version that could not be read
 * @returns `unavailable` if `error` reports damage but the file was overwritten or deleted since; otherwise `error`
 */
export async function overwrittenOr(
  calls: Pick<FileCalls, "stat">,
  file: Pick<FileInfo, "name" | "version" | "versionId">,
  failedRead: { readonly error: QuorumError; readonly timeoutMs: number },
): Promise<QuorumError> {
  const { error, timeoutMs } = failedRead;
  if (error.code !== "corrupt") return error;
  const currentVersion = await currentVersionOf(calls, file.name, { timeoutMs, versionId: file.versionId });
  // A version with an id of its own keeps its chunks until it is purged.
  const isKept = currentVersion !== 0 && file.versionId !== undefined && file.versionId !== "null";
  if (currentVersion === undefined || currentVersion === file.version || isKept) return error;
  const message = `${file.name} was ${currentVersion === 0 ? "deleted" : "overwritten"} while it was being read, and its old content is gone; read it again`;
  return new QuorumError({ code: "unavailable", message, details: error.details, cause: error });
}

/** @returns 0 if there is no such file; undefined if that cannot be found out */
async function currentVersionOf(
  calls: Pick<FileCalls, "stat">,
  name: string,
  options: ReadOptions,
): Promise<number | undefined> {
  try {
    return (await calls.stat(name, options)).file.version;
  } catch (thrown) {
    return QuorumError.from(thrown).code === "not_found" ? 0 : undefined;
  }
}
