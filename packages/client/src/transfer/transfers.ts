import { invalidArgument, QuorumError, Semaphore } from "@quorumfs/core";
import { plainBuffers } from "@quorumfs/platform";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { FileCalls, FoundFile } from "../files/file-calls.js";
import type { FileContent, FileHandle, GetResult, PutResult, ReadResult } from "../model/file.js";
import { QueueLimit } from "../operation/queue-limit.js";
import type { OperationTracer } from "../tracing/operation-tracer.js";
import type { OperationDeps } from "../operation/operation-deps.js";
import { checkTimeout } from "../operation/call-options.js";
import type { GetOptions } from "../options.js";
import { toHex } from "../model/hex.js";
import { type FileChunks, toFileChunks } from "../model/file-chunks.js";
import { AppendTurns, appendContent, type CheckedAppendOptions } from "./write/append.js";
import { type AttributeChange, changeAttributes } from "./write/attributes.js";
import type { ChunkCache } from "./read/cache.js";
import { ChunkHedging } from "./read/holders.js";
import { CommitTurns } from "./write/commit.js";
import { chunkCopiesMax, copyFile } from "./write/copy.js";
import { openHandle } from "./read/handle.js";
import { type CheckedPutOptions, errorOfRepeatedPut, isSmall, putBytes, putContent } from "./write/put.js";
import { rangeOf, readFile, streamOf, streamOfBytes, writeTo, overwrittenOr } from "./read/get.js";
import { Lifetime } from "./lifetime.js";
import { PartUploads } from "./write/parts.js";
import { ReadAhead } from "./read/read-ahead.js";
import { type SpillFile, Staging } from "./write/staging.js";
import { ownerOf, type TransferContext } from "./context.js";
import { extentsOf } from "./read/download.js";
import type { UploadsContext } from "./write/unfinished.js";
import { UploadBuffers } from "./write/buffers.js";
import { type NextPiece, withRequestId } from "./write/upload.js";

/** Larger reads should use a stream; few programs have the memory for them. */
const bufferedBytesMax = 256 * 1024 * 1024;

// How many versions a get tries if each is overwritten and collected during the read. A file that changes faster must
// be read as a stream.
const versionsMax = 5;

// Concurrent large appends. Each holds a 4 MiB chunk.
const largeAppendsMax = 3;

export interface TransfersOptions {
  readonly deps: OperationDeps;
  readonly calls: FileCalls;
  readonly chunkCache?: ChunkCache | undefined;
  readonly newSpillFile: () => SpillFile;
  readonly files: UploadsContext["files"];
  /** @throws QuorumError `unavailable` while the cluster is forming, `cancelled` after close */
  readonly view: () => ClusterView;
}

/** Uploads and downloads. Small content takes a single call, with no extra overhead. */
export class Transfers {
  readonly #options: TransfersOptions;
  readonly #context: TransferContext;
  readonly #appendTurns = new AppendTurns(new QueueLimit());
  readonly uploads: PartUploads;
  /** The lifetimes of running transfers. */
  readonly #lifetimes = new Set<Lifetime>();

  constructor(options: TransfersOptions) {
    const { clock, random, log, dataNodes } = options.deps;
    const { calls, files, view, newSpillFile } = options;
    this.#options = options;
    const buffers = new UploadBuffers(clock);
    const readAhead = new ReadAhead(clock);
    const hedging = new ChunkHedging();
    const largeAppends = new Semaphore({ unitsMax: largeAppendsMax });
    this.#context = {
      clock,
      random,
      log,
      dataNodes,
      calls,
      view,
      staging: new Staging({ clock, log, newSpillFile }),
      buffers,
      commitTurns: new CommitTurns(clock),
      readAhead,
      chunkCache: options.chunkCache,
      hedging,
      largeAppends,
      chunkCopies: new Semaphore({ unitsMax: chunkCopiesMax }),
    };
    this.uploads = new PartUploads({ ...this.#context, files }, (title, signal, action) =>
      this.#runTransfer(title, signal, action),
    );
  }

  async put(name: string, content: FileContent, options: CheckedPutOptions): Promise<PutResult> {
    if (isSmall(content) && options.size === undefined && !options.onProgress) {
      const bytes = typeof content === "string" ? Buffer.from(content) : content;
      return await putBytes(this.#options.calls, name, bytes, options);
    }
    return this.#runPut(name, options, (lifetime) => putContent(this.#context, name, content, { options, lifetime }));
  }

  copy(source: FoundFile, name: string, options: CheckedPutOptions): Promise<PutResult> {
    return this.#runPut(name, options, (lifetime) => copyFile(this.#context, source, name, { options, lifetime }));
  }

  #runPut(
    name: string,
    options: CheckedPutOptions,
    put: (lifetime: Lifetime) => Promise<PutResult>,
  ): Promise<PutResult> {
    const requestId = toHex(options.mutation.requestId);
    return this.#runTransfer(`put ${name}`, options.signal, async (lifetime) => {
      try {
        return await put(lifetime);
      } catch (thrown) {
        throw errorOfRepeatedPut(name, withRequestId(QuorumError.from(thrown), requestId), options);
      }
    });
  }

  async append(name: string, content: FileContent, options: CheckedAppendOptions): Promise<PutResult> {
    return this.#runTransfer(`append ${name}`, options.signal, (lifetime) =>
      this.#appendTurns.run(name, lifetime, () => appendContent(this.#context, name, content, { options, lifetime })),
    );
  }

  async setAttributes(name: string, change: Omit<AttributeChange, "name" | "lifetime">): Promise<PutResult> {
    return this.#runTransfer(`set attributes of ${name}`, change.signal, (lifetime) =>
      changeAttributes(this.#context, { ...change, name, lifetime }),
    );
  }

  async get(name: string, options: GetCall): Promise<GetResult> {
    for (let attempt = 1; ; attempt += 1) {
      // The version that a relaxed read finds may be long gone, so further attempts ask for the current one.
      const { consistency = "linearizable" } = attempt === 1 ? options : {};
      const found = await this.#options.calls.get(name, { ...options, consistency });
      try {
        return await this.#readIntoBuffer(found, options);
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        const explainedError = await this.#explainFailure(found, error, options);
        // A different error means that the version was overwritten or deleted during the read, so start again.
        if (explainedError === error || attempt === versionsMax) throw explainedError;
      }
    }
  }

  async #readIntoBuffer(found: FoundFile, options: GetCall): Promise<GetResult> {
    const { file, acknowledged, replicas, durability } = found;
    const range = rangeOf(file, options);
    const { offset, length } = range;
    if (found.kind === "inline" && !options.onProgress) {
      const content = length === file.size ? found.bytes : found.bytes.slice(offset, offset + length);
      return { file, content, offset, acknowledged, replicas, durability };
    }
    if (length > bufferedBytesMax) {
      throw invalidArgument(
        `${file.name} has ${length} bytes; get returns up to ${bufferedBytesMax} (256 MiB), use read for larger files`,
      );
    }
    const { signal, onProgress, tracer } = options;
    const timeoutMs = checkTimeout(options.timeoutMs);
    const sinceMs = this.#context.clock.nowMs();
    return this.#runTransfer(`get ${file.name}`, signal, async (lifetime) => {
      const next = await readFile(this.#context, found, {
        range,
        timeoutMs,
        lifetime,
        checksHash: () => true,
        ...(onProgress && { onProgress }),
      });
      const content = Buffer.allocUnsafeSlow(length);
      let filled = 0;
      for (let piece = await next(); piece; piece = await next()) {
        content.set(piece, filled);
        filled += piece.length;
        if (found.kind === "manifest") plainBuffers.giveBack(piece);
      }
      if (found.kind === "manifest") tracer?.recordTransfer(sinceMs, fetchedText(length));
      return { file, content, offset, acknowledged, replicas, durability };
    });
  }

  /** The error to report when a version could not be read. */
  #explainFailure({ file }: FoundFile, error: QuorumError, { timeoutMs }: GetOptions): Promise<QuorumError> {
    return overwrittenOr(this.#options.calls, file, { error, timeoutMs: checkTimeout(timeoutMs) });
  }

  async chunks(name: string, options: GetCall): Promise<FileChunks> {
    const { calls, view } = this.#options;
    const timeoutMs = checkTimeout(options.timeoutMs);
    const found = await calls.get(name, options);
    if (found.kind === "inline") return toFileChunks(found.file, [], view());
    const { file, manifest } = found;
    const lifetime = this.#newLifetime(`chunks ${name}`, options.signal);
    try {
      const owner = await ownerOf(this.#context, name, lifetime);
      const extents = await extentsOf(
        this.#context,
        { name, owner, size: file.size, manifest },
        { timeoutMs, lifetime },
      );
      return toFileChunks(file, extents, view());
    } finally {
      lifetime.done();
    }
  }

  async open(name: string, options: GetCall): Promise<FileHandle> {
    const timeoutMs = checkTimeout(options.timeoutMs);
    const found = await this.#options.calls.get(name, options);
    // The signal applies only to the opening.
    const lifetime = this.#newLifetime(`open ${name}`, undefined);
    try {
      return await this.#runTransfer(`open ${name}`, options.signal, (opening) =>
        opening.race(openHandle(this.#context, found, { timeoutMs, lifetime })),
      );
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      lifetime.end(error);
      throw await this.#explainFailure(found, error, options);
    }
  }

  async read(name: string, options: GetCall): Promise<ReadResult> {
    const { tracer } = options;
    try {
      const result = await this.#read(name, options);
      return tracer ? withLiveTrace(result, tracer) : result;
    } catch (thrown) {
      throw tracer ? tracer.endWithError(QuorumError.from(thrown)) : thrown;
    }
  }

  async #read(name: string, options: GetCall): Promise<ReadResult> {
    const { signal, onProgress, tracer } = options;
    const timeoutMs = checkTimeout(options.timeoutMs);
    const found = await this.#options.calls.get(name, options);
    if (found.kind === "inline" && !onProgress && !tracer) return this.#readInline(found, options);
    const { file, acknowledged, replicas, durability } = found;
    const range = rangeOf(file, options);
    const lifetime = this.#newLifetime(`read ${name}`, signal);
    // Also covers cancellation by the reader.
    if (tracer) lifetime.onEnd((error) => tracer.end(error));
    try {
      let body: ReadResult["body"] | undefined;
      let usesWriteTo = false;
      const next = await readFile(this.#context, found, {
        range,
        timeoutMs,
        lifetime,
        checksHash: () => !usesWriteTo,
        ...(onProgress && { onProgress }),
      });
      const rethrowExplained = async (thrown: unknown): Promise<never> => {
        const error = await this.#explainFailure(found, QuorumError.from(thrown), options);
        return Promise.reject(tracer ? tracer.endWithError(error) : error);
      };
      const tracedNext = tracer ? this.#withTracing(next, found, tracer) : next;
      const nextPiece: NextPiece = () => tracedNext().catch(rethrowExplained);
      return {
        file,
        offset: range.offset,
        length: range.length,
        get body() {
          if (usesWriteTo) throw alreadyReadError(name);
          return (body ??= streamOf(nextPiece, lifetime));
        },
        writeTo: async (sink) => {
          if (usesWriteTo || body) throw alreadyReadError(name);
          usesWriteTo = true;
          await writeTo(sink, nextPiece, lifetime);
        },
        acknowledged,
        replicas,
        durability,
      };
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      lifetime.end(error);
      throw await this.#explainFailure(found, error, options);
    }
  }

  /** The content has arrived already, so the stream is created only on demand. */
  #readInline(found: Extract<FoundFile, { kind: "inline" }>, options: GetCall): ReadResult {
    const { file, bytes, acknowledged, replicas, durability } = found;
    const { offset, length } = rangeOf(file, options);
    const content = length === file.size ? bytes : bytes.subarray(offset, offset + length);
    const newLifetime = (): Lifetime => this.#newLifetime(`read ${file.name}`, options.signal);
    let body: ReadResult["body"] | undefined;
    return {
      file,
      offset,
      length,
      content,
      get body() {
        return (body ??= streamOfBytes(content, newLifetime()));
      },
      writeTo: async (sink) => {
        if (length > 0) await sink(content);
      },
      acknowledged,
      replicas,
      durability,
    };
  }

  /** Notifies the tracer when the last byte has been delivered. */
  #withTracing(next: NextPiece, found: FoundFile, tracer: OperationTracer): NextPiece {
    const sinceMs = this.#context.clock.nowMs();
    let bytes = 0;
    return async () => {
      const piece = await next();
      bytes += piece?.length ?? 0;
      if (piece) return piece;
      if (found.kind === "manifest") tracer.recordTransfer(sinceMs, fetchedText(bytes));
      tracer.end(undefined);
      return undefined;
    };
  }

  async #runTransfer<Result>(
    title: string,
    signal: AbortSignal | undefined,
    action: (lifetime: Lifetime) => Promise<Result>,
  ): Promise<Result> {
    const lifetime = this.#newLifetime(title, signal);
    try {
      const result = await action(lifetime);
      lifetime.done();
      return result;
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      lifetime.end(error);
      throw error;
    }
  }

  #newLifetime(title: string, signal: AbortSignal | undefined): Lifetime {
    const lifetime = new Lifetime();
    this.#lifetimes.add(lifetime);
    lifetime.finally(() => this.#lifetimes.delete(lifetime));
    if (signal) lifetime.follow({ title, signal, listeners: this.#options.deps.abortListeners });
    return lifetime;
  }

  /** Cancels all running transfers. Idempotent. */
  close(): void {
    const error = new QuorumError({ code: "cancelled", message: "the client was closed" });
    for (const lifetime of [...this.#lifetimes]) lifetime.end(error);
    this.#context.staging.close();
    this.#context.buffers.close();
  }
}

type GetCall = GetOptions & { readonly tracer?: OperationTracer | undefined };

function alreadyReadError(name: string): QuorumError {
  return invalidArgument(`the content of ${name} can be read only once, through body or through writeTo`);
}

function fetchedText(bytes: number): string {
  return `${bytes} bytes were read from chunks`;
}

/** Adds a `trace` that keeps updating while the body is read. */
function withLiveTrace(result: ReadResult, tracer: OperationTracer): ReadResult {
  if (!tracer.recordsSteps) return result;
  return Object.defineProperty(result, "trace", { enumerable: true, get: () => tracer.trace });
}
