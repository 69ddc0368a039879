/**
 * Requests a range of a bucket from DataNodes until a read quorum has answered for every partition.
 *
 * It first asks enough nodes for R responses and, in a healthy cluster, for W, because W equal votes decide an entry
 * without another request. If one of them fails or is slow, it asks all the others too. The first nodes omit the values
 * that this node reads from its own store.
 */
import {
  assert,
  assignmentsOf,
  type BucketId,
  type CancelSignal,
  CancelSource,
  type Channel,
  type Clock,
  type Electorate,
  gapsOverlap,
  hasQuorum,
  LatencyEstimate,
  type ListingGap,
  type NodeFailure,
  type NodeId,
  type PartitionId,
  QuorumError,
  quorumShortfall,
  type RangePage,
} from "@quorumfs/core";
import { type RangeReadRequest, type RangeReadResponse, ReplicaServiceService } from "@quorumfs/proto";
import { errorFromDetail } from "@quorumfs/rpc";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";
import type { Peer } from "../../cluster/peers.js";
import type { RangeRows } from "../../store/records/range-rows.js";
import { checkRangeLayout, type RangeContext } from "../../vote/replica/range-layout.js";
import type { ReplicaScans } from "../../vote/replica/replica-scans.js";
import { laneRangeLimitMax, rangePageFromWire } from "../../vote/replica/range-wire.js";
import { malformed } from "../../vote/replica/wire-check.js";
import { rowsToRequest } from "./range-size.js";

export interface RangeQuery {
  readonly view: ClusterView;
  readonly bucket: BucketView;
  readonly prefix: string;
  readonly after: string;
  /** See `RangeRequest.delimiter`; empty for none. */
  readonly delimiter: string;
  /** See `RangeRequest.withMarkers`. */
  readonly withMarkers: boolean;
  readonly skipsLost?: boolean | undefined;
  /** See `ListRequest.onGap`. */
  readonly onGap?: ((gap: ListingGap) => void) | undefined;
  /** See `RangeReadRequest.epoch`. */
  readonly epoch?: number | undefined;
  /** How many stored paths the range should span. Each node is asked for its share of them. */
  readonly keys: number;
  /** The deadline, on the monotonic clock. */
  readonly deadlineMs: number;
  /** Cancels the request. */
  readonly signal: CancelSignal;
}

export interface RangePages {
  /** Those of at least a read quorum of every partition. */
  readonly pages: ReadonlyMap<NodeId, RangePage>;
  /** See `RangeYield.keysRead`. */
  readonly keysRead: number;
}

interface RangePeer {
  readonly votes: Pick<Peer["votes"], "up" | "call">;
  readonly bulk: Pick<Channel, "unary">;
}

export interface RangeQuorumOptions {
  readonly scans: Pick<ReplicaScans, "rangeRead">;
  readonly context: RangeContext;
  readonly isLocal: (node: NodeId) => boolean;
  readonly peers: { find(node: NodeId): RangePeer | undefined };
  readonly clock: Clock;
}

// A page of a thousand entries takes a node about 10 ms; a node that needs ten times that is busy, paused or gone.
const hedgeBaseMs = 100;
const hedgePerEntryMs = 0.02;
// Wait longer if all nodes are slow: asking the others too would only add to their load.
const hedgeFactor = 3;
const hedgeMaxMs = 1000;
const noRequestId = new Uint8Array(0);

export class RangeQuorum {
  readonly #options: RangeQuorumOptions;
  readonly #latency = new LatencyEstimate({ meanGain: 0.2, p95FirstMs: hedgeBaseMs, forgetHalfMs: 2000 });

  constructor(options: RangeQuorumOptions) {
    this.#options = options;
  }

  /**
   * @throws QuorumError `precondition_failed`: too few replicas use the request's layout, and some have a newer one;
   * `quorum_unavailable`: too few replicas of some partition responded; `cancelled`
   */
  ask(query: RangeQuery): Promise<RangePages> {
    return new Promise((resolve, reject) => {
      const round = new RangeRound({ ...this.#options, latency: this.#latency }, query, (error, pages) => {
        if (pages) resolve(pages);
        else reject(QuorumError.from(error));
      });
      round.start();
    });
  }
}

interface RoundOptions extends RangeQuorumOptions {
  /** Latency of the peers' pages that arrived in time to be used. */
  readonly latency: LatencyEstimate;
}

/** One range request in progress. */
class RangeRound {
  readonly #options: RoundOptions;
  readonly #query: RangeQuery;
  readonly #onEnd: (error: QuorumError | undefined, pages: RangePages | undefined) => void;
  readonly #voters: BucketVoters;
  readonly #pages = new Map<NodeId, RangePage>();
  readonly #failures: NodeFailure[] = [];
  readonly #askedNodes = new Set<NodeId>();
  #abort: CancelSource | undefined;
  /** This node's rows; undefined if the local read fails or is late, in which case the others must send the values. */
  readonly #localRows = Promise.withResolvers<RangeRows | undefined>();
  #hasHedged = false;
  /** Some node has a newer layout. */
  #isOutdated = false;
  /** Why a node has refused a range in which it has lost records. */
  #lossError: QuorumError | undefined;
  #ended = false;
  #cancelHedge: (() => void) | undefined;
  readonly #onAbort = (): void => {
    this.#finish(new QuorumError({ code: "cancelled", message: "cancelled by the caller" }), undefined);
  };

  constructor(
    options: RoundOptions,
    query: RangeQuery,
    onEnd: (error: QuorumError | undefined, pages: RangePages | undefined) => void,
  ) {
    this.#options = options;
    this.#query = query;
    this.#onEnd = onEnd;
    this.#voters = bucketVotersOf(query.view, query.bucket);
  }

  start(): void {
    const { signal, keys } = this.#query;
    if (signal.aborted) return this.#onAbort();
    signal.addEventListener("abort", this.#onAbort, { once: true });
    const { clock, latency, isLocal } = this.#options;
    const busyMs = Math.min(hedgeMaxMs, hedgeFactor * latency.expectedMs(clock.nowMs()));
    this.#cancelHedge = clock.after(Math.max(busyMs, hedgeBaseMs + keys * hedgePerEntryMs), () => {
      this.#hasHedged = true;
      this.#localRows.resolve(undefined);
      this.#askRest();
      this.#finishIfDecided();
    });
    const initialNodes = this.#initialNodes();
    // If this node reads the range too, the others may leave out the values of the partitions that it holds.
    const takesSharedVotes = initialNodes.some(isLocal);
    for (const node of initialNodes) this.#ask(node, takesSharedVotes);
  }

  /** Picks nodes, nearest first, until every set of voters would have a read and a write quorum. */
  #initialNodes(): readonly NodeId[] {
    const chosen = new Set<NodeId>();
    const lacksQuorum = (voters: Electorate) =>
      !hasQuorum(voters, "read", isChosen) || !hasQuorum(voters, "write", isChosen);
    const isChosen = (node: NodeId) => chosen.has(node);
    for (const node of this.#nodesNearestFirst()) {
      if (this.#voters.byNode.get(node)?.electorates.some(lacksQuorum)) chosen.add(node);
    }
    return [...chosen];
  }

  #nodesNearestFirst(): readonly NodeId[] {
    const { nodes } = this.#query.view;
    const rank = (node: NodeId) => (this.#options.isLocal(node) ? 0 : nodes.get(node)?.state === "up" ? 1 : 2);
    return [...this.#voters.byNode.keys()].sort((a, b) => rank(a) - rank(b));
  }

  #askRest(): void {
    for (const node of this.#nodesNearestFirst()) if (!this.#askedNodes.has(node)) this.#ask(node);
  }

  #ask(node: NodeId, takesSharedVotes = false): void {
    this.#askedNodes.add(node);
    this.#pageOf(node, takesSharedVotes).then(
      (page) => {
        this.#pages.set(node, page);
        this.#finishIfDecided();
      },
      (thrown: unknown) => {
        const error = QuorumError.from(thrown);
        const { code, message } = error;
        if (code === "corrupt") this.#lossError = error;
        if (code === "precondition_failed") this.#isOutdated = true;
        if (this.#options.isLocal(node)) this.#localRows.resolve(undefined);
        this.#failures.push({ node, reason: message });
        if (!this.#ended) this.#askRest();
        this.#finishIfDecided();
      },
    );
  }

  async #pageOf(node: NodeId, takesSharedVotes: boolean): Promise<RangePage> {
    const { bucket, prefix, after, delimiter, withMarkers, skipsLost, onGap, view, deadlineMs } = this.#query;
    const limit = rowsToRequest(this.#shareOf(node), this.#query);
    const ifLost = { ...(skipsLost && { skipsLost }), ...(onGap && { takesGaps: true }) };
    const range = { bucket: bucket.id, prefix, after, delimiter, withMarkers, limit, ...ifLost };
    const { scans, context, isLocal, peers, latency, clock } = this.#options;
    if (isLocal(node)) {
      await checkRangeLayout(context, view.layoutNumber);
      const page = await scans.rangeRead(range);
      // Check again, because the layout may have changed during the read.
      await checkRangeLayout(context, view.layoutNumber);
      this.#localRows.resolve(page.rows);
      return page;
    }
    const peer = peers.find(node);
    if (!peer) throw new QuorumError({ code: "unavailable", message: "its address is unknown" });
    // A machine that is off may not refuse a call, which would then take until the deadline.
    if (!peer.votes.up && view.nodes.get(node)?.state === "down")
      throw new QuorumError({ code: "unavailable", message: "it is down" });
    const sinceMs = clock.nowMs();
    const timeoutMs = Math.max(1, Math.ceil(deadlineMs - sinceMs));
    const request = { ...range, layout: view.layoutNumber, epoch: this.#query.epoch, takesSharedVotes };
    const response = await this.#call(peer, request, timeoutMs);
    latency.measured(clock.nowMs() - sinceMs, clock.nowMs());
    if (!takesSharedVotes) return rangePageFromWire(response);
    const localRows = await this.#localRows.promise;
    return localRows ? rangePageFromWire(response, localRows) : this.#pageOf(node, false);
  }

  /** A short range goes over the vote lane, since a call of its own costs several times as much as reading it. */
  #call(peer: RangePeer, request: RangeReadRequest, timeoutMs: number): Promise<RangeReadResponse> {
    if (request.limit > laneRangeLimitMax || !peer.votes.up) {
      const signal = (this.#abort ??= new CancelSource());
      return peer.bulk.unary(ReplicaServiceService.rangeRead, request, { timeoutMs, signal });
    }
    return new Promise((resolve, reject) => {
      const vote = { $case: "range", value: request } as const;
      const message = { id: 0, bucket: 0, path: "", layout: 0, requestId: noRequestId, traceparent: "", vote };
      peer.votes.call(message, { timeoutMs }, (error, response) => {
        const reply = response?.reply;
        if (reply?.$case === "range") resolve(reply.value);
        else if (reply?.$case === "refused") reject(errorFromDetail(reply.value));
        else reject(error ?? malformed("a range was answered with a vote"));
      });
    });
  }

  #finishIfDecided(): void {
    if (this.#ended) return;
    const allAnswered = this.#pages.size + this.#failures.length === this.#askedNodes.size;
    // Until the hedge timer fires, wait for more than a read quorum: W equal votes save a read of the entry.
    if (!allAnswered && !this.#hasHedged) return;
    const hasPage = (node: NodeId) => this.#pages.has(node);
    const votersWithoutQuorum = this.#voters.electorates.find((voters) => !hasQuorum(voters, "read", hasPage));
    if (!votersWithoutQuorum) {
      this.#reportGaps();
      this.#finish(undefined, { pages: this.#pages, keysRead: this.#keysRead() });
    } else if (allAnswered) this.#finish(this.#shortfallError(votersWithoutQuorum), undefined);
  }

  /** What one node has lost is no gap in the listing if a read quorum of others has answered for it. */
  #reportGaps(): void {
    for (const { gaps = [] } of this.#pages.values()) {
      for (const gap of gaps) {
        const knows = (node: NodeId) =>
          this.#pages.has(node) && !this.#pages.get(node)?.gaps?.some((other) => gapsOverlap(gap, other));
        if (!this.#voters.electorates.every((voters) => hasQuorum(voters, "read", knows))) this.#query.onGap?.(gap);
      }
    }
  }

  #keysRead(): number {
    let rows = 0;
    let shares = 0;
    for (const [node, { entries }] of this.#pages) {
      rows += entries.length;
      shares += this.#shareOf(node);
    }
    return rows / shares;
  }

  #shareOf(node: NodeId): number {
    const voter = this.#voters.byNode.get(node);
    assert(voter !== undefined, "only voters are asked");
    return voter.partitions / this.#voters.partitions;
  }

  #shortfallError(voters: Electorate): QuorumError {
    if (this.#lossError && voters.groups[0]?.members.length === 1) return this.#lossError;
    const { needed, got } = quorumShortfall(voters, "read", (node) => this.#pages.has(node));
    const nodes = this.#failures.filter(({ node }) => voters.members.some((member) => member === node));
    const nodeReasons = nodes.map(({ node, reason }) => `node ${node}: ${reason}`).join("; ");
    return new QuorumError({
      code: this.#isOutdated ? "precondition_failed" : "quorum_unavailable",
      message: `needed ${needed} answers for part of the listing, got ${got} (${nodeReasons})`,
      details: { needed, got, nodes },
    });
  }

  #finish(error: QuorumError | undefined, pages: RangePages | undefined): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#cancelHedge?.();
    this.#query.signal.removeEventListener("abort", this.#onAbort);
    this.#abort?.abort();
    this.#onEnd(error, pages);
  }
}

/** The nodes that vote on the partitions of a bucket. */
interface BucketVoters {
  readonly partitions: number;
  /** The distinct sets of voters. */
  readonly electorates: readonly Electorate[];
  /** The sets that a node is in, and the number of partitions on which it votes. */
  readonly byNode: ReadonlyMap<NodeId, { readonly electorates: readonly Electorate[]; readonly partitions: number }>;
}

const votersCache = new WeakMap<ClusterView, Map<BucketId, BucketVoters>>();

/** Cached per view, since there may be a thousand sets of voters, and by id, since each call has a twin of its own. */
function bucketVotersOf(view: ClusterView, bucket: BucketView): BucketVoters {
  const byBucket = votersCache.getOrInsertComputed(view, () => new Map<BucketId, BucketVoters>());
  const cached = byBucket.get(bucket.id);
  if (cached) return cached;
  const assignments = assignmentsOf(view.layout);
  const distinct = new Map<string, Electorate>();
  const byNode = new Map<NodeId, { electorates: Electorate[]; partitions: number }>();
  for (const partition of assignments.keys()) {
    const voters = view.placementOf(bucket, partition as PartitionId)?.voters;
    if (!voters) continue;
    const key = voters.groups
      .map(({ members, read }) => `${read} of ${members.toSorted((a, b) => a - b).join()}`)
      .join(";");
    for (const node of voters.members) {
      const voter = byNode.getOrInsertComputed(node, () => ({ electorates: [], partitions: 0 }));
      voter.partitions += 1;
      if (!distinct.has(key)) voter.electorates.push(voters);
    }
    distinct.set(key, voters);
  }
  const bucketVoters = { partitions: assignments.length, electorates: [...distinct.values()], byNode };
  byBucket.set(bucket.id, bucketVoters);
  return bucketVoters;
}
