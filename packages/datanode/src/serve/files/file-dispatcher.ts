/** Validates, admits, coordinates and answers every file operation, whether it is a unary call or part of a session. */
import {
  assert,
  type Clock,
  inlineBytesMax,
  invalidArgument,
  type Log,
  type NodeId,
  nodeId,
  noop,
  QuorumError,
  type Random,
  s3EnvelopeAttribute,
  strayEnvelopeError,
} from "@quorumfs/core";
import type { DeleteRequest, GetRequest, ListRequest, PutRequest, StatRequest } from "@quorumfs/proto";
import { lockFromWire } from "@quorumfs/rpc";
import { checkLockable, subjectOf, type VersionCalls } from "./version-calls.js";
import type { OperationKind } from "../admission/admission.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView } from "../../cluster/cluster-view.js";
import { checkClaimedEncryption, keyGuardOf, plaintextRefusal } from "../../cluster/default-encryption.js";
import { checkQuota } from "../../cluster/quota.js";
import type { FileChanges } from "./file-changes.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { CancelOperation, Done, ReadResult } from "../../vote/coordinator/operations.js";
import type { Lister } from "../../content/listing/lister.js";
import { AdmittedCalls, type AdmittedCallsOptions } from "./admitted-calls.js";
import { Call, type CallOptions, type FileOperationMessage, type FileResult } from "./call.js";
import { type KeptTagsOptions, putKeepingTags } from "./kept-tags.js";
import { contentFields, readUnlessKnown } from "./known-manifest.js";
import { checkFile, consistencyOf, parseDelete, listQuery, parsePut } from "./requests.js";
import {
  ciphertextRefusal,
  encryptionOnly,
  fileInfo,
  gapsFor,
  listResponse,
  voteOf,
  withRequestId,
} from "./responses.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";

export interface FileDispatcherOptions extends AdmittedCallsOptions {
  readonly store: Pick<ClusterStore, "view" | "hasEnvelopes">;
  readonly coordinator: Coordinator;
  readonly changes: FileChanges;
  readonly history: KeptTagsOptions["history"];
  readonly versions: VersionCalls;
  readonly lister: Lister;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

const kindOf = {
  put: "write",
  delete: "write",
  get: "read",
  stat: "read",
  list: "list",
  readVersion: "read",
  changeVersion: "write",
  listVersions: "list",
} as const satisfies Record<FileOperationMessage["$case"], OperationKind>;

export class FileDispatcher {
  readonly #options: FileDispatcherOptions;
  readonly #calls: AdmittedCalls;

  constructor(options: FileDispatcherOptions) {
    this.#options = options;
    this.#calls = new AdmittedCalls(options);
  }

  /** Undefined if this node has not completed a write yet. */
  get lastWriteAgoMs(): number | undefined {
    const atMs = this.#calls.lastWriteAtMs;
    return atMs === undefined ? undefined : Math.max(0, this.#options.clock.nowMs() - atMs);
  }

  /** Runs one operation and calls `done` once, perhaps before `dispatch` returns. */
  dispatch(operation: FileOperationMessage, callOptions: CallOptions, done: Done<FileResult>): CancelOperation {
    try {
      return this.#start(operation, new Call(kindOf[operation.$case], this.#options.clock.nowMs(), callOptions), done);
    } catch (thrown) {
      done(QuorumError.from(thrown), undefined);
      return noop;
    }
  }

  #start(operation: FileOperationMessage, call: Call, done: Done<FileResult>): CancelOperation {
    switch (operation.$case) {
      case "put":
        return this.#put(operation.value, call, done);
      case "delete":
        return this.#delete(operation.value, call, done);
      case "get":
        return this.#get(operation.value, call, done);
      case "stat":
        return this.#stat(operation.value, call, done);
      case "list":
        return this.#list(operation.value, call, done);
      case "readVersion":
      case "changeVersion":
      case "listVersions":
        return this.#calls.run(subjectOf(operation), call, done, (bucket, finish) =>
          this.#options.versions.start(operation, { bucket, call }, finish),
        );
    }
  }

  #put(request: PutRequest, call: Call, done: Done<FileResult>): CancelOperation {
    const { path, content } = request;
    const { deadlineMs, tracer } = call;
    checkFile(request);
    call.contentBytes = content.byteLength + request.manifest.byteLength;
    const subject = mutationSubject("put", request);
    return this.#calls.run(subject, call, done, (bucket, finish) => {
      // A put that may be a repeat is refused later, unless it took effect before the bucket became full. The completion
      // of an upload may be one even without `mayHaveRun`.
      if (request.manifest.byteLength === 0 && !request.mutation?.mayHaveRun) checkQuota(bucket);
      const params = parsePut(request, this.#options.random);
      checkClaimedEncryption(request, call.principal, this.#options.store.view);
      if (request.attributes.has(s3EnvelopeAttribute)) {
        if (!request.ciphertext) throw strayEnvelopeError();
        this.#options.store.hasEnvelopes = true;
      }
      call.requestId = params.requestId;
      const { intent, manifest, condition, requestId, mayHaveRun, mayBeRepeated, seenVersion, origin } = params;
      if (origin?.versionId !== undefined && origin.versionId !== "null") requireVersioned(bucket);
      const change = {
        bucket,
        path,
        deadlineMs,
        tracer,
        intent: request.keepModifiedAt ? { ...intent, keepsModifiedAt: true } : intent,
        manifest,
        upload: params.upload,
        receipts: request.receipts,
        hasUnusedChunks: request.hasUnusedChunks,
        isDryRun: subject.isDryRun,
        announcedBytes: request.mutation?.announcedBytes,
        checkBase: call.checkTags,
        refusal: plaintextRefusal(request, bucket, this.#options.store.view),
        keyGuard: keyGuardOf(request),
        condition,
        requestId,
        mayHaveRun,
        mayBeRepeated,
        seenVersion,
        origin,
        lock: request.lock && checkLockable(bucket, lockFromWire(request.lock)),
      };
      return putKeepingTags(this.#options, { request, principal: call.principal, change }, (error, result) => {
        if (!result) {
          finish(withRequestId(error, requestId), undefined);
          return;
        }
        const { value, version, acknowledged, placement, uploadMayBeUnused } = result;
        const { size, etag, attributes } = intent;
        // The file may have been overwritten since an earlier attempt; report the version that this request wrote.
        const isCurrent = version === value.version.counter;
        const file = fileInfo(path, isCurrent ? value : { ...value, size, etag, attributes });
        file.version = version;
        if (result.versionId !== undefined) file.versionId = result.versionId;
        finish(undefined, {
          $case: "put",
          value: { file, vote: voteOf(bucket, placement, acknowledged), uploadMayBeUnused },
        });
      });
    });
  }

  #delete(request: DeleteRequest, call: Call, done: Done<FileResult>): CancelOperation {
    const { path } = request;
    const { deadlineMs, tracer } = call;
    checkFile(request);
    const subject = mutationSubject("delete", request);
    return this.#calls.run(subject, call, done, (bucket, finish) => {
      const params = parseDelete(request, this.#options.random, bucket);
      if (params.origin && !params.origin.snapshot) requireVersioned(bucket);
      call.requestId = params.requestId;
      const intent = { kind: "delete" } as const;
      return this.#options.changes.change({ bucket, path, deadlineMs, tracer, intent, ...params }, (error, result) => {
        if (!result) {
          finish(withRequestId(error, params.requestId), undefined);
          return;
        }
        const { version, versionId, placement, acknowledged } = result;
        const vote = voteOf(bucket, placement, acknowledged);
        finish(undefined, { $case: "delete", value: { version, vote, versionId } });
      });
    });
  }

  #get(request: GetRequest, call: Call, done: Done<FileResult>): CancelOperation {
    return this.#read(request, { withContent: true, call }, done, (bucket, { value, holders, placement }) => {
      const file = fileInfo(request.path, value, bucket);
      const refusal = ciphertextRefusal(request, file);
      if (refusal) return refusal;
      if (value.content.kind === "manifest" && !request.acceptManifest) return tooLargeToGet(request, value.size);
      const { content, manifest, manifestTag } = contentFields(bucket.id, value, request.knownManifest);
      const isKnown = manifestTag !== undefined && manifestTag === request.knownManifest;
      assert(value.content.kind !== "omitted" || isKnown, "a read that asked for content must return it");
      return {
        $case: "get",
        value: { file, content, vote: voteOf(bucket, placement, holders), manifest, manifestTag },
      };
    });
  }

  #stat(request: StatRequest, call: Call, done: Done<FileResult>): CancelOperation {
    return this.#read(request, { withContent: false, call }, done, (bucket, { value, holders, placement }) => {
      const file = fileInfo(request.path, value, bucket);
      return {
        $case: "stat",
        value: { file: request.encryptionOnly ? encryptionOnly(file) : file, vote: voteOf(bucket, placement, holders) },
      };
    });
  }

  #read(
    request: StatRequest & Pick<GetRequest, "knownManifest">,
    options: { readonly withContent: boolean; readonly call: Call },
    done: Done<FileResult>,
    resultOf: (bucket: BucketView, found: ReadResult) => FileResult | QuorumError,
  ): CancelOperation {
    const { path, knownManifest: known } = request;
    const { withContent, call } = options;
    const { deadlineMs, requestId, tracer } = call;
    checkFile(request);
    const consistency = consistencyOf(request.consistency);
    const subject = { kind: withContent ? "get" : "stat", bucket: request.bucket, path } as const;
    return this.#calls.run(subject, call, done, (bucket, finish) => {
      const { coordinator } = this.#options;
      const read = { bucket, path, consistency, withContent, deadlineMs, requestId, tracer };
      const onRead: Done<ReadResult> = (error, readResult) => {
        const refusal = readResult || error?.code === "not_found" ? call.checkTags?.(readResult?.value) : undefined;
        const result = refusal ?? (readResult ? resultOf(bucket, readResult) : error);
        if (!result || result instanceof QuorumError) finish(result, undefined);
        else finish(undefined, result);
      };
      return known ? readUnlessKnown(coordinator, { request: read, known }, onRead) : coordinator.read(read, onRead);
    });
  }

  #list(request: ListRequest, call: Call, done: Done<FileResult>): CancelOperation {
    const query = listQuery(request);
    const { onGap, gapFields } = gapsFor(request);
    const { deadlineMs } = call;
    const subject = { kind: "list", bucket: request.bucket } as const;
    return this.#calls.run(subject, call, done, (bucket, finish) =>
      this.#options.lister.list({ bucket, query, deadlineMs, onGap }, (error, page) => {
        if (!page) {
          finish(error, undefined);
          return;
        }
        finish(undefined, { $case: "list", value: { ...listResponse(page, request), ...gapFields() } });
      }),
    );
  }
}

function tooLargeToGet({ path }: GetRequest, size: number): QuorumError {
  return invalidArgument(
    `${path} has ${size} bytes; files above ${inlineBytesMax} bytes are not sent in one message: ` +
      "set accept_manifest and read the chunks, as read() of the client library does",
  );
}

export interface OtherWritersOptions {
  readonly store: Pick<ClusterStore, "view">;
  readonly replica: Pick<LocalReplica, "cachedState">;
  readonly isLocal: (node: NodeId) => boolean;
}

/**
 * Whether other clients seem to write the file too: it is in use, and either has a version that this client has not
 * seen, or another node is preparing one. The vote stays correct if this guess is wrong.
 */
export function hasOtherWriter(
  { store, replica, isLocal }: OtherWritersOptions,
  write: PutRequest | DeleteRequest,
): boolean {
  const bucket = store.view.bucketNamed(write.bucket);
  // A file counts as in use while the replica has its state in memory.
  const file = bucket && replica.cachedState(bucket.id, write.path);
  if (!file) return false;
  const { record, promise } = file;
  // `promise` is a ballot, or else "none" or "unread".
  if (typeof promise === "object" && !isLocal(nodeId(promise.node))) return true;
  return record !== undefined && record.versionCounter > (write.mutation?.seenVersion ?? 0);
}

function mutationSubject(kind: "put" | "delete", { bucket, path, mutation }: PutRequest | DeleteRequest) {
  return {
    kind,
    bucket,
    path,
    mayHaveRun: mutation?.mayHaveRun,
    siteTurn: mutation?.siteTurn,
    isDryRun: mutation?.dryRun,
  };
}

/** For a version that brings its own id, and for a delete marker that brings its own time. */
function requireVersioned(bucket: BucketView): void {
  if (bucket.versioning) return;
  // Not final, since the bucket may have become versioned a moment ago.
  const message = `only a versioned bucket keeps version ids and delete markers, and this DataNode knows ${bucket.name} as unversioned`;
  throw new QuorumError({ code: "unavailable", message });
}
