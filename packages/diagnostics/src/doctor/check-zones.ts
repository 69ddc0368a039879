/** Whether the files and the SuperNodes survive the loss of each zone, by where they really are. */
import type { NodeInfo } from "@quorumfs/client";
import {
  addressOf,
  byMachine,
  firstLayout,
  formatBytes,
  hostOf,
  isInternalBucket,
  type Loss,
  lossText,
  nodeId,
  nodesBeside,
  type PlacedCluster,
  planShardTable,
  schemesOf,
  splitAddress,
  vitalZones,
} from "@quorumfs/core";
import { namesText } from "../many-machines.js";
import { shardsProviso } from "../survival-description.js";
import { activeNodes, type Facts } from "./facts.js";
import { type CheckResult, error, faultsOrOk, ok, warning } from "./finding.js";

/** All partitions of a new layout are spread over the zones alike, so a few show what it would survive. */
const samplePartitions = 16;

export function checkZones(facts: Facts): readonly CheckResult[] {
  const { replicas } = facts.status;
  const zones = Map.groupBy(activeNodes(facts), ({ zone }) => zone);
  if (zones.size <= 1) {
    return [
      ok("not used: all DataNodes are in one zone; if racks or rooms can fail as a whole, name them with --zone"),
    ];
  }
  const summary = `${zones.size} zones (${namesText([...zones.keys()])}) for ${replicas} copies`;
  // Other checks report what does not even survive the loss of one node.
  if (replicas < 3) return [ok(summary)];
  const buckets = facts.placement.buckets.filter((one) => Math.max(one.readQuorum, one.writeQuorum) < replicas);
  const cluster = { ...facts.placement, buckets };
  return faultsOrOk(
    [...fileFaults(facts, cluster), ...superNodeFaults(facts, zones), ...sizeFaults(zones, replicas)],
    `${summary}; any one may fail${shardsProviso(facts.status)}`,
  );
}

type Zones = ReadonlyMap<string, readonly NodeInfo[]>;

function fileFaults(facts: Facts, placed: PlacedCluster): readonly CheckResult[] {
  const cluster = { ...placed, superNodes: undefined };
  const vital = vitalZones(cluster);
  const [first] = vital;
  if (!first) return [];
  const others = vital.slice(1).map(({ zone }) => zone);
  const message =
    `losing zone ${first.zone} would take ${first.losses.map(lossWithBuckets).join(", and ")}` +
    (others.length > 0 ? `; files also depend on zone ${namesText(others)}` : "");
  if (vitalZones(spreadAnew(cluster, activeNodes(facts))).length > 0) {
    const advice =
      "use at least three zones with about as many machines each, then run quorumfs protect --zones 1 and quorumfs layout apply";
    return [warning(message, advice)];
  }
  if (facts.layout.change) return [warning(message, "check again when the layout change has ended")];
  return [
    error(message, "spread the copies: see what moves with quorumfs layout plan, then run quorumfs layout apply"),
  ];
}

function lossWithBuckets(loss: Loss): string {
  const buckets = "buckets" in loss ? loss.buckets.filter((name) => !isInternalBucket(name)) : [];
  return `${lossText(loss)}${buckets.length > 0 ? ` (${buckets.length === 1 ? "bucket" : "buckets"} ${namesText(buckets)})` : ""}`;
}

/** The cluster as `layout apply` would spread it. */
function spreadAnew(cluster: PlacedCluster, active: readonly NodeInfo[]): PlacedCluster {
  const { replicas } = cluster;
  const nodes = active.map((node) => ({ ...node, id: nodeId(node.id), host: hostOf(node), weight: 1 }));
  if (byMachine(nodes).length < replicas) return cluster;
  const tables = schemesOf(cluster.buckets.map(({ store }) => store)).map((scheme) =>
    planShardTable({ nodes, replicas, scheme, partitions: samplePartitions }),
  );
  return { ...cluster, layout: firstLayout(nodes, replicas, samplePartitions), shardTables: { tables } };
}

function superNodeFaults({ placement }: Facts, zones: Zones): readonly CheckResult[] {
  const [vital] = vitalZones({ ...placement, layout: undefined, shardTables: undefined });
  if (!vital) return [];
  const voters = placement.superNodes?.addresses ?? [];
  const zoneOf = (address: string): string | undefined => nodesBeside(placement, address)[0]?.zone;
  const inZone = voters.filter((address) => zoneOf(address) === vital.zone);
  const share = voters.length === 1 ? "the only SuperNode" : `${inZone.length} of ${voters.length} SuperNodes`;
  const message = `zone ${vital.zone} has ${share}: without it, commands fail, and buckets, keys and the layout cannot change`;
  if (zones.size < 3) return [warning(message, "add a third zone, and move a SuperNode there")];
  if (voters.length < 3) return [warning(message, "run three SuperNodes, each in another zone (docs/guides/NODES.md)")];

  const after = [...voters];
  const replacements: (readonly [old: string, by: string])[] = [];
  const countIn = (zone: string): number => after.filter((address) => zoneOf(address) === zone).length;
  // From the end, so that the first peer, which is the default endpoint, stays.
  for (const old of inZone.slice(Math.floor((voters.length - 1) / 2)).reverse()) {
    const [free] = [...zones.values()]
      .flat()
      .filter((node) => node.state === "up" && node.zone !== vital.zone)
      .filter((node) => !after.some((address) => nodesBeside({ nodes: [node] }, address).length > 0))
      .sort((a, b) => countIn(a.zone) - countIn(b.zone));
    if (!free) return [warning(message, "start the machines of the other zones, and run quorumfs doctor again")];
    const by = addressOf(splitAddress(free.address).host, splitAddress(old).port);
    after[after.indexOf(old)] = by;
    replacements.push([old, by]);
  }
  const hostsText = (addresses: readonly string[]): string => addresses.map((one) => splitAddress(one).host).join(", ");
  const advice =
    `put ${hostsText(after)} first in --peers on every machine, and restart ${hostsText(replacements.map(([, by]) => by))} ` +
    "(with separate services, start quorumfs-supernode --join ... --spare there); then run " +
    replacements.map(([old, by]) => `quorumfs supernode replace ${old} ${by}`).join(" && ");
  return [warning(message, advice)];
}

/** With as many zones as replicas, each zone holds a copy of everything. */
function sizeFaults(zones: Zones, replicas: number): readonly CheckResult[] {
  const [smallest, second] = [...zones]
    .map(([zone, nodes]) => ({ zone, bytes: nodes.reduce((sum, { capacityBytes }) => sum + capacityBytes, 0) }))
    .sort((a, b) => a.bytes - b.bytes);
  if (zones.size !== replicas || !smallest || !second || smallest.bytes >= second.bytes / 2) return [];
  return [
    warning(
      `zone ${smallest.zone} has ${formatBytes(smallest.bytes)} and the next one ${formatBytes(second.bytes)}, but each must hold a copy of everything`,
      `add DataNodes to zone ${smallest.zone}: it fills up first, and the space left in the other zones cannot be used`,
    ),
  ];
}
