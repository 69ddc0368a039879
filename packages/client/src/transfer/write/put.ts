/** Puts content of any size: small content in one call, larger content in chunks. */
import {
  type Condition as CoreCondition,
  conditionFailed,
  extentsBytes,
  inlineBytesMax,
  invalidArgument,
  keepingEnvelope,
  parseFileName,
  QuorumError,
  s3EnvelopeAttribute,
  strayEnvelopeError,
} from "@quorumfs/core";
import { streamingHash } from "@quorumfs/platform";
import type { Mutation, VersionLock } from "@quorumfs/proto";
import { sha256 } from "../../files/content-hash.js";
import type { FileCalls, PutCall } from "../../files/file-calls.js";
import { attributesOf } from "../../files/mutation-request.js";
import type { ByteSink, ByteSource, FileContent, FileInfo, PutResult } from "../../model/file.js";
import type { PutOptions, StoredContent, WantedAttributes } from "../../options.js";
import type { OperationTracer } from "../../tracing/operation-tracer.js";
import type { Lifetime } from "../lifetime.js";
import { ownerOf, type TransferContext } from "../context.js";
import { Progress } from "../progress.js";
import { freeFailedUpload } from "./unfinished.js";
import { commit } from "./commit.js";
import { Content } from "./content.js";
import { precheckQuota } from "./quota.js";
import { uploadIdsOf, withFingerprint } from "./upload-ids.js";
import { Upload } from "./upload.js";

/** The validated options of a put. */
export interface CheckedPutOptions extends Omit<PutOptions, "attributes" | "lock">, Pick<PutCall, "ifSameKey"> {
  readonly lock?: VersionLock | undefined;
  /** The file whose stored bytes are being copied. */
  readonly copyOf?: FileInfo;
  readonly timeoutMs: number;
  readonly mutation: Mutation;
  readonly attributes: Map<string, string> | Extract<WantedAttributes, (content: StoredContent) => unknown>;
  readonly tracer?: OperationTracer | undefined;
}

/** Whether the content is in memory and known to be small without reading it. */
export function isSmall(content: FileContent | ByteSource): content is Uint8Array | string {
  // Each UTF-16 code unit takes at most three bytes in UTF-8.
  if (typeof content === "string") return content.length <= inlineBytesMax / 3;
  return content instanceof Uint8Array && content.length <= inlineBytesMax;
}

/** Puts content that fits into a record, in one call. */
export function putBytes(
  calls: Pick<FileCalls, "put">,
  name: string,
  bytes: Uint8Array,
  options: CheckedPutOptions & Pick<PutCall, "hasUnusedChunks">,
): Promise<PutResult> {
  const { mutation, lock, hasUnusedChunks, timeoutMs, signal, tracer } = options;
  const etag = sha256(bytes);
  const attributes = attributesToCommit(options, { size: bytes.length, etag });
  const putting = calls.put(name, {
    body: { kind: "inline", bytes, etag },
    attributes,
    lock,
    hasUnusedChunks,
    keepEncryption: options.keepEncryption,
    ifSameKey: options.ifSameKey,
    mutation: withFingerprint(mutation, options.ownUpload),
    timeoutMs,
    signal,
    tracer,
  });
  return options.resume ? putting.then((result) => requireEtag(result, etag)) : putting;
}

/** A DataNode compares only chunks that an earlier attempt has also sent: no further ones, and nothing in a record. */
function requireEtag(result: PutResult, etag: Uint8Array): PutResult {
  const { file } = result;
  if (file.etag === etag.toHex()) return result;
  throw invalidArgument(`an earlier write with this id has stored other content as ${file.name}; use a new id`);
}

/** Runs the caller's last callbacks; after this the put may take effect. */
export function attributesToCommit(
  {
    attributes,
    onCommit,
    ciphertext,
    copyOf,
  }: Pick<CheckedPutOptions, "attributes" | "onCommit" | "ciphertext" | "copyOf">,
  { size, etag }: { readonly size: number; readonly etag: Uint8Array },
): Map<string, string> {
  const finalAttributes =
    typeof attributes === "function" ? attributesOf(computeAttributes(attributes, { size, etag })) : attributes;
  if (!ciphertext && !copyOf && finalAttributes.has(s3EnvelopeAttribute)) throw strayEnvelopeError();
  onCommit?.();
  return copyOf
    ? keepingEnvelope(finalAttributes, { stored: new Map(Object.entries(copyOf.attributes)) })
    : finalAttributes;
}

function computeAttributes(
  attributes: (content: StoredContent) => Readonly<Record<string, string>>,
  { size, etag }: { readonly size: number; readonly etag: Uint8Array },
): Readonly<Record<string, string>> {
  try {
    return attributes({ size, etag: etag.toHex() });
  } catch (cause) {
    // Wrap even a QuorumError, so that callers always find what they threw in `cause`.
    const { code, message } = QuorumError.from(cause);
    throw new QuorumError({ code, message, cause });
  }
}

export async function putContent(
  context: TransferContext,
  name: string,
  content: FileContent | ByteSource,
  call: { readonly options: CheckedPutOptions; readonly lifetime: Lifetime },
): Promise<PutResult> {
  const { options, lifetime } = call;
  const { timeoutMs, signal, onProgress, tracer } = options;
  parseFileName(name);
  const source = new Content(name, content, { size: options.size, lifetime });
  const bytes = (source.size ?? 0) > inlineBytesMax ? undefined : await source.readIfSmall();
  const progress = new Progress(context.clock, { onProgress, totalBytes: bytes?.length ?? source.size, lifetime });
  if (bytes) {
    const result = await putBytes(context.calls, name, bytes, options);
    progress.add(bytes.length);
    progress.finish();
    return result;
  }
  lifetime.check();
  if (needsPrecheck(options)) await precheckCondition(context, name, options);
  const owner = await ownerOf(context, name, lifetime);
  await precheckQuota(context, { name, size: source.size, mutation: options.mutation, timeoutMs, lifetime });
  const ids = uploadIdsOf(context, options);
  const scope = { name, owner, upload: ids.upload, timeoutMs, lifetime, progress, resume: options.resume };
  const upload = new Upload(context, { ...scope, shortLease: options.keepOnFailure === false || undefined });
  let result: PutResult, etag: Uint8Array;
  try {
    using hash = streamingHash("sha256", context.hashOnThreads ? (source.size ?? Infinity) : undefined);
    const sinceMs = context.clock.nowMs();
    const hashes: ByteSink[] = [(chunk) => hash.update(chunk), source.inspectChunks()];
    const extent = await upload.write((sink) => source.writeTo(sink), { first: 0, hashes, size: source.size });
    const extents = extent ? [extent] : [];
    const size = (progress.totalBytes = extentsBytes(extents));
    tracer?.recordTransfer(
      sinceMs,
      `${size} bytes in ${extent?.checksums.length ?? 0} chunks are stored on W replicas each`,
    );
    etag = await hash.digest();
    const attributes = attributesToCommit(options, { size, etag });
    const mutation = ids.finalMutation();
    const { lock, keepEncryption, ifSameKey } = options;
    const version = { extents, size, etag, hashState: new Uint8Array(0), lock, keepEncryption, ifSameKey };
    result = await commit(context, upload, { ...version, attributes, mutation, timeoutMs, signal, tracer });
    progress.finish();
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (!keepsChunksAfter(error, options)) await freeFailedUpload(context, scope, error);
    throw error;
  }
  // This refusal frees nothing, since the earlier attempt's version has chunks of the same upload.
  return options.resume ? requireEtag(result, etag) : result;
}

/**
 * Whether a failed put keeps its chunks for resuming. By default it does, unless the disks or the quota are full, or
 * its condition has failed. Plain text that should have been encrypted never stays.
 */
function keepsChunksAfter(
  { code, details }: QuorumError,
  { keepOnFailure, ownUpload, resume = false }: CheckedPutOptions,
): boolean {
  if (ownUpload || details.neededEncryption) return false;
  const lacksRoom = code === "resource_exhausted" || details.quotaExceeded === true;
  return keepOnFailure ?? (code !== "precondition_failed" && (resume || !lacksRoom));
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

/** With the caller's own request id, an earlier attempt may have succeeded, and so made the condition false. */
export function needsPrecheck({ requestId, mutation }: CheckedPutOptions): boolean {
  return requestId === undefined && mutation.condition?.test !== undefined;
}

/**
 * Fails early if the condition does not hold now, to avoid sending gigabytes in vain. The vote still has the final say.
 *
 * @throws QuorumError `precondition_failed`
 */
export async function precheckCondition(
  context: TransferContext,
  name: string,
  options: CheckedPutOptions,
): Promise<void> {
  const test = options.mutation.condition?.test;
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
      if (file?.etag !== test.value.toHex()) throw conditionError({ kind: "etag", etag: test.value });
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
