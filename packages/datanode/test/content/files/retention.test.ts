import { afterEach, describe, expect, test } from "@jest/globals";
import { inlineBytesMax } from "@quorumfs/core";
import { NodeState } from "@quorumfs/proto";
import { settle } from "@quorumfs/test-support/fakes";
import { SmallCluster } from "../../support/small-cluster.js";
import { noise, upload } from "../../serve/large-files/fixture.js";
import { LargeClient } from "../../serve/large-files/large-client.js";

let cluster: SmallCluster;
let client: LargeClient;
afterEach(() => cluster.close());

const leaseMs = 10_000;
const retireAfterMs = 2000;
// The reaper runs every second.
const goneMs = retireAfterMs + 3000;
// Covers the lease, the next sweep (once in each lease), and the files that the sweep visits first.
const sweptMs = 2 * leaseMs + 10_000 + goneMs;

async function start(): Promise<void> {
  cluster = await SmallCluster.start({ config: { uploadLeaseMs: leaseMs, retireAfterMs } });
  client = new LargeClient(cluster);
}

const bytes = noise(inlineBytesMax + 70_000, 1);
const chunks = 4;
const all = [0, 1, 2, 3];

async function heldByEach(number: number): Promise<readonly (readonly number[])[]> {
  return Promise.all([...cluster.nodes.keys()].map((node) => client.held(node, "a", number, chunks)));
}

function loseNotices(): void {
  cluster.network.gate = ({ path }) => !path.endsWith("/KeepChunks");
}

/** Closes a node and starts it again on its disk. */
async function restart(index: number): Promise<void> {
  const disk = cluster.disks[index];
  await cluster.nodes[index]?.close();
  if (!disk) throw new Error("the node has a disk");
  await cluster.startNode(index, disk);
}

function publishState(index: number, state: NodeState): void {
  const { nodes } = cluster.superNode.cluster;
  const id = cluster.nodes[index]?.nodeId;
  cluster.superNode.publish({ nodes: nodes.map((node) => (node.id === id ? { ...node, state } : node)) });
}

describe("only the chunks that the new version references are kept (N=3 R=2 W=2)", () => {
  const changes: readonly (readonly [string, () => Promise<unknown>])[] = [
    ["overwritten by a large file", () => client.write("a", 2, bytes, { through: 1 })],
    ["overwritten by a small one", () => cluster.files(1).put("a", "small")],
    ["deleted", () => cluster.files(1).delete("a")],
  ];
  test.each(changes)("%s", async (_name, change) => {
    await start();
    await client.write("a", 1, bytes);
    await change();
    await settle();
    // A download that has already begun can continue for a while.
    expect(await heldByEach(1)).toEqual([all, all, all]);
    await cluster.clock.advance(goneMs);
    expect(await heldByEach(1)).toEqual([[], [], []]);
  });

  test("an append keeps both uploads", async () => {
    await start();
    const base = await client.upload("a", 1, bytes);
    const { file } = await client.put("a", 1, { extents: [base] }, { bytes });
    const own = await client.upload("a", 2, bytes);
    const condition = { $case: "ifVersion", value: file?.version ?? 0 } as const;
    await client.put("a", 2, { extents: [base, own] }, { condition });
    await cluster.clock.advance(goneMs);
    expect(await heldByEach(1)).toEqual([all, all, all]);
    expect(await heldByEach(2)).toEqual([all, all, all]);
  });

  test("an upload that a put references is kept beyond its lease", async () => {
    await start();
    await client.write("a", 1, bytes);
    await cluster.clock.advance(sweptMs);
    expect(await heldByEach(1)).toEqual([all, all, all]);
    expect((await client.read("a")).equals(bytes)).toBe(true);
  });

  test("a referenced upload is kept after its lease even if all KEEP notices were lost", async () => {
    await start();
    loseNotices();
    await client.write("a", 1, bytes);
    await cluster.clock.advance(sweptMs);
    expect(await heldByEach(1)).toEqual([all, all, all]);
    expect((await client.read("a")).equals(bytes)).toBe(true);
  });
});

describe("a retry sends notices only for its own version (N=3 R=2 W=2)", () => {
  test("retrying a small put frees the large file it replaced, if the notices were lost", async () => {
    await start();
    await client.write("a", 1, bytes);
    await settle();
    const request = { requestId: upload(5) };
    loseNotices();
    await cluster.files(0).put("a", "small", request);
    cluster.network.gate = () => true;
    await cluster.files(1).put("a", "small", { ...request, mayHaveRun: true });
    await cluster.clock.advance(goneMs);
    expect(await heldByEach(1)).toEqual([[], [], []]);
  });

  test("retrying a small put keeps a large file that was written later", async () => {
    await start();
    const request = { requestId: upload(5) };
    await cluster.files(0).put("a", "small", request);
    await client.write("a", 1, bytes);
    await cluster.files(1).put("a", "small", { ...request, mayHaveRun: true });
    await cluster.clock.advance(goneMs);
    expect(await heldByEach(1)).toEqual([all, all, all]);
    expect((await client.read("a")).equals(bytes)).toBe(true);
  });

  test("retrying a large put keeps another large file that was written later", async () => {
    await start();
    const extent = await client.upload("a", 1, bytes);
    await client.put("a", 1, { extents: [extent] }, { bytes });
    await client.write("a", 2, bytes);
    await client.put("a", 1, { extents: [extent] }, { bytes, mayHaveRun: true, through: 1 });
    await cluster.clock.advance(goneMs);
    expect(await heldByEach(1)).toEqual([[], [], []]);
    expect(await heldByEach(2)).toEqual([all, all, all]);
  });
});

describe("abandoned uploads (N=3 R=2 W=2)", () => {
  test("are deleted after their lease expires", async () => {
    await start();
    await client.upload("a", 1, bytes);
    await cluster.clock.advance(leaseMs - 5000);
    expect(await heldByEach(1)).toEqual([all, all, all]);
    await cluster.clock.advance(sweptMs);
    expect(await heldByEach(1)).toEqual([[], [], []]);
  });

  test("are deleted without affecting the existing file", async () => {
    await start();
    await client.write("a", 1, bytes);
    await client.upload("a", 2, bytes);
    await cluster.clock.advance(sweptMs);
    expect(await heldByEach(1)).toEqual([all, all, all]);
    expect(await heldByEach(2)).toEqual([[], [], []]);
  });

  test("cannot become a version once half of their lease has passed, since the coordinator may have been paused", async () => {
    await start();
    const extent = await client.upload("a", 1, bytes);
    cluster.network.gate = ({ path, from }) => from === "" || !path.endsWith("/StatChunks");
    const putting = client.put("a", 1, { extents: [extent] }, { bytes });
    const outcome = expect(putting).rejects.toBeDefined();
    await cluster.clock.advance(6000);
    cluster.network.release();
    await cluster.clock.advance(10_000);
    await outcome;
    await expect(client.get("a", { through: 1 })).rejects.toMatchObject({ code: "not_found" });
  });

  test("are kept until a quorum confirms that they are not needed", async () => {
    await start();
    await client.upload("a", 1, bytes);
    await cluster.nodes[1]?.close();
    await cluster.nodes[2]?.close();
    await cluster.clock.advance(sweptMs);
    expect(await client.held(0, "a", 1, chunks)).toEqual(all);
  });

  test("are either kept whole or never visible if only one node saw the vote", async () => {
    for (const witness of [0, 1]) {
      await start();
      const extent = await client.upload("a", 1, bytes);
      // All nodes promise, but the ACCEPT reaches no other node, and the coordinator dies.
      let frames = 0;
      const others = cluster.nodes.slice(1).map(({ address }) => address);
      cluster.network.gate = ({ from, to, path }) => {
        if (from !== "1" || !path.endsWith("/Exchange")) return true;
        frames += 1;
        return frames <= others.length || (witness === 1 && to === others[0]);
      };
      const putting = client.put("a", 1, { extents: [extent] }, { bytes }).catch((error: unknown) => error);
      await settle();
      await cluster.nodes[0]?.close();
      await putting;
      cluster.network.gate = () => true;
      await cluster.clock.advance(sweptMs);
      const found = await client.read("a", { through: 1 }).catch((error: unknown) => error);
      if (Buffer.isBuffer(found)) expect(found.equals(bytes)).toBe(true);
      else expect(found).toMatchObject({ code: "not_found" });
      // The outcome must not change when the coordinator returns with its vote.
      await restart(0);
      await cluster.clock.advance(sweptMs);
      const later = await client.read("a", { through: 2 }).catch((error: unknown) => error);
      if (Buffer.isBuffer(found)) expect(later).toEqual(found);
      else expect(later).toMatchObject({ code: "not_found" });
      if (witness === 0) await cluster.close();
    }
  });
});

describe("recovery from lost notices (N=3 R=2 W=2)", () => {
  test("a restarted node frees the chunks of a file whose delete it missed", async () => {
    await start();
    await client.write("a", 1, bytes);
    await settle();
    loseNotices();
    await cluster.files(0).delete("a");
    await cluster.clock.advance(goneMs);
    expect((await heldByEach(1)).filter((held) => held.length > 0)).toHaveLength(2);
    await restart(1);
    await cluster.clock.advance(10_000 + goneMs);
    expect(await client.held(1, "a", 1, chunks)).toEqual([]);
  });

  test("a node that was considered down catches up when it returns", async () => {
    await start();
    await client.write("a", 1, bytes);
    await settle();
    loseNotices();
    await cluster.files(0).put("a", "small");
    publishState(2, NodeState.NODE_STATE_SUSPECT);
    await settle();
    publishState(2, NodeState.NODE_STATE_UP);
    await cluster.clock.advance(goneMs);
    expect(await client.held(2, "a", 1, chunks)).toEqual([]);
    expect(await client.held(1, "a", 1, chunks)).toEqual(all);
  });

  test("a node that missed the whole upload fetches it when it returns", async () => {
    await start();
    const disk = cluster.disks[2];
    await cluster.nodes[2]?.close();
    publishState(2, NodeState.NODE_STATE_DOWN);
    await settle();
    const extent = await client.upload("a", 1, bytes, { to: () => [0, 1] });
    await client.put("a", 1, { extents: [extent] }, { bytes });
    if (disk) await cluster.startNode(2, disk);
    await cluster.clock.advance(30_000);
    expect(await client.held(2, "a", 1, chunks)).toEqual(all);
  });

  test("a chunk that one replica did not get is fetched with the first notice", async () => {
    await start();
    const extent = await client.upload("a", 1, bytes, { to: (index) => (index === 2 ? [0, 1] : [0, 1, 2]) });
    await client.put("a", 1, { extents: [extent] }, { bytes });
    await cluster.clock.advance(1000);
    expect(await client.held(2, "a", 1, chunks)).toEqual(all);
  });
});
