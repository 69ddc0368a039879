/** Checks of data placement and redundancy: quorums, machines, space, layout, stale or damaged copies. */
import type { BucketInfo, NodeInfo, NodeLoadInfo } from "@quorumfs/client";
import {
  assignmentsOf,
  countText,
  crowdedPartitions,
  damagedCount,
  durationText,
  formatBytes,
  hostOf,
  hostsOf,
  isInternalBucket,
  unrepairedCount,
  whereText,
} from "@quorumfs/core";
import { lacksOnlyCopies } from "../sync-obstacles.js";
import { ownDisksOf } from "../disk-tolerance.js";
import { overbookedText } from "../space-description.js";
import { activeNodes, type Facts, nameIn, shortName } from "./facts.js";
import { error, type CheckResult, faultsOrOk, warning } from "./finding.js";

export function checkQuorums(facts: Facts): readonly CheckResult[] {
  const buckets = facts.status.buckets.filter(({ name }) => !isInternalBucket(name));
  const zones = new Set(activeNodes(facts).map(({ zone }) => zone)).size;
  return faultsOrOk(
    buckets.flatMap((bucket) => quorumFaults(bucket, zones)),
    buckets.length === 0 ? "there are no buckets" : `no problems in ${countText(buckets.length, "bucket")}`,
  );
}

/** Finds quorums that are valid but may be unintended. Creating a bucket already checks that R + W > N. */
function quorumFaults(bucket: BucketInfo, zones: number): readonly CheckResult[] {
  const { name, replicas, readQuorum, writeQuorum, durability } = bucket;
  const quorums = `bucket ${name} (R = ${readQuorum}, W = ${writeQuorum}, N = ${replicas})`;
  const recreateAdvice = (quorum: string): string =>
    `use quorumfs sync to copy its files to a new bucket with ${quorum}; quorums cannot be changed`;
  // With fewer copies, no choice of quorums avoids these warnings. `checkReplicas` reports that case.
  if (replicas < 3) return [];
  const majority = Math.floor(replicas / 2) + 1;
  const faults: CheckResult[] = [];
  if (writeQuorum === 1) {
    const where = durability === "memory" ? "in the memory of one node" : "on one disk";
    faults.push(
      warning(
        `${quorums}: a write is acknowledged once it is ${where}, and is lost if that fails before other nodes have it`,
        recreateAdvice(`W = ${majority}`),
      ),
    );
  }
  if (writeQuorum === replicas) {
    faults.push(
      warning(
        `${quorums}: a single node that is down stops all writes`,
        `if that is not intended, ${recreateAdvice(`W = ${majority}`)}`,
      ),
    );
  }
  if (readQuorum === replicas) {
    faults.push(
      warning(
        `${quorums}: a single node that is down stops all reads`,
        `if that is not intended, ${recreateAdvice(`R = ${majority}`)}`,
      ),
    );
  }
  if (faults.length === 0 && readQuorum + writeQuorum > replicas + 1) {
    faults.push(
      warning(
        `${quorums}: R + W = ${replicas + 1} is just as consistent and tolerates more failures`,
        recreateAdvice(`R = ${replicas + 1 - writeQuorum}`),
      ),
    );
  }
  if (durability === "memory" && zones < 2 && writeQuorum > 1) {
    faults.push(
      warning(
        `bucket ${name} acknowledges writes in memory, and all DataNodes are in one zone: a power failure there loses the newest writes`,
        "start DataNodes in different zones (--zone), or keep files that must not be lost in a bucket with durability fsync",
      ),
    );
  }
  return faults;
}

/** Never reports an error, because a cluster on one machine is a supported way to develop and test. */
export function checkMachines(facts: Facts): readonly CheckResult[] {
  const { status } = facts;
  const partitions = assignmentsOf(facts.placement.layout);
  const nodes = activeNodes(facts);
  const hosts = hostsOf(nodes);
  const names = hosts.length > 0 && hosts.length <= status.replicas ? ` (${hosts.join(", ")})` : "";
  const machines = `${countText(hosts.length, "machine")}${names}`;
  const faults: CheckResult[] = [];
  const isOnOwnDisks = ownDisksOf(status).length >= status.replicas;
  if (hosts.length > 0 && hosts.length < status.replicas && !isOnOwnDisks) {
    const copiesAtRisk = Math.ceil(status.replicas / hosts.length);
    faults.push(
      warning(
        `${machines} cannot keep ${status.replicas} copies apart: losing one machine can lose ${copiesAtRisk} copies of a file`,
        `for production, run DataNodes on at least ${status.replicas} machines; if several machines share one address, name them with --machine`,
      ),
    );
  }
  // A partition that is moving is judged by the nodes that it moves to (`joining`).
  const holdersByPartition = partitions.map(({ nodes: holders, joining }) => (joining.length > 0 ? joining : holders));
  const crowdedCount = crowdedPartitions(holdersByPartition, nodes);
  if (crowdedCount > 0) {
    faults.push(
      warning(
        `${crowdedCount} of ${partitions.length} partitions have several copies on one machine, and may lose their quorum with it`,
        "separate them: see what moves with quorumfs layout plan, then run quorumfs layout apply",
      ),
    );
  }
  return faultsOrOk(
    faults,
    `${countText(nodes.length, "DataNode")} on ${machines}${isOnOwnDisks ? ", which has all copies" : ""}`,
  );
}

// The reserve counts as used.
const usedFractionWarn = 0.9;
// The largest acceptable gap between the used fractions of the fullest and the emptiest disk.
const usedSpreadMax = 0.3;
// How far a node's number of partitions may differ from its ideal share, as a fraction of that share.
const unevennessMax = 0.1;

export function checkSpace(facts: Facts): readonly CheckResult[] {
  const { status, layout } = facts;
  const disks = status.nodes.flatMap((node) => {
    const { id, state, load } = node;
    if (!load || state === "down") return [];
    const disk = volumeOf("disk", { usedBytes: load.diskUsedBytes, freeBytes: load.diskFreeBytes });
    const metadata = load.metadata && volumeOf("metadata disk", load.metadata);
    const fullest = metadata && metadata.used > disk.used ? metadata : disk;
    return [
      { id, name: shortName(node), full: load.full, overbookedBytes: load.overbookedBytes, used: disk.used, fullest },
    ];
  });
  const faults = disks.flatMap(
    ({ id, name, full, overbookedBytes, fullest: { what, used, freeBytes } }): readonly CheckResult[] => {
      const space = `the ${what} of ${name} is ${percent(used)} full, with ${formatBytes(freeBytes)} free`;
      const advice = "free some space, enlarge the disk, or add DataNodes and run quorumfs layout apply";
      const inodeHint = used < usedFractionWarn ? "; df -i shows whether it has run out of inodes" : "";
      if (overbookedBytes) return [error(`${name} ${overbookedText(overbookedBytes)}`, advice, id)];
      if (full) return [error(`${space}: the node accepts no new content`, advice + inodeHint, id)];
      return used >= usedFractionWarn ? [warning(space, advice, id)] : [];
    },
  );
  const usedFractions = disks.map((node) => node.used);
  const usedSpread = Math.max(0, ...usedFractions) - Math.min(1, ...usedFractions);
  if (faults.length === 0 && usedSpread > usedSpreadMax) {
    faults.push(
      warning(
        `some disks are much fuller than others: from ${percent(Math.min(...usedFractions))} to ${percent(Math.max(...usedFractions))}`,
        "set --capacity on the nodes with smaller disks, and run quorumfs layout apply",
      ),
    );
  }
  const holdsNothing = ({ id, state }: NodeInfo): boolean =>
    state !== "down" && layout.shares.some(({ node, partitions }) => node === id && partitions === 0);
  const emptyNodes = layout.change ? [] : activeNodes(facts).filter(holdsNothing);
  const flag = facts.status.replicas === 1 && activeNodes(facts).length >= 3 ? " --replicas 3" : "";
  for (const node of emptyNodes) {
    faults.push(
      warning(
        `${shortName(node)} has joined but holds no files`,
        `give it its share: quorumfs layout apply${flag}`,
        node.id,
      ),
    );
  }
  if (emptyNodes.length === 0 && !layout.change && layout.unevenness > unevennessMax) {
    faults.push(
      warning(
        `a node's share of the files is ${percent(layout.unevenness)} off what it should be for its capacity`,
        "even it out: quorumfs layout apply",
      ),
    );
  }
  return faultsOrOk(
    [...rebuildFaults(facts), ...faults],
    `the fullest disk is ${percent(Math.max(0, ...disks.map(({ fullest }) => fullest.used)))} full`,
  );
}

function volumeOf(what: string, { usedBytes, freeBytes }: { readonly usedBytes: number; readonly freeBytes: number }) {
  return { what, freeBytes, used: usedBytes === 0 ? 0 : usedBytes / (usedBytes + freeBytes) };
}

/**
 * Checks that there is room to rebuild failed disks. With exactly N machines, only the other disks of the same machine
 * can take over.
 */
function rebuildFaults(facts: Facts): readonly CheckResult[] {
  const { status } = facts;
  const partitions = assignmentsOf(facts.placement.layout);
  const nodes = activeNodes(facts);
  if (hostsOf(nodes).length !== status.replicas) return [];
  const partitionsHeldBy = (group: readonly NodeInfo[]): number =>
    partitions.filter(({ nodes: holders }) => group.some(({ id }) => holders.includes(id))).length;
  return hostsOf(nodes).flatMap((host) => {
    const onHost = nodes.filter((node) => hostOf(node) === host && partitionsHeldBy([node]) > 0);
    // Only DataNodes started with `--disks` have a `disk`.
    const down = onHost.filter(({ state, disk }) => state === "down" && disk !== undefined);
    const up = onHost.filter(({ state }) => state !== "down");
    if (down.length === 0 || up.length === 0) return [];
    const total = (bytes: (load: NodeLoadInfo) => number): number =>
      up.reduce((sum, { load }) => sum + (load ? bytes(load) : 0), 0);
    const neededBytes = (total(({ diskUsedBytes }) => diskUsedBytes) / partitionsHeldBy(up)) * partitionsHeldBy(down);
    const freeBytes = total(({ diskFreeBytes }) => diskFreeBytes);
    if (neededBytes <= freeBytes) return [];
    const message =
      `the other disks of its machine lack room to rebuild ${down.map(shortName).join(", ")}: ` +
      `that takes about ${formatBytes(neededBytes)}, and they have ${formatBytes(freeBytes)} free`;
    return [error(message, "replace the disk, or add one and run quorumfs layout apply", down[0]?.id)];
  });
}

const percent = (fraction: number): string => `${(fraction * 100).toFixed(0)} %`;

// A layout change that runs longer than this is reported as stuck. A healthy one takes only as long as copying its
// files.
const stuckAfterMs = 24 * 60 * 60 * 1000;

export function checkLayout({ layout, nowMs }: Facts): readonly CheckResult[] {
  const { number, change } = layout;
  if (!change)
    return faultsOrOk(
      [],
      number === undefined ? "none yet: the cluster is forming" : `layout ${number}, nothing is moving`,
    );
  const { reason, movesDone, movesTotal, remainingMs, obstacles, startedAt } = change;
  const advice =
    "fix what blocks it; follow it with quorumfs layout show --follow, or stop it with quorumfs layout stop";
  const faults = obstacles.map((obstacle) => warning(`the layout change (${reason}) is blocked: ${obstacle}`, advice));
  const runningMs = nowMs - startedAt.getTime();
  if (faults.length === 0 && runningMs > stuckAfterMs) {
    faults.push(
      warning(`the layout change (${reason}) has been running for ${durationText(runningMs / 1000)}`, advice),
    );
  }
  const timeLeft = remainingMs === undefined ? "" : `, ${durationText(remainingMs / 1000)} left`;
  return faultsOrOk(
    faults,
    `layout ${number ?? 0}, moving (${reason}): ${movesDone} of ${movesTotal} partitions${timeLeft}`,
  );
}

export function checkCopies({ status }: Facts): readonly CheckResult[] {
  const up = status.nodes.filter(({ state }) => state !== "down");
  const faults = up.flatMap((node): readonly CheckResult[] => {
    const { id, load } = node;
    const sync = load?.sync;
    if (!sync) return [];
    if (lacksOnlyCopies(status, node)) {
      const message = `${nameIn(status, id)} lacks the only copy of ${countText(sync.behindChunks, "chunk")}`;
      return [error(message, "quorumfs recover report names their files; write those again, or delete them", id)];
    }
    const { behindRecords, behindChunks, behindBytes, remainingMs, obstacle } = sync;
    if (behindRecords + behindChunks === 0 && obstacle === undefined) return [];
    const timeLeft = remainingMs === undefined ? "" : `, ${durationText(remainingMs / 1000)} left`;
    const backlogMessage = `${nameIn(status, id)} lacks ${behindRecords} records and ${behindChunks} chunks (${formatBytes(behindBytes)}${timeLeft})`;
    return [
      obstacle === undefined
        ? warning(backlogMessage, "it catches up by itself; keep the other nodes running until then", id)
        : warning(
            `${nameIn(status, id)} cannot catch up: ${obstacle}`,
            "start or reconnect the nodes that it is waiting for; see quorumfs node list",
            id,
          ),
    ];
  });
  const comparing = up.filter(({ load }) => load?.sync?.state === "comparing");
  const okMessage =
    comparing.length === 0
      ? "no node is behind"
      : `no node is known to be behind; still comparing: node ${comparing.map(({ id }) => id).join(", ")}${whereText(comparing)}`;
  return faultsOrOk(faults, okMessage);
}

export function checkDamage({ status }: Facts): readonly CheckResult[] {
  const faults = status.nodes.flatMap(({ id, load }): readonly CheckResult[] => {
    if (!load) return [];
    if (load.damage.lost && status.replicas === 2) {
      const message = `${nameIn(status, id)} has lost ranges of names: ${load.damage.lost}, and requests for them time out`;
      return [error(message, "if the other copy is intact, quorumfs recover finish gets them back", id)];
    }
    if (load.damage.lost) {
      const message = `${nameIn(status, id)} has lost the only records of files or ranges of names: ${load.damage.lost}`;
      return [error(message, "quorumfs recover report names them, and quorumfs recover finish gives them up", id)];
    }
    const unrepaired = unrepairedCount(load.damage);
    if (unrepaired === 0) return [];
    return [
      warning(
        `${nameIn(status, id)} has ${countText(unrepaired, "damaged record or chunk")} still to repair`,
        `repair continues while other copies can be reached; see quorumfs scrub status and the log of node ${id}`,
        id,
      ),
    ];
  });
  const found = status.nodes.reduce((sum, { load }) => sum + (load ? damagedCount(load.damage) : 0), 0);
  const outcome = status.nodes.some(({ load }) => load?.damage.gone) ? "repaired or no longer needed" : "repaired";
  return faultsOrOk(faults, found === 0 ? "none found" : `${found} found so far, all ${outcome}`);
}

export function checkEvents({ errors }: Facts): readonly CheckResult[] {
  // Skip errors about nodes that went down: another check reports those that still are, and the rest have recovered.
  const otherErrors = errors.filter(({ kind }) => kind !== "node.down");
  const [newest] = otherErrors;
  if (!newest) return faultsOrOk([], "no errors in the last hour");
  return [
    warning(
      `${countText(otherErrors.length, "error")} in the last hour; the latest: ${newest.message}`,
      "quorumfs events --severity error --since 1h",
    ),
  ];
}

/** Says nothing while no snapshot schedule fails. */
export function checkSchedules({ status: { failingSchedules = [] } }: Facts): readonly CheckResult[] {
  return failingSchedules.map(({ bucket, problem }) =>
    warning(
      `the snapshot schedule of bucket ${bucket} fails: ${problem}`,
      "fix that; it tries again within five minutes",
    ),
  );
}
