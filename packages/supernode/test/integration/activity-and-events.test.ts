import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { ActivitySample, ClusterEvent, QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";

const patienceMs = 120_000;

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 }, dataNode: { compareEveryMs: 1000 } });
  client = await cluster.client();
}, patienceMs);

afterAll(() => cluster.close());

/** Collects a stream's items in the background. */
function collect<T>(open: (signal: AbortSignal) => AsyncIterable<T>): { readonly received: T[]; end(): Promise<void> } {
  const over = new AbortController();
  const received: T[] = [];
  const done = (async () => {
    for await (const one of open(over.signal)) received.push(one);
  })().catch(() => undefined);
  return { received, end: () => (over.abort(), done) };
}

function sum(samples: readonly ActivitySample[], of: (sample: ActivitySample) => number): number {
  return samples.reduce((total, sample) => total + of(sample), 0);
}

/** The events of these kinds, oldest first, in the form `node.down 2`. */
async function eventLines(kinds: readonly string[]): Promise<readonly string[]> {
  const { events } = await client.events({ kinds, limit: 1000 });
  return events.map(({ kind, node }: ClusterEvent) => (node === undefined ? kind : `${kind} ${node}`)).reverse();
}

describe("activity", () => {
  test(
    "reports operation counts, plausible latencies, the bucket and the most requested file",
    async () => {
      const watching = collect((signal) => client.activity({ signal }));
      await cluster.waitUntil("the watch has started", () => watching.received.length > 0);
      for (let index = 0; index < 100; index += 1) await client.put(`files/number-${index}`, "x".repeat(1000));
      for (let round = 0; round < 60; round += 1) await client.get("files/number-7");
      await client.delete("files/number-99");
      await expect(client.get("files/never-written")).rejects.toMatchObject({ code: "not_found" });
      const of = (kind: "get" | "put" | "delete") => sum(watching.received, ({ total }) => total.kinds[kind].answered);
      await cluster.waitUntil(
        "all operations are reported",
        () => of("put") >= 100 && of("get") >= 61 && of("delete") >= 1,
      );
      // On a slow machine clients retry or ask a second node, and each attempt is counted.
      expect(of("put")).toBeLessThan(150);
      expect(of("get")).toBeLessThan(150);
      expect(of("delete")).toBeLessThan(5);
      for (const { total } of watching.received.filter(({ total: { kinds } }) => kinds.put.answered > 0)) {
        const { p50Ms = 0, p99Ms = 0 } = total.kinds.put.latency ?? {};
        expect(p50Ms).toBeGreaterThan(0.05);
        expect(p99Ms).toBeGreaterThanOrEqual(p50Ms);
        expect(p99Ms).toBeLessThan(10_000);
      }
      const bucket = watching.received.flatMap(({ buckets }) => buckets).filter((one) => one.bucket === "files");
      expect(bucket.reduce((total, { writes }) => total + writes, 0)).toBe(of("put") + of("delete"));
      await cluster.waitUntil("the hot file is reported", () =>
        watching.received.some(({ hotFiles }) => hotFiles[0]?.name === "files/number-7"),
      );
      await watching.end();
    },
    patienceMs,
  );

  test("keeps a history for later subscribers", async () => {
    const watching = collect((signal) => client.activity({ historySeconds: 900, signal }));
    await cluster.waitUntil("the history and one live sample have arrived", () =>
      watching.received.some(({ isHistory }) => !isHistory),
    );
    const history = watching.received.filter(({ isHistory }) => isHistory);
    const puts = sum(history, ({ total }) => total.kinds.put.answered);
    expect(puts).toBeGreaterThanOrEqual(100);
    expect(puts).toBeLessThan(150);
    await watching.end();
  });
});

describe("events", () => {
  test(
    "show a killed node as suspected, then down, then back up and repaired",
    async () => {
      const watching = collect((signal) => client.watchEvents({ node: 2, signal }));
      await cluster.kill(2);
      const kinds = (): readonly string[] => watching.received.map(({ kind }) => kind);
      await cluster.waitUntil("node 2 is reported down", () => kinds().includes("node.down"));
      await Promise.all(Array.from({ length: 20 }, (_, index) => client.put(`files/meanwhile-${index}`, "y")));
      await cluster.restart(2);
      await cluster.waitUntil("node 2 has been repaired", () => kinds().includes("repair.completed"));
      // On a slow machine the node may be suspected and recover more than once.
      const down = kinds().indexOf("node.down");
      const after = kinds().slice(down + 1);
      expect(kinds()[0]).toBe("node.suspected");
      expect(after[0]).toBe("node.back");
      expect(after.filter((kind) => kind.startsWith("repair"))).toEqual(["repair.started", "repair.completed"]);
      const completed = watching.received.find(({ kind }) => kind === "repair.completed");
      expect(Number(completed?.fields["records"])).toBeGreaterThanOrEqual(20);
      await watching.end();
    },
    patienceMs,
  );

  test(
    "that occur while the SuperNode is down are each reported once when it returns",
    async () => {
      const before = await eventLines(["node", "cluster", "repair"]);
      await cluster.kill("supernode");
      await client.scrub.start({ restart: true });
      await cluster.waitUntil("all nodes have finished scrubbing", async () =>
        (await client.scrub.status()).every(({ scrub }) => scrub?.state === "idle"),
      );
      await cluster.restart("supernode");
      await cluster.ready();
      await cluster.waitUntil(
        "all three scrubs are reported",
        async () => (await eventLines(["scrub"])).filter((event) => event.startsWith("scrub.completed")).length >= 3,
      );
      expect([...(await eventLines(["scrub"]))].sort()).toEqual([
        "scrub.completed 1",
        "scrub.completed 2",
        "scrub.completed 3",
        "scrub.started 1",
        "scrub.started 2",
        "scrub.started 3",
      ]);
      // Earlier events are neither repeated nor lost.
      expect((await eventLines(["node", "cluster", "repair"])).slice(0, before.length)).toEqual(before);
      expect(await eventLines(["node.joined", "cluster"])).toHaveLength(4);
      expect(await eventLines(["supernode"])).toEqual(["supernode.started", "supernode.started"]);
    },
    patienceMs,
  );
});
