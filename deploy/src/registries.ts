/** All metrics, as the packages declare them. Their values are never read here. */
import { dataNodeMetrics } from "@quorumfs/datanode";
import { gatewayMetrics } from "@quorumfs/s3-gateway";
import {
  declareAuthority,
  declareGroup,
  declareReadings,
  declareGateways,
  declareSchedules,
  declareSites,
  declareUsage,
  superNodeInstruments,
} from "@quorumfs/supernode";
import { Metrics, processMetrics } from "@quorumfs/service/metrics";
import { workloadMetrics } from "@quorumfs/workload-generator";
import type { Registry } from "./metrics-reference.js";

/** Declared only once, because process metrics install observers that are never removed. */
let declared: readonly Registry[] | undefined;

export function registries(): readonly Registry[] {
  return (declared ??= [dataNodeRegistry(), superNodeRegistry(), s3Registry(), workloadRegistry(), processRegistry()]);
}

function dataNodeRegistry(): Registry {
  const metrics = new Metrics();
  dataNodeMetrics(metrics, () => undefined);
  const served = "At `/metrics` of each DataNode's `metrics-port`, which is its port plus 100.";
  return { title: "DataNode", served, metrics: metrics.list() };
}

function superNodeRegistry(): Registry {
  const metrics = new Metrics();
  superNodeInstruments(metrics);
  declareGroup(metrics, () => undefined);
  declareGateways(metrics, { lackingKeys: 0 });
  declareSchedules(metrics, { failing: [] });
  declareAuthority(metrics, undefined);
  declareSites(metrics, { status: [] });
  declareUsage(metrics, { read: () => [] });
  declareReadings(metrics, {
    state: {
      members: [],
      seenMembers: [],
      isOutdated: false,
      healthOf: () => "down",
      loadOf: () => undefined,
      shardTables: undefined,
      layout: undefined,
      targets: undefined,
      diagnosis: { outages: [], endsInMs: undefined, nextStep: undefined },
      change: undefined,
      buckets: [],
    },
    heartbeats: { received: 0 },
    events: { counts: new Map(), leftOut: 0, size: 0 },
    watchers: { count: 0 },
    driver: { isStuck: false },
  });
  return { title: "SuperNode", served: "At `/metrics` of the SuperNode's `console-port`.", metrics: metrics.list() };
}

function s3Registry(): Registry {
  const metrics = new Metrics();
  gatewayMetrics(metrics, () => undefined);
  const served = "At `/metrics` of each gateway's `metrics-port`.";
  return { title: "S3 gateway", served, metrics: metrics.list() };
}

function workloadRegistry(): Registry {
  const metrics = new Metrics();
  workloadMetrics(metrics, () => undefined);
  const served = "At `/metrics` of `quorumfs-workload --metrics-port PORT`, while it runs.";
  return { title: "Workload generator", served, metrics: metrics.list() };
}

function processRegistry(): Registry {
  const metrics = new Metrics();
  processMetrics(metrics, { process: "", version: "" });
  return { title: "Every process", served: "Every process also serves these.", metrics: metrics.list() };
}
