/**
 * Fetches missing records with their content from another replica, and applies them to the local one.
 *
 * Each is applied as ACCEPT(b, v) without `next`, as if a lost vote request had arrived late. It proves nothing new and
 * makes no promise. If the local replica refuses it, because of a higher promise or the partition's floor, an identity
 * round settles the chosen value (PROTOCOL.md, "Catching up").
 */
import {
  type CancelSignal,
  type Clock,
  compareBallots,
  inlineBytesMax,
  isZeroBallot,
  type Log,
  type NodeId,
  QuorumError,
  reasonOf,
  type ReplicaReply,
  type ReplicaRequest,
  Semaphore,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import { asPromise } from "../../content/files/current-file.js";
import type { Job } from "../../jobs/job.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { contentMatches } from "../../store/records/content-match.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import { noRequestId, type SettleResult } from "../../vote/coordinator/operations.js";
import type { Vote, VoteLinks } from "../../vote/coordinator/vote-links.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { MissingRecord } from "./missing-records.js";

/**
 * Enough concurrent fetches to hide a round trip and a commit. Each fetch is one read vote, and the peer handles
 * thousands.
 */
const tasksMax = 64;

/** Limits the data queued ahead of votes on the lane to a few milliseconds' worth. */
const bytesMax = 1024 * 1024;

/** Minimum weight of a record, so that both limits hold. */
const bytesMin = bytesMax / tasksMax;

// The same timeout as a client's. A failed record is retried after the next comparison.
const settleTimeoutMs = 10_000;

/**
 * `held`: this node has the record durably. `unneeded`: the source no longer has it, an identity round found no value,
 * or the bucket is gone. `full`: there is no room here.
 */
export const fetchOutcomes = ["held", "unneeded", "full", "failed"] as const;
export type FetchOutcome = (typeof fetchOutcomes)[number];

export interface CatchUpResult {
  readonly held: number;
  readonly failed: number;
  /** Records skipped because the disk is nearly full. */
  readonly leftOut: number;
}

export interface RecordCatchUpOptions {
  readonly replica: LocalReplica;
  readonly links: VoteLinks;
  readonly coordinator: Coordinator;
  readonly store: ClusterStore;
  readonly chunks: ChunkStore;
  readonly clock: Clock;
  readonly log: Log;
  readonly pace: Pick<Job, "spend">;
}

export class RecordCatchUp {
  /** The outcomes of all fetches since startup. */
  readonly totals: Record<FetchOutcome, number> = { held: 0, unneeded: 0, full: 0, failed: 0 };
  readonly #options: RecordCatchUpOptions;

  constructor(options: RecordCatchUpOptions) {
    this.#options = options;
  }

  /**
   * Fetches the current state of `records` from `source`. Ends early when `signal` is aborted. Never throws.
   *
   * @param onDone called for each record, whatever the outcome
   */
  async fetch(
    source: NodeId,
    records: readonly MissingRecord[],
    options: { readonly signal: CancelSignal; readonly onDone: (record: MissingRecord) => void },
  ): Promise<CatchUpResult> {
    const { pace } = this.#options;
    const { signal, onDone } = options;
    const counts: Record<FetchOutcome, number> = { held: 0, unneeded: 0, full: 0, failed: 0 };
    const inFlight = new Semaphore({ unitsMax: bytesMax });
    for (const record of records) {
      // For a large file, only the manifest is fetched here, which has a few bytes for each MiB.
      const bytes = record.size > inlineBytesMax ? Math.min(record.size / 2 ** 16, inlineBytesMax) : record.size;
      const release = await inFlight.acquire(Math.max(bytes, bytesMin));
      await pace.spend(bytes, signal);
      if (signal.aborted) {
        release();
        break;
      }
      const fetchAndCount = async (): Promise<void> => {
        const outcome = await this.#fetchOne(source, record, signal);
        counts[outcome] += 1;
        this.totals[outcome] += 1;
        onDone(record);
      };
      void fetchAndCount().finally(release);
    }
    await inFlight.settled();
    return { held: counts.held, failed: counts.failed, leftOut: counts.full };
  }

  async #fetchOne(source: NodeId, record: MissingRecord, signal: CancelSignal): Promise<FetchOutcome> {
    const { log, chunks } = this.#options;
    const { bucket, path } = record;
    try {
      if (this.#isHeld(record)) return "held";
      // As in a vote, a manifest may use the reserve. Its chunks may be the very ones that have filled the disk.
      const fitsReserve = () => record.isTombstone || (record.size > inlineBytesMax && !chunks.room.isReserveSpent);
      if (chunks.room.lacksRoomFor(record.size) && !fitsReserve()) return "full";
      return (await this.#copy(source, record)) ?? (await this.#settle(record, signal));
    } catch (thrown) {
      const { code, message: reason } = QuorumError.from(thrown);
      if (!signal.aborted) log.debug("catch-up.record-failed", { bucket, path, source, code, reason });
      return "failed";
    }
  }

  /** Whether this ballot or a newer one has arrived in the meantime. */
  #isHeld({ bucket, path, accepted }: MissingRecord): boolean {
    const localBallot = this.#options.replica.acceptedOf(bucket, path);
    return localBallot !== undefined && compareBallots(localBallot, accepted) >= 0;
  }

  /** @returns undefined if an identity round is needed. @throws QuorumError if the record cannot be copied right now */
  async #copy(source: NodeId, { bucket, path, layout }: MissingRecord): Promise<FetchOutcome | undefined> {
    const target = { bucket, path, layout, epoch: this.#options.store.view.buckets.get(bucket)?.snapshots?.epoch };
    const sourceReply = await this.#read(source, target);
    // For example, the source has found damage and is repairing it. Other replicas have the record too.
    if (sourceReply.kind !== "state") throw refusalError(sourceReply);
    if (!sourceReply.value || isZeroBallot(sourceReply.accepted)) return "unneeded";
    if (!contentMatches(sourceReply)) {
      this.#options.links.reportDamage(source, target);
      return undefined;
    }
    const request: ReplicaRequest = { kind: "accept", ballot: sourceReply.accepted, value: sourceReply.value };
    const reply = await new Promise<ReplicaReply>((resolve) => this.#options.replica.handle(target, request, resolve));
    if (reply.kind === "ok") return "held";
    if (reply.kind === "nack") return undefined;
    throw refusalError(reply);
  }

  async #settle({ bucket: id, path }: MissingRecord, signal: CancelSignal): Promise<FetchOutcome> {
    const { coordinator, store, clock } = this.#options;
    const bucket = store.view.buckets.get(id);
    if (!bucket) return "unneeded";
    const deadlineMs = clock.nowMs() + settleTimeoutMs;
    const { value } = await asPromise<SettleResult>(
      (done) => coordinator.settle({ bucket, path, deadlineMs }, done),
      signal,
    );
    return value ? "held" : "unneeded";
  }

  #read(node: NodeId, target: Vote["target"]): Promise<ReplicaReply> {
    const vote: Vote = { target, request: { kind: "read", withContent: true }, requestId: noRequestId };
    return new Promise((resolve, reject) => {
      this.#options.links.ask(node, vote, (reply, reason) => {
        if (reply) resolve(reply);
        else reject(new QuorumError({ code: "unavailable", message: reason }));
      });
    });
  }
}

function refusalError(reply: ReplicaReply): QuorumError {
  const code = reply.kind === "refused" ? reply.code : "unavailable";
  return new QuorumError({ code, message: reasonOf(reply) });
}
