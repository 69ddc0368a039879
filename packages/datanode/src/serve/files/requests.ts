/** Validates client requests. This is the boundary where names, conditions and content enter the node. */
import {
  checkAttributes,
  checkBucketName,
  checkManifest,
  checkOrigin,
  checkPath,
  checkPrefix,
  type Condition,
  inlineBytesMax,
  type Intent,
  invalidArgument,
  isOwnUpload,
  type ListQuery,
  type Manifest,
  manifestBytesMax,
  QuorumError,
  type Random,
  type VersionOrigin,
} from "@quorumfs/core";
import {
  type Condition as ConditionMessage,
  Consistency,
  type DeleteRequest,
  type ListRequest,
  type Mutation as MutationMessage,
  type PutRequest,
} from "@quorumfs/proto";
import { decodeManifest } from "@quorumfs/rpc";
import type { BucketView } from "../../cluster/cluster-view.js";
import { checkUploads } from "../large-files/manifest-uploads.js";
import { etagOf, hasEtag } from "../../store/records/content-etag.js";

/** The parameters that put and delete share. */
export interface MutationParams {
  readonly condition: Condition;
  readonly requestId: Uint8Array;
  /** An earlier attempt may have taken effect. */
  readonly mayHaveRun: boolean;
  /** The caller may send the request again while this attempt is still under way. */
  readonly mayBeRepeated: boolean;
  /** Every attempt creates a version above this one; 0 if the client knows of none. */
  readonly seenVersion: number;
  readonly origin: VersionOrigin | undefined;
}

export interface PutParams extends MutationParams {
  readonly intent: Extract<Intent, { kind: "put" }>;
  /** The manifest of a large file, checked to reference only uploads that this mutation may use. */
  readonly manifest?: Manifest;
  /** See `Mutation.upload`. */
  readonly upload?: Uint8Array | undefined;
}

const etagBytes = 32;
const requestIdBytes = 16;

/** Default and maximum page size. With the longest paths, more would not fit into a message. */
export const listLimitDefault = 1000;
export const listLimitMax = 10_000;

/** Validates everything in a put except its bucket and path. */
export function parsePut(request: PutRequest, random: Random): PutParams {
  if (request.manifest.byteLength > 0) return parseLargePut(request, random);
  const { content, attributes } = request;
  const size = content.byteLength;
  if (size > inlineBytesMax) {
    throw invalidArgument(
      `the content has ${size} bytes; write files above ${inlineBytesMax} bytes in chunks, and put a manifest`,
    );
  }
  checkAttributes(attributes);
  const clientSentEtag = request.etag.byteLength > 0;
  if (clientSentEtag && !hasEtag(content, request.etag)) {
    throw invalidArgument("the content does not match its SHA-256: it was damaged in transit, or the etag is wrong");
  }
  const etag = new Uint8Array(clientSentEtag ? request.etag : etagOf(content));
  const intent = { kind: "put", size, etag, content: { kind: "inline", bytes: content }, attributes } as const;
  const { condition, requestId, mayHaveRun, mayBeRepeated, seenVersion, origin } = parseMutation(
    request.mutation,
    random,
  );
  return { condition, requestId, mayHaveRun, mayBeRepeated, seenVersion, origin, intent };
}

function parseLargePut(request: PutRequest, random: Random): PutParams {
  const { content, etag, size, attributes } = request;
  if (content.byteLength > 0) throw invalidArgument("a file can have content or a manifest, not both");
  if (etag.byteLength !== etagBytes)
    throw invalidArgument("a manifest requires an etag: the SHA-256 of the whole file");
  checkAttributes(attributes);
  if (!request.mutation || request.mutation.requestId.byteLength === 0) {
    throw invalidArgument("a manifest requires a request id, which names its upload");
  }
  const upload = request.mutation.upload && new Uint8Array(request.mutation.upload);
  if (upload && !isOwnUpload({ upload, requestId: request.mutation.requestId }))
    throw invalidArgument("the id of the upload is not derived from the request id");
  // Always assume that the put may be repeated, whatever the caller claims: chunk deletion relies on it being applied
  // only once.
  const params = { ...parseMutation(request.mutation, random), mayBeRepeated: true, upload };
  const manifest = manifestOf(request.manifest, size);
  checkUploads(manifest, params);
  const bytes = request.manifest;
  return { ...params, manifest, intent: { kind: "put", size, etag, content: { kind: "manifest", bytes }, attributes } };
}

function manifestOf(bytes: Uint8Array, size: number): Manifest {
  if (bytes.byteLength > manifestBytesMax) {
    throw invalidArgument(
      `the manifest has ${bytes.byteLength} bytes; above ${manifestBytesMax} bytes, put its extents into pages`,
    );
  }
  try {
    const manifest = decodeManifest(bytes);
    checkManifest(manifest, size);
    return manifest;
  } catch (thrown) {
    const { message } = QuorumError.from(thrown);
    throw new QuorumError({ code: "invalid_argument", message, cause: thrown });
  }
}

export function parseDelete(request: DeleteRequest, random: Random, bucket?: BucketView): MutationParams {
  refuseDryRun(request);
  const params = parseMutation(request.mutation, random);
  if (params.condition.kind === "absent" && !(params.origin && request.evenIfAbsent)) {
    throw invalidArgument("if_absent cannot be used with a delete");
  }
  if (params.origin?.snapshot !== undefined) return params;
  // Deleting a missing file fails, unless the caller wants a delete marker for it.
  if (request.evenIfAbsent === true && bucket?.versioning) return params;
  return params.condition.kind === "none" ? { ...params, condition: { kind: "exists" } } : params;
}

export function refuseDryRun({ mutation }: Pick<DeleteRequest, "mutation">): void {
  if (mutation?.dryRun) throw invalidArgument("only a put can be a dry run");
}

export function parseMutation(message: MutationMessage | undefined, random: Random): MutationParams {
  const { requestId, mayHaveRun = false, mayBeRepeated = false, seenVersion = 0, condition } = message ?? {};
  if (requestId !== undefined && requestId.byteLength !== 0 && requestId.byteLength !== requestIdBytes) {
    throw invalidArgument(`a request id must have ${requestIdBytes} bytes, got ${requestId.byteLength}`);
  }
  const hasRequestId = requestId !== undefined && requestId.byteLength > 0;
  if (mayHaveRun && !hasRequestId)
    throw invalidArgument("a repeated request must carry the request id of its first attempt");
  const parsedCondition = conditionOf(condition);
  const origin =
    message?.origin && checkOrigin({ ...message.origin, versionId: message.origin.versionId || undefined });
  // A client has seen the version in its condition, so no attempt can have created a lower one.
  const conditionVersion = parsedCondition.kind === "version" ? parsedCondition.counter : 0;
  return {
    condition: parsedCondition,
    // Copy the id: it is kept with the file, and the original would keep its whole message in memory.
    requestId: hasRequestId ? new Uint8Array(requestId) : random.bytes(requestIdBytes),
    mayHaveRun,
    mayBeRepeated,
    seenVersion: Math.max(seenVersion, conditionVersion, origin?.reservedIds ?? 0),
    origin,
  };
}

function conditionOf(message: ConditionMessage | undefined): Condition {
  const test = message?.test;
  switch (test?.$case) {
    case undefined:
      return { kind: "none" };
    case "ifVersion":
      if (test.value === 0)
        throw invalidArgument("if_version must be at least 1; use if_absent to require that the file does not exist");
      return { kind: "version", counter: test.value };
    case "ifAbsent":
      return { kind: test.value ? "absent" : "exists" };
    case "ifMatch":
      if (test.value.byteLength !== etagBytes) throw invalidArgument(`an etag must have ${etagBytes} bytes`);
      return { kind: "etag", etag: test.value };
  }
}

/** @throws QuorumError `invalid_argument` */
export function checkOperationId(operationId: Uint8Array): Uint8Array {
  if (operationId.byteLength === 0 || operationId.byteLength === requestIdBytes) return operationId;
  throw invalidArgument(`an operation id must have ${requestIdBytes} bytes, got ${operationId.byteLength}`);
}

export function checkFile(request: { readonly bucket: string; readonly path: string }): void {
  checkBucketName(request.bucket);
  checkPath(request.path);
}

export function consistencyOf(consistency: Consistency): "linearizable" | "relaxed" {
  switch (consistency) {
    case Consistency.CONSISTENCY_UNSPECIFIED:
    case Consistency.CONSISTENCY_LINEARIZABLE:
      return "linearizable";
    case Consistency.CONSISTENCY_RELAXED:
      return "relaxed";
    case Consistency.UNRECOGNIZED:
    default:
      throw invalidArgument("unknown consistency; use linearizable or relaxed");
  }
}

export function listQuery(request: Omit<ListRequest, "takesPackedFiles">): ListQuery {
  checkBucketName(request.bucket);
  const limit = request.limit === 0 ? listLimitDefault : request.limit;
  if (limit > listLimitMax) throw invalidArgument(`limit must be at most ${listLimitMax}, got ${limit}`);
  return {
    prefix: checkPrefix(request.prefix),
    delimiter: checkPrefix(request.delimiter),
    after: checkPrefix(request.after),
    limit,
  };
}
