/** Checks of the cluster's members: SuperNodes, DataNodes, reachability, versions and runtimes. */
import type { NodeInfo } from "@quorumfs/client";
import { countText, durationText, formatBytes } from "@quorumfs/core";
import { activeNodes, type Facts, nodeName } from "./facts.js";
import { error, type Judgement, faultsOrOk, ok, warning } from "./finding.js";

export function checkSuperNode({ endpoint, status, superNode, superNodes = [], nowMs }: Facts): readonly Judgement[] {
  const { version, startedAt, ready, condition } = status;
  const upSeconds = Math.max(0, nowMs + superNode.clockAheadMs - startedAt.getTime()) / 1000;
  const answer = `${endpoint} answers in ${superNode.roundTripMs.toFixed(1)} ms; version ${version}, up for ${durationText(upSeconds)}`;
  const advice = "start it again, or replace it with quorumfs supernode replace; a majority of them must stay up";
  const absent = superNodes
    .filter(({ state }) => state === "down")
    .map(({ address }) => warning(`the SuperNode at ${address} is down`, advice));
  if (ready) return [ok(answer), ...absent];
  return [
    ok(answer),
    ...absent,
    error(
      `the cluster is not ready: ${condition}`,
      "start the missing DataNodes; quorumfs status lists those that have joined. If they are gone for good, see quorumfs recover",
    ),
  ];
}

export function checkNodes({ status, nowMs }: Facts): readonly Judgement[] {
  const faults = status.nodes.flatMap((node): readonly Judgement[] => {
    const forSeconds = Math.max(0, nowMs - node.stateSince.getTime()) / 1000;
    const since = `for ${durationText(forSeconds)}`;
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
      case "down":
        return [error(`${nodeName(node)} has been down ${since}`, downAdvice(node, status.nodes), node.id)];
    }
  });
  return faultsOrOk(faults, `${countText(status.nodes.length, "DataNode")}, all up`);
}

function downAdvice({ id, machine, disk }: NodeInfo, nodes: readonly NodeInfo[]): string {
  const lost = `if it will never come back: quorumfs node remove ${id} --lost`;
  const siblings = nodes.filter((node) => node.machine === machine && node.state === "up");
  if (disk === undefined || siblings.length === 0) return `start it again; ${lost}, or node replace ${id} NEW --lost`;
  const successor = siblings.find((node) => node.disk === disk);
  if (successor)
    return `node ${successor.id} has taken its place; it leaves after --dead-after, or with quorumfs node remove ${id} --lost`;
  return `see the log on ${machine}; mount the disk again, or mount a new one and create ${disk}/join (with TLS, containing a token); ${lost}`;
}

/** Checks that there are enough DataNodes for the replica count. */
export function checkReplicas(facts: Facts): readonly Judgement[] {
  const { replicas } = facts.status;
  const active = activeNodes(facts);
  const what = `N = ${replicas}, ${countText(active.length, "active DataNode")}`;
  if (active.length < replicas) {
    return [
      error(
        `${what}: too few for ${replicas} copies of each file`,
        "start more DataNodes, or give drained ones their share again",
      ),
    ];
  }
  if (replicas === 1) {
    return [
      warning(
        `${what}: each file has only one copy, and is lost if that disk fails`,
        "add two machines, and run: quorumfs layout apply --replicas 3",
      ),
    ];
  }
  if (replicas === 2) {
    return [
      warning(
        `${what}: writes need both copies, so one node that is down stops them`,
        "run quorumfs layout apply --replicas 3, which keeps working with one node down",
      ),
    ];
  }
  return [ok(active.length === replicas ? `${what}; one more could take over from a node that is lost` : what)];
}

export function checkPorts({ processes, status }: Facts): readonly Judgement[] {
  const faults = processes.flatMap(({ node, error: failure }): readonly Judgement[] => {
    if (!failure) return [];
    const known = status.nodes.find(({ id }) => id === node);
    const name = known ? nodeName(known) : `node ${node}`;
    // Another check reports nodes that are down.
    if (known?.state === "down") return [];
    return [
      error(
        `${name} cannot be reached from here: ${failure.message}`,
        "the SuperNode gets its heartbeats, so it is running: open its port to clients, or give it an address they can reach (--advertise)",
        node,
      ),
    ];
  });
  const slowest = Math.max(0, ...processes.map(({ process }) => process?.roundTripMs ?? 0));
  const reached = processes.filter(({ process }) => process !== undefined).length;
  return faultsOrOk(
    faults,
    `${reached} of ${countText(processes.length, "DataNode")} can be reached from here, the slowest in ${slowest.toFixed(1)} ms`,
  );
}

export function checkVersions({ status, version }: Facts): readonly Judgement[] {
  const known = new Map<string, string[]>();
  const add = (which: string, who: string): void => void known.set(which, [...(known.get(which) ?? []), who]);
  add(status.version, "SuperNode");
  for (const node of status.nodes) add(node.version, `node ${node.id}`);
  add(version, "this command");
  if (known.size === 1) return [ok(`${version} everywhere`)];
  const list = [...known].map(([which, who]) => `${which || "unknown"}: ${who.join(", ")}`).join("; ");
  return [
    warning(
      `different versions are running (${list})`,
      "upgrade the others one by one, as described in docs/UPGRADE.md",
    ),
  ];
}

// The minimum version that package.json requires.
const oldest = { major: 20, minor: 19 };

export function checkRuntime({ runtimeVersion, superNode, processes }: Facts): readonly Judgement[] {
  const runtimes: readonly { readonly who: string; readonly version: string | undefined; readonly node?: number }[] = [
    { who: "this command", version: runtimeVersion },
    { who: "the SuperNode", version: superNode.runtimeVersion },
    ...processes.map(({ node, process }) => ({ who: `node ${node}`, version: process?.runtimeVersion, node })),
  ];
  const faults = runtimes.flatMap(({ who, version, node }): readonly Judgement[] => {
    const [, major = 0, minor = 0] = (/^v(\d+)\.(\d+)\./.exec(version ?? "") ?? []).map(Number);
    if (version === undefined || major === 0) return [];
    if (major < oldest.major || (major === oldest.major && minor < oldest.minor)) {
      return [error(`${who} runs on Node.js ${version}`, `use Node.js ${oldest.major}.${oldest.minor} or later`, node)];
    }
    // Odd-numbered releases are maintained for only six months.
    if (major % 2 === 1)
      return [
        warning(
          `${who} runs on Node.js ${version}, which has no long-term support`,
          "use an even-numbered version",
          node,
        ),
      ];
    return [];
  });
  const versions = [...new Set(runtimes.flatMap(({ version }) => version ?? []))].sort();
  return faultsOrOk(faults, `Node.js ${versions.join(", ")}`);
}

const filesEnough = 4096;
const filesUsedMax = 0.8;

export function checkFileDescriptors({ superNode, processes }: Facts): readonly Judgement[] {
  const known = [
    { who: "the SuperNode", files: superNode.files },
    ...processes.map(({ node, process }) => ({ who: `node ${node}`, files: process?.files, node })),
  ];
  const advice = "raise its limit: LimitNOFILE=65536 in its systemd unit, or ulimit -n 65536 before starting it";
  const faults = known.flatMap(({ who, files, ...rest }): readonly Judgement[] => {
    const node = "node" in rest ? rest.node : undefined;
    if (!files) return [];
    const used = `${who} has ${files.open} of ${files.max} file descriptors open`;
    if (files.open > filesUsedMax * files.max) return [error(used, advice, node)];
    if (files.max < filesEnough) return [warning(`${used}; it needs a higher limit for many clients`, advice, node)];
    return [];
  });
  const limits = known.flatMap(({ files }) => files?.max ?? []);
  return faultsOrOk(
    faults,
    limits.length === 0 ? "not available on this system" : `at least ${Math.min(...limits)} for each process`,
  );
}

const lagMs = 100;

/** Reports nodes whose event loop lags. */
export function checkLoad({ status }: Facts): readonly Judgement[] {
  const up = status.nodes.filter(({ state }) => state !== "down");
  const faults = up.flatMap(({ id, load }): readonly Judgement[] => {
    if (!load || load.eventLoopDelayMs < lagMs) return [];
    return [
      warning(
        `node ${id} responds ${load.eventLoopDelayMs.toFixed(0)} ms late; it uses ${(load.cpuFraction * 100).toFixed(0)} % of a core and ${formatBytes(load.residentBytes)} of memory`,
        "the node or its machine is overloaded: spread the load over more DataNodes or machines",
        id,
      ),
    ];
  });
  const latest = Math.max(0, ...up.map(({ load }) => load?.eventLoopDelayMs ?? 0));
  return faultsOrOk(faults, `no node is more than ${latest.toFixed(0)} ms late`);
}
