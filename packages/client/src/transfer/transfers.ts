/** A client's uploads and downloads, and the memory and turns that they share. */
import { invalidArgument, QuorumError, Semaphore } from "@quorumfs/core";
import { type FileChunks, toFileChunks } from "../model/file-chunks.js";
import type { ByteSource, FileContent, FileHandle, GetResult, PutResult, ReadResult } from "../model/file.js";
import { checkTimeout } from "../operation/call-options.js";
import type { OperationDeps } from "../operation/operation-deps.js";
import { QueueLimit } from "../operation/queue-limit.js";
import type { TransferContext } from "./context.js";
import { type Lifetime, Lifetimes } from "./lifetime.js";
import { locateChunks } from "./read/download.js";
import { type GetCall, getFile, readFile } from "./read/get.js";
import { openHandle } from "./read/handle.js";
import { ChunkHedging } from "./read/holders.js";
import { OpenReads } from "./read/open-reads.js";
import { ReadAhead } from "./read/read-ahead.js";
import { appendContent, AppendTurns, type CheckedAppendOptions } from "./write/append.js";
import { type AttributeChange, changeAttributes } from "./write/attributes.js";
import { UploadBuffers } from "./write/buffers.js";
import { CommitTurns } from "./write/commit.js";
import { chunkCopiesMax, copyFile } from "./write/copy.js";
import { PartUploads } from "./write/parts.js";
import { type CheckedPutOptions, errorOfRepeatedPut, isSmall, putBytes, putContent } from "./write/put.js";
import { type SpillFile, Staging } from "./write/staging.js";
import type { UploadsContext } from "./write/unfinished.js";
import { withRequestId } from "./write/upload.js";
import { copyEncrypting, putAsWanted } from "./write/encryption.js";
import { type CopySource, findSource } from "./write/target-key.js";
import type { CopyOptions } from "../options.js";

// Concurrent large appends. Each holds a 4 MiB chunk.
const largeAppendsMax = 3;

export interface TransfersOptions extends Pick<
  UploadsContext,
  "bucketInfo" | "calls" | "chunkCache" | "dataKeys" | "files" | "view" | "writeShards" | "hashOnThreads"
> {
  readonly deps: OperationDeps;
  readonly newSpillFile: () => SpillFile;
}

export class Transfers {
  readonly #context: TransferContext;
  readonly #appendTurns = new AppendTurns(new QueueLimit());
  readonly uploads: PartUploads;

  constructor({
    deps,
    bucketInfo,
    calls,
    chunkCache,
    dataKeys,
    files,
    view,
    writeShards,
    hashOnThreads,
    newSpillFile,
  }: TransfersOptions) {
    const { clock, random, log, dataNodes } = deps;
    this.#context = {
      clock,
      random,
      log,
      dataNodes,
      dataKeys,
      calls,
      view,
      bucketInfo,
      lifetimes: new Lifetimes(deps.abortListeners),
      staging: new Staging({ clock, log, newSpillFile }),
      buffers: new UploadBuffers(clock, { hashOnThreads }),
      commitTurns: new CommitTurns(clock),
      openReads: new OpenReads(deps),
      readAhead: new ReadAhead(clock),
      chunkCache,
      writeShards,
      hashOnThreads,
      hedging: new ChunkHedging(),
      largeAppends: new Semaphore({ unitsMax: largeAppendsMax }),
      chunkCopies: new Semaphore({ unitsMax: chunkCopiesMax }),
    };
    this.uploads = new PartUploads({ ...this.#context, files });
  }

  /** Small content in memory takes a single call, with no extra overhead. */
  async put(name: string, content: FileContent | ByteSource, options: CheckedPutOptions): Promise<PutResult> {
    if (options.ciphertext && options.encryption) throw invalidArgument("ciphertext cannot be encrypted again");
    if (options.encryption || this.#context.dataKeys.concerns(name))
      return await this.#runPut(name, options, (lifetime) =>
        putAsWanted(this.#context, name, content, { options, lifetime }),
      );
    if (isSmall(content) && options.size === undefined && !options.onProgress) {
      const bytes = typeof content === "string" ? Buffer.from(content) : content;
      return await putBytes(this.#context.calls, name, bytes, options);
    }
    return await this.#runPut(name, options, (lifetime) =>
      putContent(this.#context, name, content, { options, lifetime }),
    );
  }

  findSource(names: Record<"from" | "to", string>, options: CopyOptions & { timeoutMs: number }): Promise<CopySource> {
    return findSource(this.#context, names, options);
  }

  copy(source: CopySource, name: string, options: CheckedPutOptions): Promise<PutResult> {
    return this.#runPut(name, options, (lifetime) =>
      source.encrypting
        ? copyEncrypting(this.#context, source, name, { options: { ...options, ...source.encrypting }, lifetime })
        : copyFile(this.#context, source, name, { options: { ...options, copyOf: source.file }, lifetime }),
    );
  }

  #runPut(
    name: string,
    options: CheckedPutOptions,
    put: (lifetime: Lifetime) => Promise<PutResult>,
  ): Promise<PutResult> {
    return this.#context.lifetimes.run(`put ${name}`, options.signal, put).catch((thrown: unknown) => {
      const cause = QuorumError.from(thrown);
      const couldEncrypt = cause.details.neededEncryption && !options.ciphertext && !this.#context.dataKeys.obstacle;
      const failure = couldEncrypt ? overtakenError(name, cause) : cause;
      const error = withRequestId(failure, options.mutation.requestId.toHex());
      throw errorOfRepeatedPut(name, error, options);
    });
  }

  append(name: string, content: FileContent | ByteSource, options: CheckedAppendOptions): Promise<PutResult> {
    return this.#context.lifetimes.run(`append ${name}`, options.signal, (lifetime) => {
      const append = () => appendContent(this.#context, name, content, { options, lifetime });
      // A retry must not wait for its first attempt, whose source may hang.
      return options.ownUpload ? append() : this.#appendTurns.run(name, lifetime, append);
    });
  }

  setAttributes(name: string, change: Omit<AttributeChange, "name" | "lifetime">): Promise<PutResult> {
    return this.#context.lifetimes.run(`set attributes of ${name}`, change.signal, (lifetime) =>
      changeAttributes(this.#context, { ...change, name, lifetime }),
    );
  }

  get(name: string, call: GetCall): Promise<GetResult> {
    return getFile(this.#context, name, call);
  }

  read(name: string, call: GetCall): Promise<ReadResult> {
    return readFile(this.#context, name, call);
  }

  open(name: string, call: GetCall): Promise<FileHandle> {
    return openHandle(this.#context, name, call);
  }

  async chunks(name: string, call: GetCall): Promise<FileChunks> {
    const { calls, lifetimes, view } = this.#context;
    const timeoutMs = checkTimeout(call.timeoutMs);
    const found = await calls.get(name, { ...call, ciphertext: true });
    if (found.kind === "inline") return toFileChunks(found.file, [], view());
    const { extents } = await lifetimes.run(`chunks ${name}`, call.signal, (lifetime) =>
      locateChunks(this.#context, found, { timeoutMs, lifetime }),
    );
    return toFileChunks(found.file, extents, view());
  }

  /** Cancels all running transfers. Idempotent. */
  close(): void {
    this.#context.lifetimes.endAll(new QuorumError({ code: "cancelled", message: "the client was closed" }));
    this.#context.staging.close();
    this.#context.buffers.close();
  }
}

/** The content may be a stream, so only the caller can send it again. */
function overtakenError(name: string, cause: QuorumError): QuorumError {
  const message = `encryption was turned on for ${name} during this write, so nothing was stored; write it again`;
  return new QuorumError({ code: "unavailable", message, cause });
}
