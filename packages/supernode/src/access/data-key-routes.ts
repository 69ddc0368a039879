/**
 * Wraps and unwraps data keys for clients, which encrypt and decrypt content themselves (PROTOCOL.md, "Data keys for
 * clients"). An envelope proves nothing: listings show it, and any writer can attach it to a file. So a key is given
 * out only if it opens the content that is stored under a name which the caller may read.
 */
import {
  attributeOfEnvelope,
  type CallContext,
  checkBucketName,
  checkPath,
  encryptionFor,
  encryptionOfFile,
  type Envelope,
  envelopeOf,
  invalidArgument,
  isBucketEncryption,
  keyNameOfDefault,
  type NamedEncryption,
  notAllowed,
  parseEncryption,
  parseSnapshotBucket,
  presentTagsOf,
  QuorumError,
  withPresentTags,
  requireAction,
  type Route,
  s3EnvelopeAttribute,
  unaryRoute,
} from "@quorumfs/core";
import {
  isOtherAttempt,
  objectKeyBytes,
  openSealedAttribute,
  storedSegmentBytesMax,
  verifyFirstSegment,
} from "@quorumfs/platform";
import {
  AccessServiceService,
  type CompareWriteRequest,
  type CompareWriteResponse,
  Consistency,
  type GetDataKeyRequest,
  type GetDataKeyResponse,
  NodeRole,
  type WrapDataKeyRequest,
  type WrapDataKeyResponse,
} from "@quorumfs/proto";
import { requireFileAccess, type TagCheck } from "@quorumfs/security";
import type { ClusterState } from "../cluster/cluster-state.js";

type StoredFile = Parameters<typeof openSealedAttribute>[0] & {
  readonly etag: string;
  readonly versionId?: string | undefined;
};

/** The named keys of this process. Using them takes the SDK, so the entry point injects this. It checks no rights. */
export interface KeyHolder {
  /** Whether this process has `--kms-auto-encryption`. */
  readonly encryptsByDefault: boolean;
  wrap(dataKey: Uint8Array, wanted: NamedEncryption): Promise<Envelope>;
  unwrap(file: StoredFile): Promise<Uint8Array>;
  /** The first bytes of a file as they are stored; undefined if there is no such file. */
  readStart(
    name: string,
    options: { readonly versionId: string | undefined; readonly length: number },
  ): Promise<{ readonly file: StoredFile; readonly content: Uint8Array } | undefined>;
}

interface DataKeyOptions {
  readonly state: ClusterState;
  readonly keyHolder: KeyHolder | undefined;
}

export function dataKeyRoutes(options: DataKeyOptions): readonly Route[] {
  return [
    unaryRoute(AccessServiceService.wrapDataKey, (request, call) => wrapDataKey(options, request, call)),
    unaryRoute(AccessServiceService.getDataKey, (request, call) => getDataKey(options, request, call)),
    unaryRoute(AccessServiceService.compareWrite, (request, call) => compareWrite(options, request, call)),
  ];
}

/** The guard has checked that the caller may write the file. */
async function wrapDataKey(
  options: DataKeyOptions,
  request: WrapDataKeyRequest,
  call: CallContext,
): Promise<WrapDataKeyResponse> {
  const holder = holderFor(options, call);
  const { dataKey, always } = request;
  if (dataKey.length !== objectKeyBytes) throw invalidArgument(`a data key must have ${objectKeyBytes} bytes`);
  const { encryption } = options.state.requireBucket(request.bucket);
  const { nodes, namedKeys } = options.state.cluster;
  const target = {
    encryption: isBucketEncryption(encryption) ? encryption : undefined,
    encryptsByDefault: always || namedKeys?.encryptsByDefault,
    areDisksEncrypted: !always && nodes.every(({ encrypts, role }) => encrypts || role === NodeRole.NODE_ROLE_LOST),
  };
  const wanted = encryptionFor(target, chosenEncryption(request, call));
  return { envelope: wanted && attributeOfEnvelope(await holder.wrap(dataKey, wanted))[s3EnvelopeAttribute] };
}

/** @throws QuorumError `permission_denied` if a policy does not let the caller make this choice */
function chosenEncryption(
  { bucket, path, encryption }: WrapDataKeyRequest,
  call: CallContext,
): NamedEncryption | undefined {
  if (encryption === undefined) return undefined;
  if (!isBucketEncryption(encryption)) throw invalidArgument("encryption must be AES256, aws:kms or aws:kms:KEY");
  const facts = {
    encryption: encryption === "AES256" ? encryption : "aws:kms",
    kmsKeyId: keyNameOfDefault(encryption),
  };
  requireAction(call.principal, { action: "s3:PutObject", bucket, path, facts });
  return parseEncryption(encryption);
}

/** The caller may only be allowed to write. It can test a guess of the content only with the write's request id. */
async function compareWrite(
  options: DataKeyOptions,
  request: CompareWriteRequest,
  call: CallContext,
): Promise<CompareWriteResponse> {
  const holder = holderFor(options, call);
  const { bucket, path, versionId } = request;
  const found = await holder.readStart(`${checkBucketName(bucket)}/${checkPath(path)}`, { versionId, length: 0 });
  if (!found || !encryptionOfFile(found.file)) return { differs: false };
  return { differs: isOtherAttempt(found.file, await holder.unwrap(found.file), request) };
}

async function getDataKey(
  options: DataKeyOptions,
  request: GetDataKeyRequest,
  call: CallContext,
): Promise<GetDataKeyResponse> {
  const holder = holderFor(options, call);
  // A name such as `bucket/folder` would match other rules than the file that it leads to.
  checkBucketName(request.bucket);
  const checkTags = requireRead(options.state, request, call);
  const { bucket, path, versionId, wrapped } = request;
  const found = await holder.readStart(`${bucket}/${checkPath(path)}`, { versionId, length: storedSegmentBytesMax });
  const refusal = checkTags?.(found && { attributes: new Map(Object.entries(found.file.attributes)) });
  if (refusal) throw refusal;
  if (!found || envelopeOf(found.file)?.wrapped !== wrapped) return {};
  const { file, content } = found;
  const original = checkTags && options.state.snapshotReadAs(bucket)?.bucket;
  if (original) {
    const tags = await presentTagsOf(file, original, async (id) => {
      const present = await holder.readStart(`${original.name}/${path}`, { versionId: id, length: 0 });
      return present?.file;
    });
    const attributes = Object.entries(file.attributes);
    const forbidden = checkTags(withPresentTags({ attributes }, tags));
    if (forbidden) throw forbidden;
  }
  const dataKey = await holder.unwrap(file);
  verifyFirstSegment({ name: file.name, dataKey, parts: openSealedAttribute(file, dataKey).parts }, content);
  return { dataKey };
}

/** Decides as a DataNode does for the read itself. */
function requireRead(state: ClusterState, request: GetDataKeyRequest, call: CallContext): TagCheck | undefined {
  const { path, versionId } = request;
  const snapshot = state.bucket(request.bucket) ? undefined : parseSnapshotBucket(request.bucket);
  const file = { bucket: request.bucket, path, ...snapshot };
  return requireFileAccess(
    call.principal,
    snapshot || versionId !== undefined
      ? { $case: "readVersion", value: { ...file, versionId: versionId ?? "", withContent: true } }
      : { $case: "stat", value: { ...file, consistency: Consistency.CONSISTENCY_LINEARIZABLE } },
    (name) => Boolean(state.bucket(name)?.versioning),
  );
}

/** @throws QuorumError `permission_denied` */
function holderFor({ keyHolder }: DataKeyOptions, { proved, principal }: CallContext): KeyHolder {
  if (!proved) throw new QuorumError({ code: "permission_denied", message: "data keys travel only over TLS" });
  // These may read any ciphertext, and the content is to stay hidden from a machine without named keys.
  if (principal && ["datanode", "gateway", "supernode"].includes(principal.kind))
    throw notAllowed(principal, "to use the SuperNode's named keys");
  if (keyHolder) return keyHolder;
  throw new QuorumError({ code: "permission_denied", message: "the leading SuperNode has no named keys" });
}
