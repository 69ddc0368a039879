/**
 * Lists and aborts unfinished uploads. The DataNodes know which ones hold chunks. An S3 multipart upload also has
 * records in the gateways' bucket, which tell S3 clients that it is open.
 */
import {
  checkBucketName,
  checkPrefix,
  comparePaths,
  type NodeFailure,
  parseFileName,
  QuorumError,
  s3UploadRecords,
} from "@quorumfs/core";
import { ChunkServiceService, type HeldUpload, type AbortUploadResponse } from "@quorumfs/proto";
import { wallDate } from "../../adapters/wall-date.js";
import { type NodeAnswer, askNodes } from "../../cluster/ask-nodes.js";
import type { FileInfo } from "../../model/file.js";
import { fromHex } from "../../model/hex.js";
import type { AbortedUpload, UnfinishedUpload, UnfinishedUploads } from "../../model/unfinished-upload.js";
import type { ListUploadsOptions, OperationOptions, UploadOptions } from "../../options.js";
import type { QuorumFs } from "../../quorumfs.js";
import type { ChunkOwner, TransferContext } from "../context.js";
import type { UploadScope } from "./upload.js";

export interface UploadsContext extends TransferContext {
  readonly files: Pick<QuorumFs, "list" | "delete">;
}

/** How many part records are deleted in parallel; an upload has up to 10,000. */
const deletesMax = 64;

export async function listUploads(
  context: UploadsContext,
  bucket: string,
  { prefix = "", ...options }: ListUploadsOptions,
): Promise<UnfinishedUploads> {
  const owner = { bucket: bucketIdOf(context, checkBucketName(bucket)), path: checkPrefix(prefix) };
  const { answers, unreachable } = splitReplies(await listUploadsOnNodes(context, owner, options));
  const uploadsByKey = new Map<string, UnfinishedUpload>();
  for (const { path, upload, storedBytes, activeAtMs } of answers.flat()) {
    const [name, uploadId] = [`${bucket}/${path}`, upload.toHex()];
    const subtotal = uploadsByKey.get(uploadId + name);
    uploadsByKey.set(uploadId + name, {
      name,
      uploadId,
      isS3: false,
      storedBytes: storedBytes + (subtotal?.storedBytes ?? 0),
      activeAt: wallDate(Math.max(activeAtMs, subtotal?.activeAt.getTime() ?? 0)),
    });
  }
  const recordsPrefix = s3UploadRecords.prefixOf({ bucketId: owner.bucket, key: prefix });
  for await (const record of s3Records(context, recordsPrefix, options)) {
    const { key, uploadId } = s3UploadRecords.parse(record);
    // Long keys are cut short in the paths of records, so the listing may include keys without the whole prefix.
    if (!key.startsWith(prefix)) continue;
    // Gateways renew the chunks of every open upload, so only the records show when its client was last active.
    let activeAt = record.modifiedAt;
    for await (const { modifiedAt } of s3Records(context, s3UploadRecords.partsOf(uploadId), options)) {
      if (modifiedAt > activeAt) activeAt = modifiedAt;
    }
    const name = `${bucket}/${key}`;
    const storedBytes = uploadsByKey.get(uploadId + name)?.storedBytes ?? 0;
    uploadsByKey.set(uploadId + name, {
      name,
      uploadId,
      isS3: true,
      storedBytes,
      activeAt,
      startedAt: record.modifiedAt,
    });
  }
  const uploads = [...uploadsByKey.values()].sort(
    (a, b) => comparePaths(a.name, b.name) || comparePaths(a.uploadId, b.uploadId),
  );
  return { uploads, unreachable };
}

export async function abortUpload(
  context: UploadsContext,
  name: string,
  { uploadId, ...options }: UploadOptions,
): Promise<AbortedUpload> {
  const upload = fromHex(uploadId, { what: "uploadId", byteLength: 16 });
  const { bucket, path } = parseFileName(name);
  await context.calls.snapshotNames.requireWritable(bucket);
  const owner = { bucket: bucketIdOf(context, bucket), path };
  const { answers, unreachable } = splitReplies(await abortChunks(context, { owner, upload }, options));
  return {
    freedBytes: answers.reduce((sum, { freedBytes }) => sum + freedBytes, 0),
    keptBytes: answers.reduce((sum, { keptBytes }) => sum + keptBytes, 0),
    isS3: await closeS3Upload(context, owner, upload.toHex(), options),
    unreachable,
  };
}

function bucketIdOf({ view }: UploadsContext, bucket: string): number {
  const id = view().bucketId(bucket);
  if (id === undefined) throw new QuorumError({ code: "not_found", message: `bucket ${bucket} does not exist` });
  return id;
}

function listUploadsOnNodes(
  context: UploadsContext,
  owner: ChunkOwner,
  options: OperationOptions,
): Promise<readonly NodeAnswer<readonly HeldUpload[]>[]> {
  return askAllNodes(context, options, async (channel, call) => {
    const uploads: HeldUpload[] = [];
    let after: Uint8Array = new Uint8Array(0);
    do {
      const page = await channel.unary(ChunkServiceService.listUploads, { owner, after }, call);
      uploads.push(...page.uploads);
      after = page.nextAfter;
    } while (after.length > 0);
    return uploads;
  });
}

/** @throws QuorumError the first node's error, if no node has answered or the caller is not allowed to ask */
function splitReplies<Answer>(replies: readonly NodeAnswer<Answer>[]): {
  readonly answers: readonly Answer[];
  readonly unreachable: readonly NodeFailure[];
} {
  const answers = replies.flatMap((reply) => (reply.error ? [] : [reply.answer]));
  const failures = replies.flatMap(({ node, error }) => (error ? [{ node, error }] : []));
  const fatal = failures.find(({ error }) => answers.length === 0 || error.code === "permission_denied");
  if (fatal) throw fatal.error;
  return { answers, unreachable: failures.map(({ node, error }) => ({ node, reason: error.message })) };
}

/** Whether this client can see the gateways' bucket. It is created by the first S3 upload, and needs access rights. */
function canSeeS3Records({ view }: UploadsContext): boolean {
  return view().bucketId(s3UploadRecords.bucket) !== undefined;
}

async function* s3Records(
  context: UploadsContext,
  prefix: string,
  options: OperationOptions,
): AsyncGenerator<FileInfo> {
  if (!canSeeS3Records(context)) return;
  for await (const entry of context.files.list(s3UploadRecords.bucket, { ...options, prefix })) {
    if (entry.kind === "file") yield entry;
  }
}

/**
 * Deletes the upload's own record first, so that no client continues an upload that has parts missing.
 * @returns whether it had one
 */
async function closeS3Upload(
  context: UploadsContext,
  { bucket, path }: ChunkOwner,
  uploadId: string,
  options: OperationOptions,
): Promise<boolean> {
  const remove = async (record: string): Promise<boolean> => {
    try {
      await context.files.delete(`${s3UploadRecords.bucket}/${record}`, options);
      return true;
    } catch (thrown) {
      if (QuorumError.from(thrown).code === "not_found") return false;
      throw thrown;
    }
  };
  const record = s3UploadRecords.pathOf({ bucketId: bucket, key: path }, uploadId);
  if (!canSeeS3Records(context) || !(await remove(record))) return false;
  const parts: string[] = [];
  for await (const part of s3Records(context, s3UploadRecords.partsOf(uploadId), options)) parts.push(part.path);
  while (parts.length > 0) await Promise.all(parts.splice(0, deletesMax).map(remove));
  return true;
}

// Short, because the cleanup delays the caller's error. A DataNode that needs longer finishes on its own.
const cleanupTimeoutMs = 2_000;

/** Like {@link askNodes}, for all DataNodes of a transfer. */
function askAllNodes<Answer>(
  { dataNodes }: TransferContext,
  { timeoutMs, signal }: OperationOptions,
  ask: Parameters<typeof askNodes<Answer>>[2],
): Promise<readonly NodeAnswer<Answer>[]> {
  const nodes = () => new Map([...dataNodes.targets].map(([id, { bulk }]) => [id, bulk]));
  return askNodes(nodes, { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal && { signal }) }, ask);
}

/** Each DataNode decides whether it is safe to free the chunks (PROTOCOL.md, "Aborting an upload"). */
function abortChunks(
  context: TransferContext,
  { owner, upload }: Pick<UploadScope, "owner" | "upload">,
  options: OperationOptions,
): Promise<readonly NodeAnswer<AbortUploadResponse>[]> {
  const request = { owner: { ...owner }, upload };
  return askAllNodes(context, options, (channel, call) =>
    channel.unary(ChunkServiceService.abortUpload, request, call),
  );
}

/** Stops an upload that has failed, and frees its chunks unless its outcome is unknown. Never fails. */
export async function freeFailedUpload(
  context: TransferContext,
  upload: UploadScope,
  error: QuorumError,
): Promise<void> {
  upload.lifetime.end(error);
  if (error.code !== "unknown_outcome") await freeUpload(context, upload);
}

/** Never fails. */
export async function freeUpload(context: TransferContext, upload: UploadScope): Promise<void> {
  await abortChunks(context, upload, { timeoutMs: cleanupTimeoutMs });
}
