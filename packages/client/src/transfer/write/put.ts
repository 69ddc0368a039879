/** Puts content of any size: small content in one call, larger content in chunks. */
import {
  type Condition as CoreCondition,
  conditionFailed,
  inlineBytesMax,
  parseFileName,
  QuorumError,
} from "@quorumfs/core";
import type { Condition, Mutation, VersionLock } from "@quorumfs/proto";
import { sha256 } from "../../files/content-hash.js";
import type { FileCalls } from "../../files/file-calls.js";
import { attributesOf } from "../../files/mutation-request.js";
import type { FileContent, FileInfo, PutResult } from "../../model/file.js";
import type { PutOptions, StoredContent, WantedAttributes } from "../../options.js";
import type { OperationTracer } from "../../tracing/operation-tracer.js";
import { toHex } from "../../model/hex.js";
import type { Lifetime } from "../lifetime.js";
import { ownerOf, type TransferContext } from "../context.js";
import { Progress } from "../progress.js";
import { freeFailedUpload } from "./unfinished.js";
import { commit } from "./commit.js";
import { ContentReader } from "./content.js";
import { Upload, type NextPiece, incrementalSha256, uploadContent } from "./upload.js";

/** The validated options of a put. */
export interface CheckedPutOptions extends Omit<PutOptions, "attributes" | "lock"> {
  readonly lock?: VersionLock | undefined;
  readonly timeoutMs: number;
  readonly mutation: Mutation;
  readonly attributes: Map<string, string> | Extract<WantedAttributes, (content: StoredContent) => unknown>;
  readonly tracer?: OperationTracer | undefined;
}

/** Whether the content is in memory and known to be small without reading it. */
export function isSmall(content: FileContent): content is Uint8Array | string {
  // Each UTF-16 code unit takes at most three bytes in UTF-8.
  if (typeof content === "string") return content.length <= inlineBytesMax / 3;
  return content instanceof Uint8Array && content.length <= inlineBytesMax;
}

/** Puts content that fits into a record, in one call. */
export function putBytes(
  calls: Pick<FileCalls, "put">,
  name: string,
  bytes: Uint8Array,
  options: CheckedPutOptions,
): Promise<PutResult> {
  const { mutation, lock, timeoutMs, signal, tracer } = options;
  const etag = sha256(bytes);
  const attributes = attributesToCommit(options, { size: bytes.length, etag });
  return calls.put(name, {
    body: { kind: "inline", bytes, etag },
    attributes,
    lock,
    mutation,
    timeoutMs,
    signal,
    tracer,
  });
}

/** Runs the caller's last callbacks; after this the put may take effect. */
export function attributesToCommit(
  { attributes, onCommit }: Pick<CheckedPutOptions, "attributes" | "onCommit">,
  { size, etag }: { readonly size: number; readonly etag: Uint8Array },
): Map<string, string> {
  const finalAttributes =
    typeof attributes === "function" ? attributesOf(computeAttributes(attributes, { size, etag })) : attributes;
  onCommit?.();
  return finalAttributes;
}

function computeAttributes(
  attributes: (content: StoredContent) => Readonly<Record<string, string>>,
  { size, etag }: { readonly size: number; readonly etag: Uint8Array },
): Readonly<Record<string, string>> {
  try {
    return attributes({ size, etag: toHex(etag) });
  } catch (cause) {
    // Wrap even a QuorumError, so that callers always find what they threw in `cause`.
    const { code, message } = QuorumError.from(cause);
    throw new QuorumError({ code, message, cause });
  }
}

export async function putContent(
  context: TransferContext,
  name: string,
  content: FileContent,
  call: { readonly options: CheckedPutOptions; readonly lifetime: Lifetime },
): Promise<PutResult> {
  const { options, lifetime } = call;
  const { mutation, timeoutMs, signal, onProgress, tracer } = options;
  parseFileName(name);
  const reader = new ContentReader(name, content, options);
  let upload: Upload | undefined;
  try {
    // Content that is known to be large goes to the staging area from its first piece on.
    const head = await readHead(reader, lifetime, (reader.size ?? 0) > inlineBytesMax ? 0 : inlineBytesMax);
    const progress = new Progress(context.clock, { onProgress, totalBytes: reader.size, lifetime });
    if (head.ended) {
      const bytes = Buffer.concat(head.pieces);
      const result = await putBytes(context.calls, name, bytes, options);
      progress.totalBytes = bytes.length;
      progress.add(bytes.length);
      progress.finish();
      return result;
    }
    // With the caller's own request id, an earlier attempt may have succeeded, and so made the condition false.
    if (options.requestId === undefined) await precheckCondition(context, name, mutation.condition, options);
    const { bucket } = parseFileName(name);
    upload = new Upload(context, {
      name,
      bucket,
      owner: await ownerOf(context, name, lifetime),
      upload: mutation.requestId,
      timeoutMs,
      lifetime,
      progress,
      resume: options.resume ?? false,
    });
    const hash = incrementalSha256();
    const sinceMs = context.clock.nowMs();
    const { extent, size } = await uploadContent(upload, prependPieces(head.pieces, reader), {
      first: 0,
      hash,
      size: reader.size,
    });
    progress.totalBytes = size;
    tracer?.recordTransfer(
      sinceMs,
      `${size} bytes in ${extent?.checksums.length ?? 0} chunks are stored on W replicas each`,
    );
    const extents = extent ? [extent] : [];
    const etag = hash.digest();
    const attributes = attributesToCommit(options, { size, etag });
    const version = { extents, size, etag, hashState: new Uint8Array(0), lock: options.lock };
    const result = await commit(context, upload, { ...version, attributes, mutation, timeoutMs, signal, tracer });
    progress.finish();
    return result;
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (upload && !keepsChunksAfter(error, options)) await freeFailedUpload(context, upload.options, error);
    throw error;
  } finally {
    reader.close();
  }
}

/**
 * Whether a failed put keeps its chunks for resuming. By default it does, unless it failed because the disks are full.
 */
function keepsChunksAfter({ code }: QuorumError, { keepOnFailure, resume = false }: CheckedPutOptions): boolean {
  return keepOnFailure ?? (resume || code !== "resource_exhausted");
}

/**
 * Replaces an error that means "no effect" if the caller said that an earlier attempt may have run. `resume` alone does
 * not say that: most resumed puts never reached a vote, and their callers retry on `error.retryable`.
 */
export function errorOfRepeatedPut(
  name: string,
  cause: QuorumError,
  { requestId, mayHaveRun }: Pick<PutOptions, "requestId" | "mayHaveRun">,
): QuorumError {
  if (!mayHaveRun || requestId === undefined || !(cause.retryable || cause.code === "cancelled")) return cause;
  return new QuorumError({
    code: "unknown_outcome",
    message:
      `cannot tell whether an earlier attempt to write ${name} took effect (${cause.message}); ` +
      `read the file to find out, or repeat the operation with request id ${requestId}`,
    details: { ...cause.details, requestId },
    cause,
  });
}

/** Reads until it has more than `bytesMax` (by default, what fits into a record), or the content ends. */
export async function readHead(
  reader: Pick<ContentReader, "next" | "keepsPieces">,
  lifetime: Lifetime,
  bytesMax: number = inlineBytesMax,
): Promise<{ readonly pieces: Uint8Array[]; readonly ended: boolean; readonly bytes: number }> {
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  while (bytes <= bytesMax) {
    const piece = await lifetime.race(reader.next());
    if (!piece) return { pieces, ended: true, bytes };
    bytes += piece.length;
    // A large piece needs no copy: it is consumed before the source is read again.
    const mustCopy = !reader.keepsPieces && piece.length <= bytesMax;
    pieces.push(mustCopy ? Uint8Array.prototype.slice.call(piece) : piece);
  }
  return { pieces, ended: false, bytes };
}

/** Yields the pieces that were already read, then the rest. Empties `pieces`, so that their memory is freed. */
export function prependPieces(pieces: Uint8Array[], reader: { readonly next: NextPiece }): NextPiece {
  return () => (pieces.length > 0 ? Promise.resolve(pieces.shift()) : reader.next());
}

/**
 * Fails early if the condition does not hold now, to avoid sending gigabytes in vain. The vote still has the final say.
 *
 * @throws QuorumError `precondition_failed`
 */
export async function precheckCondition(
  context: TransferContext,
  name: string,
  condition: Condition | undefined,
  options: CheckedPutOptions,
): Promise<void> {
  const test = condition?.test;
  if (!test) return;
  const { timeoutMs, signal } = options;
  const file = await statIfExists(context, name, signal ? { timeoutMs, signal } : { timeoutMs });
  // A key that may only write leaves the condition to the vote.
  if (file === "refused") return;
  const conditionError = (unmetCondition: CoreCondition): QuorumError =>
    conditionFailed({ file: name, condition: unmetCondition, currentVersion: file?.version ?? 0 });
  switch (test.$case) {
    case "ifVersion":
      if (file?.version !== test.value) throw conditionError({ kind: "version", counter: test.value });
      return;
    case "ifAbsent":
      if (test.value && file) throw conditionError({ kind: "absent" });
      return;
    case "ifMatch":
      if (file?.etag !== toHex(test.value)) throw conditionError({ kind: "etag", etag: test.value });
      return;
  }
}

async function statIfExists(
  context: TransferContext,
  name: string,
  options: { readonly timeoutMs: number; readonly signal?: AbortSignal },
): Promise<FileInfo | "refused" | undefined> {
  try {
    return (await context.calls.stat(name, options)).file;
  } catch (thrown) {
    if (thrown instanceof QuorumError && thrown.code === "not_found") return undefined;
    if (thrown instanceof QuorumError && thrown.code === "permission_denied") return "refused";
    throw thrown;
  }
}
