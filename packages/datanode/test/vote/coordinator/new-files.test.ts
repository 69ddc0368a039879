import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { MemoryDisk, settle } from "@quorumfs/test-support/fakes";
import { SmallCluster } from "../../support/small-cluster.js";

let cluster: SmallCluster;
beforeEach(async () => {
  cluster = await SmallCluster.start({ config: { tombstoneGraceMs: 10_000 } });
  // Wait until the nodes have compared their records.
  await cluster.clock.advance(10_000);
});
afterEach(() => cluster.close());

const ifAbsent = { condition: { $case: "ifAbsent", value: true } } as const;
const text = async (index: number) => new TextDecoder().decode((await cluster.files(index).get("a")).content);
const rows = (table: string) => cluster.disks.map((disk) => disk.table(table).count());

/** Counts the frames of votes that node 1 sends from now on. */
function countFrames() {
  const frames = { sent: 0 };
  cluster.network.gate = ({ from, path }) => {
    if (from === "1" && path.endsWith("/Exchange")) frames.sent += 1;
    return true;
  };
  return frames;
}

describe("a new file (N=3 R=2 W=2)", () => {
  test.each([1, 5000])("of %i bytes takes one frame to each peer, and is stored on all three", async (size) => {
    const frames = countFrames();
    await cluster.files(0).put("a", "x".repeat(size), ifAbsent);
    await cluster.clock.advance(200);
    expect(frames.sent).toBe(2);
    expect(rows("records")).toEqual([1, 1, 1]);
    expect(rows("promises")).toEqual([0, 0, 0]);
    expect(await text(1)).toHaveLength(size);
  });

  test("takes one frame per peer even after tombstones were collected, and gets a version above theirs", async () => {
    await cluster.files(0).put("a", "1");
    await cluster.files(0).delete("a");
    await cluster.clock.waitUntil("the tombstone is gone", () => !rows("records").includes(1), 60_000);
    const frames = countFrames();
    const { file } = await cluster.files(0).put("a", "2");
    expect(frames.sent).toBe(2);
    expect(file?.version).toBeGreaterThan(2);
  });

  test("is not sent until the local promise is durable, and then needs only the peers' votes", async () => {
    cluster.disks[0]?.hold();
    const frames = countFrames();
    const putting = cluster.files(0).put("a", "1");
    await settle();
    const sentAtFirst = frames.sent;
    await cluster.clock.advance(100);
    await putting;
    cluster.disks[0]?.release();
    expect(sentAtFirst).toBe(0);
    expect(await text(1)).toBe("1");
  });

  test("does not overwrite an existing file that only the coordinator missed", async () => {
    cluster.network.gate = ({ from, to }) => from !== "2" || to !== cluster.nodes[0]?.address;
    await cluster.files(1).put("a", "1");
    expect(rows("records")).toEqual([0, 1, 1]);
    // Use a ballot above the file's, so that only the rule for CREATE can refuse it.
    const putting = cluster.files(0).put("a", "2", { ...ifAbsent, seenVersion: 50 });
    const refused = expect(putting).rejects.toMatchObject({ code: "precondition_failed" });
    await cluster.clock.advance(500);
    await refused;
    expect(await text(0)).toBe("1");
  });

  test("fails definitely if both peers are disconnected", async () => {
    await Promise.all(cluster.nodes.slice(1).map((node) => node.close()));
    await settle();
    await expect(cluster.files(0).put("a", "1")).rejects.toMatchObject({ code: "quorum_unavailable" });
  });

  test("has an unknown outcome if both peers are silent, and fails definitely once they count as down", async () => {
    cluster.holdVotesFrom(0);
    const unknown = expect(cluster.files(0).put("a", "1")).rejects.toMatchObject({ code: "unknown_outcome" });
    await cluster.clock.advance(15_000);
    await unknown;
    await expect(cluster.files(0).put("b", "1")).rejects.toMatchObject({ code: "quorum_unavailable" });
  });

  test("has a definite outcome even if the restarted coordinator has missed many writes to a file of that name", async () => {
    await cluster.nodes[0]?.close();
    await settle();
    for (let write = 0; write < 12; write += 1) await cluster.files(1).put("a", "1");
    cluster.network.gate = ({ path }) => !path.includes("SyncService");
    await cluster.startNode(0, cluster.disks[0] ?? new MemoryDisk());
    expect(rows("records")).toEqual([0, 1, 1]);
    await Promise.all([cluster.files(0).put("a", "2"), cluster.clock.advance(500)]);
    expect(await text(0)).toBe("2");
  });
});

describe("a delete through a node that has not written the file", () => {
  test("takes one frame to each peer, and leaves no promise behind", async () => {
    await cluster.files(1).put("a", "1");
    await cluster.clock.advance(200);
    const frames = countFrames();
    await cluster.files(0).delete("a");
    await cluster.clock.advance(200);
    expect(frames.sent).toBe(2);
    expect(rows("promises")).toEqual([0, 0, 0]);
    await expect(text(2)).rejects.toMatchObject({ code: "not_found" });
  });

  test("judges its condition by a newer version that only this node has missed", async () => {
    const { file } = await cluster.files(1).put("a", "1");
    await cluster.clock.advance(200);
    cluster.network.gate = ({ from, to }) => from !== "2" || to !== cluster.nodes[0]?.address;
    await cluster.files(1).put("a", "2");
    // Use a ballot above the file's, so that only the rule for REPLACE can refuse it.
    const options = { condition: { $case: "ifVersion", value: file?.version ?? 0 }, seenVersion: 50 } as const;
    const refused = expect(cluster.files(0).delete("a", options)).rejects.toMatchObject({
      code: "precondition_failed",
    });
    await cluster.clock.advance(500);
    await refused;
    expect(await text(2)).toBe("2");
  });
});
