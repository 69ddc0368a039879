/**
 * Decides by a file's tags on requests that name no version: those for chunks, and `explain`. This costs reads of the
 * file, so it is done only for callers whose right depends on tags.
 */
import {
  blockOf,
  type CallContext,
  type Clock,
  hasTwin,
  may,
  QuorumError,
  type RequestFacts,
  sameBytes,
  Semaphore,
  type Value,
  withExistingTags,
  withPresentTags,
} from "@quorumfs/core";
import { tagCheckOfRead } from "@quorumfs/security";
import type { Buckets } from "../../cluster/buckets.js";
import type { CurrentFiles } from "../../content/files/current-file.js";
import type { VersionHistory } from "../../content/files/history.js";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import { queueFullRefusal } from "../../store/chunks/queue-full-refusal.js";
import type { FileRequest } from "../../vote/coordinator/operations.js";
import { AuditedCaller } from "../audit/audited-caller.js";
import type { FileAudit } from "../audit/file-audit.js";
import { timeoutMsDefault } from "./call.js";
import { checkFile } from "./requests.js";
import { presentTagsOfShown } from "./snapshot-reads.js";

export interface TaggedReadsOptions {
  readonly buckets: Buckets;
  readonly history: VersionHistory;
  readonly current: Pick<CurrentFiles, "open">;
  readonly audit: FileAudit;
  readonly clock: Clock;
}

interface FileName {
  readonly bucket: string;
  readonly path: string;
}

/** Each holds the manifest of a file in memory. */
const lookupsMax = 8;
/** As many as there may be waiting reads of chunks. */
const waitingMax = 4096;
const retryAfterMs = 100;

export class TaggedReads {
  readonly #options: TaggedReadsOptions;
  readonly #lookups = new Semaphore({
    unitsMax: lookupsMax,
    waitingMax,
    refusal: queueFullRefusal("lookups of tags", retryAfterMs),
  });

  constructor(options: TaggedReadsOptions) {
    this.#options = options;
  }

  /** @throws QuorumError `permission_denied` if the tags of the current version forbid it */
  async admitExplain({ bucket, path }: FileName, call: CallContext): Promise<void> {
    const checkTags = tagCheckOfRead(call.principal, { bucket, path });
    if (!checkTags) return;
    const refusal = await this.#withHead({ bucket, path }, call, async (head) =>
      checkTags(head?.kind === "live" ? head : undefined),
    );
    if (!refusal) return;
    this.#options.audit.refused(new AuditedCaller(call), { operation: "explain", bucket, path });
    throw refusal;
  }

  /**
   * Whether the chunk belongs to a version that the caller may read. Knowing its name proves nothing, since the tags
   * may have changed since.
   *
   * @throws QuorumError `not_found` if the caller may read only a version that has replaced it
   */
  mayReadChunk(bucket: string, { owner: { path }, upload, index }: ChunkKey, call: CallContext): Promise<boolean> {
    const { history, current } = this.#options;
    const { principal, signal } = call;
    type Tagged = Pick<Value, "attributes">;
    const allows = (action: "s3:GetObject" | "s3:GetObjectVersion", { attributes }: Tagged, facts?: RequestFacts) =>
      may(principal, withExistingTags({ action, bucket, path, facts }, attributes));
    return this.#withHead({ bucket, path }, call, async (head, file) => {
      if (!head) return false;
      const hasChunk = async (version: Value) =>
        (await current.open(file, version, signal)).ranges.some(
          (range) => sameBytes(range.upload, upload) && index >= range.first && index < range.first + range.count,
        );
      const isVersioned = file.bucket.versioning !== undefined;
      // A chunk's name does not say through which snapshot the caller has got it. The view may lack the newest.
      const names = ["", ...(file.bucket.snapshots?.list ?? []).map(({ name }) => name)];
      const readable = (facts: RequestFacts | undefined) =>
        hasTwin(file.bucket) &&
        may(principal, { action: "s3:GetObjectVersion", bucket, path, facts, existing: "later" });
      const asVersion = isVersioned && readable(undefined);
      const inSnapshot = names.map((snapshot) => ({ versionId: "snapshot", snapshot })).find(readable);
      // As for the record: without versioning, a policy about the file also holds in its snapshots.
      const allowsInSnapshot = (version: Tagged) =>
        inSnapshot !== undefined &&
        allows("s3:GetObjectVersion", version, inSnapshot) &&
        (isVersioned || allows("s3:GetObject", version));
      const allowsVersion = (version: Value) =>
        (asVersion && !blockOf(version).original && allows("s3:GetObjectVersion", version)) ||
        allowsInSnapshot(version);
      // Only a preserved state can have outdated tags.
      const allowsToday = async (version: Value) => {
        if (!blockOf(version).original) return true;
        const tags = await presentTagsOfShown(version, { file, history, signal });
        return allowsInSnapshot(withPresentTags(version, tags));
      };
      const readsHead = allows("s3:GetObject", head) || allowsVersion(head);
      if (readsHead && (await hasChunk(head))) return true;
      const older =
        asVersion || inSnapshot ? history.largeEntries(file, head, { deadlineMs: () => file.deadlineMs, signal }) : [];
      let isForbiddenToday = false;
      for await (const version of older) {
        if (!allowsVersion(version) || !(await hasChunk(version))) continue;
        if (await allowsToday(version)) return true;
        isForbiddenToday = true;
      }
      if (!readsHead || isForbiddenToday) return false;
      throw new QuorumError({ code: "not_found", message: "no version that the caller may read has the chunk" });
    });
  }

  #withHead<Result>(
    name: FileName,
    { signal }: CallContext,
    use: (head: Value | undefined, file: FileRequest) => Promise<Result>,
  ): Promise<Result> {
    const { buckets, history, clock } = this.#options;
    checkFile(name);
    return this.#lookups.run(async () => {
      const bucket = buckets.named(name.bucket) ?? (await buckets.lookUp(name.bucket));
      const file = { bucket, path: name.path, deadlineMs: clock.nowMs() + timeoutMsDefault };
      return use((await history.read(file, { withContent: true, signal }))?.value, file);
    }, signal);
  }
}
