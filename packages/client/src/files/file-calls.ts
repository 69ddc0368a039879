/** The file calls that take a single operation: validates their names and options, and converts their results. */
import {
  checkManifest,
  type Manifest,
  noop,
  parseFileName,
  parseVersionId,
  QuorumError,
  s3EnvelopeAttribute,
  type SnapshotName,
} from "@quorumfs/core";
import {
  type ChangeVersionRequest,
  Consistency,
  KeepEncryption,
  type ListResponse,
  type ListVersionsRequest,
  type ListVersionsResponse,
  type Mutation,
  type ReadVersionRequest,
  type VersionLock,
} from "@quorumfs/proto";
import { decodeManifest } from "@quorumfs/rpc";
import type { ClusterView } from "../cluster/cluster-view.js";
import {
  type DeleteResult,
  type FileInfo,
  type PutResult,
  type StatResult,
  toFileInfo,
  toVoteInfo,
  type VoteInfo,
} from "../model/file.js";
import { required } from "../model/required.js";
import { checkTimeout } from "../operation/call-options.js";
import type { Answer, OperationSpec, Request } from "../operation/operation-spec.js";
import { Operation } from "../operation/operation.js";
import type { OperationDeps } from "../operation/operation-deps.js";
import type { GetOptions, ReadOptions, StatOptions } from "../options.js";
import type { FirstLooks } from "../retry/first-looks.js";
import type { SeenVersions } from "../retry/seen-versions.js";
import type { SnapshotNames } from "../snapshots/names.js";
import type { OperationTracer } from "../tracing/operation-tracer.js";
import { sha256, verifiedContent } from "./content-hash.js";
import { ManifestCache } from "./manifest-cache.js";

/** What a put stores: inline bytes or a manifest. */
export type PutBody =
  | {
      readonly kind: "inline";
      readonly bytes: Uint8Array;
      /** The SHA-256 of the bytes, if it is already known. */
      readonly etag?: Uint8Array | undefined;
    }
  | { readonly kind: "manifest"; readonly bytes: Uint8Array; readonly size: number; readonly etag: Uint8Array };

export interface PutCall {
  readonly body: PutBody;
  readonly attributes: Map<string, string>;
  readonly lock?: VersionLock | undefined;
  readonly keepModifiedAt?: boolean | undefined;
  /** See `PutOptions`. */
  readonly keepEncryption?: boolean | undefined;
  /** See `KEEP_ENCRYPTION_SAME_KEY`. */
  readonly ifSameKey?: boolean | undefined;
  /** See `PutRequest.receipts`. */
  readonly receipts?: Uint8Array | undefined;
  /** See `PutRequest.has_unused_chunks`. */
  readonly hasUnusedChunks?: boolean | undefined;
  /** See `PutResponse.upload_may_be_unused`. */
  readonly onUnusedUpload?: () => void;
  readonly mutation: Mutation;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** See `OperationSpec.repair`. */
  readonly repair?: () => Promise<boolean>;
  readonly tracer?: OperationTracer | undefined;
}

/** The options of a read, and its tracer. */
export type ReadCall = StatOptions &
  Pick<GetOptions, "ciphertext" | "customerKey" | "dataKey" | "offset" | "length"> & {
    readonly tracer?: OperationTracer | undefined;
  };

/** A version of a file, with its inline bytes or its manifest. */
export type FoundFile = VoteInfo & { readonly file: FileInfo } & (
    | { readonly kind: "inline"; readonly bytes: Uint8Array }
    | {
        readonly kind: "manifest";
        readonly manifest: Manifest;
        /** For a file of a snapshot: the name that its chunks belong to. */
        readonly ownerName?: string;
      }
  );

export type ChangedVersion = VoteInfo & { readonly file: FileInfo; readonly deleteMarker: boolean };

export interface FileCallsOptions {
  readonly deps: OperationDeps;
  readonly seen: SeenVersions;
  readonly snapshotNames: SnapshotNames;
  /** See `ConnectOptions`. */
  readonly keepEncryption?: boolean | undefined;
  /** Without it, no file is read before it is written. */
  readonly firstLooks?: FirstLooks | undefined;
  /** @throws QuorumError `unavailable` while the cluster is forming, `cancelled` after close */
  readonly view: () => ClusterView;
}

const noBytes = new Uint8Array(0);

export class FileCalls {
  readonly #options: FileCallsOptions;
  readonly #manifests = new ManifestCache();
  readonly snapshotNames: SnapshotNames;

  constructor(options: FileCallsOptions) {
    this.#options = options;
    this.snapshotNames = options.snapshotNames;
  }

  put(name: string, call: PutCall): Promise<PutResult> {
    const { body, attributes, lock, keepModifiedAt, receipts, mutation, timeoutMs, signal, repair, tracer } = call;
    const { bucket, path } = parseFileName(name);
    const { bucketId, replicas } = this.#locate(bucket, path);
    const ciphertext = attributes.has(s3EnvelopeAttribute) || undefined;
    // The request's `size` is only set with a manifest.
    const { content, etag, manifest, size } =
      body.kind === "inline"
        ? { content: body.bytes, etag: body.etag ?? sha256(body.bytes), manifest: noBytes, size: 0 }
        : { content: noBytes, etag: body.etag, manifest: body.bytes, size: body.size };
    return this.#mutate(mutation, {
      verb: "put",
      name,
      request: {
        $case: "put",
        value: {
          bucket,
          path,
          attributes,
          mutation,
          content,
          etag,
          manifest,
          size,
          lock,
          keepModifiedAt,
          receipts,
          hasUnusedChunks: call.hasUnusedChunks,
          ciphertext,
          keepEncryption: this.#keepEncryptionOf(call),
        },
      },
      replicas,
      requestId: mutation.requestId.toHex(),
      prepare: () => this.#setSeenVersion(name, bucketId, mutation),
      timeoutMs,
      signal,
      repair,
      tracer,
      read: (answer) => {
        const { file, vote, uploadMayBeUnused } = expectAnswer(answer, "put").value;
        if (uploadMayBeUnused) call.onUnusedUpload?.();
        const info = toFileInfo(bucket, required(file, "file"));
        this.#recordVersion(name, bucketId, info.version);
        const { acknowledged, replicas, durability } = toVoteInfo(vote);
        return { file: info, acknowledged, replicas, durability };
      },
    });
  }

  #keepEncryptionOf({ ifSameKey, keepEncryption = this.#options.keepEncryption }: PutCall): KeepEncryption {
    if (keepEncryption === false) return KeepEncryption.KEEP_ENCRYPTION_NO;
    return ifSameKey ? KeepEncryption.KEEP_ENCRYPTION_SAME_KEY : KeepEncryption.KEEP_ENCRYPTION_ANY_KEY;
  }

  /** Checks inline content against its SHA-256, and a manifest against its checksum and the file's size. */
  get(name: string, options: ReadCall): Promise<FoundFile> {
    if (!this.snapshotNames.mayBeSnapshot(name)) return this.#get(name, options);
    return this.#readResolved(name, options, async (ownerName, snapshot) => ({
      ...(await this.#get(ownerName, options, snapshot)),
      ownerName,
    }));
  }

  #get(name: string, options: ReadCall, snapshot?: string): Promise<FoundFile> {
    const { bucket, path } = parseFileName(name);
    const { bucketId, replicas } = this.#locate(bucket, path);
    const consistency = fromConsistency(options.consistency);
    const acceptCiphertext = options.ciphertext || options.customerKey || options.dataKey ? true : undefined;
    // Only a reader of ranges is likely to come back.
    const isRange = options.offset !== undefined || options.length !== undefined;
    const key = isRange ? JSON.stringify([name, options.versionId, snapshot]) : undefined;
    const known = key === undefined ? undefined : this.#manifests.get(key);
    const knownManifest = isRange ? (known?.tag ?? "") : undefined;
    const readVersionRequest = versionRequest(
      { bucket, path, withContent: true, acceptCiphertext, knownManifest, snapshot },
      options,
    );
    return this.#run<FoundFile>({
      verb: "get",
      name,
      request: readVersionRequest ?? {
        $case: "get",
        value: { bucket, path, consistency, acceptManifest: true, acceptCiphertext, knownManifest },
      },
      replicas,
      timeoutMs: checkTimeout(options.timeoutMs),
      signal: options.signal,
      tracer: options.tracer,
      read: (answer) => {
        const response = expectAnswer(answer, readVersionRequest ? "readVersion" : "get").value;
        const file = toFileInfo(bucket, required(response.file, "file"));
        const { acknowledged, replicas, durability } = toVoteInfo(response.vote);
        if (snapshot === undefined) this.#recordVersion(name, bucketId, file.version);
        const { manifestTag: tag } = response;
        if (key && known && known.tag === tag) {
          this.#manifests.set(key, known);
          return { kind: "manifest", manifest: known.manifest, file, acknowledged, replicas, durability };
        }
        if (key) this.#manifests.delete(key);
        if (response.manifest.length === 0) {
          const bytes = verifiedContent(file, response.content);
          return { kind: "inline", bytes, file, acknowledged, replicas, durability };
        }
        const manifest = decodeManifest(response.manifest);
        checkManifest(manifest, file.size);
        if (key && tag) this.#manifests.set(key, { manifest, tag, encodedBytes: response.manifest.length });
        return { kind: "manifest", manifest, file, acknowledged, replicas, durability };
      },
    });
  }

  stat(name: string, options: ReadCall): Promise<StatResult> {
    if (!this.snapshotNames.mayBeSnapshot(name)) return this.#stat(name, options);
    return this.#readResolved(name, options, (realName, snapshot) => this.#stat(realName, options, snapshot));
  }

  /** DataNodes know a snapshot's file by its real bucket. The result has the name that the caller used. */
  async #readResolved<Result extends { readonly file: FileInfo }>(
    name: string,
    { versionId }: ReadCall,
    read: (realName: string, snapshot?: string) => Promise<Result>,
  ): Promise<Result> {
    const { bucket, path } = parseFileName(name);
    const resolved = await this.snapshotNames.resolve(bucket);
    if (!resolved) return read(name);
    const result = await read(`${resolved.bucket}/${path}`, resolved.snapshot);
    if (versionId !== undefined && versionId !== (result.file.versionId ?? "null"))
      throw new QuorumError({ code: "not_found", message: `${name} has no version ${versionId}` });
    return { ...result, file: { ...result.file, name, bucket } };
  }

  #stat(name: string, options: ReadCall, snapshot?: string): Promise<StatResult> {
    const { bucket, path } = parseFileName(name);
    const { bucketId, replicas } = this.#locate(bucket, path);
    const consistency = fromConsistency(options.consistency);
    const readVersionRequest = versionRequest({ bucket, path, withContent: false, snapshot }, options);
    return this.#run({
      verb: "stat",
      name,
      request: readVersionRequest ?? {
        $case: "stat",
        value: { bucket, path, consistency, encryptionOnly: options.encryptionOnly },
      },
      replicas,
      timeoutMs: checkTimeout(options.timeoutMs),
      signal: options.signal,
      tracer: options.tracer,
      read: (answer) => {
        const { file, vote } = expectAnswer(answer, readVersionRequest ? "readVersion" : "stat").value;
        const info = toFileInfo(bucket, required(file, "file"));
        if (snapshot === undefined) this.#recordVersion(name, bucketId, info.version);
        return { file: info, ...toVoteInfo(vote) };
      },
    });
  }

  delete(
    name: string,
    call: Pick<PutCall, "mutation" | "timeoutMs" | "signal" | "tracer"> & {
      readonly evenIfAbsent?: boolean | undefined;
    },
  ): Promise<DeleteResult> {
    const { mutation, evenIfAbsent, timeoutMs, signal, tracer } = call;
    const { bucket, path } = parseFileName(name);
    const { bucketId, replicas } = this.#locate(bucket, path);
    return this.#mutate(mutation, {
      verb: "delete",
      name,
      request: { $case: "delete", value: { bucket, path, mutation, evenIfAbsent } },
      replicas,
      requestId: mutation.requestId.toHex(),
      prepare: () => this.#setSeenVersion(name, bucketId, mutation),
      timeoutMs,
      signal,
      tracer,
      read: (answer) => {
        const { version, vote, versionId } = expectAnswer(answer, "delete").value;
        this.#recordVersion(name, bucketId, version);
        return { version, ...toVoteInfo(vote), ...(versionId !== undefined && { versionId, deleteMarker: true }) };
      },
    });
  }

  changeVersion(
    name: string,
    request: Pick<ChangeVersionRequest, "versionId" | "bypassGovernance" | "change" | "snapshot">,
    { mutation, timeoutMs, signal }: Pick<PutCall, "mutation" | "timeoutMs" | "signal">,
  ): Promise<ChangedVersion> {
    const { bucket, path } = parseFileName(name);
    const { bucketId, replicas } = this.#locate(bucket, path);
    return this.#run({
      verb: request.change?.$case ?? "change",
      name,
      request: { $case: "changeVersion", value: { bucket, path, mutation, ...request } },
      replicas,
      requestId: mutation.requestId.toHex(),
      prepare: () => this.#setSeenVersion(name, bucketId, mutation),
      timeoutMs,
      signal,
      read: (answer) => {
        const { file, vote, deleteMarker, revision } = expectAnswer(answer, "changeVersion").value;
        this.#recordVersion(name, bucketId, revision);
        return { file: toFileInfo(bucket, required(file, "file")), deleteMarker, ...toVoteInfo(vote) };
      },
    });
  }

  listVersions(value: ListVersionsRequest, call: Pick<PutCall, "timeoutMs" | "signal">): Promise<ListVersionsResponse> {
    // Throws while the cluster is forming, and after close.
    this.#options.view();
    return this.#run({
      verb: "list the versions of",
      name: `${value.bucket}/${value.prefix}`,
      request: { $case: "listVersions", value },
      replicas: [],
      ...call,
      read: (answer) => expectAnswer(answer, "listVersions").value,
    });
  }

  /** A page of a snapshot's files, in the form of an ordinary listing. */
  async listSnapshot(
    query: Omit<ListVersionsRequest, "afterVersionId"> & SnapshotName,
    call: Pick<PutCall, "timeoutMs" | "signal">,
  ): Promise<ListResponse> {
    const { versions, commonPrefixes, nextAfter, gaps } = await this.listVersions(
      { ...query, afterVersionId: "" },
      call,
    );
    const files = versions.map(({ file }) => ({ ...required(file, "file"), versionId: undefined }));
    return { files, commonPrefixes, nextAfter, gaps };
  }

  #locate(
    bucket: string,
    path: string,
  ): { readonly bucketId: number | undefined; readonly replicas: readonly number[] } {
    const view = this.#options.view();
    const bucketId = view.bucketId(bucket);
    return { bucketId, replicas: view.replicasOf(bucketId, path) };
  }

  /** Sets `seenVersion`, unless the mutation may have run: the latest version seen could then be its own. */
  #setSeenVersion(name: string, bucketId: number | undefined, mutation: Mutation): void {
    if (bucketId !== undefined && !mutation.mayHaveRun) mutation.seenVersion = this.#options.seen.get(name, bucketId);
  }

  #recordVersion(name: string, bucketId: number | undefined, version: number): void {
    if (bucketId !== undefined) this.#options.seen.record(name, bucketId, version);
  }

  #mutate<Result>(mutation: Mutation, spec: OperationSpec<Result> & Pick<PutCall, "signal">): Promise<Result> {
    const { firstLooks, view } = this.#options;
    const isWorthALook = !mutation.mayHaveRun && firstLooks?.take(spec.name, view());
    return isWorthALook ? this.#lookAndRun(spec) : this.#run(spec);
  }

  /** The read only notes the version. It needs no right of the user, and stays out of audit logs. */
  async #lookAndRun<Result>(spec: OperationSpec<Result> & Pick<PutCall, "signal">): Promise<Result> {
    const { deps, view } = this.#options;
    const { name, timeoutMs, signal } = spec;
    const { bucket } = parseFileName(name);
    if (view().buckets.some((one) => one.name === bucket && one.audit !== "off")) return this.#run(spec);
    const sinceMs = deps.clock.nowMs();
    const own = new FileCalls({ ...this.#options, deps: { ...deps, actsFor: undefined } });
    await own.stat(name, { timeoutMs: Math.ceil(timeoutMs / 2), ...(signal && { signal }) }).catch(noop);
    return this.#run({ ...spec, timeoutMs: Math.max(1, Math.floor(timeoutMs - (deps.clock.nowMs() - sinceMs))) });
  }

  #run<Result>(spec: OperationSpec<Result>): Promise<Result> {
    return new Operation(spec, this.#options.deps).run();
  }
}

/** @returns undefined if the caller wants the current version */
function versionRequest(file: Omit<ReadVersionRequest, "versionId">, { versionId }: ReadOptions): Request | undefined {
  if (file.snapshot !== undefined) return { $case: "readVersion", value: { ...file, versionId: "" } };
  if (versionId === undefined) return undefined;
  parseVersionId(versionId);
  return { $case: "readVersion", value: { ...file, versionId } };
}

type AnswerTo<Case extends Request["$case"]> = Extract<Answer, { $case: Case }>;

/** @throws QuorumError `internal` if the answer is of another kind */
export function expectAnswer<Case extends Request["$case"]>(answer: Answer, kind: Case): AnswerTo<Case> {
  if (isAnswerTo(answer, kind)) return answer;
  throw new QuorumError({ code: "internal", message: `a DataNode answered ${answer.$case} to a request for ${kind}` });
}

function isAnswerTo<Case extends Request["$case"]>(answer: Answer, kind: Case): answer is AnswerTo<Case> {
  return answer.$case === kind;
}

export function fromConsistency(consistency: "linearizable" | "relaxed" | undefined): Consistency {
  switch (consistency) {
    case undefined:
    case "linearizable":
      return Consistency.CONSISTENCY_LINEARIZABLE;
    case "relaxed":
      return Consistency.CONSISTENCY_RELAXED;
  }
}
