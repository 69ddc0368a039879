/** Reads one version of a file, whole or in part: into a buffer, into a sink, or as a stream. */
import { AsyncResource } from "node:async_hooks";
import { ReadableStream } from "node:stream/web";
import { invalidArgument, isContentHash, plaintextSizeOf, QuorumError } from "@quorumfs/core";
import { lendOnce, plainBuffers, type StreamingHash, streamingHash } from "@quorumfs/platform";
import type { FileCalls, FoundFile } from "../../files/file-calls.js";
import type { ByteSink, FileInfo, GetResult, ReadResult } from "../../model/file.js";
import { checkTimeout } from "../../operation/call-options.js";
import type { GetOptions } from "../../options.js";
import type { OperationTracer } from "../../tracing/operation-tracer.js";
import type { TransferContext } from "../context.js";
import type { Lifetime } from "../lifetime.js";
import { Progress } from "../progress.js";
import {
  decryptedResult,
  decryptionOf,
  findWithKey,
  needsDecryption,
  type OpenedFile,
  shownFile,
  storedRead,
} from "./decryption.js";
import { Download, type FileRange, fillerOf, locateChunks } from "./download.js";
import { withFound } from "./found-file.js";
import { withLazyBody } from "./lazy-body.js";
import { LeaseRenewal } from "./lease.js";

/** Larger reads should use a stream; few programs have the memory for them. */
const bufferedBytesMax = 256 * 1024 * 1024;
// How many versions a get tries if each is overwritten and collected during the read. A file that changes faster must
// be read as a stream.
const versionsMax = 5;

export type GetCall = GetOptions & { readonly tracer?: OperationTracer | undefined };

export async function getFile(context: TransferContext, name: string, call: GetCall): Promise<GetResult> {
  for (let attempt = 1; ; attempt += 1) {
    // The version that a relaxed read finds may be long gone, so further attempts ask for the current one.
    const { consistency = "linearizable" } = attempt === 1 ? call : {};
    const found = await findWithKey(context, name, { ...call, consistency });
    const { file, acknowledged, replicas, durability } = found;
    const decrypts = needsDecryption(file, call);
    const { offset, length } = decrypts ? plaintextRangeOf(file, call) : rangeOf(file, call);
    if (found.kind === "inline" && !call.onProgress && !decrypts) {
      const content = length === file.size ? found.bytes : found.bytes.slice(offset, offset + length);
      return { file, content, offset, acknowledged, replicas, durability };
    }
    if (length > bufferedBytesMax) {
      throw invalidArgument(
        `${file.name} has ${length} bytes; get returns up to ${bufferedBytesMax} (256 MiB), use read for larger files`,
      );
    }
    const decryption = decrypts ? await decryptionOf(found, { offset, length }, call) : undefined;
    const content = Buffer.allocUnsafeSlow(length);
    const fill = fillerOf(content);
    const sink: ByteSink = decryption ? (fragment) => lendOnce(decryption.push(fragment), fill) : fill;
    const stored = decryption && storedRead(decryption, { offset, length }, call);
    const read = new FileRead(context, found, { call: { ...call, ...stored }, verb: "get" });
    try {
      await read.start();
      await read.writeTo(sink, { checksHash: !decrypts });
      return { file: shownFile(found), content, offset, acknowledged, replicas, durability };
    } catch (thrown) {
      if (!read.wasOverwritten || attempt === versionsMax) throw thrown;
    }
  }
}

export async function readFile(context: TransferContext, name: string, call: GetCall): Promise<ReadResult> {
  const { tracer } = call;
  try {
    const found = await findWithKey(context, name, call);
    const reading = (needsDecryption(found.file, call) ? readDecrypted : readStored)(context, found, call);
    const result = reading instanceof Promise ? await reading : reading;
    if (!tracer?.recordsSteps) return result;
    // The trace keeps growing while the body is read.
    return Object.defineProperty(result, "trace", { enumerable: true, get: () => tracer.trace });
  } catch (thrown) {
    throw tracer ? tracer.endWithError(QuorumError.from(thrown)) : thrown;
  }
}

async function readDecrypted(context: TransferContext, found: OpenedFile, call: GetCall): Promise<ReadResult> {
  const range = plaintextRangeOf(found.file, call);
  const decryption = await decryptionOf(found, range, call);
  const stored = await readStored(context, found, { ...call, ...storedRead(decryption, range, call) });
  return decryptedResult(stored, decryption, { file: shownFile(found), ...range });
}

function plaintextRangeOf(file: FileInfo, call: GetCall): FileRange {
  return rangeOf({ ...file, size: plaintextSizeOf(file) }, call);
}

/** Small content costs no promise. */
export function readStored(
  context: TransferContext,
  found: FoundFile,
  call: GetCall,
): ReadResult | Promise<ReadResult> {
  if (found.kind === "inline" && !call.onProgress && !call.tracer)
    return withFound(inlineResult(context, found, call), found);
  const { file, acknowledged, replicas, durability } = found;
  const read = new FileRead(context, found, { call, verb: "read" });
  let isTaken = false;
  const openBody = () => {
    if (isTaken) throw alreadyReadError(file.name);
    isTaken = true;
    return read.stream();
  };
  const result = withLazyBody(openBody, {
    file,
    offset: read.range.offset,
    length: read.range.length,
    writeTo: (sink, { checksHash = false } = {}) => {
      if (isTaken) return Promise.reject(alreadyReadError(file.name));
      isTaken = true;
      return read.writeTo(sink, { checksHash });
    },
    acknowledged,
    replicas,
    durability,
  });
  return read.start().then(() => withFound(result, found));
}

/** The content has arrived already, so a read is set up only for a caller that wants the stream. */
function inlineResult(context: TransferContext, found: FoundFile & { kind: "inline" }, call: GetCall): ReadResult {
  const { file, bytes, acknowledged, replicas, durability } = found;
  const { offset, length } = rangeOf(file, call);
  const content = length === file.size ? bytes : bytes.subarray(offset, offset + length);
  return withLazyBody(() => new FileRead(context, found, { call, verb: "read" }).stream(), {
    file,
    offset,
    length,
    content,
    writeTo: async (sink) => {
      if (length > 0) await sink(content);
    },
    acknowledged,
    replicas,
    durability,
  });
}

/** Hands out the bytes of a range, and does all that goes with each fragment: progress, lease, hash and trace. */
class FileRead {
  readonly #context: TransferContext;
  readonly #found: FoundFile;
  readonly #call: GetCall;
  readonly #timeoutMs: number;
  /** Done after the last byte. */
  readonly #lifetime: Lifetime;
  readonly #progress: Progress;
  readonly #startedAtMs: number;
  /** The trace of a `read` ends with its last byte. That of a `get` is ended by its caller. */
  readonly #ownTracer: OperationTracer | undefined;
  readonly range: FileRange;
  #remainingBytes: number;
  #download: Download | undefined;
  #lease: LeaseRenewal | undefined;
  #hash: StreamingHash | undefined;
  /** Set while the hash is too far behind to take another fragment. */
  #hashing: Promise<void> | undefined;
  #isInSink = false;
  /** Whether the read has failed because its version is gone. */
  wasOverwritten = false;

  /** @throws QuorumError `invalid_argument` */
  constructor(context: TransferContext, found: FoundFile, { call, verb }: { call: GetCall; verb: "get" | "read" }) {
    this.#context = context;
    this.#found = found;
    this.#call = call;
    this.#timeoutMs = checkTimeout(call.timeoutMs);
    this.range = rangeOf(found.file, call);
    this.#remainingBytes = this.range.length;
    this.#startedAtMs = context.clock.nowMs();
    const lifetime = (this.#lifetime = context.lifetimes.start(`${verb} ${found.file.name}`, call.signal));
    this.#progress = new Progress(context.clock, {
      onProgress: call.onProgress,
      totalBytes: this.range.length,
      lifetime,
    });
    const tracer = (this.#ownTracer = verb === "read" ? call.tracer : undefined);
    if (tracer) lifetime.onEnd((error) => tracer.end(error));
  }

  /** Starts fetching the chunks, if there are any. */
  async start(): Promise<void> {
    if (this.#found.kind === "inline") return;
    const [timeoutMs, lifetime] = [this.#timeoutMs, this.#lifetime];
    try {
      const { name, owner, extents } = await locateChunks(this.#context, this.#found, { timeoutMs, lifetime });
      const modifiedAtMs = this.#found.file.modifiedAt.getTime();
      const options = { name, owner, extents, range: this.range, modifiedAtMs, timeoutMs, lifetime };
      this.#download = new Download(this.#context, options);
      this.#lease = new LeaseRenewal(this.#context, options);
    } catch (thrown) {
      throw await this.#fail(thrown);
    }
  }

  /** Lends each fragment to `sink`, and reuses its memory afterwards. @throws also what `sink` throws */
  async writeTo(sink: ByteSink, { checksHash }: { readonly checksHash: boolean }): Promise<void> {
    if (checksHash) this.#startHash();
    try {
      await this.#pushAll(sink);
      await this.#finish();
    } catch (thrown) {
      if (!this.#isInSink) throw await this.#fail(thrown);
      this.#cancel(thrown);
      throw thrown;
    }
  }

  /** A fragment goes from the DataNode's socket to an idle sink in one call. */
  #pushAll(sink: ByteSink): Promise<void> {
    return new Promise((resolve, reject) => {
      // The caller gets back whatever its sink throws, even if that is no Error.
      const fail: (thrown: unknown) => void = reject;
      const onTaken = (fragment: Uint8Array): void => {
        this.#isInSink = false;
        if (this.#download) plainBuffers.giveBack(fragment);
      };
      const push = (taken?: Uint8Array): void => {
        try {
          if (taken) onTaken(taken);
          while (this.#remainingBytes > 0) {
            if (this.#hashing) return void this.#hashing.then(() => push());
            const fragment = this.#take();
            if (!fragment) return this.#download?.whenChanged(() => callerScope.runInAsyncScope(push));
            this.#isInSink = true;
            const waiting = sink(fragment);
            if (waiting) return void Promise.resolve(waiting).then(() => push(fragment), fail);
            onTaken(fragment);
          }
          resolve();
        } catch (thrown) {
          fail(thrown);
        }
      };
      // The sink sees its caller's AsyncLocalStorage, not that of whoever opened the socket.
      const callerScope = new AsyncResource("quorumfs.read");
      push();
    });
  }

  /** Fetches only as fast as it is read. */
  stream(): ReadableStream<Uint8Array> {
    this.#startHash();
    const pull = async (controller: { enqueue(fragment: Uint8Array): void; close(): void }): Promise<void> => {
      try {
        while (this.#remainingBytes > 0) {
          if (this.#hashing) await this.#hashing;
          const fragment = this.#take();
          if (fragment) return controller.enqueue(fragment);
          await this.#download?.changed();
        }
        await this.#finish();
        controller.close();
      } catch (thrown) {
        throw await this.#fail(thrown);
      }
    };
    return new ReadableStream<Uint8Array>({ pull, cancel: (reason) => this.#cancel(reason) }, { highWaterMark: 0 });
  }

  #startHash(): void {
    const { size, etag } = this.#found.file;
    if (!this.#download || this.range.length !== size || !isContentHash(etag) || this.#lifetime.ended) return;
    const hash = (this.#hash = streamingHash("sha256", this.#context.hashOnThreads ? size : undefined));
    this.#lifetime.finally(() => hash[Symbol.dispose]());
  }

  #take(): Uint8Array | undefined {
    this.#lifetime.check();
    this.#lease?.onRead();
    const { offset, length } = this.range;
    const fragment =
      this.#found.kind === "inline" ? this.#found.bytes.subarray(offset, offset + length) : this.#download?.take();
    if (!fragment) return undefined;
    this.#remainingBytes -= fragment.length;
    this.#hashing = this.#hash?.update(fragment)?.then(() => void (this.#hashing = undefined));
    this.#progress.add(fragment.length);
    return fragment;
  }

  async #finish(): Promise<void> {
    const { name, etag } = this.#found.file;
    if (this.#hash && (await this.#hash.digest()).toString("hex") !== etag) {
      throw new QuorumError({ code: "corrupt", message: `the content of ${name} does not match its SHA-256` });
    }
    this.#progress.finish();
    this.#lifetime.check();
    this.#lifetime.done();
    if (this.#download)
      this.#call.tracer?.recordTransfer(this.#startedAtMs, `${this.range.length} bytes were read from chunks`);
    this.#ownTracer?.end(undefined);
  }

  #cancel(cause: unknown): void {
    this.#lifetime.end(new QuorumError({ code: "cancelled", message: "the reader cancelled the download", cause }));
  }

  /** @returns the error for the caller */
  async #fail(thrown: unknown): Promise<QuorumError> {
    const error = QuorumError.from(thrown);
    this.#lifetime.end(error);
    const explained = await overwrittenOr(this.#context.calls, this.#found.file, { error, timeoutMs: this.#timeoutMs });
    this.wasOverwritten = explained !== error;
    return this.#ownTracer?.endWithError(explained) ?? explained;
  }
}

function alreadyReadError(name: string): QuorumError {
  return invalidArgument(`the content of ${name} can be read only once, through body or through writeTo`);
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
 *
 * @param file the version that could not be read
 * @returns `unavailable` if `error` reports damage but the file was overwritten or deleted since; otherwise `error`
 */
export async function overwrittenOr(
  calls: Pick<FileCalls, "stat">,
  file: Pick<FileInfo, "name" | "version" | "versionId">,
  { error, timeoutMs }: { readonly error: QuorumError; readonly timeoutMs: number },
): Promise<QuorumError> {
  if (error.code !== "corrupt") return error;
  /** 0 if there is no such file; undefined if that cannot be found out. */
  let currentVersion: number | undefined;
  try {
    currentVersion = (await calls.stat(file.name, { timeoutMs, versionId: file.versionId })).file.version;
  } catch (thrown) {
    if (QuorumError.from(thrown).code === "not_found") currentVersion = 0;
  }
  // A version with an id of its own keeps its chunks until it is purged.
  const isKept = currentVersion !== 0 && file.versionId !== undefined && file.versionId !== "null";
  if (currentVersion === undefined || currentVersion === file.version || isKept) return error;
  const message = `${file.name} was ${currentVersion === 0 ? "deleted" : "overwritten"} while it was being read, and its old content is gone; read it again`;
  return new QuorumError({ code: "unavailable", message, details: error.details, cause: error });
}
