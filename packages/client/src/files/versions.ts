/** The calls that list and change versions. Reading one goes through `file-calls.ts`, like any other read. */
import {
  checkBucketName,
  checkPrefix,
  invalidArgument,
  notFound,
  parseFileName,
  parseVersionId,
  QuorumError,
  type Random,
} from "@quorumfs/core";
import type { AmendVersion, ChangeVersionRequest, ListVersionsResponse } from "@quorumfs/proto";
import { isWallDate, type WallDate } from "../adapters/wall-date.js";
import type { DeleteResult, PutResult } from "../model/file.js";
import { type VersionEntry, versionEntriesOf, type VersionInfo } from "../model/version.js";
import { checkTimeout } from "../operation/call-options.js";
import type {
  DeleteOptions,
  ListVersionsOptions,
  LockOptions,
  MutationOptions,
  OperationOptions,
  RestoreOptions,
  SetAttributesOptions,
  VersionOptions,
} from "../options.js";
import type { ChangedVersion, FileCalls } from "./file-calls.js";
import { gapReports } from "./listing.js";
import { attributesOf, checkPageSize, mutationOf, noRetention, retentionOf } from "./mutation-request.js";

type ChangeOptions = MutationOptions &
  Pick<LockOptions, "versionId" | "bypassGovernance"> & { readonly ifAbsent?: boolean; readonly snapshot?: string };

// A small page, because the wanted version is usually among the newest, and the rest of a page may be other files that
// begin with the same name.
const searchPageSize = 50;

export class Versions {
  readonly #calls: FileCalls;
  readonly #random: Random;

  constructor(calls: FileCalls, random: Random) {
    this.#calls = calls;
    this.#random = random;
  }

  async *list(bucket: string, options: ListVersionsOptions): AsyncGenerator<VersionEntry, void, undefined> {
    const { prefix = "", delimiter = "", after = "", afterVersionId, signal } = options;
    checkBucketName(bucket);
    for (const text of [prefix, delimiter, after]) checkPrefix(text);
    if (afterVersionId !== undefined) {
      parseVersionId(afterVersionId);
      if (after === "") throw invalidArgument("afterVersionId needs after, the path of that version");
    }
    const { snapshotNames } = this.#calls;
    const snapshot = options.snapshot
      ? { snapshot: options.snapshot }
      : snapshotNames.mayBeSnapshot(bucket) && (await snapshotNames.resolve(bucket));
    const gaps = gapReports(options);
    const query = {
      bucket,
      prefix,
      delimiter,
      limit: checkPageSize(options.pageSize),
      ...snapshot,
      ...gaps.requestFields,
    };
    const call = { timeoutMs: checkTimeout(options.timeoutMs), signal };
    let position = { after, afterVersionId: snapshot ? "" : (afterVersionId ?? "") };
    do {
      const page: ListVersionsResponse = await this.#calls.listVersions({ ...query, ...position }, call);
      gaps.report(page);
      for (const entry of versionEntriesOf(bucket, page)) yield entry;
      position = { after: page.nextAfter, afterVersionId: page.nextAfterVersionId };
    } while (position.after !== "");
  }

  /** Replaces `asOf` by the id of the version that was current then. @throws QuorumError `not_found` if none was */
  async resolve<Options extends VersionOptions & OperationOptions>(name: string, options: Options): Promise<Options> {
    const { asOf, versionId } = options;
    if (asOf === undefined) return options;
    if (versionId !== undefined) throw invalidArgument("only one of versionId and asOf can be used");
    const timeMs = checkTime(asOf).getTime();
    const version = await this.#findNewest(name, options, ({ modifiedAt }) => modifiedAt.getTime() <= timeMs);
    if (version && !version.isDeleteMarker) return { ...options, versionId: version.versionId, asOf: undefined };
    throw notFound(`${name} has no version that was current at ${asOf.toISOString()}`);
  }

  async purge(name: string, options: DeleteOptions): Promise<DeleteResult> {
    const { file, deleteMarker, ...vote } = await this.#change(name, { $case: "purge", value: {} }, options);
    return { ...vote, version: file.version, versionId: file.versionId ?? "null", deleteMarker };
  }

  async restore(name: string, options: RestoreOptions): Promise<PutResult> {
    const resolved = await this.resolve(name, options);
    if ((resolved.versionId ?? resolved.snapshot) === undefined)
      throw invalidArgument("restore needs a versionId or asOf");
    return resultOf(await this.#change(name, { $case: "restore", value: {} }, resolved));
  }

  async restoreFromSnapshot(name: string, options: ChangeOptions & { readonly snapshot: string }): Promise<void> {
    await this.#change(name, { $case: "restore", value: {} }, options);
  }

  async undelete(name: string, options: OperationOptions): Promise<PutResult> {
    await this.#calls.snapshotNames.requireWritable(name);
    const version = await this.#findNewest(name, options, ({ isDeleteMarker }) => !isDeleteMarker);
    if (!version) throw notFound(`${name} has no version to restore`);
    if (!version.isLatest)
      return await this.restore(name, { ...options, versionId: version.versionId, ifAbsent: true });
    const details = { currentVersion: version.version };
    throw new QuorumError({ code: "precondition_failed", message: `${name} is not deleted`, details });
  }

  async setAttributes(
    name: string,
    attributes: Readonly<Record<string, string>>,
    options: SetAttributesOptions,
  ): Promise<PutResult> {
    return await this.#amend(
      name,
      {
        attributes: { attributes: attributesOf(attributes) },
        rewrap: options.rewrap,
        only: options.only && { names: [...options.only] },
      },
      options,
    );
  }

  async lock(name: string, options: LockOptions): Promise<PutResult> {
    const { retention, legalHold } = options;
    if (retention === undefined && legalHold === undefined)
      throw invalidArgument("lock needs a retention or a legalHold");
    const newRetention = retention === null ? noRetention : retention && retentionOf(retention);
    return await this.#amend(name, { retention: newRetention, legalHold }, options);
  }

  async #amend(name: string, value: AmendVersion, options: ChangeOptions): Promise<PutResult> {
    return resultOf(await this.#change(name, { $case: "amend", value }, options));
  }

  async #change(name: string, change: ChangeVersionRequest["change"], options: ChangeOptions): Promise<ChangedVersion> {
    if (this.#calls.snapshotNames.mayBeSnapshot(name)) await this.#calls.snapshotNames.requireWritable(name);
    const { versionId, bypassGovernance = false, snapshot, signal } = options;
    if (versionId !== undefined) parseVersionId(versionId);
    const mutation = mutationOf(name, options, this.#random);
    const request = { versionId: versionId ?? "", bypassGovernance, change, snapshot };
    return this.#calls.changeVersion(name, request, { mutation, timeoutMs: checkTimeout(options.timeoutMs), signal });
  }

  async #findNewest(
    name: string,
    { timeoutMs, signal }: OperationOptions,
    matches: (version: VersionInfo) => boolean,
  ): Promise<VersionInfo | undefined> {
    const { bucket, path } = parseFileName(name);
    const options = {
      prefix: path,
      pageSize: searchPageSize,
      timeoutMs: checkTimeout(timeoutMs),
      ...(signal && { signal }),
    };
    for await (const entry of this.list(bucket, options)) {
      if (entry.kind !== "version" || entry.path !== path) break;
      if (matches(entry)) return entry;
    }
    return undefined;
  }
}

function resultOf({ file, acknowledged, replicas, durability }: ChangedVersion): PutResult {
  return { file, acknowledged, replicas, durability };
}

function checkTime(time: unknown): WallDate {
  if (isWallDate(time) && !Number.isNaN(time.getTime())) return time;
  throw invalidArgument("asOf must be a valid Date");
}
