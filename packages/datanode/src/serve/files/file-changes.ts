import {
  CancelSource,
  type ChunkRange,
  chunkRangesOf,
  hasBlock,
  hasVersions,
  inlineBytesMax,
  invalidArgument,
  isSlashDropped,
  type Manifest,
  noop,
  QuorumError,
  sameBallot,
  sameBytes,
} from "@quorumfs/core";
import { decodeManifest } from "@quorumfs/rpc";
import type { TagCheck } from "@quorumfs/security";
import { quotaError } from "../../cluster/quota.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { CancelOperation, Done, MutateResult, MutateRequest } from "../../vote/coordinator/operations.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { KeepNotices } from "../../content/files/keep-notices.js";
import type { OwnerWalks } from "../../content/files/owner-walks.js";
import type { KeepNotice } from "../../content/pieces/piece-peers.js";
import type { LargePutRequest, LargePuts } from "../large-files/large-puts.js";
import { uploadOf } from "../large-files/manifest-uploads.js";
import type { VersionHistory } from "../../content/files/history.js";
import { putWithinQuota, type QuotaCheckOptions } from "./quota-check.js";

/** A put or a delete. `manifest` is the decoded content of a large file. */
export type ChangeRequest = MutateRequest & {
  readonly manifest?: Manifest | undefined;
  /** See `Mutation.upload`. */
  readonly upload?: Uint8Array | undefined;
  readonly receipts?: Uint8Array | undefined;
  /** See `PutRequest.has_unused_chunks`. */
  readonly hasUnusedChunks?: boolean | undefined;
  /** See `Mutation.dry_run`. */
  readonly isDryRun?: boolean | undefined;
  /** See `Mutation.announced_bytes`. */
  readonly announcedBytes?: number | undefined;
  readonly checkBase?: TagCheck | undefined;
  /** The put fails with this, unless an earlier attempt has taken effect. */
  readonly refusal?: QuorumError | undefined;
};

/** The result of the mutation, and all chunks that the new version references, if known. */
type ChangeResult = MutateResult & { readonly ranges?: readonly ChunkRange[] | undefined };

interface ChangedFile extends MutateResult {
  readonly versionId?: string | undefined;
  /** See `PutResponse.upload_may_be_unused`. */
  readonly uploadMayBeUnused?: true;
}

type StoredManifest = ReturnType<LocalReplica["manifestOf"]>;

/**
 * Runs client puts and deletes, and adds the steps that chunked files need. Before the vote, it checks that the chunks
 * are durable. Afterwards, it tells the holders of the old and new chunks which ones the new version references, so
 * they can drop the rest.
 */
export class FileChanges {
  readonly #options: FileChangesOptions;

  constructor(options: FileChangesOptions) {
    this.#options = options;
  }

  /**
   * Works like {@link Coordinator.mutate}; a put may be refused as `resource_exhausted` for lack of space on this node.
   * If the quota has no room for it, a put succeeds only if an earlier attempt has taken effect.
   */
  change(request: ChangeRequest, done: Done<ChangedFile>): CancelOperation {
    const { mutate, largePuts, chunks, history, replica } = this.#options;
    const { bucket, path, intent, manifest } = request;
    // Votes do not carry the replaced manifest, so take it from the local replica now. Small puts rarely need it.
    const needsOld = !bucket.versioning && (manifest !== undefined || intent.kind === "delete");
    const oldManifest = needsOld ? replica.manifestOf(bucket.id, path) : undefined;
    const finish: Done<ChangeResult> = (error, voted) => {
      if (voted) this.#sendKeepNotices(request, voted, oldManifest);
      const result: ChangedFile | undefined =
        voted && request.upload && !isOwnValue(request, voted) ? { ...voted, uploadMayBeUnused: true } : voted;
      if (!result || !(bucket.versioning || hasVersions(result.value))) return done(error, result);
      history.idOfCreated(request, result, new CancelSource()).then(
        (versionId) => done(undefined, { ...result, versionId }),
        (thrown: unknown) => done(QuorumError.from(thrown), undefined),
      );
    };
    if (intent.kind === "delete") return mutate(request, finish);
    if (request.refusal) return largePuts.refuseUnlessApplied(request, request.refusal, finish);
    if (bucket.full) return largePuts.refuseUnlessApplied(request, quotaError(bucket.name), finish);
    if (bucket.dropsLeadingSlash && isSlashDropped(path)) {
      return largePuts.refuseUnlessApplied(request, leadingSlashError(bucket.name), finish);
    }
    // A large file's own chunks may have filled the disk.
    if (manifest ? chunks.room.isReserveSpent : chunks.room.isFull) return this.#refuseForSpace(request, finish);
    const { quotaBytes } = bucket;
    if (quotaBytes === undefined) return this.#put(request, intent, finish);
    const { isDryRun: dryRun = false, announcedBytes = intent.size } = request;
    return putWithinQuota<ChangeResult>(
      this.#options.quotas,
      {
        ...{ request, quotaBytes, dryRun, bytes: dryRun ? announcedBytes : intent.size },
        run: (onDone) => this.#put(request, intent, onDone),
        // The completion of an upload may be a repeat even without `mayHaveRun`.
        refuse: (error, onDone) =>
          !dryRun && (manifest || request.mayHaveRun)
            ? largePuts.refuseUnlessApplied(request, error, onDone)
            : failWith(error, onDone),
      },
      finish,
    );
  }

  #put(request: ChangeRequest, intent: LargePutRequest["intent"], done: Done<ChangeResult>): CancelOperation {
    const { mutate, largePuts } = this.#options;
    const { manifest, isDryRun } = request;
    if (isDryRun)
      return failWith(new QuorumError({ code: "precondition_failed", message: "a dry run stores nothing" }), done);
    return manifest ? largePuts.put({ ...request, intent, manifest }, done) : mutate(request, done);
  }

  /** Only a node that is full itself makes the refusal final, since what it knows of the others is seconds old. */
  #refuseForSpace(request: ChangeRequest, done: Done<ChangeResult>): CancelOperation {
    const { chunks, coordinator, largePuts, self } = this.#options;
    const isFinal = !chunks.room.expectsSpace && !coordinator.hasRoomWithout((node) => node === self(), request);
    if (isFinal && request.mayHaveRun) return largePuts.refuseUnlessApplied(request, chunks.room.fullError, done);
    return failWith(isFinal ? chunks.room.fullError : nearlyFull(self()), done);
  }

  #sendKeepNotices(request: ChangeRequest, result: ChangeResult, oldManifest: StoredManifest): void {
    const { notices, ownerWalks } = this.#options;
    const { value, version, replaced } = result;
    const { bucket, path, manifest, mayHaveRun, hasUnusedChunks } = request;
    const owner = { bucket: bucket.id, path };
    const hasUpload = manifest !== undefined || hasUnusedChunks === true;
    const keepsPast = bucket.versioning !== undefined || hasBlock(value);
    // We do not know what an earlier attempt replaced, or whether its coordinator sent the notices.
    const mayHaveReplacedChunks = replaced ? replaced.size > inlineBytesMax : mayHaveRun;
    if (!hasUpload && (keepsPast || !mayHaveReplacedChunks || value.version.counter !== version)) return;
    // A copy, since the id is a view into the request.
    const closed = hasUpload ? [new Uint8Array(uploadOf(request))] : undefined;
    const { ranges = [] } = result;
    const isOwn = isOwnValue(request, result);
    const send = (notice: KeepNotice, replacedRanges: readonly ChunkRange[] | undefined) =>
      void (replacedRanges && !hasUnusedChunks
        ? notices.notifyHolders(notice, replacedRanges)
        : notices.notifyAll(notice));
    if (!isOwn && request.upload) {
      // The mark may be that of another attempt, which proves nothing about this upload. Its client aborts it.
      ownerWalks.announce(owner, { isRemoval: false, signal: new CancelSource() }).catch(noop);
    } else if (!isOwn && (hasUnusedChunks || !keepsPast)) {
      // If this fails, the replicas still owe the notice, and the holders find the upload's mark.
      ownerWalks.announce(owner, { isRemoval: false, closed, signal: new CancelSource() }).catch(noop);
    } else if (keepsPast) {
      // The chunks of an older version, or of one that a snapshot shows, go only with the sweep after its removal.
      const createdVersion = { ...value.version, counter: version };
      const notice = { owner, version: createdVersion, ranges, adds: true };
      if (isOwn || result.ranges) send(isOwn ? { ...notice, closed } : notice, []);
    } else {
      send({ owner, version: value.version, ranges, closed }, replacedRangesOf(result, oldManifest));
    }
  }
}

function failWith(error: QuorumError, done: Done<ChangeResult>): CancelOperation {
  done(error, undefined);
  return noop;
}

/**
 * Whether the file's value certainly has the chunks that this request names. It may be newer, or the work of an earlier
 * attempt with other chunks, such as a completion that listed other parts.
 */
function isOwnValue({ intent }: ChangeRequest, { value, version, ranges }: ChangeResult): boolean {
  if (value.version.counter !== version) return false;
  if (intent.kind !== "put" || intent.content.kind !== "manifest") return value.size <= inlineBytesMax;
  return (
    ranges !== undefined && value.content.kind === "manifest" && sameBytes(intent.content.bytes, value.content.bytes)
  );
}

/** The chunks of the version that a change has replaced; undefined if they are not known. */
function replacedRangesOf(
  { value, replaced }: ChangeResult,
  oldManifest: StoredManifest,
): readonly ChunkRange[] | undefined {
  // A file that had a version before has that version's mark in its ring.
  if (!replaced) return value.kind === "live" && value.ring.length === 1 ? [] : undefined;
  if (replaced.size <= inlineBytesMax) return [];
  if (!oldManifest || !sameBallot(oldManifest.version, replaced.version)) return undefined;
  const manifest = decodeManifest(oldManifest.bytes);
  return manifest.pages ? undefined : chunkRangesOf(manifest);
}

export interface FileChangesOptions {
  /** Runs the vote, as a change to the file's history if its bucket is versioned. */
  readonly mutate: Coordinator["mutate"];
  readonly quotas: QuotaCheckOptions;
  readonly largePuts: LargePuts;
  readonly history: Pick<VersionHistory, "idOfCreated">;
  readonly notices: KeepNotices;
  readonly ownerWalks: Pick<OwnerWalks, "announce">;
  readonly replica: Pick<LocalReplica, "manifestOf">;
  readonly chunks: Pick<ChunkStore, "room">;
  readonly coordinator: Pick<Coordinator, "hasRoomWithout">;
  /** The number of this node. */
  readonly self: () => number;
}

/** S3 clients would list the file `/a`, and their delete of it would remove `a`. */
function leadingSlashError(bucket: string): QuorumError {
  return invalidArgument(
    `a path in bucket ${bucket} cannot begin with a slash, since S3 requests drop it there; leave it out, or run: quorumfs bucket set ${bucket} --leading-slash keep`,
  );
}

// The retry delay suggested to clients. Freeing space takes seconds at best.
const retryAfterMs = 1000;

function nearlyFull(node: number): QuorumError {
  return new QuorumError({
    code: "resource_exhausted",
    message: "this DataNode's disk is nearly full and accepts no new content; retry at another DataNode",
    details: { retryAfterMs, nodes: [{ node, reason: "its disk is nearly full" }] },
  });
}
