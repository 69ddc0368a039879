import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { type Channel, type Network, silentLog } from "@quorumfs/core";
import { grpcNetwork } from "@quorumfs/rpc";
import { type Cluster, startCluster, waitUntil } from "@quorumfs/test-support";
import { ask } from "@quorumfs/test-support/console-requests";
import { tabsMax } from "../../src/live/hub.js";
import { EventStream } from "../support/event-stream.js";
import { consoleFor, noCluster } from "../support/own-console.js";

let cluster: Cluster;
let url: string;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, console: true });
  url = cluster.consoleUrl ?? "";
});

afterAll(() => cluster.close());

describe("stream", () => {
  test("sends a new tab the full state, then a sample every second", async () => {
    await using tab = await EventStream.open(url);
    await waitUntil("all kinds were told", () =>
      (["history", "sample", "events", "nodes", "layout", "workload"] as const).every((event) => tab.last(event)),
    );
    const client = await cluster.client();
    const sum = (kind: "get" | "put") =>
      tab.all("sample").reduce((total, { kinds }) => total + (kinds[kind]?.answeredPerSecond ?? 0), 0);
    const busySample = () => tab.all("sample").find(({ kinds, nodes }) => kinds.put && nodes.every(({ load }) => load));
    // A sample has rates, and can span more than a second, so a fixed number of requests has no fixed sum.
    await waitUntil("they were counted", async () => {
      await client.put("files/a", "x");
      await client.get("files/a");
      return sum("put") > 15 && sum("get") > 15 && busySample();
    });
    const busy = busySample();
    expect(busy?.kinds.put?.p50Ms).toBeGreaterThan(0);
    expect(busy?.nodes.map(({ node }) => node)).toEqual([1, 2, 3]);
    expect(busy?.nodes.every(({ load }) => load !== null && load.residentBytes > 0)).toBe(true);
    const times = tab.all("sample").map(({ atMs }) => atMs);
    expect(times).toEqual([...times].sort((a, b) => a - b));
  });

  test("sends a later tab the whole history, in order", async () => {
    await using first = await EventStream.open(url);
    await waitUntil("some seconds are over", () => first.all("sample").length >= 2);
    await using second = await EventStream.open(url);
    await waitUntil("it is told", () => second.all("history").some(({ more }) => !more));
    const samples = second.all("history").flatMap((fragment) => fragment.samples);
    expect(samples.length).toBeGreaterThanOrEqual(2);
    expect(second.all("history")[0]?.from).toBe(0);
    const times = samples.map(({ atMs }) => atMs);
    expect(times).toEqual([...times].sort((a, b) => a - b));
    expect(new Set(times).size).toBe(times.length);
    expect(samples.every(({ buckets, hotFiles }) => buckets === undefined && hotFiles === undefined)).toBe(true);
  });

  test("reports a killed node in the nodes, conditions and events, and then its recovery", async () => {
    await using tab = await EventStream.open(url);
    await waitUntil("it is told of the nodes", () => tab.last("nodes") !== undefined);
    await cluster.kill(3);
    await waitUntil("it is down", () => tab.last("nodes")?.nodes.find(({ id }) => id === 3)?.state === "down");
    expect(tab.last("nodes")?.conditions).toContainEqual(
      expect.objectContaining({ level: "error", node: 3, text: expect.stringContaining("is down") }),
    );
    expect(tab.last("nodes")?.ready).toBe(true);
    await waitUntil("it is an event", () =>
      tab.all("events").some(({ events }) => events.some(({ kind }) => kind === "node.down")),
    );
    await cluster.restart(3);
    await waitUntil("it is up", () => tab.last("nodes")?.nodes.find(({ id }) => id === 3)?.state === "up");
  });

  test("reports a SuperNode outage, keeps serving files, and resumes afterwards", async () => {
    await using tab = await EventStream.open(url);
    await waitUntil("it is told of the nodes", () => tab.last("nodes")?.connected === true);
    await cluster.kill("supernode");
    await waitUntil("it is told", () => tab.last("nodes")?.connected === false);
    expect(tab.last("nodes")?.nodes).toHaveLength(3);
    expect(tab.last("nodes")?.conditions[0]).toMatchObject({ level: "error" });
    const stored = await ask(url, "/api/files/content?bucket=files&path=meanwhile", { method: "PUT", body: "x" });
    expect(stored.status).toBe(200);
    expect((await ask(url, "/api/cluster")).status).toBe(503);
    const samples = tab.all("sample").length;
    await cluster.restart("supernode");
    await waitUntil("it is there again", () => tab.last("nodes")?.connected === true);
    await waitUntil("seconds are told again", () => tab.all("sample").length > samples + 1);
  });

  test("feeds 100 tabs from one SuperNode watch, and rejects tabs over the limit", async () => {
    const inner = grpcNetwork({ log: silentLog });
    let watches = 0;
    const network: Network = {
      listen: (options) => inner.listen(options),
      connect: (options) =>
        counting(inner.connect(options), (path) => (watches += Number(path.endsWith("/WatchActivity")))),
    };
    await using page = await consoleFor(cluster, { network });
    const tabs = await Promise.all(Array.from({ length: 100 }, () => EventStream.open(page.url)));
    await waitUntil("all are told", () => tabs.every((tab) => tab.all("sample").length >= 2 && tab.last("layout")));
    const seconds = tabs.map((tab) => tab.all("sample")[1]?.atMs);
    expect(Math.max(...seconds.map(Number)) - Math.min(...seconds.map(Number))).toBeLessThan(10_000);
    expect(watches).toBe(1);
    const more = await Promise.all(Array.from({ length: tabsMax - 100 }, () => EventStream.open(page.url)));
    await expect(EventStream.open(page.url)).rejects.toThrow("429");
    for (const tab of [...tabs, ...more]) await tab[Symbol.asyncDispose]();
    await waitUntil("their places are free", () => tabs.every(({ ended }) => ended));
    await cluster.waitUntil("another one is taken", async () => {
      await using tab = await EventStream.open(page.url);
      return !tab.ended;
    });
  });

  test("closes all streams when the console closes", async () => {
    const page = await consoleFor(noCluster);
    await using tab = await EventStream.open(page.url);
    await page.close();
    await waitUntil("it has ended", () => tab.ended);
  });
});

function counting(channel: Channel, onStream: (path: string) => void): Channel {
  return {
    address: channel.address,
    unary: (method, request, options) => channel.unary(method, request, options),
    serverStream: (method, request, options) => {
      onStream(method.path);
      return channel.serverStream(method, request, options);
    },
    duplex: (method, options) => channel.duplex(method, options),
    close: () => channel.close(),
  };
}
