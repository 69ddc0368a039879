import type { Clock, Log, NodeId, Random, Route, Tracer } from "@quorumfs/core";
import type { Cluster } from "../cluster/cluster.js";
import type { Epochs } from "../cluster/epochs.js";
import type { LocalState } from "../cluster/local-state.js";
import type { LaneMeter } from "../observe/lane-meter.js";
import type { OperationLog } from "../observe/tracing/operation-log.js";
import type { StoreSources } from "../store/metrics.js";
import { Coordinator } from "./coordinator/coordinator.js";
import { Hedges } from "./coordinator/hedges.js";
import { Pauses } from "./coordinator/pauses.js";
import { VoteLinks } from "./coordinator/vote-links.js";
import { VoteMeter } from "./coordinator/vote-meter.js";
import type { VoteSources } from "./metrics.js";
import type { LocalReplica } from "./replica/local-replica.js";
import type { ReplicaContext } from "./replica/replica-context.js";
import { type ReplicaRoutes, type ReplicaRoutesOptions, replicaRoutes } from "./replica/routes.js";
import { UndecidedVotes } from "./undecided-votes.js";

export interface VotingOptions extends Pick<ReplicaRoutesOptions, "owed"> {
  readonly local: Pick<LocalState, "self" | "store">;
  readonly cluster: Pick<Cluster, "peers" | "follow">;
  readonly context: ReplicaContext;
  readonly replica: LocalReplica;
  readonly epochs: Epochs;
  readonly observe: { readonly lanes: LaneMeter; readonly operations: OperationLog };
  readonly hasCaughtUp: () => boolean;
  readonly voteTimeoutMs: number;
  readonly tracer: Tracer;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Wires together this node's replica, which casts votes, and its coordinator, which collects them. */
export class Voting {
  readonly metrics: VoteSources & Pick<StoreSources, "replica">;
  readonly context: ReplicaContext;
  readonly replica: LocalReplica;
  readonly links: VoteLinks;
  readonly coordinator: Coordinator;
  readonly epochs: Epochs;
  readonly undecided: UndecidedVotes;
  readonly #service: ReplicaRoutes;

  constructor(options: VotingOptions) {
    const { local, cluster, context, replica, observe, voteTimeoutMs, tracer, clock, random, log } = options;
    const { self, store } = local;
    const { peers, follow } = cluster;
    this.context = context;
    this.replica = replica;
    this.epochs = options.epochs;
    this.#service = replicaRoutes({ ...observe, owed: options.owed, replica, context, tracer, clock, log });
    const pauses = new Pauses(random);
    const hedges = new Hedges(clock);
    const votes = new VoteMeter();
    const links = (this.links = new VoteLinks({ self, replica, peers, clock, pauses, log, voteTimeoutMs }));
    this.coordinator = new Coordinator({
      self,
      store,
      epochs: this.epochs,
      replica,
      links,
      pauses,
      hedges,
      clock,
      votes,
      refresh: follow,
      hasCaughtUp: options.hasCaughtUp,
    });
    this.undecided = new UndecidedVotes({ self, store, replica, links, coordinator: this.coordinator, clock });
    this.metrics = { votes, replica };
  }

  get routes(): readonly Route[] {
    return this.#service.routes;
  }

  readonly isLocal = (node: NodeId): boolean => this.links.isLocal(node);

  readonly onVotesMissed: ReplicaRoutes["onVotesMissed"] = (listener) => this.#service.onVotesMissed(listener);

  /** Answers other nodes' pending requests, and ends their streams. Idempotent. */
  drain(): Promise<void> {
    return this.#service.drain();
  }

  /** Ends all running operations with what is known so far. Idempotent. */
  stop(): void {
    this.coordinator.close();
    this.epochs.close();
  }

  /** Waits until the replica's votes are durable. Idempotent. */
  close(): Promise<void> {
    return this.replica.close();
  }
}
