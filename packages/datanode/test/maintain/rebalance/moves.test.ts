import { afterEach, describe, expect, test } from "@jest/globals";
import { type Bucket, Consistency, Durability, FileServiceService } from "@quorumfs/proto";
import { LargeClient } from "../../serve/large-files/large-client.js";
import { noise } from "../../serve/large-files/fixture.js";
import { partitionCount } from "../../support/fake-super-node.js";
import { SmallCluster, type SmallClusterOptions } from "../../support/small-cluster.js";
import { filesBucket } from "../../support/fake-super-node.js";
import { MovingCluster } from "./moving-cluster.js";

let cluster: SmallCluster | undefined;
afterEach(() => cluster?.close());

async function start(options: SmallClusterOptions = {}): Promise<{ cluster: SmallCluster; move: MovingCluster }> {
  const started = await SmallCluster.start({ nodes: 4, replicas: 3, ...options });
  cluster = started;
  return { cluster: started, move: new MovingCluster(started) };
}

const text = (content: Uint8Array) => new TextDecoder().decode(content);

async function contentOf(subject: SmallCluster, index: number, path: string, bucket = "files"): Promise<string> {
  return text((await subject.files(index).get(path, bucket)).content);
}

const paths = Array.from({ length: 40 }, (_, at) => `file-${at}`);

async function fill(subject: SmallCluster): Promise<void> {
  await Promise.all(paths.map((path) => subject.files(0).put(path, `content of ${path}`)));
  await subject.files(0).delete("file-0");
}

async function expectFilled(subject: SmallCluster, index: number): Promise<void> {
  for (const path of paths.slice(1)) expect(await contentOf(subject, index, path)).toBe(`content of ${path}`);
  await expect(subject.files(index).get("file-0")).rejects.toMatchObject({ code: "not_found" });
}

/** W = N: every vote counts. */
const strict: Bucket = { ...filesBucket, id: 2, name: "strict", readQuorum: 1, writeQuorum: 3 };
const memory: Bucket = { ...filesBucket, id: 3, name: "memory", durability: Durability.DURABILITY_MEMORY };

describe("a partition that moves", () => {
  test("is fully copied to the new node, and then deleted from the old one", async () => {
    const { cluster, move } = await start({ buckets: [filesBucket, memory] });
    await fill(cluster);
    await cluster.files(0).put("in memory", "x", { bucket: "memory" });
    expect(move.rows(3, "records")).toBe(0);
    await move.join(2, 3, 4);
    await move.synced(2, 3, 4);
    expect(move.rows(3, "records")).toBe(paths.length + 1);
    await move.complete();
    await move.until("node 1 has dropped its records", () => move.rows(0, "records") === 0);
    await expectFilled(cluster, 3);
    expect(await contentOf(cluster, 3, "in memory", "memory")).toBe("x");
    await move.until("node 1 says so", () => move.status(1)?.leavingPartitions === 0);
    for (const table of ["promises", "contents", "floors"]) expect([table, move.rows(0, table)]).toEqual([table, 0]);
    // The store's format.
    expect(move.rows(0, "holdings")).toBe(1);
  });

  test("accepts writes and deletes during the move, with quorums of both groups", async () => {
    const { cluster, move } = await start();
    await fill(cluster);
    await move.join(2, 3, 4);
    await Promise.all(paths.slice(20).map((path) => cluster.files(1).put(path, `second of ${path}`)));
    await cluster.files(2).delete("file-1");
    await move.synced(2, 3, 4);
    await move.complete();
    await move.kill(1);
    for (const path of paths.slice(20)) expect(await contentOf(cluster, 3, path)).toBe(`second of ${path}`);
    await expect(cluster.files(3).get("file-1")).rejects.toMatchObject({ code: "not_found" });
    expect(await contentOf(cluster, 2, "file-2")).toBe("content of file-2");
  });

  test("is taken over by a slow node while a file is written faster than that node can run a round", async () => {
    const { cluster, move } = await start();
    const slow = cluster.nodes[2]?.address;
    let writes = 0;
    const put = () => {
      // The ids that this cluster would draw repeat too soon.
      const requestId = Buffer.from(String((writes += 1)).padEnd(16));
      return Promise.all([cluster.files(1).put("busy", `write ${writes}`, { requestId }), cluster.clock.advance(100)]);
    };
    // A write overtakes every request to or from node 3.
    const write = async () => {
      await put();
      cluster.network.release();
      cluster.network.gate = ({ from, to, path }) => !path.endsWith("/Exchange") || (from !== "3" && to !== slow);
      await put();
    };
    await write();
    await move.join(2, 3, 4);
    await move.until("all have taken over", () => write().then(() => move.areSynced(2, 3, 4)));
    expect(writes).toBeLessThan(100);
    await move.complete();
    await move.kill(1);
    cluster.network.release();
    expect(await contentOf(cluster, 2, "busy")).toBe(`write ${writes}`);
  });

  test("is not taken over by a node whose rounds fail, and which gets no new vote", async () => {
    const { cluster, move } = await start();
    await cluster.files(0).put("file", "first");
    cluster.holdVotesFrom(3);
    await move.join(2, 3, 4);
    await move.until("node 4 reports its failure", () => /files\/file/.test(move.status(4)?.obstacle ?? ""));
    expect(move.areSynced(4)).toBe(false);
  });

  test("is not read, even by a relaxed read, from a node that has not copied it yet", async () => {
    const { cluster, move } = await start();
    await cluster.files(0).put("a", "hello");
    // One old node is not a quorum to copy from.
    await move.kill(0);
    await move.kill(1);
    await move.join(2, 3, 4);
    expect(move.rows(3, "records")).toBe(0);
    const request = { bucket: "files", path: "a", consistency: Consistency.CONSISTENCY_RELAXED, acceptManifest: false };
    const got = await cluster.files(3).channel.unary(FileServiceService.get, request, { timeoutMs: 10_000 });
    expect(text(got.content)).toBe("hello");
  });

  test("can move to three new nodes at once", async () => {
    const { cluster, move } = await start({ nodes: 6 });
    await fill(cluster);
    await move.join(4, 5, 6);
    await move.synced(4, 5, 6);
    await move.complete();
    for (const index of [0, 1, 2]) await move.kill(index);
    await expectFilled(cluster, 4);
  });

  test("settles a write that reached only one node, so that later reads agree on its outcome", async () => {
    const { cluster, move } = await start();
    await cluster.files(0).put("file", "first");
    cluster.holdVotesFrom(0);
    const writing = cluster
      .files(0)
      .put("file", "second")
      .catch(() => undefined);
    await cluster.clock.advance(100);
    await move.join(2, 3, 4);
    cluster.network.release();
    await move.synced(2, 3, 4);
    await writing;
    await move.complete();
    const found = await contentOf(cluster, 3, "file");
    expect(["first", "second"]).toContain(found);
    await move.kill(1);
    expect(await contentOf(cluster, 2, "file")).toBe(found);
  });

  test("keeps an acknowledged write that survives on only one node and has no commit hint", async () => {
    const { cluster, move } = await start({ nodes: 5 });
    await cluster.files(0).put("file", "first");
    const third = cluster.nodes[2]?.address;
    cluster.network.gate = ({ to, path }) => to !== third || !path.endsWith("/Exchange");
    await cluster.files(0).put("file", "second");
    // Kill it before it can send the commit hint.
    await move.kill(0);
    cluster.network.release();
    await move.join(3, 4, 5);
    await move.synced(3, 4, 5);
    await move.complete();
    await move.kill(1);
    for (const index of [2, 3, 4]) expect(await contentOf(cluster, index, "file")).toBe("second");
  });

  test("moves with one old node dead, but waits and names the missing nodes if two are dead", async () => {
    const { cluster, move } = await start();
    await fill(cluster);
    await move.kill(0);
    await move.join(2, 3, 4);
    await move.synced(2, 3, 4);
    await move.complete();
    await expectFilled(cluster, 3);
    await move.kill(1);
    await move.kill(2);
    await move.join(1, 3, 4);
    await move.until("node 4 says what is in the way", () => (move.status(4)?.obstacle ?? "").includes("DataNode 2"));
    expect(move.status(4)).toMatchObject({ joiningPartitions: partitionCount });
  });

  test("is copied in full to the new group even if W = N and one old node is permanently lost", async () => {
    const { cluster, move } = await start({ buckets: [filesBucket, strict] });
    await cluster.files(0).put("file", "content", { bucket: "strict" });
    await move.kill(2);
    await move.join(1, 2, 4);
    await move.synced(1, 2, 4);
    await move.complete();
    expect(await contentOf(cluster, 3, "file", "strict")).toBe("content");
    await cluster.files(3).put("file", "next", { bucket: "strict" });
    expect(await contentOf(cluster, 0, "file", "strict")).toBe("next");
  });

  test("resumes moving if the new node restarts", async () => {
    const { cluster, move } = await start();
    await fill(cluster);
    await move.kill(0);
    await move.kill(1);
    await move.join(2, 3, 4);
    await move.until("node 4 waits", () => (move.status(4)?.obstacle ?? "") !== "");
    await move.kill(3);
    await move.restart(0);
    await move.restart(1);
    await move.restart(3);
    await move.synced(2, 3, 4);
    const records = move.rows(3, "records");
    await move.kill(3);
    await move.restart(3);
    await move.synced(2, 3, 4);
    expect(move.rows(3, "records")).toBe(records);
    await move.complete();
    await expectFilled(cluster, 3);
  });

  test("starts empty on a node that rejoins it, so a file stays deleted after its tombstone was erased", async () => {
    const { cluster, move } = await start({ config: { tombstoneGraceMs: 1000 } });
    await cluster.files(0).put("kept", "kept");
    await cluster.files(0).put("deleted", "old");
    await move.join(2, 3, 4);
    await move.synced(2, 3, 4);
    // Node 1 goes away before it can drop anything.
    await move.kill(0);
    await move.complete();
    await cluster.files(3).delete("deleted");
    await move.until("the tombstone is gone", () => [1, 2, 3].every((index) => move.rows(index, "records") === 1));
    await move.restart(0);
    await move.join(1, 2, 3);
    await move.synced(1, 2, 3);
    await move.complete();
    await move.kill(2);
    await expect(cluster.files(0).get("deleted")).rejects.toMatchObject({ code: "not_found" });
    expect(await contentOf(cluster, 0, "kept")).toBe("kept");
  });

  test("starts its move again if another move from the same old group supersedes the first", async () => {
    const { cluster, move } = await start({ nodes: 5 });
    await fill(cluster);
    await move.join(3, 4, 5);
    await move.synced(3, 4, 5);
    await move.kill(4);
    await move.join(2, 3, 4);
    await move.synced(2, 3, 4);
    await move.complete();
    await move.kill(0);
    await expectFilled(cluster, 3);
  });

  test("is deleted from a node that joined it twice and is then left out", async () => {
    const { cluster, move } = await start({ nodes: 5 });
    await fill(cluster);
    for (const group of [
      [3, 4, 5],
      [2, 3, 4],
      [1, 2, 5],
    ]) {
      await move.join(...group);
      await move.synced(...group);
    }
    await move.until("node 4 has dropped its records", () => move.rows(3, "records") === 0);
  });

  test("keeps the files of a bucket whose deletion is attempted and refused during the move", async () => {
    const { cluster, move } = await start({ nodes: 6 });
    await fill(cluster);
    cluster.superNode.publish({ buckets: [{ ...filesBucket, deleting: true }] });
    await move.join(4, 5, 6);
    await cluster.clock.advance(2000);
    cluster.superNode.publish({ buckets: [filesBucket] });
    await move.synced(4, 5, 6);
    await move.complete();
    await expectFilled(cluster, 4);
  });

  test("finishes its move once a bucket that was being deleted is gone", async () => {
    const { cluster, move } = await start({ buckets: [filesBucket, memory] });
    await cluster.files(0).put("left over", "x", { bucket: "memory" });
    cluster.superNode.publish({ buckets: [filesBucket, { ...memory, deleting: true }] });
    await move.join(2, 3, 4);
    await move.until("node 4 waits", () => (move.status(4)?.obstacle ?? "").includes("being deleted"));
    cluster.superNode.publish({ buckets: [filesBucket] });
    await move.synced(2, 3, 4);
  });

  test("moves with its chunks: the old node hands over those that arrive late, and keeps none", async () => {
    const { cluster, move } = await start();
    const client = new LargeClient(cluster);
    const bytes = noise(300_000, 7);
    await client.write("large", 1, bytes);
    // Chunks of an upload that no version references yet.
    await client.upload("pending", 2, noise(200_000, 8));
    await move.join(2, 3, 4);
    await move.synced(2, 3, 4);
    expect(move.rows(3, "chunks")).toBe(move.rows(0, "chunks"));
    await client.writeChunk(0, "pending", { number: 2, index: 99 }, noise(1000, 9));
    await move.complete();
    await move.until("node 1 has no chunks", () => move.rows(0, "chunks") === 0);
    expect(Buffer.compare(await client.read("large", { through: 3 }), Buffer.from(bytes))).toBe(0);
    for (const node of [1, 2, 3]) expect(await client.held(node, "pending", 2, 100)).toContain(99);
    await move.until("node 1 says so", () => move.status(1)?.leavingPartitions === 0);
  });

  test("keeps its chunks on the old node while a new replica is down", async () => {
    const { cluster, move } = await start();
    const client = new LargeClient(cluster);
    await client.write("large", 1, noise(300_000, 7));
    await move.join(2, 3, 4);
    await move.synced(2, 3, 4);
    await move.kill(3);
    await move.complete();
    await move.until("node 1 waits", () => (move.status(1)?.obstacle ?? "").includes("chunks"));
    expect(move.rows(0, "chunks")).toBeGreaterThan(0);
    await move.restart(3);
    await move.until("node 1 has no chunks", () => move.rows(0, "chunks") === 0);
  });
});
