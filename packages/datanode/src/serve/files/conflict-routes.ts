import { type CancelSignal, chunksOf, QuorumError, type Route, serverStreamRoute, unaryRoute } from "@quorumfs/core";
import { GetRequest, GetResponse, type KeptVersion, RecoveryServiceService } from "@quorumfs/proto";
import { decodeManifest } from "@quorumfs/rpc";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { ManifestPages } from "../../content/files/manifest-pages.js";
import type { ChunkAssembler } from "../../content/pieces/chunk-assembler.js";
import { copyAt } from "../../content/pieces/piece-peers.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { Conflicts, StoredConflict } from "../../store/records/conflicts.js";
import { noRequestId } from "../../vote/coordinator/operations.js";
import { AuditedCaller } from "../audit/audited-caller.js";
import type { FileAudit } from "../audit/file-audit.js";

/** Well below the limit of a message. */
const fragmentBytes = 1024 * 1024;

export interface ConflictRoutesOptions {
  readonly self: LocalNode;
  readonly conflicts: Conflicts;
  readonly store: ClusterStore;
  readonly pages: ManifestPages;
  readonly assembler: ChunkAssembler;
  readonly fileAudit: FileAudit;
}

/** The routes of RecoveryService for the versions that this node has kept after a fork. */
export function conflictRoutes(options: ConflictRoutesOptions): readonly Route[] {
  const { self, conflicts, store, pages, assembler, fileAudit } = options;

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
    const extents = await pages.extentsOf(owner, { manifest: decodeManifest(content), size }, signal);
    for (const { upload, index, bytes: length, checksum } of chunksOf(extents, { offset: 0, length: size })) {
      const expected = { size: length, checksum };
      // This node may have the only copy, also if it is no replica any more.
      const known = [copyAt(self.id, expected)];
      const { bytes } = await assembler.whole({ owner, upload, index }, { expected, known, signal });
      for (let start = 0; start < bytes.length; start += fragmentBytes)
        yield bytes.subarray(start, start + fragmentBytes);
    }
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
      const kept = conflict.read();
      if (kept.attributesLine !== undefined && !request.acceptCiphertext) {
        const message =
          "this version is encrypted; save it with recover cat --encrypted, upload that with put --salvaged, and read it through S3";
        throw new QuorumError({ code: "permission_denied", message });
      }
      const asGet = {
        $case: "get",
        value: GetRequest.fromPartial({ bucket: request.bucket, path: request.path }),
      } as const;
      const record = fileAudit.begin(new AuditedCaller(call), asGet, { operationId: noRequestId });
      record?.(undefined, { $case: "get", value: GetResponse.fromPartial({}) });
      if (kept.attributesLine !== undefined) yield { content: Buffer.from(kept.attributesLine) };
      for await (const content of contentOf(conflict.owner, kept, call.signal)) yield { content };
    }),
    unaryRoute(RecoveryServiceService.dropConflict, async (request) => {
      await Promise.all(find(request).map(({ drop }) => drop()));
      return {};
    }),
  ];
}
