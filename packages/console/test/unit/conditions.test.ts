import { expect, test } from "@jest/globals";
import { clusterConditions, machineSummary } from "../../src/health/conditions.js";
import { machinesOf } from "../../src/health/machines.js";
import { NodeTrends } from "../../src/health/node-trends.js";
import { availabilityOf } from "../../src/health/outages.js";

/** Three machines with two DataNodes, a SuperNode and a gateway each. @param down the addresses of what is down */
function messages(down: RegExp, condition: string, authorityExpiresAt?: Date): readonly string[] {
  const hosts = ["n1", "n2", "n3"];
  const at = (address: string) => ({ address, state: down.test(address) ? "down" : "up" });
  const nodes = hosts
    .flatMap((host) => [7001, 7002].map((port) => ({ ...at(`${host}.lan:${port}`), machine: host })))
    .map((node, index) => ({ ...node, id: index + 1, role: "active", stateSince: new Date(0) }));
  const { conditions } = clusterConditions({
    status: { ready: true, layout: 1, condition, nodes, authorityExpiresAt },
    wallMs: 0,
    machines: machinesOf(nodes, { partitions: [], trends: new NodeTrends(), nowMs: 0 }),
    availability: {},
    services: {
      superNodes: hosts.map((host) => ({ ...at(`${host}.lan:7000`), role: "voter" })),
      gateways: hosts.map((host) => ({ ...at(`${host}:9000`), url: "https://s3.example.com" })),
    },
  });
  return conditions.filter(({ level }) => level !== "good").map(({ text }) => text);
}

test("a dead machine is one message, and the SuperNode's other notes stay", () => {
  const dead =
    "Machine n2 is down, with its 2 DataNodes, its SuperNode and its S3 gateway. " +
    "The cluster cannot afford to lose another SuperNode.";
  expect(messages(/^n2/, "ready, but DataNodes 3, 4 are down")).toEqual([dead]);
  expect(messages(/^n2/, "ready, but DataNodes 3, 4 are down; one note; another")).toEqual([
    dead,
    "One note; another.",
  ]);
});

test("processes that fail on a machine that still runs, or on different machines, each have their message", () => {
  expect(messages(/^n2.*(700[12]|9000)|^n3:/, "ready, but DataNodes 3, 4 are down")).toEqual([
    "Machine n2 at n2.lan:7001 is down.",
    "The S3 gateway at n2:9000 is down.",
    "The S3 gateway at n3:9000 is down.",
  ]);
});

test("a message about a DataNode names its machine", () => {
  const summaryOf = (node: object) => {
    const nodes = [{ id: 2, address: "n3:7001", role: "active", state: "down", stateSince: new Date(0), ...node }];
    return machineSummary(machinesOf(nodes, { partitions: [], trends: new NodeTrends(), nowMs: 0 })[0]).text;
  };
  expect(summaryOf({})).toBe("DataNode 2 at n3:7001 is down.");
  expect(summaryOf({ wait: { awaited: "DataNode 1" } })).toMatch(/^DataNode 2 on n3 runs, but waits/);
});

/** Five nodes that each have every record. The bucket `coded` has the scheme 4+1. */
function headlineOf({ down = [], full = [] }) {
  const ids = [1, 2, 3, 4, 5];
  const scheme = { data: 4, parity: 1 };
  const nodes = ids.map((id) => ({
    id,
    address: `n${id}:1`,
    role: "active",
    state: down.includes(id) ? "down" : "up",
  }));
  const buckets = ["coded", "logs"].map((name) => ({
    ...{ name, full: full.includes(name), readQuorum: 3, writeQuorum: 3 },
    store: name === "coded" ? { scheme, classes: [] } : undefined,
  }));
  const layout = { partitions: [{ nodes: ids, joining: [] }] };
  const cluster = { nodes, replicas: 5, buckets, layout, shardTables: { tables: [{ scheme, nodes: ids }] } };
  return availabilityOf(cluster, cluster).headline;
}

test("a bucket at its quota is not said to work", () => {
  expect(headlineOf({ full: ["logs"] })).toEqual({
    level: "warning",
    text: "Bucket logs cannot be written: the quota is reached. The other bucket works.",
  });
});

test("a bucket that lacks shards is not said to work, although its records have their quorum", () => {
  expect(headlineOf({ down: [1] })).toBeUndefined();
  expect(headlineOf({ down: [1, 2] })).toEqual({
    level: "error",
    text: "Bucket coded cannot be read where it is erasure-coded. The other bucket works.",
  });
});

test("the end of the authority is announced 90 days ahead", () => {
  const withDaysLeft = (days: number) => messages(/^$/, "ready", new Date(days * 86_400_000));
  expect(withDaysLeft(91)).toEqual([]);
  expect(withDaysLeft(90)).toEqual([expect.stringContaining("The certificate authority expires within 90 days")]);
});
