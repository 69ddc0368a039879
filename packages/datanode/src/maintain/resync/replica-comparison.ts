import {
  assignmentsOf,
  type Channel,
  type Clock,
  type Log,
  type NodeId,
  noop,
  type PartitionId,
  type Random,
  unavailable,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { PartitionVersion } from "../../cluster/local-partitions.js";
import type { Peers } from "../../cluster/peers.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { ConditionWatch } from "../../observe/condition-watch.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import type { ChunkComparison, ComparedChunks } from "../reconcile/chunk-comparison.js";
import { compareDigests, type DigestDifference } from "./compare-digests.js";
import type { Digests } from "./digests.js";
import { findMissingRecords } from "./missing-records.js";
import type { RecordCatchUp } from "./record-catch-up.js";
import { bulkChannelTo } from "./scan-stream.js";
import type { SeenDifferences } from "./seen-differences.js";

/** Delay before a difference is checked again. A write reaches all its replicas within milliseconds. */
const recheckDelayMs = 3000;

/** Retry delay while digests are being computed, which takes a second per half million records. */
const notReadyDelayMs = 500;

export interface ReplicaComparisonOptions {
  readonly digests: Digests;
  readonly replica: LocalReplica;
  readonly peers: Peers;
  readonly store: ClusterStore;
  readonly isLocal: (node: NodeId) => boolean;
  readonly context: ReplicaContext;
  readonly jobs: Jobs;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly compareEveryMs: number;
  readonly records: Pick<RecordCatchUp, "fetch">;
  readonly chunkComparison: Pick<ChunkComparison, "compare">;
  /** Notified of fetched records. */
  readonly conditions: Pick<ConditionWatch, "fetching" | "fetched">;
}

/** The state of the comparison with another replica. */
export interface ComparedReplica {
  readonly node: NodeId;
  /**
   * `unknown`: not compared since this node started or was considered down. `in-sync`: the peer has nothing that this
   * node lacks.
   */
  state: "unknown" | "lacking" | "in-sync";
  /** Pull differences without confirming them in a second comparison. */
  skipConfirmation: boolean;
  /** The last comparison found differences, which may only have been writes in flight. */
  isRecheck: boolean;
  /** Recent changes have been pulled since the last `in-sync`, so a difference that remains takes a scan of all records. */
  hasPulledRecent: boolean;
  readonly chunks: ComparedChunks;
  readonly seenDifferences: SeenDifferences;
}

/** Compares this node with one other replica, and fetches what it lacks. */
export class ReplicaComparison {
  /** The records that the running comparison still has to fetch, and the size of their files. */
  left = { items: 0, bytes: 0 };
  /** Explains to the user why something could not be fetched; empty if nothing is blocked. */
  obstacle = "";
  readonly #options: ReplicaComparisonOptions;

  constructor(options: ReplicaComparisonOptions) {
    this.#options = options;
    options.jobs.get("catch-up").watch(() => ({ items: this.left.items }));
  }

  /** @returns the delay until the next comparison, in ms */
  async compare(replica: ComparedReplica, signal: AbortSignal): Promise<number> {
    const { peers, chunkComparison } = this.#options;
    const { node } = replica;
    const partitions = this.#partitionsSharedWith(node);
    const channel = bulkChannelTo(peers, node);
    const compareChunks = () =>
      chunkComparison.compare({ node, channel, partitions, compared: replica.chunks }, signal);
    const records = await this.#compareRecords(replica, { channel, partitions }, signal).catch(async (thrown) => {
      // A disk that has no room for records must still find out which chunks it may delete.
      if (replica.state === "lacking") await compareChunks().catch(noop);
      throw thrown;
    });
    if (typeof records === "number") return records;
    const outcomes = [records, await compareChunks()];
    if (outcomes.includes("not-ready")) return notReadyDelayMs;
    // Recheck only once in a row, because under load every comparison sees some other write in flight.
    replica.isRecheck = outcomes.includes("unconfirmed") && !replica.isRecheck;
    if (replica.isRecheck) return recheckDelayMs;
    replica.state = "in-sync";
    replica.hasPulledRecent = false;
    return this.#intervalMs;
  }

  /** @returns the delay in ms if the records have to be compared again in any case */
  async #compareRecords(
    replica: ComparedReplica,
    peer: { readonly channel: Channel; readonly partitions: readonly PartitionVersion[] },
    signal: AbortSignal,
  ): Promise<number | "compared" | "unconfirmed"> {
    if (peer.partitions.length === 0) return "compared";
    const differences = await compareDigests({ ...peer, digests: this.#options.digests, signal });
    if (!differences) return notReadyDelayMs;
    const { skipConfirmation, seenDifferences } = replica;
    const { confirmed, pending } = seenDifferences.confirm(this.#options.digests.recent.withoutOwnLead(differences), {
      skipConfirmation,
    });
    if (confirmed.length > 0) {
      const outcome = await this.#pull(replica, confirmed, signal);
      replica.skipConfirmation = false;
      // Compare again at once, since more may be missing.
      if (outcome === "fetched") {
        replica.isRecheck = false;
        return 0;
      }
      // If the difference persists, it is not a write in flight, and the next pull scans all records.
      if (outcome === "inconclusive") {
        replica.isRecheck = true;
        return recheckDelayMs;
      }
    }
    return pending ? "unconfirmed" : "compared";
  }

  /**
   * Checks only recent changes at first, because a node that was briefly away or has missed a write lacks nothing else.
   *
   * @returns `fetched` if records were missing; `inconclusive` if none were, but only recent changes were checked
   * @throws QuorumError if something could not be fetched
   */
  async #pull(
    replica: ComparedReplica,
    differences: readonly DigestDifference[],
    signal: AbortSignal,
  ): Promise<"fetched" | "none" | "inconclusive"> {
    const { peers, clock, log, records, conditions } = this.#options;
    const { node } = replica;
    const channel = bulkChannelTo(peers, node);
    const startedAtMs = clock.nowMs();
    const recentOnly = !replica.hasPulledRecent;
    const missing = await findMissingRecords({ ...this.#options, differences, channel, recentOnly, signal });
    replica.hasPulledRecent = true;
    if (missing.count === 0 && missing.damaged === 0) {
      if (missing.isPartial) return "inconclusive";
      if (!missing.hasDeferred) replica.seenDifferences.markFruitless(differences);
      return "none";
    }
    replica.state = "lacking";
    this.left = { items: missing.count, bytes: missing.bytes };
    log.info("catch-up.started", {
      from: node,
      records: missing.count,
      bytes: missing.bytes,
      damaged: missing.damaged,
    });
    if (missing.count > 0) conditions.fetching();
    const onDone = ({ size }: { readonly size: number }) => {
      this.left.items -= 1;
      this.left.bytes -= size;
    };
    const { held, failed, leftOut } = await records.fetch(node, missing.records, { signal, onDone });
    this.left = { items: 0, bytes: 0 };
    const elapsedMs = Math.round(clock.nowMs() - startedAtMs);
    log.info("catch-up.ended", { from: node, records: held, failed, leftOut, elapsedMs });
    if (held > 0) conditions.fetched(held);
    this.obstacle = obstacleOf({ leftOut, damaged: missing.damaged });
    if (failed + leftOut + missing.damaged === 0) return "fetched";
    throw unavailable(
      `${failed} records could not be fetched, ${leftOut} do not fit on the disk, ${missing.damaged} are damaged on this node`,
    );
  }

  /** The partitions on which both this node and `node` vote. Moving partitions are left to the takeover. */
  #partitionsSharedWith(node: NodeId): readonly PartitionVersion[] {
    const { store, isLocal, context } = this.#options;
    return assignmentsOf(store.view.layout).flatMap(({ nodes, joining, layout }, partition) =>
      joining.length === 0 && nodes.includes(node) && nodes.some(isLocal) && context.holds(partition)
        ? [{ partition: partition as PartitionId, layout }]
        : [],
    );
  }

  /** The regular interval, with jitter so that nodes do not all compare at once. */
  get #intervalMs(): number {
    const { random, compareEveryMs } = this.#options;
    return compareEveryMs * (0.75 + random.fraction() / 2);
  }
}

function obstacleOf(unfetched: { readonly leftOut: number; readonly damaged: number }): string {
  if (unfetched.leftOut > 0) return `the disk is nearly full: no space for ${unfetched.leftOut} files`;
  return unfetched.damaged > 0 ? `${unfetched.damaged} damaged records are waiting to be repaired` : "";
}
