/** Checks of the cluster's members: SuperNodes, DataNodes, gateways, reachability, versions and runtimes. */
import type { NodeInfo } from "@quorumfs/client";
import {
  assignmentsOf,
  countText,
  diagnose,
  durationText,
  formatBytes,
  isDisplaced,
  lastResortFor,
  lastResortText,
  lossesIf,
  parseScheme,
  replicasToSurvive,
  waitAdvice,
  waitText,
} from "@quorumfs/core";
import { deadMachines, deadZones, superNodesLeftText } from "../dead-machines.js";
import { ownDisksOf } from "../disk-tolerance.js";
import { namesText } from "../many-machines.js";
import { mayBeLost, nextStepOf } from "../next-step.js";
import { minorityAdvice } from "./check-links.js";
import { activeNodes, type Facts, nameIn, nodeName, shortName } from "./facts.js";
import { error, type CheckResult, faultsOrOk, ok, warning } from "./finding.js";
import { Reach } from "./reach.js";

const cutOffAdvice = 'mend the network first; the check "links" says where';

export function checkSuperNode(facts: Facts): readonly CheckResult[] {
  const { endpoints, status, superNode, superNodes = [], nowMs } = facts;
  const reportedWithMachine = downMachines(facts).flatMap((machine) => machine.superNodes);
  const { version, startedAt, ready, condition } = status;
  const upSeconds = Math.max(0, nowMs + superNode.clockAheadMs - startedAt.getTime()) / 1000;
  const okMessage = `${endpoints.join(" or ")} answers in ${superNode.roundTripMs.toFixed(1)} ms; version ${version}, up for ${durationText(upSeconds)}`;
  const advice = "start it again, or replace it with quorumfs supernode replace; a majority of them must stay up";
  const reach = new Reach(facts);
  const downWarnings = superNodes
    .filter((one) => one.state === "down" && !reportedWithMachine.includes(one))
    .map(({ address }) =>
      reach.isCutOff(address)
        ? warning(`the SuperNode at ${address} is running, but cut off from the leader`, cutOffAdvice)
        : warning(`the SuperNode at ${address} is down`, reach.isMinority ? minorityAdvice : advice),
    );
  const left = superNodesLeftText(facts.placement);
  return [
    ok(okMessage),
    ...(left ? [warning(left, "keep them running: with fewer, buckets, keys and the layout cannot change")] : []),
    ...downWarnings,
    ...(ready ? [] : [error(`the cluster is not ready: ${condition}`, unreadyAdvice(facts, reach))]),
  ];
}

function unreadyAdvice(facts: Facts, reach: Reach): string {
  const { status, placement, nowMs } = facts;
  if (status.outdated) return "start all DataNodes, then run quorumfs supernode reseed";
  const nextStep =
    nextStepOf(status, placement, nowMs) ?? "start the missing DataNodes; quorumfs status lists those that have joined";
  if (status.nodes.some(({ wait }) => wait)) return nextStep;
  if (status.nodes.some(({ state, address }) => state === "down" && reach.isCutOff(address))) return cutOffAdvice;
  if (reach.isMinority) return minorityAdvice;
  if (status.nodes.every((node) => canChangeWithout(node, facts)))
    return 'start the missing DataNodes, or let the layout change go on without them; the check "nodes" says how';
  return nextStep;
}

function downMachines({ status, superNodes = [] }: Facts) {
  const machines = status.outdated ? [] : deadMachines({ nodes: status.nodes, superNodes, gateways: [] });
  return machines.filter(({ nodes }) => nodes.every(({ state, wait }) => state === "down" && !wait));
}

const earlyAdvice = "start it again if it has stopped; if it stays down for a minute, run quorumfs doctor again";

export function checkNodes(facts: Facts): readonly CheckResult[] {
  const { status, nowMs } = facts;
  const machines = downMachines(facts);
  const reach = new Reach(facts);
  // An outdated SuperNode admits no node, so healthy ones look down, and must not be given up.
  if (status.outdated) return [warning("the state of the DataNodes is unknown", "check again after the reseed")];
  const faults = status.nodes.flatMap((node): readonly CheckResult[] => {
    const { id, wait } = node;
    if (wait) return [error(`${nodeName(node)} ${waitText(wait)}`, waitAdvice(id, wait), id)];
    const secondsInState = Math.max(0, nowMs - node.stateSince.getTime()) / 1000;
    const since = `for ${durationText(secondsInState)}`;
    switch (node.state) {
      case "up":
        return [];
      case "suspect":
        return [
          warning(
            `${nodeName(node)} has been missing heartbeats ${since}`,
            "it is overloaded, paused or cut off: check its log and the network between it and the SuperNode",
            node.id,
          ),
        ];
      case "down": {
        if (isDisplaced(node)) {
          const message = `${nodeName(node)} has been down ${since}, and an empty store has taken its address`;
          const advice = `it leaves after --dead-after, or with quorumfs node remove ${node.id} --lost`;
          return [error(message, advice, node.id)];
        }
        if (reach.isCutOff(node.address))
          return [error(`${nodeName(node)} is running, but has been cut off ${since}`, cutOffAdvice, node.id)];
        if (reach.isMinority)
          return [error(`${nodeName(node)} has been down or cut off ${since}`, minorityAdvice, node.id)];
        // A machine that loses power closes no connection, so its nodes seem to hang.
        const machine = machines.find(({ nodes }) => nodes.includes(node));
        if (machine && machine.nodes[0] !== node) return [];
        const message = machine
          ? `machine ${machine.name} has been down ${since}, with ${machine.partsText}`
          : `${nodeName(node)} has been down ${since}`;
        const why = node.fault === undefined ? "" : `: ${node.fault}`;
        const advice = downAdvice(node, machine?.nodes, facts);
        return [error(message + why, advice, node.id)];
      }
    }
  });
  return faultsOrOk(faults, `${countText(status.nodes.length, "DataNode")}, all up`);
}

/** @param machine the DataNodes of its machine, if that is down together with a SuperNode */
function downAdvice(node: NodeInfo, machine: readonly NodeInfo[] | undefined, facts: Facts): string {
  const { nodes, replicas } = facts.status;
  const own = machine ?? [node];
  const ids = own.map(({ id }) => id).join(" ");
  if (own.every((one) => one.role !== "lost" && canChangeWithout(one, facts))) {
    return node.role === "active"
      ? `start it again, or let the layout change go on without it: quorumfs node drain ${ids}`
      : "start it again, or wait for the layout change, which goes on without it";
  }
  // While a wait ends by itself, the last resort would override its check for nothing.
  const isOverdue = mayBeLost(node, facts.nowMs) && diagnose(facts.placement, nodes).nextStep?.kind !== "wait";
  // The others that are down count too, since giving all of them up may lose files where one would not.
  const down = nodes.filter(({ state }) => state === "down");
  const resort = lastResortFor(facts.placement, nodes, down);
  const lastResort = lastResortText(resort, resort.kind === "recover" ? down : own);
  if (!machine && node.fault !== undefined) {
    const advice = deadZones(nodes).has(node.zone)
      ? `check the power and the network of zone ${node.zone}; it returns by itself once they work`
      : "check its machine and its disks, and the kernel's log there; it returns by itself once they work";
    return isOverdue && replicas > 1 ? `${advice}; if they never will: ${lastResort}` : advice;
  }
  if (!isOverdue) return earlyAdvice;
  const lostAdvice = `if it will never come back: ${lastResort}`;
  if (!machine) return stoppedAdvice(node, nodes, lostAdvice);
  return `start it again; ${lostAdvice}${"losesShards" in resort ? ", and quorumfs supernode replace" : ""}`;
}

/**
 * Whether the layout is changing, and every partition that the node holds has a quorum of holders that are not down.
 * Nothing need be given up then: the leader calls off the moves that lack a quorum, and the holders serve alone.
 */
function canChangeWithout({ id }: NodeInfo, { layout, placement, status }: Facts): boolean {
  if (!layout.change) return false;
  const partitions = assignmentsOf(placement.layout)
    .filter(({ nodes }) => nodes.includes(id))
    .map((partition) => ({ ...partition, joining: [] }));
  const down = status.nodes.filter(({ state }) => state === "down").map((node) => node.id);
  return lossesIf({ ...placement, layout: { partitions } }, { down }).every(({ kind }) => kind !== "quorum");
}

/**
 * If the node has a `disk` (it runs with `--disks`) and others on its machine are up, the advice is about that disk.
 */
function stoppedAdvice({ id, machine, disk }: NodeInfo, nodes: readonly NodeInfo[], lostAdvice: string): string {
  const siblings = nodes.filter((node) => node.machine === machine && node.state === "up");
  if (disk === undefined || siblings.length === 0) return `start it again; ${lostAdvice}`;
  const successor = siblings.find((node) => node.disk === disk);
  if (successor)
    return `node ${successor.id} has taken its place; it leaves after --dead-after, or with quorumfs node remove ${id} --lost`;
  return `see the log on ${machine}; mount the disk again, or mount a new one and create ${disk}/join (with TLS, containing a token); ${lostAdvice}`;
}

export function checkGateways({ gateways = [] }: Facts): readonly CheckResult[] {
  if (gateways.length === 0) return [];
  const faults = gateways.flatMap(({ address, state, fault, keyServiceFault }): readonly CheckResult[] => {
    const name = `the S3 gateway at ${address}`;
    if (fault !== undefined) return [error(`${name} cannot serve: ${fault}`, "mend the DataNodes, or its way to them")];
    if (keyServiceFault !== undefined) {
      const remedy = "put a valid token into --kms-vault-token-file, or restart with a new QUORUMFS_KMS_VAULT_TOKEN";
      return [error(`${name} cannot use named keys: ${keyServiceFault}`, remedy)];
    }
    const advice =
      "check its log: it has crashed, hangs, or is cut off or locked out; one that is gone is forgotten after an hour";
    return state === "down" ? [{ ...warning(`${name} does not report`, advice), gateway: address }] : [];
  });
  const summary = `${countText(gateways.length, "S3 gateway")}, all serving`;
  return faultsOrOk([...faults, ...differingSettings(gateways)], summary);
}

/** Clients would otherwise find out when their usual gateway fails. */
function differingSettings(gateways: NonNullable<Facts["gateways"]>): readonly CheckResult[] {
  const flags = new Set(gateways.flatMap(({ settings = {} }) => Object.keys(settings)));
  return [...flags].flatMap((flag) => {
    const values = [...new Set(gateways.flatMap(({ settings }) => settings?.[flag] ?? []))];
    if (values.length < 2) return [];
    const groups = values.map((value) => {
      const addresses = gateways.flatMap(({ address, settings }) => (settings?.[flag] === value ? address : []));
      return `${value === "true" ? "on" : value || "off"} at ${addresses.join(", ")}`;
    });
    return warning(
      `the S3 gateways differ in --${flag}: ${groups.join("; ")}`,
      "start them with the same setting, so that clients can turn from one to another",
    );
  });
}

/** Checks that there are enough DataNodes for the replica count. */
export function checkReplicas(facts: Facts): readonly CheckResult[] {
  const { replicas } = facts.status;
  const active = activeNodes(facts);
  const summary = `N = ${replicas}, ${countText(active.length, "active DataNode")}`;
  const disks = ownDisksOf(facts.status).length;
  if (active.length < replicas) {
    return [
      error(
        `${summary}: too few for ${replicas} copies of each file`,
        "start more DataNodes, or give drained ones their share again",
      ),
    ];
  }
  if (replicas === 1) {
    return [
      warning(
        `${summary}: each file has only one copy, and is lost if that disk fails`,
        disks > 0
          ? `put copies on different disks, which needs room for them: quorumfs layout apply --replicas ${Math.min(3, disks)}`
          : "once three machines have joined, run: quorumfs layout apply --replicas 3",
      ),
    ];
  }
  if (replicas === 2) {
    return [
      warning(
        `${summary}: writes need both copies, so one node that is down stops them`,
        `${disks === 2 ? "add a disk, and " : ""}run quorumfs layout apply --replicas 3, which keeps working with one node down`,
      ),
    ];
  }
  return [
    ok(
      active.length === replicas
        ? `${summary}; with one more, the cluster could rebuild the copies of a lost node`
        : summary,
    ),
  ];
}

/** The setting applies to a new cluster. One that exists still starts with it, since only a running one can change. */
export function checkAskedProtection({ status }: Facts): readonly CheckResult[] {
  const { askedToSurvive: asked, replicas, defaultScheme, change } = status;
  if (asked === undefined || change) return [];
  const parity = defaultScheme === undefined ? Infinity : parseScheme(defaultScheme).parity;
  if (replicas >= replicasToSurvive(asked) && parity >= asked) return [];
  const unit = ownDisksOf(status).length > 0 ? "disk" : "machine";
  return [
    error(
      `--survive ${asked} (MINIO_STORAGE_CLASS_STANDARD=EC:${asked}) asks to survive losing ${countText(asked, unit)}, ` +
        `but the cluster has N = ${replicas}${defaultScheme === undefined ? "" : ` and ${defaultScheme}`}`,
      `run quorumfs protect --${unit}s ${asked}, or remove the setting`,
    ),
  ];
}

export function checkPorts(facts: Facts): readonly CheckResult[] {
  const { processes, status } = facts;
  const reach = new Reach(facts);
  const faults = processes.flatMap(({ node, error: failure }): readonly CheckResult[] => {
    if (!failure) return [];
    const member = status.nodes.find(({ id }) => id === node);
    const name = member ? nodeName(member) : `node ${node}`;
    // Another check reports nodes that are down.
    if (member?.state === "down") return [];
    return [
      error(
        `${name} cannot be reached from here: ${failure.message}`,
        member && reach.isCutOff(member.address)
          ? cutOffAdvice
          : "the SuperNode gets its heartbeats, so it is running: open its port to clients, or give it an address they can reach (--advertise)",
        node,
      ),
    ];
  });
  const slowestMs = Math.max(0, ...processes.map(({ process }) => process?.roundTripMs ?? 0));
  const reachableCount = processes.filter(({ process }) => process !== undefined).length;
  return faultsOrOk(
    faults,
    `${reachableCount} of ${countText(processes.length, "DataNode")} can be reached from here, the slowest in ${slowestMs.toFixed(1)} ms`,
  );
}

export function checkVersions({ status, version }: Facts): readonly CheckResult[] {
  const processesByVersion = new Map<string, string[]>();
  const add = (release: string, processName: string): void =>
    void processesByVersion.getOrInsert(release, []).push(processName);
  add(status.version, "SuperNode");
  for (const node of status.nodes) add(node.version, shortName(node));
  add(version, "this command");
  if (processesByVersion.size === 1) return [ok(`${version} everywhere`)];
  const list = [...processesByVersion]
    .map(([release, processName]) => `${release || "unknown"}: ${namesText(processName)}`)
    .join("; ");
  return [
    warning(
      `different versions are running (${list})`,
      "upgrade the others one by one, as described in docs/guides/UPGRADE.md",
    ),
  ];
}

export function checkRuntime({ runtimeVersion, superNode, processes }: Facts): readonly CheckResult[] {
  const ofNodes = processes.flatMap(({ process }) => process?.runtimeVersion ?? []);
  const versions = new Set([runtimeVersion, superNode.runtimeVersion, ...ofNodes]);
  return [ok(`Node.js ${[...versions].sort().join(", ")}`)];
}

const descriptorLimitMin = 4096;
const descriptorUsageMax = 0.8;

export function checkFileDescriptors({ status, superNode, processes }: Facts): readonly CheckResult[] {
  const usageByProcess = [
    { processName: "the SuperNode", files: superNode.files },
    ...processes.map(({ node, process }) => ({ processName: nameIn(status, node), files: process?.files, node })),
  ];
  const advice = "raise its limit: LimitNOFILE=65536 in its systemd unit, or ulimit -n 65536 before starting it";
  const faults = usageByProcess.flatMap(({ processName, files, ...rest }): readonly CheckResult[] => {
    const node = "node" in rest ? rest.node : undefined;
    if (!files) return [];
    const usageMessage = `${processName} has ${files.open} of ${files.max} file descriptors open`;
    if (files.open > descriptorUsageMax * files.max) return [error(usageMessage, advice, node)];
    if (files.max < descriptorLimitMin)
      return [warning(`${usageMessage}; it needs a higher limit for many clients`, advice, node)];
    return [];
  });
  const limits = usageByProcess.flatMap(({ files }) => files?.max ?? []);
  return faultsOrOk(
    faults,
    limits.length === 0 ? "not available on this system" : `at least ${Math.min(...limits)} for each process`,
  );
}

const lagWarnMs = 100;

/** Reports nodes whose event loop lags. */
export function checkLoad({ status }: Facts): readonly CheckResult[] {
  const up = status.nodes.filter(({ state }) => state !== "down");
  const faults = up.flatMap(({ id, load }): readonly CheckResult[] => {
    if (!load || load.eventLoopDelayMs < lagWarnMs) return [];
    return [
      warning(
        `${nameIn(status, id)} responds ${load.eventLoopDelayMs.toFixed(0)} ms late; it uses ${(load.cpuFraction * 100).toFixed(0)} % of a core and ${formatBytes(load.residentBytes)} of memory`,
        "the node or its machine is overloaded: spread the load over more DataNodes or machines",
        id,
      ),
    ];
  });
  const worstDelayMs = Math.max(0, ...up.map(({ load }) => load?.eventLoopDelayMs ?? 0));
  return faultsOrOk(faults, `no node is more than ${worstDelayMs.toFixed(0)} ms late`);
}
