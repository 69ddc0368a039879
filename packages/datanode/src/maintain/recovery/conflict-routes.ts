import {
  type CancelSignal,
  type ChunkPiece,
  chunksOf,
  noop,
  QuorumError,
  type Route,
  serverStreamRoute,
  unaryRoute,
} from "@quorumfs/core";
import { GetRequest, GetResponse, type KeptVersion, RecoveryServiceService } from "@quorumfs/proto";
import { decodeManifest } from "@quorumfs/rpc";
import { AuditedCaller } from "../../serve/audit/file-audit.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { StoredConflict } from "../../store/records/conflicts.js";
import { noRequestId } from "../../vote/coordinator/operations.js";
import type { Parts } from "../parts.js";

/** Well below the limit of a message. */
const pieceBytes = 1024 * 1024;

export type ConflictRoutesOptions = Parts<"self" | "conflicts" | "store" | "large" | "fileAudit">;

/** The routes of RecoveryService for the versions that this node has kept after a fork. */
export function conflictRoutes({ self, conflicts, store, large, fileAudit }: ConflictRoutesOptions): readonly Route[] {
  function find({ bucket, path, id }: { bucket: string; path: string; id: string }): readonly StoredConflict[] {
    const bucketId = store.view.bucketNamed(bucket)?.id;
    if (bucketId === undefined) return [];
    return [...conflicts.list({ bucket: bucketId, path })].filter((conflict) => conflict.id === id);
  }

  async function* contentOf(
    owner: FileOwner,
    { content, isManifest, size }: KeptVersion,
    signal: CancelSignal,
  ): AsyncGenerator<Uint8Array> {
    if (!isManifest) {
      yield content;
      return;
    }
    const extents = await large.pages.extentsOf(owner, { manifest: decodeManifest(content), size }, signal);
    for (const chunk of chunksOf(extents, { offset: 0, length: size })) {
      const bytes = await readChunk(owner, chunk, signal);
      for (let start = 0; start < bytes.length; start += pieceBytes) yield bytes.subarray(start, start + pieceBytes);
    }
  }

  async function readChunk(owner: FileOwner, chunk: ChunkPiece, signal: CancelSignal): Promise<Buffer> {
    const { upload, index, bytes: size, checksum } = chunk;
    const pieces: Buffer[] = [];
    const into = async () => ({
      write: async (bytes: Uint8Array) => void pieces.push(Buffer.from(bytes)),
      releaseBufferSpace: noop,
      commit: async () => undefined,
      discard: async () => void pieces.splice(0),
    });
    // This node may have the only copy, also if it is no replica any more.
    await large.fetch.restore({ owner, upload, index }, { into, expected: { size, checksum }, from: self.id, signal });
    return Buffer.concat(pieces);
  }

  return [
    serverStreamRoute(RecoveryServiceService.listConflicts, async function* () {
      for (const { owner, id, read } of conflicts.list()) {
        const bucket = store.view.buckets.get(owner.bucket)?.name;
        if (bucket === undefined) continue;
        const { version, size, modifiedAtMs } = read();
        yield { bucket, path: owner.path, id, version, size, modifiedAtMs };
      }
    }),
    serverStreamRoute(RecoveryServiceService.readConflict, async function* (request, call) {
      const [conflict] = find(request);
      if (!conflict) throw new QuorumError({ code: "not_found", message: "this DataNode keeps no such version" });
      const asGet = {
        $case: "get",
        value: GetRequest.fromPartial({ bucket: request.bucket, path: request.path }),
      } as const;
      const record = fileAudit.begin(new AuditedCaller(call), asGet, { operationId: noRequestId });
      record?.(undefined, { $case: "get", value: GetResponse.fromPartial({}) });
      for await (const content of contentOf(conflict.owner, conflict.read(), call.signal)) yield { content };
    }),
    unaryRoute(RecoveryServiceService.dropConflict, async (request) => {
      await Promise.all(find(request).map(({ drop }) => drop()));
      return {};
    }),
  ];
}
