import type { Metrics } from "@quorumfs/service/metrics";
import { type ClusterSources, clusterMetrics, peerMetrics, type PeerSources } from "./cluster/metrics.js";
import { type MaintenanceSources, maintenanceMetrics } from "./maintain/metrics.js";
import { eventMetrics, type EventSources, operationMetrics, type OperationSources } from "./observe/metrics.js";
import { admissionMetrics, type AdmissionSources } from "./serve/metrics.js";
import { storeMetrics, type StoreSources } from "./store/metrics.js";
import { voteMetrics, type VoteSources } from "./vote/metrics.js";

/** The parts of a running node that a scrape reads. */
export type DataNodeSources = OperationSources &
  VoteSources &
  PeerSources &
  AdmissionSources &
  StoreSources &
  MaintenanceSources &
  ClusterSources &
  EventSources;

/** Declares all metrics in display order. @param sources returns undefined while no node is running */
export function dataNodeMetrics(metrics: Metrics, sources: () => DataNodeSources | undefined): void {
  operationMetrics(metrics, sources);
  voteMetrics(metrics, sources);
  peerMetrics(metrics, sources);
  admissionMetrics(metrics, sources);
  storeMetrics(metrics, sources);
  maintenanceMetrics(metrics, sources);
  clusterMetrics(metrics, sources);
  eventMetrics(metrics, sources);
}
