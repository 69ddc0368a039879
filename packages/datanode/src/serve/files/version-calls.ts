/** ReadVersion, ChangeVersion and ListVersions: validates each request, runs it, and builds its answer. */
import {
  blockOf,
  type CancelSignal,
  checkAttributes,
  checkPath,
  type Clock,
  invalidArgument,
  parseVersionId,
  QuorumError,
  type Random,
  snapshotBucketName,
  withPresentTags,
  type Value,
  type VersionChange,
  versionIdText,
  type VersionLock,
  type VersionOrigin,
  visibleEntry,
} from "@quorumfs/core";
import {
  type AmendVersion,
  type ChangeVersionRequest,
  type ChangeVersionResponse,
  FileInfo,
  type ListVersionsRequest,
  type ListVersionsResponse,
  type ReadVersionRequest,
  type ReadVersionResponse,
  RetentionMode,
} from "@quorumfs/proto";
import { retentionFromWire } from "@quorumfs/rpc";
import { hiddenAttributesFor } from "@quorumfs/security";
import type { BucketView } from "../../cluster/cluster-view.js";
import { checkQuota } from "../../cluster/quota.js";
import type {
  CancelOperation,
  Done,
  FileRequest,
  MutateResult,
  ReadResult,
} from "../../vote/coordinator/operations.js";
import { deleteMarkerError } from "../../vote/coordinator/outcome-errors.js";
import type { OperationSubject } from "./admitted-calls.js";
import { type Call, type FileOperationMessage, type FileResult, timeoutMsDefault } from "./call.js";
import type { FileChanges } from "./file-changes.js";
import { contentFields, manifestTagOf } from "./known-manifest.js";
import { checkFile, listQuery, type MutationParams, parseMutation, refuseDryRun } from "./requests.js";
import { ciphertextRefusal, fileInfo, gapsFor, voteOf, withRequestId } from "./responses.js";
import { presentTagsOfShown, snapshotFileInfo, type SnapshotReads } from "./snapshot-reads.js";
import { asPromise, startCancellable } from "../../content/files/current-file.js";
import type { ReadOptions, VersionHistory } from "../../content/files/history.js";
import {
  type VersionChangeResult,
  type VersionedChanges,
  versionNotFound,
} from "../../content/files/versioned-changes.js";

export interface VersionCallsOptions {
  readonly history: VersionHistory;
  readonly snapshots: SnapshotReads;
  readonly changes: VersionedChanges;
  readonly files: Pick<FileChanges, "change">;
  readonly clock: Clock;
  readonly random: Random;
}

type VersionOperation = Extract<FileOperationMessage, { $case: "readVersion" | "changeVersion" | "listVersions" }>;

/** An admitted call. */
interface CallScope {
  readonly bucket: BucketView;
  readonly call: Call;
  readonly signal: CancelSignal;
}

const noBytes = new Uint8Array(0);
// Limit on the pending changes that one listing completes. Their own coordinators normally do so a moment later.
const completedPerListMax = 4;

export class VersionCalls {
  readonly #options: VersionCallsOptions;

  constructor(options: VersionCallsOptions) {
    this.#options = options;
  }

  start(operation: VersionOperation, scope: Omit<CallScope, "signal">, done: Done<FileResult>): CancelOperation {
    return startCancellable((signal) => this.#run(operation, { ...scope, signal }), done);
  }

  async #run({ $case, value }: VersionOperation, scope: CallScope): Promise<FileResult> {
    switch ($case) {
      case "readVersion":
        return { $case, value: await this.#read(value, scope) };
      case "changeVersion":
        return { $case, value: await this.#change(value, scope) };
      case "listVersions":
        if (value.snapshot !== undefined)
          return { $case, value: await this.#listSnapshot(value, value.snapshot, scope) };
        return { $case, value: await this.#list(value, scope) };
    }
  }

  async #read(request: ReadVersionRequest, scope: CallScope): Promise<ReadVersionResponse> {
    const { history, snapshots } = this.#options;
    const { path, versionId, snapshot, withContent, knownManifest: known } = request;
    const { bucket, signal } = scope;
    const displayName = `${snapshot === undefined ? bucket.name : snapshotBucketName({ bucket: bucket.name, snapshot })}/${path}`;
    const read = (options: ReadOptions): Promise<(ReadResult & { readonly isEntry?: boolean }) | undefined> =>
      snapshot === undefined
        ? history.version(fileOf(path, scope), parseVersionId(versionId), options)
        : snapshots.read(fileOf(path, scope), snapshot, options);
    let found = await read({ withContent: withContent && !known, signal });
    if (known && found && manifestTagOf(bucket.id, found.value) !== known) found = await read({ withContent, signal });
    const forbidden = scope.call.checkTags?.(found && !blockOf(found.value).isMarker ? found.value : undefined);
    if (forbidden) throw forbidden;
    if (!found) throw versionNotFound(displayName, versionId || undefined);
    const { value, holders, placement, isEntry = false } = found;
    if (blockOf(value).isMarker) throw deleteMarkerError(displayName, blockOf(value));
    if (snapshot !== undefined && scope.call.checkTags) await this.#checkPresentTags(path, value, scope);
    const refusal = withContent && ciphertextRefusal(request, value);
    if (refusal) throw refusal;
    return {
      file: snapshot === undefined ? versionInfo(path, value, { isEntry }) : snapshotFileInfo(path, value),
      ...contentFields(bucket.id, value, known),
      vote: voteOf(bucket, placement, holders),
    };
  }

  async #change(request: ChangeVersionRequest, scope: CallScope): Promise<ChangeVersionResponse> {
    const { bucket, call, signal } = scope;
    const { changes, history, snapshots, random } = this.#options;
    refuseDryRun(request);
    const params = parseMutation(request.mutation, random);
    if (params.origin) checkRestoredOrigin(request, bucket, params.origin);
    call.requestId = params.requestId;
    // A version from elsewhere gets the lock that it has there.
    let change = changeOf(request, bucket, params.origin ? undefined : changes.lockOfNewVersion(bucket));
    if (change.kind === "restore") checkQuota(bucket);
    const file = { ...fileOf(request.path, scope), ...params };
    try {
      if (change.kind === "amend") change = await this.#keepingHiddenTags(change, request, scope);
      const snapshot = request.snapshot === undefined ? undefined : await snapshots.toRestore(file, request.snapshot);
      if (snapshot && call.checkTags) {
        const shown = await snapshots.read(file, snapshot.name, { withContent: false, signal });
        if (shown) await this.#checkPresentTags(file.path, shown.value, scope);
      }
      const changed =
        bucket.versioning || snapshot
          ? await changes.change({ ...file, change, snapshot, checkTarget: call.checkTags }, signal)
          : await this.#changeUnversioned(file, change, signal);
      const vote = voteOf(bucket, changed.placement, changed.acknowledged);
      const deleteMarker = blockOf(changed.target).isMarker ?? false;
      const info = changedInfo(request, change, changed);
      if (change.kind === "restore") info.versionId = await history.idOfCreated(file, changed, signal);
      return { file: info, vote, deleteMarker, revision: changed.version };
    } catch (thrown) {
      throw withRequestId(QuorumError.from(thrown), params.requestId);
    }
  }

  /** @throws QuorumError `permission_denied` if the tags that a snapshot's file has today forbid the call */
  async #checkPresentTags(path: string, shown: Value, scope: CallScope): Promise<void> {
    const { history } = this.#options;
    const tags = await presentTagsOfShown(shown, { file: fileOf(path, scope), history, signal: scope.signal });
    const forbidden = scope.call.checkTags?.(withPresentTags(shown, tags));
    if (forbidden) throw forbidden;
  }

  /** New attributes cannot be meant to remove the tags or the ACL if the caller may not see those. */
  async #keepingHiddenTags(
    change: Extract<TargetedChange, { kind: "amend" }>,
    request: ChangeVersionRequest,
    scope: CallScope,
  ): Promise<TargetedChange> {
    const { call, signal } = scope;
    const hiddenIn = hiddenAttributesFor(call.principal, request);
    if (!change.attributes || !hiddenIn) return change;
    const file = fileOf(request.path, scope);
    const found = await this.#options.history.version(file, change.version, { withContent: false, signal });
    if (!found) return change;
    const attributes = new Map([...hiddenIn(found.value.attributes), ...change.attributes]);
    checkAttributes(attributes);
    return { ...change, attributes };
  }

  /** In an unversioned bucket every file is a null version, so purging it is an ordinary delete. */
  async #changeUnversioned(
    file: FileRequest & MutationParams,
    change: TargetedChange,
    signal: CancelSignal,
  ): Promise<VersionChangeResult> {
    const { bucket, path } = file;
    if (change.kind !== "purge" || (change.version !== "null" && change.version !== "current")) {
      // Fails if the file shows that the bucket has become versioned.
      await this.#options.history.version(file, "current", { withContent: false, signal });
      throw change.kind === "purge" ? versionNotFound(`${bucket.name}/${path}`, change.version) : notVersioned(bucket);
    }
    if (file.condition.kind === "absent") throw invalidArgument("if_absent cannot be used with a delete");
    const condition = file.condition.kind === "none" ? ({ kind: "exists" } as const) : file.condition;
    const request = { ...file, condition, intent: { kind: "delete" } } as const;
    const deleted = await asPromise<MutateResult>((done) => this.#options.files.change(request, done), signal);
    return { ...deleted, target: deleted.replaced };
  }

  async #listSnapshot(
    request: ListVersionsRequest,
    name: string,
    { bucket, call, signal }: CallScope,
  ): Promise<ListVersionsResponse> {
    const { onGap, gapFields } = gapsFor(request);
    const listing = { bucket, query: listQuery(request), deadlineMs: call.deadlineMs, onGap };
    const { files, commonPrefixes, nextAfter } = await this.#options.snapshots.list(listing, name, signal);
    const versions = files.map(({ path, value }) => {
      const file = snapshotFileInfo(path, value);
      return { file, latest: true, deleteMarker: false, sequence: file.version };
    });
    return { versions, commonPrefixes: [...commonPrefixes], nextAfter, nextAfterVersionId: "", ...gapFields() };
  }

  async #list(request: ListVersionsRequest, { bucket, call, signal }: CallScope): Promise<ListVersionsResponse> {
    const { history, changes, clock } = this.#options;
    const { after, afterVersionId } = request;
    const afterVersion = afterVersionId === "" ? undefined : parseVersionId(afterVersionId);
    if (afterVersion !== undefined) checkPath(after);
    const query = { ...listQuery(request), afterVersion };
    const { onGap, gapFields } = gapsFor(request);
    const { versions, commonPrefixes, next, unfinished } = await history.list(
      { bucket, query, deadlineMs: call.deadlineMs, onGap },
      signal,
    );
    // The page does not depend on completing these changes, so they may delay it only briefly.
    const deadlineMs = Math.min(call.deadlineMs, clock.nowMs() + timeoutMsDefault / 10);
    await Promise.all(
      unfinished
        .slice(0, completedPerListMax)
        .map((path) => changes.completePendingChange({ bucket, path, deadlineMs }, signal)),
    );
    return {
      versions: versions.map(({ path, value, isLatest }) => {
        const { id: sequence, isMarker: deleteMarker = false } = blockOf(value);
        return { file: versionInfo(path, value, { isEntry: !isLatest }), latest: isLatest, deleteMarker, sequence };
      }),
      commonPrefixes: [...commonPrefixes],
      nextAfter: next?.path ?? "",
      nextAfterVersionId: next?.id ? String(next.id) : "",
      ...gapFields(),
    };
  }
}

/**
 * Validates the names in a request, and returns the kind of operation that it counts as in metrics.
 *
 * @throws QuorumError `invalid_argument`
 */
export function subjectOf({ $case, value }: VersionOperation): OperationSubject {
  const { bucket } = value;
  if ($case === "listVersions") {
    listQuery(value);
    return { kind: "list", bucket };
  }
  checkFile(value);
  if (value.snapshot !== undefined) {
    if (value.versionId !== "")
      throw invalidArgument("a snapshot has one version of each file; leave out the version id");
    if ($case === "changeVersion" && value.change?.$case !== "restore")
      throw invalidArgument("a snapshot cannot be changed");
  }
  if ($case === "readVersion") return { kind: value.withContent ? "get" : "stat", bucket, path: value.path };
  const kind = value.change?.$case === "purge" ? "delete" : "put";
  return { kind, bucket, path: value.path, mayHaveRun: value.mutation?.mayHaveRun, siteTurn: value.mutation?.siteTurn };
}

/** @throws QuorumError `invalid_argument` unless the bucket has Object Lock */
export function checkLockable<Lock>(bucket: BucketView, lock: Lock): Lock {
  if (bucket.objectLock) return lock;
  throw invalidArgument(
    `bucket ${bucket.name} has no Object Lock; turn it on with: quorumfs bucket set ${bucket.name} --lock on`,
  );
}

/** Only the replicator of a second site restores with an origin: into an arriving snapshot, or as a new version. */
function checkRestoredOrigin(request: ChangeVersionRequest, bucket: BucketView, origin: VersionOrigin): void {
  const isGraft = origin.snapshot !== undefined;
  const isAllowed = isGraft
    ? request.snapshot !== undefined
    : request.change?.$case === "restore" && request.mutation?.siteTurn !== undefined;
  if (!isAllowed) throw invalidArgument("only a put or a delete can have an origin");
  if (!isGraft && origin.versionId !== undefined && !bucket.versioning) throw notVersioned(bucket);
}

type TargetedChange = Extract<VersionChange, { version: unknown }>;

function changeOf(
  request: ChangeVersionRequest,
  bucket: BucketView,
  defaultLock: VersionLock | undefined,
): TargetedChange {
  const { change, versionId, bypassGovernance: bypass } = request;
  const version = versionId === "" ? "current" : parseVersionId(versionId);
  switch (change?.$case) {
    case "purge":
      return { kind: "purge", version, bypass };
    case "restore":
      return { kind: "restore", version, lock: defaultLock };
    case "amend":
      return { kind: "amend", version, bypass, ...amendmentOf(change.value, bucket) };
    case undefined:
      throw invalidArgument("the change is missing or unknown");
  }
}

function amendmentOf({ attributes, retention, legalHold, rewrap, only }: AmendVersion, bucket: BucketView) {
  if (retention || legalHold !== undefined) checkLockable(bucket, undefined);
  else if (!attributes) throw invalidArgument("an amendment needs attributes, a retention or a legal hold");
  if (attributes) checkAttributes(attributes.attributes);
  // A retention without a mode asks to remove the present one.
  const isRemoved = retention?.mode === RetentionMode.RETENTION_MODE_UNSPECIFIED;
  return {
    attributes: attributes?.attributes,
    rewrap,
    only: only?.names,
    retention: isRemoved ? ("none" as const) : retention && retentionFromWire(retention),
    legalHold,
  };
}

/** Describes the version that a restore created, a purge removed, or an amendment changed. */
function changedInfo(
  { path, versionId }: ChangeVersionRequest,
  change: TargetedChange,
  changed: VersionChangeResult,
): FileInfo {
  const { value: head, version, target } = changed;
  const block = blockOf(head);
  if (change.kind === "restore") {
    if (block.id === version) return versionInfo(path, head, { isEntry: false });
    // An earlier attempt made the restore, and the file has changed since, so only the version's number is known.
    return FileInfo.fromPartial({ path, version });
  }
  if (!target) return FileInfo.fromPartial({ path, version, versionId: versionId || undefined });
  if (change.kind === "purge") return versionInfo(path, target, { isEntry: true });
  if (blockOf(target).id === block.id) return versionInfo(path, head, { isEntry: false });
  return versionInfo(path, visibleEntry(block, target) ?? target, { isEntry: true });
}

/** An entry's own ballot counter means nothing to users, so report the counter that created the version. */
function versionInfo(path: string, value: Value, { isEntry }: { readonly isEntry: boolean }): FileInfo {
  const block = blockOf(value);
  const file = { ...fileInfo(path, value), versionId: versionIdText(block) };
  return { ...file, ...(isEntry && { version: block.id }), ...(block.isMarker && { etag: noBytes }) };
}

function fileOf(path: string, { bucket, call }: CallScope): FileRequest {
  return { bucket, path, deadlineMs: call.deadlineMs, tracer: call.tracer };
}

function notVersioned({ name }: BucketView): QuorumError {
  return invalidArgument(
    `bucket ${name} is not versioned; turn that on with: quorumfs bucket set ${name} --versioning on`,
  );
}
