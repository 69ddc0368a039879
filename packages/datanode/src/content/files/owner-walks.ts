/**
 * Reads files in order to keep or retire their chunks (PROTOCOL.md, "Large content"). A chunk's owner is the file that
 * it belongs to. `check`, `settle` and `announce` handle one file, at once. The walks are slow background scans:
 *
 * - `lapsed` finds uploads whose lease expired before any version referenced them. It runs an identity round on each
 *   owner, and keeps or retires the local chunks accordingly.
 * - `owners` checks the given files, usually all that have chunks on this node.
 */
import {
  type ChunkRange,
  type CancelSignal,
  type Clock,
  type Log,
  QuorumError,
  type UploadEnd,
  zeroBallot,
} from "@quorumfs/core";
import type { Jobs } from "../../jobs/jobs.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { ChosenVersion, KeepOptions } from "../../store/chunks/chunk.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { OwedFiles } from "../../store/chunks/tasks/owed-files.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { FileRequest } from "../../vote/coordinator/operations.js";
import { ChunkSet } from "../../store/chunks/retention/chunk-set.js";
import type { KeepNotice } from "../pieces/piece-peers.js";
import type { FileChunks, NeededChunks } from "./needed-chunks.js";
import { closedMax, type KeepNotices, noticeRangesMax } from "./keep-notices.js";

const operationTimeoutMs = 10_000;
// The checks that are recorded in one commit.
const ownersPerCommit = 1024;

export interface OwnerWalksOptions {
  readonly chunks: Pick<ChunkStore, "keep" | "release" | "owners">;
  readonly owedFiles: Pick<OwedFiles, "owe">;
  /** Finds the chunks that a file needs now: `read` by a quorum read, `settle` by an identity round. */
  readonly neededChunks: Pick<NeededChunks, "read" | "settle">;
  readonly notices: Pick<KeepNotices, "notifyAll">;
  readonly store: Pick<ClusterStore, "view">;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
  /** Asks the SuperNode for the newest view. */
  readonly refresh: () => Promise<void>;
  readonly ownersPerSecond: number;
}

export interface WalkResult {
  readonly checked: number;
  readonly failed: number;
}

export class OwnerWalks {
  readonly #options: OwnerWalksOptions;

  constructor(options: OwnerWalksOptions) {
    this.#options = options;
    options.jobs.get("owner-checks").limit = () => ({ itemsPerSecond: options.ownersPerSecond });
  }

  lapsed(signal: AbortSignal): Promise<WalkResult> {
    return this.#walk(this.#lapsedOwners(), signal, (owner) => this.settle(owner, signal));
  }

  /**
   * Runs an identity round, which fences off the votes that are under way. Then retires what the file does not name of
   * the uploads that have lapsed or `ended`.
   *
   * @throws QuorumError as {@link check}
   */
  async settle(owner: FileOwner, signal: AbortSignal, ended?: readonly UploadEnd[]): Promise<void> {
    const { chunks, neededChunks, owedFiles } = this.#options;
    const file = await this.#fileOf(owner);
    if (file === "unknown") return;
    if (file === "deleted") return chunks.release(owner);
    if (this.#isAtRisk(file)) return;
    const needed = await neededChunks.settle({ ...file, orTombstone: true }, signal);
    const overtaken = await chunks.keep(owner, needed?.value.version ?? zeroBallot, needed?.ranges ?? [], {
      afterIdentityRound: true,
      ended,
      // The sweep that proves the removal of other chunks may be on its way.
      ...(ended && needed?.lacksRemoval && { adds: true }),
      ...this.#cautionFor(file, needed),
    });
    if (overtaken.length > 0) await owedFiles.owe(overtaken, "check", { isRoutine: true });
  }

  /** A file that cannot be checked now is owed a check. */
  owners(signal: AbortSignal, files: AsyncIterable<FileOwner> | Iterable<FileOwner>): Promise<WalkResult> {
    const { owedFiles } = this.#options;
    return this.#walk(files, signal, async (owner) => {
      try {
        await this.check(owner, signal);
      } catch (thrown) {
        if (!signal.aborted) await owedFiles.owe([owner], "check");
        throw thrown;
      }
    });
  }

  /** Owes a check to the files of all leased uploads. Call it when chunks have arrived that no KEEP will follow. */
  async checkLeased(): Promise<void> {
    const { chunks, owedFiles } = this.#options;
    const owners: FileOwner[] = [];
    for await (const { owner } of chunks.owners.leasedUploads()) {
      if (owners.push(owner) === ownersPerCommit) await owedFiles.owe(owners.splice(0), "check");
    }
    await owedFiles.owe(owners, "check");
  }

  /**
   * Reads a file, and keeps, owes or retires its local chunks accordingly.
   *
   * @returns the chunks that the file needs; undefined if its bucket is unknown
   * @throws QuorumError `unavailable`, `quorum_unavailable`; `cancelled` by `signal`
   */
  async check(owner: FileOwner, signal: AbortSignal): Promise<readonly ChunkRange[] | undefined> {
    const { chunks, neededChunks } = this.#options;
    const file = await this.#fileOf(owner);
    if (file === "unknown") return undefined;
    if (file === "deleted") {
      await chunks.release(owner);
      return [];
    }
    if (this.#isAtRisk(file)) {
      const surviving = await neededChunks.read(file, signal);
      // With `adds`, these chunks are kept and no others are retired.
      if (surviving) await chunks.keep(owner, surviving.value.version, surviving.ranges, { adds: true });
      return surviving?.ranges ?? [];
    }
    // A read shows that the file is absent, but only an identity round gives the tombstone's version.
    const needed =
      (await neededChunks.read(file, signal)) ??
      (await neededChunks.settle(file, signal)) ??
      (await this.#renewTombstone(file, signal));
    if (needed) await chunks.keep(owner, needed.value.version, needed.ranges, this.#cautionFor(file, needed));
    return needed?.ranges ?? [];
  }

  /**
   * Reads a file, and tells all nodes which chunks it needs.
   *
   * @param options.isRemoval this node has removed a version of the file, so the version's absence is no accident
   * @param options.closed uploads whose mutation has taken effect
   * @throws QuorumError as {@link check}, also if too few nodes were reached
   */
  async announce(
    owner: FileOwner,
    {
      isRemoval,
      closed,
      signal,
    }: { readonly isRemoval: boolean; readonly signal: CancelSignal } & Pick<ChosenVersion, "closed">,
  ): Promise<void> {
    const { neededChunks, notices } = this.#options;
    const file = await this.#fileOf(owner);
    if (file === "unknown") return;
    // A notice needs a version, but the tombstone of a file whose last version is gone may have been collected already.
    const needed =
      file === "deleted" || this.#isAtRisk(file)
        ? undefined
        : ((await neededChunks.read(file, signal)) ??
          (await neededChunks.settle({ ...file, orTombstone: isRemoval }, signal)));
    const fits = needed && needed.ranges.length <= noticeRangesMax;
    const named = fits ? { version: needed.value.version, ranges: needed.ranges } : { version: zeroBallot, ranges: [] };
    let notice: KeepNotice = { owner, ...named, adds: true, check: true };
    if (fits && file !== "deleted" && !this.#isAtRisk(file)) {
      const isProof = isRemoval || !needed.lacksRemoval;
      // Unless the named uploads are closed, the check would set their unused parts aside. The newest come first.
      const uploads = isProof ? [] : new ChunkSet(needed.ranges).uploads.slice(0, closedMax);
      notice = isProof ? { owner, ...named, closed } : { ...notice, closed: uploads };
    }
    if (await notices.notifyAll(notice)) return;
    throw new QuorumError({ code: "unavailable", message: "no holder of some partition could be reached" });
  }

  /** Until the operator has finished a recovery, the walks retire no chunk of a file that may have lost versions. */
  #isAtRisk({ bucket, path }: FileRequest): boolean {
    return this.#options.store.view.isAnyVersionAtRisk(bucket, path);
  }

  /** Call it after the read, because a recovery may have begun meanwhile. */
  #cautionFor(file: FileRequest, needed: FileChunks | undefined): KeepOptions {
    if (this.#isAtRisk(file)) return { adds: true, ended: undefined };
    return needed?.lacksRemoval ? { quarantines: true } : {};
  }

  /** If a deleted file's tombstone was collected, writes a new one. A file that never existed is left alone. */
  async #renewTombstone(file: FileRequest, signal: AbortSignal): Promise<FileChunks | undefined> {
    const { chunks, neededChunks } = this.#options;
    if (!chunks.owners.knowsChosenVersion({ bucket: file.bucket.id, path: file.path })) return undefined;
    return neededChunks.settle({ ...file, orTombstone: true }, signal);
  }

  /** Yields each file once, even if several of its uploads have lapsed. */
  async *#lapsedOwners(): AsyncGenerator<FileOwner> {
    let previousOwner: FileOwner | undefined;
    for await (const { owner } of this.#options.chunks.owners.lapsedUploads()) {
      if (previousOwner?.bucket === owner.bucket && previousOwner.path === owner.path) continue;
      previousOwner = owner;
      yield owner;
    }
  }

  async #walk(
    owners: AsyncIterable<FileOwner> | Iterable<FileOwner>,
    signal: AbortSignal,
    check: (owner: FileOwner) => Promise<void>,
  ): Promise<WalkResult> {
    const { jobs, log } = this.#options;
    let checked = 0;
    let failed = 0;
    for await (const owner of owners) {
      await jobs.get("owner-checks").spend(0, signal);
      if (signal.aborted) break;
      checked += 1;
      try {
        await check(owner);
      } catch (thrown) {
        failed += 1;
        const { code, message: reason } = QuorumError.from(thrown);
        jobs.get("owner-checks").fail(reason);
        log.debug("owner.check-failed", { bucket: owner.bucket, path: owner.path, code, reason });
      }
    }
    return { checked, failed };
  }

  /** @returns `deleted` or `unknown` if that is true of the bucket */
  async #fileOf({ bucket: id, path }: FileOwner): Promise<FileRequest | "deleted" | "unknown"> {
    const { store, refresh, clock } = this.#options;
    if (!store.view.buckets.has(id) && !store.view.isDeleted(id)) await refresh();
    const bucket = store.view.buckets.get(id);
    if (bucket) return { bucket, path, deadlineMs: clock.nowMs() + operationTimeoutMs };
    // Without a tombstone, the bucket may only be missing from an old copy of the SuperNode's store.
    return store.view.isDeleted(id) ? "deleted" : "unknown";
  }
}
