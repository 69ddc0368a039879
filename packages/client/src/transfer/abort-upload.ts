/** Frees the chunks of an upload. Each DataNode decides whether that is safe (PROTOCOL.md, "Aborting an upload"). */
import type { QuorumError } from "@quorumfs/core";
import { type AbortUploadResponse, ChunkServiceService } from "@quorumfs/proto";
import { askNodes, type NodeAnswer } from "../cluster/ask-nodes.js";
import type { OperationOptions } from "../options.js";
import type { TransferContext } from "./transfer-context.js";
import type { UploadOptions } from "./upload.js";

// Short, because the cleanup delays the caller's error. A DataNode that needs longer finishes on its own.
const cleanupTimeoutMs = 2_000;

/** Like {@link askNodes}, for all DataNodes of a transfer. */
export function askAllNodes<Answer>(
  { dataNodes }: TransferContext,
  { timeoutMs, signal }: OperationOptions,
  ask: Parameters<typeof askNodes<Answer>>[2],
): Promise<readonly NodeAnswer<Answer>[]> {
  const nodes = () => new Map([...dataNodes.targets].map(([id, { bulk }]) => [id, bulk]));
  return askNodes(nodes, { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal && { signal }) }, ask);
}

export function abortChunks(
  context: TransferContext,
  { owner, upload }: Pick<UploadOptions, "owner" | "upload">,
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
  upload: UploadOptions,
  error: QuorumError,
): Promise<void> {
  upload.lifetime.end(error);
  if (error.code !== "unknown_outcome") await abortChunks(context, upload, { timeoutMs: cleanupTimeoutMs });
}
