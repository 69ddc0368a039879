import {
  attributeOfEnvelope,
  blockOf,
  envelopeOf,
  hasVersions,
  inlineBytesMax,
  keyNeededError,
  ListingGaps,
  type NodeId,
  QuorumError,
  s3EnvelopeAttribute,
  type Value,
  versionIdText,
  withoutBlock,
} from "@quorumfs/core";
import {
  Durability,
  type FileInfo,
  type GetRequest,
  type ListRequest,
  type ListResponse,
  type Vote,
} from "@quorumfs/proto";
import { lockToWire } from "@quorumfs/rpc";
import type { BucketView, FilePlacement } from "../../cluster/cluster-view.js";
import { Hex } from "../../observe/hex.js";
import type { ListPage } from "../../content/listing/lister.js";
import { packFiles } from "../../content/listing/packed-files.js";
import { gapsToWire } from "../../vote/replica/range-wire.js";

/**
 * Converts a value to the form that clients see. If `bucket` is versioned, an older, unversioned file is a null
 * version.
 */
export function fileInfo(path: string, value: Value, bucket?: BucketView): FileInfo {
  const { attributes } = value;
  const file: FileInfo = {
    path,
    version: value.version.counter,
    size: value.size,
    etag: value.etag,
    modifiedAtMs: value.modifiedAtMs,
    attributes: mutableCopy(withoutBlock(attributes)),
  };
  if (value.size > inlineBytesMax && blockOf(value).isRestored) file.restored = true;
  if (!bucket?.versioning && !hasVersions({ attributes })) return file;
  // The version block is a hidden attribute with the version's id and lock. Id 0 means that there is no version.
  const block = blockOf(value);
  return block.id === 0
    ? file
    : { ...file, versionId: versionIdText(block), lock: block.lock && lockToWire(block.lock) };
}

/** Withholds encrypted content from a caller that would take it for the plaintext. */
export function ciphertextRefusal(
  { bucket, path, acceptCiphertext }: Pick<GetRequest, "bucket" | "path" | "acceptCiphertext">,
  { attributes }: Pick<Value, "attributes">,
): QuorumError | undefined {
  const envelope = acceptCiphertext ? undefined : attributes.get(s3EnvelopeAttribute);
  return envelope === undefined ? undefined : keyNeededError(`${bucket}/${path}`, envelope);
}

export function listResponse({ files, commonPrefixes, nextAfter }: ListPage, request: ListRequest): ListResponse {
  const sharedFields = { commonPrefixes: [...commonPrefixes], nextAfter };
  if (request.takesPackedFiles === true) return { files: [], packedFiles: packFiles(files), ...sharedFields };
  return { files: files.map(({ path, value }) => fileInfo(path, value)), ...sharedFields };
}

/** Collects the gaps for a response. Unless the caller takes them, there is no `onGap`, and lost records fail it. */
export function gapsFor({ takesGaps }: Pick<ListRequest, "takesGaps">) {
  const gaps = takesGaps ? new ListingGaps() : undefined;
  return { onGap: gaps?.add, gapFields: () => gapsToWire(gaps?.condensed()) };
}

const noAttributes = new Map<string, string>();

function mutableCopy(attributes: ReadonlyMap<string, string>): Map<string, string> {
  return attributes.size === 0 ? noAttributes : new Map(attributes);
}

export function voteOf(bucket: BucketView, placement: FilePlacement, nodes: readonly NodeId[]): Vote {
  return {
    nodes: [...nodes],
    replicas: [...placement.voters.members],
    durability: bucket.durability === "memory" ? Durability.DURABILITY_MEMORY : Durability.DURABILITY_FSYNC,
  };
}

/** Adds the request id to a mutation's error, so the caller can find it in the nodes' logs and retry it. */
export function withRequestId(thrown: QuorumError | undefined, requestId: Uint8Array): QuorumError {
  const { code, message, details, cause } = QuorumError.from(thrown);
  return new QuorumError({ code, message, details: { ...details, requestId: new Hex(requestId).toJSON() }, cause });
}

/** What a caller may learn about a file that it is about to replace. */
export function encryptionOnly({ path, version, attributes }: FileInfo): FileInfo {
  const envelope = envelopeOf({ attributes: Object.fromEntries(attributes) });
  const shown = envelope ? attributeOfEnvelope({ kind: envelope.kind, key: envelope.key, wrapped: "" }) : {};
  return {
    path,
    version,
    size: 0,
    etag: new Uint8Array(32),
    modifiedAtMs: 0,
    attributes: new Map(Object.entries(shown)),
  };
}
