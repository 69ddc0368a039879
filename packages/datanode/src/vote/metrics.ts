import type { HistogramSample, Metrics, Sample } from "@quorumfs/service/metrics";
import { readings } from "../observe/readings.js";
import {
  roundBounds,
  voteAnswers,
  type VoteCounts,
  votedOperations,
  type VotedOperation,
  type VoteMeter,
} from "./coordinator/vote-meter.js";

export interface VoteSources {
  readonly votes: VoteMeter;
}

/** Declares the coordinator's metrics: rounds, votes, hedges and retries. */
export function voteMetrics(metrics: Metrics, sources: () => VoteSources | undefined): void {
  const { one, many } = readings(sources);
  const perOperation = (read: (counts: VoteCounts) => number) =>
    one(({ votes }) =>
      votedOperations.map((operation) => ({ labels: { operation }, value: read(votes.of(operation)) })),
    );
  metrics.histogram({
    name: "quorumfs_datanode_vote_rounds",
    help: "Round trips to replicas that an operation took: 1 or 2 as a rule, more if other operations interfered.",
    labels: ["operation"],
    bounds: roundBounds,
    read: many(({ votes }) =>
      votedOperations.map((operation): HistogramSample => {
        const { counts, sum } = votes.of(operation).rounds;
        return { labels: { operation }, counts, sum };
      }),
    ),
  });
  metrics.gauge({
    name: "quorumfs_datanode_votes_asked_total",
    type: "counter",
    help: "Requests that operations sent to replicas, including the one on this node.",
    labels: ["operation"],
    read: perOperation(({ asked }) => asked),
  });
  metrics.gauge({
    name: "quorumfs_datanode_votes_answered_total",
    type: "counter",
    help: "Answers of replicas, by kind: given, nack (promised to another coordinator), damaged, stale_layout, refused, or lost.",
    labels: ["operation", "answer"],
    read: one(({ votes }) => votedOperations.flatMap((operation) => answerSamples(operation, votes.of(operation)))),
  });
  metrics.gauge({
    name: "quorumfs_datanode_vote_proposals_total",
    type: "counter",
    help: "Rounds that asked for votes on a value; for reads, unfinished writes that they had to complete.",
    labels: ["operation"],
    read: perOperation(({ proposed }) => proposed),
  });
  metrics.gauge({
    name: "quorumfs_datanode_vote_hedges_total",
    type: "counter",
    help: "Times that more replicas were asked because the first ones were slow.",
    labels: ["operation"],
    read: perOperation(({ hedged }) => hedged),
  });
  metrics.gauge({
    name: "quorumfs_datanode_vote_backoffs_total",
    type: "counter",
    help: "Times that an operation backed off because another coordinator was writing the same file.",
    labels: ["operation"],
    read: perOperation(({ backedOff }) => backedOff),
  });
  metrics.gauge({
    name: "quorumfs_datanode_operations_contended_total",
    type: "counter",
    help: "Operations that failed because other coordinators kept writing the same file.",
    labels: ["operation"],
    read: perOperation(({ contended }) => contended),
  });
  metrics.gauge({
    name: "quorumfs_datanode_operations_restarted_total",
    type: "counter",
    help: "Times that an operation started over because the replicas follow a newer layout.",
    labels: ["operation"],
    read: perOperation(({ restarted }) => restarted),
  });
}

function answerSamples(operation: VotedOperation, { answers }: VoteCounts): readonly Sample[] {
  return voteAnswers.map((answer) => ({ labels: { operation, answer }, value: answers[answer] }));
}
