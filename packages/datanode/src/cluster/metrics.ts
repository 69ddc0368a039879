import { assignmentsOf } from "@quorumfs/core";
import type { HistogramSample, Labels, Metrics, Sample } from "@quorumfs/service/metrics";
import { frameSizeBounds, laneKinds, type LaneMeter } from "../observe/lane-meter.js";
import { readings } from "../observe/readings.js";
import type { ClusterStore } from "./cluster-store.js";
import type { LocalNode } from "./local-node.js";
import type { Peer, Peers } from "./peers.js";
import type { Timekeeper } from "./time/timekeeper.js";

/** Per-peer series grow quadratically with the cluster, so peers beyond this limit are aggregated. */
const peersMax = 100;

export interface PeerSources {
  readonly lanes: LaneMeter;
  readonly peers: Peers;
}

export interface ClusterSources {
  readonly self: LocalNode;
  readonly store: ClusterStore;
  readonly time: Timekeeper;
}

/** Declares the metrics of the connections to other DataNodes. */
export function peerMetrics(metrics: Metrics, sources: () => PeerSources | undefined): void {
  const { one, many } = readings(sources);
  const perPeer = (read: (peer: Peer) => number) => one(({ peers }) => peerSamples(peers, read));
  metrics.histogram({
    name: "quorumfs_datanode_lane_frame_messages",
    help: "Messages sent together in one frame: requests to other nodes, answers to them, or responses to clients.",
    labels: ["lane"],
    bounds: frameSizeBounds,
    read: many(({ lanes }) =>
      laneKinds.map((lane): HistogramSample => {
        const { counts, sum } = lanes.of(lane);
        return { labels: { lane }, counts, sum };
      }),
    ),
  });
  metrics.gauge({
    name: "quorumfs_datanode_peer_up",
    help: "1 while the connection to another DataNode is up, otherwise 0.",
    labels: ["peer"],
    read: perPeer(({ votes }) => (votes.up ? 1 : 0)),
  });
  metrics.gauge({
    name: "quorumfs_datanode_peer_in_flight",
    help: "Requests to another DataNode that it has not answered yet.",
    labels: ["peer"],
    read: perPeer(({ votes }) => votes.inFlight),
  });
  metrics.gauge({
    name: "quorumfs_datanode_peer_queued",
    help: "Messages waiting to be sent to another DataNode.",
    labels: ["peer"],
    read: perPeer(({ votes }) => votes.queued),
  });
  metrics.gauge({
    name: "quorumfs_datanode_peer_vote_p95_seconds",
    help: "95th percentile of the time another DataNode takes to vote, as estimated by this node.",
    labels: ["peer"],
    read: one(({ peers }) =>
      Array.from(peers.all())
        .slice(0, peersMax)
        .map(({ id, latency }) => ({ labels: { peer: String(id) }, value: latency.p95Ms / 1000 })),
    ),
  });
}

function peerSamples(peers: Peers, read: (peer: Peer) => number): readonly Sample[] {
  const all = Array.from(peers.all());
  const sample = (labels: Labels, group: readonly Peer[]): Sample => ({
    labels,
    value: group.reduce((sum, peer) => sum + read(peer), 0),
  });
  const perPeerSamples = all.slice(0, peersMax).map((peer) => sample({ peer: String(peer.id) }, [peer]));
  return all.length > peersMax ? [...perPeerSamples, sample({ peer: "other" }, all.slice(peersMax))] : perPeerSamples;
}

/** Declares the metrics of this node's place in the cluster, and of its clock. */
export function clusterMetrics(metrics: Metrics, sources: () => ClusterSources | undefined): void {
  const { one } = readings(sources);
  metrics.gauge({
    name: "quorumfs_datanode_node_info",
    help: "Always 1; the labels are the id of this node and how often it has started.",
    labels: ["node", "incarnation"],
    read: one(({ self }) => {
      const labels = { node: String(self.member?.nodeId ?? ""), incarnation: String(self.incarnation) };
      return [{ labels, value: 1 }];
    }),
  });
  metrics.gauge({
    name: "quorumfs_datanode_layout_number",
    help: "Number of the layout that this node follows; nodes differ only while a new one is spreading.",
    read: one(({ store }) => store.view.layoutNumber),
  });
  metrics.gauge({
    name: "quorumfs_datanode_partitions",
    help: "Partitions that this layout assigns to this node: held, or still joining.",
    labels: ["what"],
    read: one(({ self, store }) => {
      const partitions = assignmentsOf(store.view.layout);
      const ownId = self.member?.nodeId;
      const countOf = (key: "nodes" | "joining") =>
        partitions.filter((partition) => ownId !== undefined && partition[key].includes(ownId)).length;
      return [
        { labels: { what: "held" }, value: countOf("nodes") },
        { labels: { what: "joining" }, value: countOf("joining") },
      ];
    }),
  });
  metrics.gauge({
    name: "quorumfs_datanode_clock_ahead_seconds",
    help: "How far this machine's clock is ahead of the cluster's time; negative if it is behind, 0 within a second.",
    read: one(({ time }) => time.machineAheadMs / 1000),
  });
  metrics.gauge({
    name: "quorumfs_datanode_expiry_paused",
    help: "1 while this node lets nothing expire because it is not sure of the time, otherwise 0.",
    read: one(({ time }) => (time.isExpiryPaused ? 1 : 0)),
  });
}
