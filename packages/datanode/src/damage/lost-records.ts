/**
 * What damage has taken from a DataNode that holds the only copy (PROTOCOL.md, "Lost records"): names it for the report,
 * and when the operator accepts the loss, brings back what has survived and gives up the rest.
 */
import { Buffer } from "node:buffer";
import {
  bucketOfTwin,
  type CancelSignal,
  describePrincipal,
  type Disk,
  isTwinBucketId,
  noop,
  parseEntryPath,
  type Principal,
  QuorumError,
  type Random,
  unavailable,
  withContent,
} from "@quorumfs/core";
import { type FileLoss, LossKind } from "@quorumfs/proto";
import { bucketLabel } from "../cluster/buckets.js";
import type { Cluster } from "../cluster/cluster.js";
import { asPromise } from "../content/files/current-file.js";
import type { Jobs } from "../jobs/jobs.js";
import type { EventOutbox } from "../observe/event-outbox.js";
import type { ChunkStore } from "../store/chunks/chunk-store.js";
import { revokeStamps } from "../store/feed/log-stamps.js";
import { describeKey, type FileId, fileOfKey, recordKey } from "../store/records/record-key.js";
import { partsIn, pathsOf } from "./lost-ranges.js";
import type { Coordinator } from "../vote/coordinator/coordinator.js";
import type { SettleResult } from "../vote/coordinator/operations.js";
import type { LocalReplica } from "../vote/replica/local-replica.js";
import type { DataIntegrity } from "../maintain/scrub/data-integrity.js";
import { recordWalk } from "../maintain/scrub/walks.js";
import type { SpareRecords } from "./spare/spare-records.js";
import { forgetUnproven, keysOfUnproven, replacedUnproven, unprovenIn, unprovenTable } from "./unproven-records.js";
import { chunksByFile } from "../maintain/recovery/loss-report.js";
import { pathsWithOlderVersion, type ReinstateOptions, reinstateVersions } from "../maintain/recovery/reinstate.js";
import { withRetries } from "../maintain/recovery/retries.js";

export interface LostRecordsOptions extends ReinstateOptions {
  readonly disk: Disk;
  readonly random: Random;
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

interface Acceptance {
  readonly by: Principal | undefined;
  /** Gives up the unproven records too. */
  readonly dropUnproven: boolean;
}

interface Loss {
  /** Of the damaged records. */
  readonly keys: readonly Buffer[];
  /** What those keys name. A stray's key is itself damaged, and names nothing. */
  readonly files: readonly FileId[];
  /** The ranges of names of which no record is left. */
  readonly rangeCount: number;
  /** Those that have lost a file, a version or a range. */
  readonly buckets: readonly number[];
}

/** Each has up to 128 KiB, or rarely 1 MiB. */
const recordsPerCommit = 64;

const noSurvivor = { kind: LossKind.LOSS_KIND_MISSING, size: 0, modifiedAtMs: 0, lostBytes: 0 } as const;

export class LostRecords {
  readonly #options: LostRecordsOptions;

  constructor(options: LostRecordsOptions) {
    this.#options = options;
    // Finds the rows that a rebuild has left in place of lost records, so that they are counted or repaired.
    const survey = async (signal: CancelSignal) => {
      for await (const _ of this.#lostKeys(signal));
      return true;
    };
    if (options.isStoreRebuilt) options.jobs.get("damage").worker({ name: "lost-records", work: survey }).wake();
    if (options.disk.table(unprovenTable).count() > 0)
      options.jobs
        .get("damage")
        .worker({ name: "unproven-records", work: () => this.#dropReplacedUnproven() })
        .wake();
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
    yield* this.#unprovenWithReplicas();
    if (!replica.repair.hasOnlyCopies) return;
    await this.#options.spare?.putBackAll(signal).catch(noop);
    for await (const key of this.#lostKeys(signal)) yield this.#lossOf(key);
    // So that `status` shows what the scan has found.
    cluster.sendHeartbeatNow();
    const ranges = replica.repair.lostRanges;
    for (const id of store.view.buckets.keys()) {
      for (const range of partsIn(ranges, id)) {
        const { from, to } = pathsOf(range, id);
        const versionId = isTwinBucketId(id) ? "unknown" : undefined;
        yield { ...noSurvivor, bucket: this.#nameOf(id), path: from, versionId, range: { to } };
      }
    }
    // Chunks are stored under the name of their file, which is so known even if its record is not.
    for await (const [{ owner }] of ranges.length > 0 ? chunksByFile(chunks, signal) : []) {
      const key = recordKey(owner.bucket, owner.path).bytes;
      if (replica.repair.classify(key).kind === "in lost range" && this.#isLost(key)) yield this.#lossOf(key);
    }
    if (this.count > 0) yield* this.withOlderVersions(signal);
  }

  /** The lost files that {@link accept} gives an older version, although what is lost may have been their deletion. */
  async *withOlderVersions(signal: CancelSignal): AsyncGenerator<FileLoss> {
    const { store, replica } = this.#options;
    if (!replica.repair.hasOnlyCopies) return;
    for (const bucket of store.view.buckets.values()) {
      for await (const path of pathsWithOlderVersion(this.#options, bucket, signal)) {
        const key = recordKey(bucket.id, path).bytes;
        if (this.#isLost(key)) yield { ...this.#lossOf(key), hasOlderVersion: true };
      }
    }
  }

  /** Makes the newest surviving version of each lost file current, and deletes the files that have none. Idempotent. */
  async accept({ by, dropUnproven }: Acceptance, signal: CancelSignal): Promise<void> {
    const loss = await this.#findLoss(signal);
    if (loss.keys.length + loss.rangeCount === 0) return;

    // Readers of the feed would repeat what follows on their copies, which may be the last ones.
    await revokeStamps(this.#options, loss.buckets);

    const restored = dropUnproven ? 0 : await this.#restoreUnproven(loss.files, signal);
    // Older versions first, so that none that is lost is made current.
    const olderVersions = loss.files.filter(({ bucket }) => isTwinBucketId(bucket));
    for (const version of olderVersions) await this.#giveUp(version, signal);
    await this.#reinstateSurvivors(signal);
    for (const file of loss.files) await this.#giveUp(file, signal);

    // Until here, a crash leaves the loss on record, so that it can be accepted again.
    await forgetUnproven(this.#options.disk);
    await this.#options.replica.repair.forgetLost(loss.keys);
    // A reader that has started over meanwhile has still met the gaps.
    await revokeStamps(this.#options, loss.buckets);

    await this.#options.integrity.repairRecords();
    this.#announce(loss, { restored, by });
  }

  /** What is still lost once the spare records are back. */
  async #findLoss(signal: CancelSignal): Promise<Loss> {
    const { spare, replica } = this.#options;
    await spare?.putBackAll(signal);
    const keys = await Array.fromAsync(this.#lostKeys(signal));
    const files = keys
      .filter((key) => replica.repair.classify(key).kind !== "stray")
      .flatMap((key) => fileOfKey(key) ?? []);
    return { keys, files, rangeCount: replica.repair.lostRanges.length, buckets: this.#bucketsWithLoss(files) };
  }

  /** Makes the newest older version current where the current one is lost, or is unproven and so may be outdated. */
  async #reinstateSurvivors(signal: CancelSignal): Promise<void> {
    const { store, replica, disk } = this.#options;
    for (const bucket of store.view.buckets.values()) {
      const isAtRisk = (path: string) =>
        replica.repair.isLost({ bucket: bucket.id, path }) ||
        unprovenIn(disk, recordKey(bucket.id, path).bytes) !== undefined;
      await reinstateVersions(this.#options, { bucket, isAtRisk }, signal);
    }
  }

  #announce(loss: Loss, { restored, by }: Pick<Acceptance, "by"> & { readonly restored: number }): void {
    const { cluster, replica, events } = this.#options;
    cluster.sendHeartbeatNow();
    const [files, ranges] = [loss.keys.length - restored, loss.rangeCount];
    const message = replica.repair.hasOnlyCopies
      ? `lost files: ${files}, and ranges of names: ${ranges}, were given up; unproven records brought back: ${restored}`
      : `lost ranges of names: ${ranges}; they now hold what the other replicas have`;
    events.notice("loss.accepted", message, { files, ranges, restored, by: describePrincipal(by) });
  }

  /** Votes drop these themselves, but a dropped partition leaves some. */
  async #dropReplacedUnproven(): Promise<true> {
    const { disk, replica, clock } = this.#options;
    for (const key of keysOfUnproven(disk)) {
      const row = replica.repair.classify(key);
      const isKnown = row.kind === "absent" || row.kind === "intact" || row.kind === "content lost";
      const writes = isKnown ? replacedUnproven(disk, key, "record" in row ? row.record : undefined) : [];
      await (writes.length > 0 ? disk.commit(writes) : new Promise<void>((resolve) => clock.endOfTurn(resolve)));
    }
    return true;
  }

  /** Those that no replica has repaired. To put one back would be to forget a vote, so they count as unreadable. */
  *#unprovenWithReplicas(): Generator<FileLoss> {
    const { disk, replica } = this.#options;
    for (const key of keysOfUnproven(disk)) {
      if (replica.repair.classify(key).kind !== "forgotten" || this.#isLost(key)) continue;
      const loss = this.#lossOf(key);
      if (loss.isUnproven) yield { ...loss, kind: LossKind.LOSS_KIND_UNREADABLE, lostBytes: loss.size };
    }
  }

  #bucketsWithLoss(files: readonly FileId[]): readonly number[] {
    const { store, replica } = this.#options;
    const withFiles = new Set(files.map(({ bucket }) => bucket));
    return [...store.view.buckets.keys()]
      .filter((id) => withFiles.has(id) || partsIn(replica.repair.lostRanges, id).length > 0)
      .map((id) => (isTwinBucketId(id) ? bucketOfTwin(id) : id));
  }

  /** @returns how many, once they are durable. A file that has been written meanwhile stays as it is */
  async #restoreUnproven(files: readonly FileId[], signal: CancelSignal): Promise<number> {
    const { disk, replica, clock } = this.#options;
    let count = 0;
    for (const [index, file] of files.entries()) {
      if (index % recordsPerCommit === 0) await replica.settled();
      const unproven = unprovenIn(disk, recordKey(file.bucket, file.path).bytes);
      if (!unproven) continue;
      const { accepted, value } = unproven.record.decode();
      await withRetries(clock, signal, async () => {
        const outcome = replica.repair.putBack(file, { accepted, value: withContent(value, unproven.content) });
        if (outcome === "not now") throw unavailable("an unproven record cannot be brought back yet; try again");
        if (outcome === "put back") count += 1;
      });
    }
    await replica.settled();
    return count;
  }

  async *#lostKeys(signal: CancelSignal): AsyncGenerator<Buffer> {
    const { replica, integrity, spare, disk, clock } = this.#options;
    const found: Buffer[] = [];
    const walk = recordWalk({ disk, clock, onDamage: (key) => void found.push(key) });
    const never = new AbortController().signal;
    for (let after: Uint8Array | undefined = Buffer.alloc(0); after;) {
      if (signal.aborted) throw new QuorumError({ code: "cancelled", message: "cancelled by the caller" });
      ({ after } = await walk.step(after, never));
      for (const key of found.splice(0)) {
        integrity.onRecordDamage(key);
        if (replica.repair.hasOnlyCopies) await replica.repair.rescue(key, spare);
        if (this.#isLost(key)) yield key;
      }
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    }
  }

  #isLost(key: Buffer): boolean {
    const [{ store, replica }, file] = [this.#options, fileOfKey(key)];
    switch (replica.repair.classify(key).kind) {
      case "stray":
        return replica.repair.hasOnlyCopies;
      case "forgotten":
      case "content lost":
      case "in lost range":
        return file !== undefined && store.view.buckets.has(file.bucket) && replica.repair.isLost(file);
      case "intact":
      case "misplaced":
      case "absent":
        return false;
    }
  }

  #lossOf(key: Buffer): FileLoss {
    const [{ bucket, path }, row] = [describeKey(key), this.#options.replica.repair.classify(key)];
    const name = { bucket: this.#nameOf(bucket), ...(isTwinBucketId(bucket) ? versionOf(path) : { path }) };
    const record = row.kind === "content lost" ? row.record : unprovenIn(this.#options.disk, key)?.record;
    if (!record || record.isTombstone) return { ...noSurvivor, ...name };
    const { size, modifiedAtMs } = record;
    return row.kind === "content lost"
      ? { kind: LossKind.LOSS_KIND_UNREADABLE, ...name, size, modifiedAtMs, lostBytes: size }
      : { kind: LossKind.LOSS_KIND_POSSIBLY_OLD, ...name, size, modifiedAtMs, lostBytes: 0, isUnproven: true };
  }

  /** Writes a tombstone, unless the file has been replaced meanwhile. */
  async #giveUp({ bucket: id, path }: FileId, signal: CancelSignal): Promise<void> {
    const { store, replica, coordinator, clock } = this.#options;
    const bucket = store.view.buckets.get(id);
    if (!bucket || !replica.repair.isLost({ bucket: id, path })) return;
    await withRetries(clock, signal, (deadlineMs) => {
      const request = { bucket, path, deadlineMs, orTombstone: true, replacesLost: true };
      return asPromise<SettleResult>((done) => coordinator.settle(request, done), signal);
    });
  }

  #nameOf(bucket: number): string {
    return bucketLabel(this.#options.store.view, isTwinBucketId(bucket) ? bucketOfTwin(bucket) : bucket);
  }
}

function versionOf(path: string): { readonly path: string; readonly versionId: string } {
  try {
    const entry = parseEntryPath(path);
    return { path: entry.path, versionId: String(entry.id) };
  } catch {
    // The damage has reached the key.
    return { path: path.split("\0", 1)[0] ?? "", versionId: "unknown" };
  }
}
