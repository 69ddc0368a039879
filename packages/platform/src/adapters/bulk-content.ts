/**
 * The way of bulk bytes. A `ByteSource` lends each fragment to a `ByteSink`, and reuses its memory once the sink is
 * done. A new buffer for each fragment would cost a quarter of the CPU time, in page faults and garbage collections.
 *
 *     up:   fileSource ─▶ put ─▶ shared chunk buffer ─┬─▶ the DataNodes' sockets
 *                                                     └─▶ hash thread
 *     down: socket ─▶ pooled buffer ─▶ downloading ─┬─▶ FileSink (file-sink.ts) ─▶ the disk
 *                                                   └─▶ hash thread
 *
 * The steps overlap without a queue of the caller's: the SDK sends and fetches several chunks beside the current one,
 * and a hash thread follows a few fragments behind. After a failure, a fragment is never reused, since a socket or the
 * disk may still have it.
 */
import type { Writable } from "node:stream";
import { bulkFragmentBytesMax, type ByteSink, type ByteSource, noop, QuorumError } from "@quorumfs/core";
import { plainBuffers } from "./buffer-pool.js";
import { type HashAlgorithm, type StreamingHash, streamingHash } from "./hash-threads.js";
import type { OpenFile } from "./quick-fs.js";

/** The part of the SDK's `ReadResult` that is needed here. */
interface Download {
  readonly body: Pick<ReadableStream, "cancel">;
  readonly content?: Uint8Array | undefined;
  writeTo(sink: ByteSink, options: { readonly checksHash: boolean }): Promise<void>;
}

/**
 * Passes a download's content to `consume`, as a source that fails after its last byte unless it matches the file's
 * SHA-256. If `consume` never asks for the bytes, the download is cancelled, so that it stops fetching.
 *
 * @param options.checksHash false if `consume` computes the SHA-256 anyway, and compares it
 */
export async function downloading<T>(
  download: Download,
  consume: (content: ByteSource) => Promise<T>,
  { checksHash = true } = {},
): Promise<T> {
  let isTaken = download.content !== undefined;
  const writeTo = (sink: ByteSink): Promise<void> => {
    isTaken = true;
    return download.writeTo(sink, { checksHash });
  };
  try {
    return await consume({ writeTo });
  } finally {
    if (!isTaken) await download.body.cancel().catch(noop);
  }
}

/**
 * Reads an open file, which the caller closes. It ends early where the file does.
 *
 * @param range.offset by default, the handle's own position, which also works for pipes
 */
export function fileSource(
  handle: Pick<OpenFile, "read">,
  { offset, length = Infinity }: { readonly offset?: number | undefined; readonly length?: number | undefined } = {},
): ByteSource {
  return {
    async writeTo(sink) {
      const buffer = plainBuffers.take(Math.min(bulkFragmentBytesMax, length));
      for (let done = 0; done < length;) {
        const wanted = Math.min(buffer.length, length - done);
        const { bytesRead } = await handle.read(buffer, 0, wanted, offset === undefined ? null : offset + done);
        if (bytesRead === 0) break;
        done += bytesRead;
        await sink(buffer.subarray(0, bytesRead));
      }
      plainBuffers.giveBack(buffer);
    },
  };
}

/** For bytes that come in buffers of their own. */
export function iteratedSource(fragments: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): ByteSource {
  return {
    async writeTo(sink) {
      for await (const fragment of fragments) await sink(fragment);
    },
  };
}

/** All of a small source, in a buffer that the caller may keep. */
export async function bytesOf(source: ByteSource): Promise<Buffer> {
  const fragments: Buffer[] = [];
  await source.writeTo((fragment) => void fragments.push(Buffer.from(fragment)));
  return fragments.length === 1 && fragments[0] ? fragments[0] : Buffer.concat(fragments);
}

/** What a {@link streamSink} throws once its stream has closed. */
export const readerGone = new QuorumError({ code: "cancelled", message: "the reader has disconnected" });

/** Writes to a socket or an HTTP response. A write resolves only when the system has taken the bytes. */
export function streamSink(stream: Writable): (bytes: Uint8Array) => Promise<void> {
  let rejectPending: (error: Error) => void = noop;
  stream.once("close", () => rejectPending(readerGone));
  return (bytes) =>
    new Promise((resolve, reject) => {
      if (stream.destroyed) return reject(readerGone);
      rejectPending = reject;
      stream.write(bytes, (error) => (error ? reject(readerGone) : resolve()));
    });
}

export async function writeAll(handle: Pick<OpenFile, "write">, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length;) at += (await handle.write(bytes, at)).bytesWritten;
}

/** The same content, which also goes into `hash`. */
export function hashed(
  source: { writeTo(sink: ByteSink): Promise<unknown> },
  hash: Pick<StreamingHash, "update">,
): ByteSource {
  return {
    async writeTo(sink) {
      const pass: ByteSink = (fragment) => {
        const hashing = hash.update(fragment);
        return hashing ? hashing.then(() => sink(fragment)) : sink(fragment);
      };
      // A thread gets a copy of each fragment, and content that is in memory comes as a single one.
      const passSlices = async (fragment: Uint8Array): Promise<void> => {
        for (let at = 0; at < fragment.length; at += bulkFragmentBytesMax)
          await pass(fragment.subarray(at, at + bulkFragmentBytesMax));
      };
      await source.writeTo((fragment) =>
        fragment.length > bulkFragmentBytesMax ? passSlices(fragment) : pass(fragment),
      );
    },
  };
}

/**
 * The digest of content, in hexadecimal.
 *
 * @param options.size if known; only then can another thread compute it
 */
export async function digestOf(
  source: ByteSource,
  { algorithm = "sha256", size }: { readonly algorithm?: HashAlgorithm; readonly size?: number | undefined } = {},
): Promise<string> {
  using hash = streamingHash(algorithm, size);
  await source.writeTo((fragment) => hash.update(fragment));
  return (await hash.digest()).toString("hex");
}

/**
 * Frees a buffer that Node.js has allocated, such as a fragment of an HTTP body or a cipher's output. Left to V8, those
 * cause several full collections a second.
 *
 * @param bytes nobody may use them afterwards. A part of a larger buffer is left alone
 */
export function free({ buffer, length }: Uint8Array): void {
  // Small buffers are cheap to collect.
  if (length >= 4096 && buffer.byteLength === length && buffer instanceof ArrayBuffer) buffer.transfer(0);
}

/**
 * Lends buffers to `sink` that nobody else has, and frees each one afterwards.
 *
 * @returns a promise only if the sink does, since a source pauses its socket for each one
 */
export function lendOnce(fragments: Iterable<Uint8Array>, sink: ByteSink): Promise<void> | undefined {
  const rest = Iterator.from(fragments);
  for (let next = rest.next(); !next.done; next = rest.next()) {
    const fragment = next.value;
    const waiting = sink(fragment);
    if (waiting) {
      return Promise.resolve(waiting).then(() => {
        free(fragment);
        return lendOnce(rest, sink);
      });
    }
    free(fragment);
  }
  return undefined;
}
