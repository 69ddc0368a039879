/**
 * What damage has taken from a DataNode that holds the only copy (PROTOCOL.md, "Lost records"): names it for the report,
 * and gives it up when the operator accepts the loss.
 */
import { Buffer } from "node:buffer";
import {
  type BucketId,
  bucketOfTwin,
  type CancelSignal,
  describePrincipal,
  type Disk,
  isTwinBucketId,
  noop,
  parseEntryPath,
  type Principal,
  QuorumError,
} from "@quorumfs/core";
import { type FileLoss, LossKind } from "@quorumfs/proto";
import type { Cluster } from "../cluster/cluster.js";
import { asPromise } from "../content/files/current-file.js";
import type { Jobs } from "../jobs/jobs.js";
import type { EventOutbox } from "../observe/event-outbox.js";
import type { ChunkStore } from "../store/chunks/chunk-store.js";
import type { DamagedFile } from "../store/records/file-table.js";
import { partsIn, pathsOf } from "./lost-ranges.js";
import type { Coordinator } from "../vote/coordinator/coordinator.js";
import type { SettleResult } from "../vote/coordinator/operations.js";
import type { LocalReplica } from "../vote/replica/local-replica.js";
import type { DataIntegrity } from "../maintain/scrub/data-integrity.js";
import { recordWalk } from "../maintain/scrub/walks.js";
import type { SpareRecords } from "./spare/spare-records.js";
import { chunksByFile } from "../maintain/recovery/loss-report.js";
import { type ReinstateOptions, reinstateVersions } from "../maintain/recovery/reinstate.js";
import { withRetries } from "../maintain/recovery/retries.js";

export interface LostRecordsOptions extends ReinstateOptions {
  readonly disk: Disk;
  readonly replica: LocalReplica;
  readonly coordinator: Coordinator;
  readonly chunks: ChunkStore;
  readonly events: EventOutbox;
  readonly cluster: Cluster;
  readonly jobs: Jobs;
  readonly isStoreRebuilt?: boolean | undefined;
  readonly spare?: Pick<SpareRecords, "putBackAll" | "keysNear"> | undefined;
  readonly integrity: Pick<DataIntegrity, "ledger" | "onRecordDamage" | "repairRecords">;
}

const noSurvivor = { kind: LossKind.LOSS_KIND_MISSING, size: 0, modifiedAtMs: 0, lostBytes: 0 } as const;

export class LostRecords {
  readonly #options: LostRecordsOptions;

  constructor(options: LostRecordsOptions) {
    this.#options = options;
    // Finds the rows that a rebuild has left in place of lost records, so that they are counted or repaired.
    const survey = async (signal: CancelSignal) => {
      for await (const _ of this.#damagedFiles(signal));
      return true;
    };
    if (options.isStoreRebuilt) options.jobs.get("damage").worker({ name: "lost-records", work: survey }).wake();
  }

  /** The lost files and ranges that are known without a scan. */
  get count(): number {
    const { replica, integrity } = this.#options;
    const damaged = integrity.ledger.pendingCounts.record;
    return replica.repair.lostRanges.length + (damaged > 0 && replica.repair.hasOnlyCopies ? damaged : 0);
  }

  /** Reads all records, so that it also finds damage which nothing has touched yet. A file may come more than once. */
  async *list(signal: CancelSignal): AsyncGenerator<FileLoss> {
    const { store, replica, chunks, cluster } = this.#options;
    if (!replica.repair.hasOnlyCopies) return;
    await this.#options.spare?.putBackAll(signal).catch(noop);
    for await (const file of this.#damagedFiles(signal)) yield* this.#lossOf(file);
    // So that `status` shows what the scan has found.
    cluster.sendHeartbeatNow();
    const ranges = replica.repair.lostRanges;
    if (ranges.length === 0) return;
    for (const id of store.view.buckets.keys()) {
      for (const range of partsIn(ranges, id)) {
        const { from, to } = pathsOf(range, id);
        const versionId = isTwinBucketId(id) ? "unknown" : undefined;
        yield { ...noSurvivor, bucket: this.#nameOf(id), path: from, versionId, range: { to } };
      }
    }
    // Chunks are stored under the name of their file, which is so known even if its record is not.
    for await (const [{ owner }] of chunksByFile(chunks, signal))
      if (replica.repair.isInLostRange(owner)) yield* this.#lossOf(owner);
  }

  /**
   * Makes the newest surviving version of each lost file current, and deletes the files that have none. Idempotent.
   */
  async accept(by: Principal | undefined, signal: CancelSignal): Promise<void> {
    const { store, replica, integrity, events } = this.#options;
    await this.#options.spare?.putBackAll(signal);
    const files: DamagedFile[] = [];
    for await (const file of this.#damagedFiles(signal)) files.push(file);
    const ranges = replica.repair.lostRanges.length;
    if (files.length + ranges === 0) return;
    // Older versions first, so that none that is lost is made current.
    for (const file of files) if (isTwinBucketId(file.bucket)) await this.#giveUp(file, signal);
    for (const bucket of store.view.buckets.values()) {
      const isLost = (path: string) => replica.repair.isLost({ bucket: bucket.id, path });
      await reinstateVersions(this.#options, { bucket, isAtRisk: isLost }, signal);
    }
    for (const file of files) await this.#giveUp(file, signal);
    await replica.repair.forgetLost(files);
    await integrity.repairRecords();
    this.#options.cluster.sendHeartbeatNow();
    const fields = { files: files.length, ranges, by: describePrincipal(by) };
    const message = replica.repair.hasOnlyCopies
      ? `lost files: ${files.length}, and ranges of names: ${ranges}, were given up`
      : `lost ranges of names: ${ranges}; they now hold what the other replicas have`;
    events.notice("loss.accepted", message, fields);
  }

  async *#damagedFiles(signal: CancelSignal): AsyncGenerator<DamagedFile> {
    const { store, replica, integrity, spare, disk, clock } = this.#options;
    const found: DamagedFile[] = [];
    const walk = recordWalk({ disk, clock, onDamage: (file) => void found.push(file) });
    const never = new AbortController().signal;
    for (let after: Uint8Array | undefined = Buffer.alloc(0); after;) {
      if (signal.aborted) throw new QuorumError({ code: "cancelled", message: "cancelled by the caller" });
      ({ after } = await walk.step(after, never));
      for (const file of found.splice(0)) {
        integrity.onRecordDamage(file);
        const { repair } = replica;
        if (repair.hasOnlyCopies) await repair.rescue(file, spare);
        if (repair.isStray(file) || (store.view.buckets.has(file.bucket) && repair.isLost(file))) yield file;
      }
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    }
  }

  *#lossOf(file: DamagedFile): Generator<FileLoss, void, void> {
    const { store, replica } = this.#options;
    if (!store.view.buckets.has(file.bucket) && !replica.repair.isStray(file)) return;
    const name = {
      bucket: this.#nameOf(file.bucket),
      ...(isTwinBucketId(file.bucket) ? versionOf(file) : { path: file.path }),
    };
    const value = replica.registerHint(file.bucket, file.path)?.value;
    if (!value) return yield { ...noSurvivor, ...name };
    const { size, modifiedAtMs } = value;
    yield { kind: LossKind.LOSS_KIND_UNREADABLE, ...name, size, modifiedAtMs, lostBytes: size };
  }

  /** Writes a tombstone, unless the file has been replaced meanwhile. */
  async #giveUp({ bucket: id, path }: DamagedFile, signal: CancelSignal): Promise<void> {
    const { store, replica, coordinator, clock } = this.#options;
    const bucket = store.view.buckets.get(id);
    if (!bucket || replica.repair.isStray({ bucket: id, path })) return;
    await withRetries(clock, signal, (deadlineMs) => {
      const request = { bucket, path, deadlineMs, orTombstone: true, replacesLost: true };
      return asPromise<SettleResult>((done) => coordinator.settle(request, done), signal);
    });
  }

  #nameOf(bucket: BucketId): string {
    const id = isTwinBucketId(bucket) ? bucketOfTwin(bucket) : bucket;
    return this.#options.store.view.buckets.get(id)?.name ?? `#${id}`;
  }
}

function versionOf({ path }: DamagedFile): { readonly path: string; readonly versionId: string } {
  try {
    const entry = parseEntryPath(path);
    return { path: entry.path, versionId: String(entry.id) };
  } catch {
    // The damage has reached the key.
    return { path: path.split("\0", 1)[0] ?? "", versionId: "unknown" };
  }
}
