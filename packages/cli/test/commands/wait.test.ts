import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import type { LayoutChange, SyncInfo } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { CliBench, type Outcome } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";
import { changeOf } from "../fakes/memory-layout.js";

type Spot = Partial<Pick<SyncInfo, "state" | "joiningPartitions">> & { readonly up?: boolean; readonly host?: string };

let cluster: WaitedFor;
let bench: CliBench;
let clock: VirtualClock;

/** A cluster whose status changes with each poll. */
class WaitedFor extends MemoryCluster {
  /** The result of each poll; the last one repeats. */
  looks: readonly { readonly nodes: readonly Spot[]; readonly change?: LayoutChange; readonly coding?: object }[] = [];
  #at = 0;

  override async status() {
    const { nodes, change, coding } = this.looks[Math.min(this.#at, this.looks.length - 1)] ?? { nodes: [] };
    this.#at += 1;
    const [sample] = await this.nodes();
    if (!sample) throw new Error("the cluster in memory has nodes");
    const { load } = sample;
    const shown = nodes.map(({ up = true, host = "localhost", ...sync }, index) => ({
      ...sample,
      id: index + 1,
      host,
      state: up ? ("up" as const) : ("down" as const),
      load: { ...load, coding, sync: { ...load.sync, state: "in_sync" as const, ...sync } },
    }));
    const ready = nodes.length > 0;
    return {
      ...(await super.status()),
      ready,
      condition: ready ? "ready" : "no DataNode yet",
      change,
      coding,
      nodes: shown,
    };
  }
}

beforeEach(() => {
  cluster = new WaitedFor();
  bench = new CliBench(cluster);
  clock = new VirtualClock();
});

afterEach(() => bench.close());

const wait = (flags: readonly string[] = [], connectTo = async () => cluster): Promise<Outcome> =>
  clock.settle(bench.run(["wait", "--in-sync", ...flags], { clock, connectTo }));

const behind = { state: "catching_up", behindChunks: 1 } as const;

it("waits for shards to be checked, repaired, converted and dropped, but not for chunks that are too new", async () => {
  const idle = { scanning: false, degraded: [], convertingBytes: 0, leavingBytes: 0, waitingBytes: 9 };
  const degraded = [{ spare: 0, chunks: 2, bytes: 2048 }];
  const steps = [{ scanning: true }, { convertingBytes: 5 }, { degraded, repairMs: 3000 }, { leavingBytes: 7 }, {}];
  cluster.looks = steps.map((step) => ({ nodes: [{}], coding: { ...idle, ...step } }));
  const { code, err } = await wait();
  expect(code).toBe(0);
  expect(err.trimEnd().split("\n")).toEqual([
    "quorumfs: waiting: DataNodes are checking their chunks",
    "quorumfs: waiting: chunks are being converted (5 B to convert or move)",
    "quorumfs: waiting: shards need repair (2 chunks (2 KiB) are missing shards, and can lose no more, repair will take about 3 s)",
    "quorumfs: waiting: chunks are being converted (7 B of old copies and shards to drop)",
  ]);
});

it.each([
  ["ends although constant writes are being coded", 1500, 0],
  ["goes on while a chunk from before it is being converted", 3_600_000, 4],
])("the wait %s", async (_what, backlogMs, code) => {
  const coding = { scanning: false, degraded: [], convertingBytes: 5, leavingBytes: 7, backlogMs };
  cluster.looks = [{ nodes: [{}], coding }];
  expect(await wait(["--timeout", "20s"])).toMatchObject({ code });
});

describe("wait --in-sync", () => {
  it("reports each obstacle once, and ends when all nodes are in sync", async () => {
    cluster.looks = [
      { nodes: [{}, { up: false }] },
      { nodes: [{}, behind] },
      { nodes: [{}, behind] },
      { nodes: [{}, {}] },
    ];
    expect(await wait()).toEqual({
      code: 0,
      out: "up and in sync: DataNodes 1, 2\n",
      err:
        "quorumfs: waiting: DataNode 2 is down\n" +
        "quorumfs: waiting: DataNode 2 is catching up (120 records, 1 chunk (4 KiB) to fetch)\n",
    });
  });

  it("names nodes that wait for the same thing together", async () => {
    cluster.looks = [{ nodes: [{ up: false }, { up: false }, ...Array(48).fill(behind)] }, { nodes: [{}] }];
    expect((await wait()).err).toBe(
      "quorumfs: waiting: DataNodes 1, 2 are down; " +
        "DataNodes 3, 4, 5 and 45 more are catching up (DataNode 3: 120 records, 1 chunk (4 KiB) to fetch)\n",
    );
  });

  it("names the machines", async () => {
    const [n1, n3] = [{ host: "n1" }, { host: "n3" }];
    cluster.looks = [{ nodes: [n1, { ...n3, up: false }] }, { nodes: [n1, n3] }];
    expect(await wait()).toMatchObject({
      err: "quorumfs: waiting: DataNode 2 on n3 is down\n",
      out: "up and in sync: DataNodes 1, 2 on n1, n3\n",
    });
  });

  it("does not trust the state that a node reported before its restart", async () => {
    cluster.looks = [{ nodes: [{}] }, { nodes: [{ state: "comparing" }] }, { nodes: [{}] }];
    expect(await wait()).toMatchObject({ code: 0, err: expect.stringContaining("DataNode 1 is comparing") });
  });

  it("waits for the old node of a replaced disk only until it has no partitions", async () => {
    cluster.layout.show = async () => ({
      number: 7,
      shares: [1, 2].map((node) => ({ node, partitions: node === 1 ? 1024 : 0, preferred: 0, idealPartitions: 0 })),
      unevenness: 0,
      change: undefined,
    });
    cluster.looks = [{ nodes: [{}, { up: false }], change: changeOf() }, { nodes: [{}, { up: false }] }];
    const { code, out, err } = await wait();
    expect(code).toBe(0);
    expect(out).toBe("up and in sync: DataNode 1; not counted, because they are down and hold no files: DataNode 2\n");
    expect(err).toBe("quorumfs: waiting: DataNode 2 is down; files are being moved (0 of 2 partitions done)\n");
  });

  it("gives the SuperNode time to answer even the last poll before the timeout", async () => {
    cluster.looks = [{ nodes: [{}, behind] }];
    const status = cluster.status.bind(cluster);
    const slow = Object.assign(cluster, {
      status: async ({ timeoutMs = 0 } = {}) => {
        if (timeoutMs < 50) throw new QuorumError({ code: "unavailable", message: "timed out" });
        return status();
      },
    });
    expect(await wait(["--timeout", "3s"], async () => slow)).toMatchObject({ code: 4 });
  });

  it("exits with 4 on timeout and says what is missing", async () => {
    cluster.looks = [{ nodes: [{}, behind] }];
    const { code, out, err } = await wait(["--timeout", "5m"]);
    expect({ code, out, afterMs: clock.nowMs() }).toEqual({ code: 4, out: "", afterMs: 300_000 });
    expect(err).toContain(
      "quorumfs: timed out before all DataNodes were in sync: DataNode 2 is catching up (120 records",
    );
  });

  it("waits for an unreachable SuperNode, and exits with 5 if it stays down", async () => {
    let attempts = 0;
    const isBack = (): boolean => attempts > 3;
    const connectTo = async () => {
      attempts += 1;
      if (!isBack()) throw new QuorumError({ code: "unavailable", message: "no SuperNode answers" });
      return cluster;
    };
    cluster.looks = [{ nodes: [{}] }];
    expect(await wait([], connectTo)).toMatchObject({
      code: 0,
      err: "quorumfs: waiting: the SuperNode does not answer\n",
    });
    attempts = -1000;
    expect(await wait([], connectTo)).toMatchObject({ code: 5, err: expect.stringContaining("no SuperNode answers") });
  });

  it("does not count a cluster without nodes as in sync", async () => {
    cluster.looks = [{ nodes: [] }];
    expect(await wait()).toMatchObject({ code: 4, err: expect.stringContaining("waiting: no DataNode yet") });
  });

  it("rejects wait without the flag, and suggests it", async () => {
    expect(await bench.run(["wait"])).toMatchObject({ code: 2, err: expect.stringContaining("wait --in-sync") });
  });
});
