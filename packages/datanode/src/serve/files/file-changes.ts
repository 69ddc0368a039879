import {
  CancelSource,
  type ChunkRange,
  hasBlock,
  inlineBytesMax,
  type Manifest,
  noop,
  QuorumError,
} from "@quorumfs/core";
import { quotaError } from "../../cluster/quota.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { CancelOperation, Done, MutateResult, MutateRequest } from "../../vote/coordinator/operations.js";
import type { KeepNotices } from "../large-files/retention/keep-notices.js";
import type { LargePuts } from "../large-files/check/large-puts.js";
import type { VersionHistory } from "../versions/history.js";

/** A put or a delete. `manifest` is the decoded content of a large file. */
export type ChangeRequest = MutateRequest & { readonly manifest?: Manifest | undefined };

/** The result of the mutation, and all chunks that the new version references, if known. */
type ChangeResult = MutateResult & { readonly ranges?: readonly ChunkRange[] | undefined };

/**
 * Runs client puts and deletes, and adds the steps that chunked files need. Before the vote, it checks that the chunks
 * are durable. Afterwards, it notifies all DataNodes of the chunks that the new version references, so they can drop
 * the rest.
 */
export class FileChanges {
  readonly #options: FileChangesOptions;

  constructor(options: FileChangesOptions) {
    this.#options = options;
  }

  /**
   * Works like {@link Coordinator.mutate}; a put may be refused as `resource_exhausted` for lack of space on this node.
   * In a full bucket, a put succeeds only if an earlier attempt has taken effect.
   */
  change(
    request: ChangeRequest,
    done: Done<MutateResult & { readonly versionId?: string | undefined }>,
  ): CancelOperation {
    const { mutate, largePuts, chunks, history } = this.#options;
    const { bucket, intent, manifest } = request;
    const finish: Done<ChangeResult> = (error, result) => {
      if (result) this.#sendKeepNotices(request, result);
      if (!result || !(bucket.versioning || hasBlock(result.value))) return done(error, result);
      history.idOfCreated(request, result, new CancelSource()).then(
        (versionId) => done(undefined, { ...result, versionId }),
        (thrown: unknown) => done(QuorumError.from(thrown), undefined),
      );
    };
    if (intent.kind === "delete") return mutate(request, finish);
    if (bucket.full) return largePuts.refuseUnlessApplied(request, quotaError(bucket.name), finish);
    if (chunks.isFull) {
      finish(nearlyFull(), undefined);
      return noop;
    }
    return manifest ? largePuts.put({ ...request, intent, manifest }, finish) : mutate(request, finish);
  }

  #sendKeepNotices(request: ChangeRequest, { value, version, replaced, ranges }: ChangeResult): void {
    const { bucket, path, manifest, mayHaveRun } = request;
    const owner = { bucket: bucket.id, path };
    if (bucket.versioning || hasBlock(value)) {
      // The file is versioned: its bucket is, or its value carries version metadata (a "block"). With `adds`, the
      // notice protects the new version's chunks and retires none. The chunks of an older version are retired only by
      // the sweep that follows its removal.
      const createdVersion = { ...value.version, counter: version };
      if (ranges) void this.#options.notices.notifyAll({ owner, version: createdVersion, ranges, adds: true });
      return;
    }
    // The file was overwritten since an earlier attempt, and that writer sends the notices.
    if (value.version.counter !== version) return;
    if (manifest) {
      if (ranges) void this.#options.notices.notifyAll({ owner, version: value.version, ranges });
      return;
    }
    // We do not know what an earlier attempt replaced, or whether its coordinator sent the notices.
    const mayHaveReplacedChunks = replaced ? replaced.size > inlineBytesMax : mayHaveRun;
    if (mayHaveReplacedChunks) void this.#options.notices.notifyAll({ owner, version: value.version, ranges: [] });
  }
}

export interface FileChangesOptions {
  /** Runs the vote, as a change to the file's history if its bucket is versioned. */
  readonly mutate: Coordinator["mutate"];
  readonly largePuts: LargePuts;
  readonly history: Pick<VersionHistory, "idOfCreated">;
  readonly notices: KeepNotices;
  readonly chunks: Pick<ChunkStore, "isFull">;
}

// The retry delay suggested to clients. Freeing space takes seconds at best.
const retryAfterMs = 1000;

function nearlyFull(): QuorumError {
  return new QuorumError({
    code: "resource_exhausted",
    message: "this DataNode's disk is nearly full and accepts no new content; retry at another DataNode",
    details: { retryAfterMs },
  });
}
