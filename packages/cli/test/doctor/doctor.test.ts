import { describe, expect, it, jest } from "@jest/globals";
import type {
  BucketInfo,
  Checkup,
  ClusterEvent,
  LayoutChange,
  NodeDisk,
  NodeInfo,
  NodeLoadInfo,
  NodeProcess,
  ProcessInfo,
  SyncInfo,
} from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { examine, examineWithoutLeader, type Facts } from "@quorumfs/diagnostics";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";

const gib = 1024 ** 3;
const nowMs = 1_000_000_000;
const authorityFor = ({ days }) => ({
  status: { tls: "required", authorityExpiresAt: new Date(nowMs + days * 86_400_000) },
});
const allButPayroll = { Effect: "Allow", Action: "s3:*", NotResource: "arn:aws:s3:::payroll/*" };

const sync: SyncInfo = {
  state: "in_sync",
  behindRecords: 0,
  behindBytes: 0,
  behindChunks: 0,
  remainingMs: undefined,
  inSyncAt: undefined,
  joiningPartitions: 0,
  joinedRecords: 0,
  joinedBytes: 0,
  leavingPartitions: 0,
  obstacle: undefined,
};

const load: NodeLoadInfo = {
  eventLoopDelayMs: 2,
  inFlight: 0,
  cpuFraction: 0.1,
  diskUsedBytes: 40 * gib,
  diskFreeBytes: 60 * gib,
  residentBytes: gib,
  records: 5,
  operationsPerSecond: 3,
  chunks: 2,
  chunkBytes: 1024,
  reclaimableBytes: 0,
  uploadingBytes: 0,
  full: false,
  damage: { recordsDamaged: 0, recordsRepaired: 0, chunksDamaged: 0, chunksRepaired: 0 },
  sync,
};

function nodeOf(id: number, node: Partial<NodeInfo> = {}): NodeInfo {
  return {
    id,
    address: `n${id}:7001`,
    zone: `z${id}`,
    state: "up",
    stateSince: new Date(0),
    role: "active",
    capacityBytes: 100 * gib,
    incarnation: 1,
    version: "1.2.3",
    metricsAddress: undefined,
    load,
    ...node,
  };
}

const bucket: BucketInfo = {
  name: "files",
  id: 1,
  replicas: 3,
  readQuorum: 2,
  writeQuorum: 2,
  durability: "fsync",
  createdAt: new Date(0),
  audit: "off",
};

const change: LayoutChange = {
  id: 1,
  state: "moving",
  reason: "node 4 joins",
  startedAt: new Date(nowMs - 60_000),
  endedAt: undefined,
  firstLayout: 1,
  lastLayout: 2,
  movesTotal: 10,
  movesDone: 3,
  moving: 2,
  bytesTotal: 0,
  remainingMs: 5000,
  obstacles: [],
};

const processInfo: ProcessInfo = {
  roundTripMs: 2,
  clockAheadMs: 1,
  runtimeVersion: "v26.10.0",
  files: { open: 50, max: 65_536 },
};

interface Changes {
  readonly nodes?: readonly NodeInfo[];
  readonly status?: Partial<Facts["status"]>;
  readonly layout?: Partial<Facts["layout"]>;
  readonly placement?: Partial<Facts["placement"]>;
  readonly facts?: Partial<Facts>;
}

const placed = (...groups: number[][]) => ({ layout: { partitions: groups.map((nodes) => ({ nodes, joining: [] })) } });

function factsOf({ nodes = [1, 2, 3].map((id) => nodeOf(id)), status, layout, placement, facts }: Changes = {}): Facts {
  const share = { partitions: 1024, preferred: 341, idealPartitions: 1024 };
  return {
    endpoints: ["s:7000"],
    version: "1.2.3",
    runtimeVersion: "v26.10.0",
    nowMs,
    plaintextCallers: [],
    status: {
      clusterId: "c",
      tls: "required",
      version: "1.2.3",
      startedAt: new Date(nowMs - 3_600_000),
      ready: true,
      condition: "ready",
      replicas: 3,
      layout: 1,
      change: undefined,
      nodes,
      buckets: [bucket],
      ...status,
    },
    layout: {
      number: 1,
      shares: nodes.map(({ id }) => ({ node: id, ...share })),
      unevenness: 0,
      change: undefined,
      ...layout,
    },
    placement: {
      replicas: 3,
      nodes,
      buckets: [bucket],
      down: [],
      downSuperNodes: [],
      ...placed([1, 2, 3]),
      ...placement,
    },
    superNode: processInfo,
    processes: nodes.map(({ id }): NodeProcess => ({ node: id, process: processInfo })),
    disks: nodes.map(({ id }): NodeDisk => ({ node: id, syncMs: [0.1, 0.2, 0.3] })),
    errors: [],
    ...facts,
  };
}

const loaded = (id: number, part: Partial<NodeLoadInfo>) => nodeOf(id, { load: { ...load, ...part } });
const clocks = (...aheadMs: number[]): readonly NodeProcess[] =>
  aheadMs.map((clockAheadMs, index) => ({ node: index + 1, process: { ...processInfo, clockAheadMs } }));
const times = (state: string, ...aheadMs: number[]): readonly NodeProcess[] =>
  clocks(...aheadMs).map(({ node, process }) => ({
    node,
    process: { ...process, time: { state, machineAheadMs: process.clockAheadMs } },
  }));
const disksOf = (...syncMs: number[][]): readonly NodeDisk[] =>
  syncMs.map((times, index) => ({ node: index + 1, syncMs: times }));
const failure = new QuorumError({ code: "unavailable", message: "connection refused" });
const others = [nodeOf(2), nodeOf(3)];
const errorEvent: ClusterEvent = {
  id: 1,
  at: new Date(nowMs),
  kind: "damage.found",
  severity: "error",
  node: 2,
  message: "a chunk is damaged",
  fields: {},
};

/** Three machines, of which n1 has two disks with 40 GiB each. The second is down. */
function withDeadDisk(freeGib: number): Changes {
  const first = nodeOf(1, { machine: "n1", disk: "/mnt/a", load: { ...load, diskFreeBytes: freeGib * gib } });
  return {
    nodes: [first, ...others, nodeOf(4, { machine: "n1", disk: "/mnt/b", state: "down" })],
    placement: placed([1, 2, 3], [4, 2, 3]),
  };
}

describe("doctor: checks", () => {
  it("passes every check on a healthy cluster", () => {
    const findings = examine(factsOf());
    expect(findings.filter(({ level }) => level !== "ok")).toEqual([]);
    expect(new Set(findings.map(({ check }) => check)).size).toBe(findings.length);
    expect(findings).toHaveLength(19);
  });

  it("names a snapshot schedule that fails", () => {
    const findings = examine(factsOf({ status: { failingSchedules: [{ bucket: "files", problem: "no room" }] } }));
    expect(findings.filter(({ level }) => level !== "ok")).toMatchObject([
      { check: "snapshots", message: "the snapshot schedule of bucket files fails: no room" },
    ]);
  });

  it("calls a dead machine by its name", () => {
    const nodes = [nodeOf(1, { machine: "attic", state: "down" }), ...others];
    const superNodes = [1, 2, 3].map((id) => ({ address: `n${id}:7000`, state: id === 1 ? "down" : "up" }));
    const messages = examine(factsOf({ nodes, facts: { superNodes } })).map(({ message }) => message);
    expect(messages).toContainEqual(expect.stringMatching(/^machine attic has been down/));
  });

  it("reports a dead machine once, with its DataNodes and its SuperNode", () => {
    const nodes = [nodeOf(1, { state: "down" }), ...others, nodeOf(4, { address: "n1:7002", state: "down" })];
    const superNodes = [1, 2, 3].map((id) => ({ address: `n${id}:7000`, state: id === 1 ? "down" : "up" }));
    const findings = examine(factsOf({ nodes, facts: { superNodes } }));
    expect(findings.filter(({ message }) => /\bdown\b/.test(message))).toMatchObject([
      {
        message: expect.stringMatching(/^machine n1 has been down .*, with its 2 DataNodes and its SuperNode$/),
        advice: expect.stringContaining("quorumfs node replace n1 NEW --lost"),
      },
    ]);
  });

  describe("when the new nodes 4 and 5 have failed in mid-move, long ago", () => {
    function adviceFor(partitions: object[], { role = "active", ready = true } = {}): string {
      const nodes = [nodeOf(1), ...others, ...[4, 5].map((id) => nodeOf(id, { state: "down", role }))];
      const superNodes = [{ address: "n5:7000", state: "down" }];
      const changes = { nodes, status: { ready }, layout: { change }, placement: { layout: { partitions } } };
      return examine(factsOf({ ...changes, facts: { superNodes } }))
        .map(({ advice }) => advice)
        .join("\n");
    }
    const moving = { nodes: [1, 2, 3], joining: [1, 4, 5] };
    const moved = placed([1, 2, 4], [5, 2, 3]).layout.partitions;

    it.each([
      ["they hold nothing", [moving], true],
      ["the moves to them are not called off yet", [moving], false],
      ["they hold partitions whose other copies are fine", [moving, ...moved], true],
    ])("advises draining them, and giving up nothing, if %s", (_what, partitions, ready) => {
      const advice = adviceFor(partitions, { ready });
      expect(advice).toMatch(/quorumfs node drain 4\n.*quorumfs node drain 5\n/);
      expect(advice).not.toMatch(/--lost|recover/);
    });

    it("advises waiting while they are drained", () => {
      expect(adviceFor(moved, { role: "draining" })).not.toMatch(/--lost|recover|node drain/);
    });

    it("names recovery if a partition has lost its quorum with them", () => {
      const advice = adviceFor([{ nodes: [1, 4, 5], joining: [] }], { ready: false });
      expect(advice).toContain("quorumfs recover");
      expect(advice).not.toContain("node drain");
    });
  });

  it("warns of plain HTTP only at the gateways that name no proxy", () => {
    const tlsWith = (...proxies: string[]) => {
      const gateways = proxies.map((proxy, index) => ({
        address: `n${10 - index}:9000`,
        state: "up",
        settings: { "allow-http": "true", "trusted-proxy": proxy },
      }));
      return examine(factsOf({ facts: { gateways } })).filter(({ check }) => check === "tls");
    };
    expect(tlsWith("true", "true")).toMatchObject([{ level: "ok", message: expect.stringContaining("plain HTTP") }]);
    expect(tlsWith("", "", "true")).toMatchObject([
      { level: "warning", message: expect.stringMatching(/ at n9:9000, n10:9000$/) },
    ]);
  });

  it("does not advise spreading single copies over three nodes", () => {
    const layout = { shares: [{ node: 2, partitions: 0, preferred: 0, idealPartitions: 341 }] };
    const findings = examine(factsOf({ status: { replicas: 1 }, layout }));
    expect(findings.find(({ check }) => check === "space")?.advice).toContain("layout apply --replicas 3");
  });

  it.each([undefined, "it has stopped answering"])("does not advise giving up a node after seconds (%s)", (fault) => {
    const nodes = [nodeOf(1, { state: "down", fault, stateSince: new Date(nowMs - 5000) }), ...others];
    const findings = JSON.stringify(examine(factsOf({ nodes })));
    expect(findings).toContain("has been down");
    expect(findings).not.toContain("--lost");
  });

  it("advises trusting a node only if its wait does not end by itself", () => {
    const reportWith = (endsInMs?: number) => {
      const waiting = nodeOf(2, { state: "down", wait: { awaited: "DataNode 1", endsInMs } });
      return JSON.stringify(examine(factsOf({ nodes: [nodeOf(1, { state: "down" }), waiting, nodeOf(3)] })));
    };
    expect(reportWith(undefined)).toContain("node trust 2");
    expect(reportWith(30_000)).not.toMatch(/node trust|--lost|recover start/);
  });

  it("reports a dead machine once if it has lost power, so that its DataNodes seem to hang", () => {
    const silent = { state: "down", fault: "it has stopped answering" } as const;
    const nodes = [nodeOf(1, silent), ...others, nodeOf(4, { address: "n1:7002", ...silent })];
    const superNodes = [1, 2, 3].map((id) => ({ address: `n${id}:7000`, state: id === 1 ? "down" : "up" }));
    const findings = examine(factsOf({ nodes, facts: { superNodes } }));
    expect(findings.filter(({ message }) => /\bdown\b/.test(message))).toMatchObject([
      {
        message: expect.stringMatching(/^machine n1 has been down .*: it has stopped answering$/),
        advice: expect.stringContaining("quorumfs node replace n1 NEW --lost"),
      },
    ]);
  });

  const cases: readonly [
    title: string,
    changes: Changes,
    check: string,
    level: "ok" | "warning" | "error",
    message: RegExp,
  ][] = [
    ["a disk that is down", withDeadDisk(60), "nodes", "error", /^node 4 \(\/mnt\/b on n1\) at n4:7001 has been down/],
    ["a dead disk whose sibling has room for its files", withDeadDisk(60), "space", "ok", /fullest/],
    [
      "a dead disk whose sibling lacks room",
      withDeadDisk(30),
      "space",
      "error",
      /lack room to rebuild node 4 \(\/mnt\/b on n1\): that takes about 40/,
    ],
    [
      "fewer machines than copies",
      { nodes: [1, 2, 3, 4].map((id) => nodeOf(id, { address: `10.0.0.1:700${id}` })) },
      "machines",
      "warning",
      /^1 machine \(10\.0\.0\.1\) cannot keep 3 copies apart/,
    ],
    [
      "copies that share a machine although there are enough machines",
      {
        nodes: [1, 2, 3, 4].map((id) => nodeOf(id, id <= 2 ? { host: "n1" } : {})),
        placement: placed([1, 2, 3], [1, 3, 4]),
      },
      "machines",
      "warning",
      /^1 of 2 partitions have several copies on one machine/,
    ],
    [
      "not ready",
      { status: { ready: false, condition: "2 of 3 have joined" } },
      "supernode",
      "error",
      /2 of 3 have joined/,
    ],
    [
      "no TLS, reachable from the network",
      { status: { tls: "off" } },
      "tls",
      "warning",
      /everybody who reaches it can read and change/,
    ],
    [
      "no TLS, reachable only from this machine",
      {
        status: { tls: "off" },
        nodes: [1, 2, 3].map((id) => nodeOf(id, { address: `127.0.0.1:700${id}` })),
        facts: { endpoints: ["localhost:7000", "127.0.0.1:7061"] },
      },
      "tls",
      "ok",
      /only this machine/,
    ],
    [
      "plaintext in use",
      {
        status: { tls: "optional" },
        facts: { plaintextCallers: [{ calledNode: 1, address: "10.0.0.7", node: 0, lastAt: new Date(nowMs) }] },
      },
      "tls",
      "warning",
      /a client at 10\.0\.0\.7 does not use TLS yet/,
    ],
    [
      "a policy that may be from MinIO, and is more open here",
      { facts: { policies: [{ title: "policy old", text: JSON.stringify({ Statement: allButPayroll }) }] } },
      "policies",
      "warning",
      /than they would in MinIO: policy old$/,
    ],
    ["an authority with months left", authorityFor({ days: 80 }), "tls", "warning", /expires within 80 days/],
    ["an authority with hours left", authorityFor({ days: 0.1 }), "tls", "error", /expires within 1 day,/],
    ["plaintext not used any more", { status: { tls: "optional" } }, "tls", "warning", /nobody uses it/],
    [
      "node down",
      { nodes: [nodeOf(1, { state: "down" }), ...others] },
      "nodes",
      "error",
      /node 1 at n1:7001 has been down/,
    ],
    [
      "node suspect",
      { nodes: [nodeOf(1, { state: "suspect" }), ...others] },
      "nodes",
      "warning",
      /has been missing heartbeats/,
    ],
    [
      "port closed",
      { facts: { processes: [{ node: 1, error: failure }] } },
      "ports",
      "error",
      /n1:7001 cannot be reached from here: connection refused/,
    ],
    [
      "the port of a node that is down is reported only once",
      { nodes: [nodeOf(1, { state: "down" }), ...others], facts: { processes: [{ node: 1, error: failure }] } },
      "ports",
      "ok",
      /0 of 1 DataNode/,
    ],
    ["fewer nodes than N", { nodes: others }, "replicas", "error", /N = 3, 2 active DataNodes: too few/],
    [
      "a drained node does not count as active",
      { nodes: [nodeOf(1, { role: "draining" }), ...others] },
      "replicas",
      "error",
      /2 active/,
    ],
    ["EC:2 with N = 3", { status: { askedToSurvive: 2 } }, "replicas", "error", /EC:2.* 2 machines, but .* N = 3$/],
    [
      "EC:2 with one parity shard",
      {
        status: { askedToSurvive: 2, replicas: 5, defaultScheme: "4+1" },
        nodes: [1, 2, 3, 4, 5].map((id) => nodeOf(id)),
      },
      "replicas",
      "error",
      /N = 5 and 4\+1/,
    ],
    ["EC:1 that is met", { status: { askedToSurvive: 1, defaultScheme: "2+1" } }, "replicas", "ok", /N = 3/],
    ["N = 1", { status: { replicas: 1 } }, "replicas", "warning", /one copy/],
    ["N = 2", { status: { replicas: 2 } }, "replicas", "warning", /one node that is down stops them/],
    ["as many nodes as N", {}, "replicas", "ok", /with one more, the cluster could rebuild/],
    [
      "blocked layout change",
      { layout: { change: { ...change, obstacles: ["partition 1 waits for node 2"] } } },
      "layout",
      "warning",
      /waits for node 2/,
    ],
    [
      "layout change that has run for days",
      { layout: { change: { ...change, startedAt: new Date(nowMs - 3 * 86_400_000) } } },
      "layout",
      "warning",
      /has been running for 3 days/,
    ],
    ["layout change that makes progress", { layout: { change } }, "layout", "ok", /3 of 10 partitions, 5 s left/],
    ["no layout yet", { layout: { number: undefined } }, "layout", "ok", /forming/],
    [
      "node that is behind",
      { nodes: [loaded(1, { sync: { ...sync, behindRecords: 7 } }), ...others] },
      "copies",
      "warning",
      /node 1 on n1 lacks 7 records/,
    ],
    [
      "node that cannot catch up",
      { nodes: [loaded(1, { sync: { ...sync, obstacle: "no quorum" } }), ...others] },
      "copies",
      "warning",
      /no quorum/,
    ],
    [
      "node that is still comparing",
      { nodes: [loaded(1, { sync: { ...sync, state: "comparing" } }), ...others] },
      "copies",
      "ok",
      /still comparing: node 1/,
    ],
    [
      "unrepaired damage",
      { nodes: [loaded(1, { damage: { ...load.damage, chunksDamaged: 2, chunksRepaired: 1 } }), ...others] },
      "damage",
      "warning",
      /1 damaged/,
    ],
    [
      "damage to a file that was then deleted",
      { nodes: [loaded(1, { damage: { ...load.damage, chunksDamaged: 2, chunksRepaired: 1, gone: 1 } }), ...others] },
      "damage",
      "ok",
      /2 found so far, all repaired or no longer needed/,
    ],
    [
      "repaired damage",
      { nodes: [loaded(1, { damage: { ...load.damage, chunksDamaged: 2, chunksRepaired: 2 } }), ...others] },
      "damage",
      "ok",
      /2 found so far/,
    ],
    [
      "full",
      { nodes: [loaded(1, { full: true, diskUsedBytes: 97, diskFreeBytes: 3 }), ...others] },
      "space",
      "error",
      /97 % full.*no new content/,
    ],
    [
      "nearly full",
      { nodes: [loaded(1, { diskUsedBytes: 9, diskFreeBytes: 1 }), ...others] },
      "space",
      "warning",
      /90 % full/,
    ],
    [
      "a metadata disk that is nearly full",
      { nodes: [loaded(1, { metadata: { usedBytes: 9, freeBytes: 1 } }), ...others] },
      "space",
      "warning",
      /metadata disk of .* 90 % full/,
    ],
    [
      "disks that are filled unevenly",
      { nodes: [loaded(1, { diskUsedBytes: 1, diskFreeBytes: 9 }), loaded(2, { diskUsedBytes: 7, diskFreeBytes: 3 })] },
      "space",
      "warning",
      /from 10 % to 70 %/,
    ],
    [
      "node that has joined but holds no files",
      { layout: { shares: [{ node: 1, partitions: 0, preferred: 0, idealPartitions: 700 }] } },
      "space",
      "warning",
      /node 1 on n1 has joined but holds no files/,
    ],
    ["uneven shares", { layout: { unevenness: 0.25 } }, "space", "warning", /25 % off/],
    ["zones not used", { nodes: [1, 2, 3].map((id) => nodeOf(id, { zone: "default" })) }, "zones", "ok", /not used/],
    [
      "too few zones",
      { nodes: [nodeOf(1), nodeOf(2), nodeOf(3, { zone: "z1" })] },
      "zones",
      "warning",
      /^losing zone z1 would take the quorum of 1 partition \(bucket files\)$/,
    ],
    [
      "a small zone",
      { nodes: [nodeOf(1, { capacityBytes: gib }), ...others] },
      "zones",
      "warning",
      /zone z1 has 1 GiB and the next one 100 GiB/,
    ],
    [
      "W = 1",
      { status: { buckets: [{ ...bucket, writeQuorum: 1, readQuorum: 3 }] } },
      "quorums",
      "warning",
      /on one disk/,
    ],
    [
      "W = 1 in memory",
      { status: { buckets: [{ ...bucket, writeQuorum: 1, readQuorum: 3, durability: "memory" }] } },
      "quorums",
      "warning",
      /in the memory of one node/,
    ],
    [
      "W = N",
      { status: { buckets: [{ ...bucket, writeQuorum: 3, readQuorum: 1 }] } },
      "quorums",
      "warning",
      /down stops all writes/,
    ],
    [
      "R = N",
      { status: { buckets: [{ ...bucket, writeQuorum: 2, readQuorum: 3 }] } },
      "quorums",
      "warning",
      /down stops all reads/,
    ],
    [
      "more overlap than needed",
      { status: { buckets: [{ ...bucket, replicas: 5, writeQuorum: 4, readQuorum: 4 }] } },
      "quorums",
      "warning",
      /R \+ W = 6 is just as consistent/,
    ],
    [
      "durability memory with a single zone",
      {
        nodes: [1, 2, 3].map((id) => nodeOf(id, { zone: "" })),
        status: { buckets: [{ ...bucket, durability: "memory" }] },
      },
      "quorums",
      "warning",
      /power failure/,
    ],
    [
      "one clock ahead",
      { facts: { processes: clocks(0, 5000, 2) } },
      "clocks",
      "warning",
      /clock of node 2 on n2 is 5\.0 s ahead/,
    ],
    [
      "one clock far behind",
      { facts: { processes: clocks(0, 0, -120_000) } },
      "clocks",
      "error",
      /clock of node 3 on n3 is 120\.0 s behind/,
    ],
    [
      "this machine's clock is wrong, not all others",
      { facts: { processes: clocks(-5000, -5000, -5000), superNode: { ...processInfo, clockAheadMs: -5000 } } },
      "clocks",
      "warning",
      /clock of this machine is 5\.0 s ahead/,
    ],
    [
      "a slow network does not count as clock skew",
      { facts: { superNode: { ...processInfo, clockAheadMs: 1500, roundTripMs: 3000 } } },
      "clocks",
      "ok",
      /within/,
    ],
    ["a lone clock has leapt", { facts: { processes: times("leapt", 0) } }, "clocks", "error", /has leapt/],
    ["the time is disputed", { facts: { processes: times("disputed", 0) } }, "clocks", "warning", /no majority/],
    [
      "most nodes share one wrong clock",
      { facts: { processes: times("agreed", 1e9, 1e9, 1e9) } },
      "clocks",
      "error",
      /node 1 on n1 is 11 days/,
    ],
    [
      "a node refuses calls by its clock",
      { facts: { processes: [{ node: 1, error: { ...failure, details: { clockDiffers: true } } }] } },
      "clocks",
      "error",
      /node 1 on n1 is so far off/,
    ],
    ["slow disk", { facts: { disks: disksOf([12, 14, 13]) } }, "disks", "warning", /node 1 on n1 takes 13 ms/],
    ["very slow disk", { facts: { disks: disksOf([250, 250]) } }, "disks", "error", /250 ms/],
    ["disk that stalls", { facts: { disks: disksOf([1, 1, 900]) } }, "disks", "warning", /900 ms at worst/],
    [
      "failing disk",
      { facts: { disks: [{ node: 1, error: new QuorumError({ code: "internal", message: "EIO" }) }] } },
      "disks",
      "error",
      /disk of node 1 on n1 is failing: EIO/,
    ],
    [
      "disk that another client is measuring",
      { facts: { disks: [{ node: 1, error: new QuorumError({ code: "resource_exhausted", message: "already" }) }] } },
      "disks",
      "warning",
      /already/,
    ],
    ["no disk that answers", { facts: { disks: [] } }, "disks", "warning", /no disk could be measured/],
    ["disks not measured", { facts: { disks: undefined } }, "disks", "ok", /--no-disk/],
    [
      "node with a lagging event loop",
      { nodes: [loaded(1, { eventLoopDelayMs: 300 }), ...others] },
      "load",
      "warning",
      /node 1 on n1 responds 300 ms late/,
    ],
    [
      "few file descriptors",
      { facts: { superNode: { ...processInfo, files: { open: 20, max: 1024 } } } },
      "files",
      "warning",
      /the SuperNode has 20 of 1024/,
    ],
    [
      "file descriptors used up",
      { facts: { processes: [{ node: 1, process: { ...processInfo, files: { open: 60_000, max: 65_536 } } }] } },
      "files",
      "error",
      /node 1 on n1 has 60000 of 65536/,
    ],
    [
      "unreadable chunks",
      { status: { coding: { degraded: [{ spare: -1, chunks: 2, bytes: gib }], shardBytes: 0 } } },
      "shards",
      "error",
      /2 chunks \(1 GiB\) cannot be read/,
    ],
    [
      "too few machines for a scheme",
      {
        status: {
          coding: { degraded: [], shardBytes: 0 },
          protection: [{ scheme: "4+2", crowded: true, buckets: ["files"] }],
        },
      },
      "shards",
      "warning",
      /too few machines for 4\+2/,
    ],
    ["versions", { nodes: [nodeOf(1, { version: "1.3.0" }), ...others] }, "versions", "warning", /1\.3\.0: node 1/],
    [
      "errors",
      { facts: { errors: [errorEvent] } },
      "events",
      "warning",
      /1 error in the last hour; the latest: a chunk is damaged/,
    ],
    [
      "node that was down and has returned",
      { facts: { errors: [{ ...errorEvent, kind: "node.down" }] } },
      "events",
      "ok",
      /no errors/,
    ],
  ];

  it.each(cases)("%s", (_title, changes, check, level, message) => {
    const found = examine(factsOf(changes)).filter((finding) => finding.check === check);
    const match = found.find((finding) => message.test(finding.message));
    expect(match ?? found).toMatchObject({ level });
    if (level !== "ok") expect(match?.advice).toMatch(/\w{4}/);
  });
});

describe("doctor: zones, by where the copies are", () => {
  /** Nodes 1 to 4 are in zone a, 5 to 8 in b, and 9 to 12 in c. */
  const nodes = Array.from({ length: 12 }, (_, index) => nodeOf(index + 1, { zone: "abc".charAt(index / 4) }));
  const zonesOf = (changes: Changes) =>
    examine(factsOf({ nodes, ...changes })).filter(({ check }) => check === "zones");
  const spread = placed([1, 5, 9]);

  it("fails if copies were placed before the zones were named, and only warns while they move", () => {
    const placement = placed([1, 5, 9], [5, 6, 9]);
    expect(zonesOf({ placement })).toMatchObject([
      {
        level: "error",
        message: expect.stringMatching(/^losing zone b/),
        advice: expect.stringMatching(/layout apply$/),
      },
    ]);
    expect(zonesOf({ placement, layout: { change } })).toMatchObject([{ level: "warning" }]);
  });

  it("passes five copies in three zones", () => {
    const buckets = [{ ...bucket, replicas: 5, readQuorum: 3, writeQuorum: 3 }];
    const placement = { ...placed([1, 2, 5, 6, 9]), replicas: 5, buckets };
    expect(zonesOf({ placement, status: { replicas: 5, buckets } })).toMatchObject([{ level: "ok" }]);
  });

  it("does not promise that a layout change mends a scheme with too little parity", () => {
    const scheme = { data: 10, parity: 2 };
    const buckets = [{ ...bucket, store: { scheme, afterMs: 0, classes: [] } }];
    const shardTables = { tables: [{ scheme, nodes: nodes.map(({ id }) => id), crowded: false }] };
    expect(zonesOf({ placement: { ...spread, buckets, shardTables } })).toMatchObject([
      {
        level: "warning",
        message: expect.stringContaining("too many shards of 10+2"),
        advice: expect.stringContaining("protect"),
      },
    ]);
  });

  it.each([
    [[1, 2, 3], "replace n3:7000 n5:7000 && quorumfs supernode replace n2:7000 n9:7000"],
    [[1, 2, 5], "replace n2:7000 n9:7000"],
    [[1, 2, 3, 5, 6], "replace n3:7000 n9:7000"],
  ])("gives the commands that spread the SuperNodes of the machines %j", (ids, commands) => {
    const placement = { ...spread, superNodes: { addresses: ids.map((id) => `n${id}:7000`) } };
    const [{ level, advice }] = zonesOf({ placement });
    expect([level, advice.split("then run ")[1]]).toEqual(["warning", `quorumfs supernode ${commands}`]);
  });

  it("passes SuperNodes that are spread", () => {
    const placement = { ...spread, superNodes: { addresses: ["n1:7000", "n5:7000", "n9:7000"] } };
    expect(zonesOf({ placement })).toMatchObject([{ level: "ok" }]);
  });

  it("does not advise starting a node whose address an empty store has taken", () => {
    const displaced = nodeOf(4, { address: "node-4.invalid:1", host: "n3", state: "down" });
    const findings = examine(factsOf({ nodes: [nodeOf(1), ...others, displaced] }));
    expect(findings.find(({ node }) => node === 4)?.advice).toContain("node remove 4 --lost");
    expect(JSON.stringify(findings)).not.toMatch(/invalid|start it again/);
  });
});

describe("links between machines", () => {
  type Network = (from: string, to: string, port: number) => string | false;
  const hosts = ["n1", "n2", "n3"];
  const irreversible = /--lost|quorumfs recover|supernode replace/;

  /** What a command on n1 learns: its own probes, and those of the machines whose DataNodes it reaches. */
  function linksIn(network: Network) {
    const stateOf = (from: string, to: string, port: number) => (from !== to && network(from, to, port)) || "ok";
    const probesOf = (from: string) =>
      hosts.flatMap((to) => [7000, 7001].map((port) => ({ to: `${to}:${port}`, state: stateOf(from, to, port) })));
    const asked = hosts.filter((host) => stateOf("n1", host, 7001) === "ok");
    return [...probesOf("n1"), ...asked.flatMap((from) => probesOf(from).map((link) => ({ from, ...link })))];
  }

  function reportOn(network: Network, down: readonly number[] = []): string {
    const nodes = [1, 2, 3].map((id) => nodeOf(id, { state: down.includes(id) ? "down" : "up" }));
    const superNodes = nodes.map(({ id, state }) => ({ address: `n${id}:7000`, state }));
    const facts = { links: linksIn(network), superNodes };
    return textOf(examine(factsOf({ nodes, status: { ready: down.length < 2 }, facts })));
  }

  const textOf = (findings) =>
    findings.map(({ level, check, message, advice }) => `${level} ${check}: ${message} -> ${advice}`).join("\n");

  it.each<[string, Network, RegExp]>([
    ["no fault", () => false, /ok links: 3 machines reach each other on ports 7000, 7001, also with large packets/],
    [
      "a cut link",
      (from, to) => from !== "n1" && to !== "n1" && "timed_out",
      /error links: n2 cannot reach n3 on ports 7000, 7001: .* reached from n1: .* between n2 and n3/,
    ],
    [
      "a closed port",
      (_from, to, port) => to === "n2" && port === 7000 && "timed_out",
      /error links: n1, n3 cannot reach n2 on port 7000: .* open port 7000 in the firewall of n2/,
    ],
    [
      "refused outgoing connections",
      (from) => from === "n3" && "refused",
      /error links: n3 reaches no other .*outgoing/,
    ],
    [
      "an MTU black hole",
      (from, to) => [from, to].includes("n3") && "small_packets_only",
      /error links: n1, n2 cannot reach n3 .* MTU black hole: give n3 /,
    ],
    ["an unknown name", (from, to) => from === "n2" && to === "n3" && "unknown_name", /error links: .* DNS .* for n2/],
  ])("names %s", (_title, network, finding) => expect(reportOn(network)).toMatch(finding));

  it("does not blame the network for a server that hangs", () => {
    expect(reportOn((_from, to) => to === "n3" && "silent")).not.toMatch(/(error|warning) links/);
  });

  it("neither starts nor gives up machines that are running, but cannot call the leader", () => {
    const report = reportOn((_from, to) => to === "n1" && "refused", [2, 3]);
    expect(report).toMatch(/node 2 at n2:7001 is running, but has been cut off/);
    expect(report).not.toMatch(irreversible);
    expect(report).not.toMatch(/-> start/);
  });

  it("does not replace the SuperNode of a machine that nobody can call, but whose DataNode reports", () => {
    const links = linksIn((_from, to) => to === "n3" && "refused");
    const report = textOf(examine(factsOf({ facts: { links, superNodes: [{ address: "n3:7000", state: "down" }] } })));
    expect(report).toMatch(/open ports 7000, 7001 in the firewall of n3/);
    expect(report).not.toMatch(irreversible);
  });

  it("advises giving up a machine only where most machines can be reached", () => {
    expect(reportOn((_from, to) => to === "n3" && "no_route", [3])).toMatch(/node replace 3 NEW --lost/);
    const report = reportOn(() => "no_route", [2, 3]);
    expect(report).toMatch(/n1 reaches no other machine .* run quorumfs doctor on another/);
    expect(report).not.toMatch(irreversible);
  });

  it("names the fault also while no leader answers", () => {
    const failure = new QuorumError({ code: "unavailable", message: "the SuperNodes have no leader" });
    const report = textOf(
      examineWithoutLeader(
        failure,
        linksIn(() => "small_packets_only"),
      ),
    );
    expect(report).toMatch(/n1 reaches no other machine .* MTU black hole: give n1 /);
    expect(report).not.toMatch(/-> start/);
  });
});

describe("quorumfs doctor", () => {
  class Patient extends MemoryCluster {
    readonly asked: unknown[] = [];
    links: readonly object[] = [];
    override get checkup(): Checkup {
      return {
        links: async () => this.links,
        superNode: async () => processInfo,
        processes: async () => [1, 2, 3].map((node) => ({ node, process: processInfo })),
        disks: async (options) => {
          this.asked.push(options);
          return [{ node: 1, syncMs: [1] }];
        },
      };
    }
  }

  it("prints problems with advice, and exits with 1 on errors", async () => {
    const { code, out, err } = await new CliBench(new Patient()).run(["doctor"]);
    expect({ code, err }).toEqual({ code: 1, err: "" });
    expect(out).toMatch(/^ok {7}supernode {2}127\.0\.0\.1:7000 answers in 2\.0 ms; version 0\.1\.0/);
    expect(out).toMatch(/\nerror {4}nodes {6}node 3 at c:1 has been down for .*\n {20}-> start it again/);
    expect(out.trim().split("\n").at(-1)).toMatch(/^\d+ passed, \d+ warnings?, \d+ errors?$/);
  });

  it("prints the findings and their counts as JSON", async () => {
    const { out } = await new CliBench(new Patient()).run(["doctor", "-o", "json"]);
    const { findings, summary } = JSON.parse(out) as { findings: { level: string }[]; summary: { errors: number } };
    expect(summary.errors).toBe(findings.filter(({ level }) => level === "error").length);
    expect(findings).toContainEqual(expect.objectContaining({ check: "nodes", level: "error", node: 3 }));
  });

  it("--quiet hides passed checks, and --no-disk skips the disk test", async () => {
    const cluster = new Patient();
    const { out } = await new CliBench(cluster).run(["doctor", "--quiet", "--no-disk"]);
    expect(out).not.toMatch(/^ok/m);
    expect(cluster.asked).toEqual([]);
  });

  describe("with fifty machines, of which a zone is down", () => {
    const nodes = Array.from({ length: 50 }, (_, index) =>
      nodeOf(index + 1, {
        zone: "abc".charAt(index % 3),
        ...(index % 3 === 1 && { state: "down", fault: "it hangs" }),
      }),
    );
    function fifty(): CliBench {
      const cluster = new Patient();
      const down = nodes.flatMap(({ id, state }) => (state === "down" ? id : []));
      const superNodes = { addresses: [1, 2, 3, 4, 5].map((id) => `n${id}:7000`) };
      const { status, placement } = factsOf({
        // Ids go by the order of joining, not by name.
        nodes: [...nodes.slice(2), ...nodes.slice(0, 2)],
        status: { tls: "off" },
        placement: { down, superNodes, downSuperNodes: ["n2:7000", "n5:7000"] },
      });
      const gateways = [1, 2, 5].map((id) => ({ address: `n${id}:9000`, state: "down" }));
      const links = [2, 3, 5].map((id) => ({ from: "n1", to: `n${id}:7001`, state: "timed_out" }));
      Object.assign(cluster.gateways, { list: async () => gateways, keys: async () => [] });
      cluster.links = [...links, { from: "n1", to: "n4:7001", state: "ok" }];
      jest.spyOn(cluster, "status").mockResolvedValue(status);
      jest.spyOn(cluster.layout, "placement").mockResolvedValue(placement);
      return new CliBench(cluster);
    }
    const linesOf = async (...args: string[]) => (await fifty().run(args)).out.trim().split("\n");

    it("fits on a screen, with the errors first, and hides nothing from --all or JSON", async () => {
      const lines = await linesOf("doctor");
      expect(lines.length).toBeLessThan(24);
      expect(lines[0]).toMatch(/^error +nodes +zone b is down, with its 17 machines/);
      expect(lines.join("\n")).not.toContain("it hangs");
      expect(lines.at(-2)).toContain("up: 17 of 17 in zone a, 0 of 17 in zone b, 16 of 16 in zone c");
      for (const args of [["--all"], ["-o", "json"]]) {
        expect((await linesOf("doctor", ...args)).filter((line) => line.includes("it hangs"))).toHaveLength(17);
      }
    });

    it("reports only the links and gateways of machines that are not down, and blames no disks", async () => {
      const brief = (await linesOf("doctor")).join("\n");
      expect(brief).toContain("machines: n2, n5, n8 and 14 more");
      expect(brief.match(/cannot reach \w+|gateway at \w+/g)).toEqual(["cannot reach n3", "gateway at n1"]);
      const all = (await linesOf("doctor", "--all")).join("\n");
      expect(all.match(/cannot reach \w+|gateway at \w+/g)).toHaveLength(6);
      expect(all).toContain("check the power and the network of zone b");
      expect(all).not.toContain("its disks");
    });

    it.each(["doctor", "status"])("%s says how many SuperNodes are left", async (name) => {
      expect((await linesOf(name)).join("\n")).toContain("3 of 5 SuperNodes are up, and 3 are needed");
    });

    it("status does not repeat its table, and still fails", async () => {
      const { out, code } = await fifty().run(["status"]);
      expect(out.match(/^.* (is|are) down.*$/gm)).toEqual(["the S3 gateway at n1:9000 is down"]);
      expect(code).toBe(1);
    });

    it("so does status, which says what the cluster still survives", async () => {
      const lines = await linesOf("status");
      expect(lines.length).toBeLessThan(24);
      expect(lines[1]).toBe("survives no further failure");
      expect(lines).toContainEqual(expect.stringMatching(/^down +b +n2, n5, n8 and 14 more /));
      expect(lines).toContainEqual(expect.stringMatching(/^all +50 +33 up, 17 down /));
      const json = JSON.parse((await linesOf("status", "-o", "json")).join(""));
      expect(json.nodes).toHaveLength(50);
      expect(json.survives.files).toEqual({ disks: 0, machines: 0, zones: 0 });
    });
  });

  it("does not advise starting SuperNodes that run, but have no leader", () => {
    const failure = new QuorumError({ code: "unavailable", message: "the SuperNodes have no leader" });
    const links = ["n1:7000", "n2:7000", "n3:7000"].flatMap((to) => [
      { to, state: "ok" },
      { from: "n1", to, state: "ok" },
    ]);
    expect(examineWithoutLeader(failure, links)[0].advice).toContain("overloaded");
  });

  it("does not take the DataNodes' open ports for that of the only SuperNode", () => {
    const failure = new QuorumError({ code: "unavailable", message: "no SuperNode answers" });
    const fromHere = ["n1:7001", "n2:7001"].map((to) => ({ to, state: "ok" }));
    expect(examineWithoutLeader(failure, fromHere)[0].advice).toContain("start it");
    const links = [...fromHere, { from: "n2", to: "n1:7000", state: "ok" }];
    expect(examineWithoutLeader(failure, links)[0].advice).toContain("the DataNodes reach it at n1:7000");
  });

  it("waits for the successor of a leader that stops answering", async () => {
    const cluster = new Patient();
    const silence = new QuorumError({ code: "unavailable", message: "no SuperNode answers" });
    jest.spyOn(cluster, "status").mockRejectedValueOnce(silence).mockRejectedValueOnce(silence);
    expect((await new CliBench(cluster).run(["doctor"])).out).toMatch(/^ok +supernode/m);
  });

  it("reports an unreachable SuperNode as a finding", async () => {
    const { code, out, err } = await new CliBench(new MemoryCluster()).run(["doctor"]);
    expect({ code, err }).toEqual({ code: 1, err: "" });
    expect(out).toMatch(/^error {4}supernode {2}no SuperNode answers\n +-> start it/);
  });
});

it.each([
  [{ isOn: false }, "", []],
  [{ isOn: true }, "true", ["ok"]],
  [{ isOn: true }, "", ["error"]],
  [{ isOn: false }, "true", ["error"]],
  [{ isOn: true, leaderLacks: "flag" }, "true", ["error"]],
])("auto-encryption %j, with a gateway's flag %j, is %j", (autoEncryption, flag, levels) => {
  const gateways = [{ address: "a:9000", state: "up", settings: { "kms-auto-encryption": flag } }];
  const findings = examine({ ...factsOf(), autoEncryption, gateways });
  expect(findings.filter(({ check }) => check === "kms").map(({ level }) => level)).toEqual(levels);
});
