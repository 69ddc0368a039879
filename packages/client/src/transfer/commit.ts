/** The last step of an upload: the vote on the version that references its chunks. */
import { assert, type Extent, firstPageIndex, type Manifest, manifestBytesMax } from "@quorumfs/core";
import type { Mutation, VersionLock } from "@quorumfs/proto";
import { encodeManifest } from "@quorumfs/rpc";
import type { PutCall } from "../files/file-calls.js";
import type { PutResult } from "../model/file.js";
import type { OperationTracer } from "../tracing/operation-tracer.js";
import { repairChunks } from "./chunk-repair.js";
import type { TransferContext } from "./transfer-context.js";
import type { Upload } from "./upload.js";
import { uploadContent } from "./upload-content.js";

export interface CommitOptions {
  readonly extents: readonly Extent[];
  readonly size: number;
  readonly etag: Uint8Array;
  /** The hash state saved for a later append; empty if unknown. */
  readonly hashState: Uint8Array;
  readonly attributes: Map<string, string>;
  readonly lock?: VersionLock | undefined;
  readonly keepModifiedAt?: boolean | undefined;
  readonly mutation: Mutation;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly tracer?: OperationTracer | undefined;
  /** The chunk index of the first manifest page, if there are pages. Default: the lowest allowed. */
  readonly firstPage?: number;
  /**
   * Called when chunks of this upload may be missing. Resolves to whether it repaired any. Default:
   * {@link repairChunks}.
   */
  readonly repair?: (ownExtents: readonly Extent[]) => Promise<boolean>;
}

/** @throws QuorumError the same errors as `put` */
export async function commit(context: TransferContext, upload: Upload, options: CommitOptions): Promise<PutResult> {
  const { extents, size, etag, hashState, attributes, lock, mutation, timeoutMs, signal, tracer } = options;
  const { firstPage = firstPageIndex, repair = (extentsToRepair) => repairChunks(context, upload, extentsToRepair) } =
    options;
  const { name, upload: id, lifetime } = upload.options;
  let bytes = encodeManifest({ extents, hashState });
  // The extents that this upload has stored share its id object. Any others come from the file's current version.
  const ownExtents = extents.filter((extent) => extent.upload === id);
  if (bytes.length > manifestBytesMax) {
    const pages = await uploadPages(upload, { extents, hashState: new Uint8Array(0) }, firstPage);
    bytes = encodeManifest({ extents: [], pages, hashState });
    ownExtents.push(pages);
  }
  const call: PutCall = {
    body: { kind: "manifest", bytes, size, etag },
    attributes,
    lock,
    keepModifiedAt: options.keepModifiedAt,
    mutation,
    timeoutMs,
    signal,
    tracer,
    repair: () => repair(ownExtents),
  };
  return context.commitTurns.run({ lifetime, timeoutMs }, () => context.calls.put(name, call));
}

/** Uploads a manifest that is too large for a record as chunks. */
async function uploadPages(upload: Upload, manifest: Manifest, first: number): Promise<Extent> {
  let bytes: Uint8Array | undefined = encodeManifest(manifest);
  const { extent } = await uploadContent(
    upload,
    async () => {
      const piece = bytes;
      bytes = undefined;
      return piece;
    },
    { first },
  );
  assert(extent !== undefined, "a manifest has no bytes");
  return extent;
}
