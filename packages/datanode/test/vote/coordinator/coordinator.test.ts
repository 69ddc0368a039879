import { afterEach, describe, expect, it } from "@jest/globals";
import { settle } from "@quorumfs/test-support/fakes";
import { SmallCluster } from "../../support/small-cluster.js";

let cluster: SmallCluster;
afterEach(() => cluster.close());

const text = async (index: number, path: string) =>
  new TextDecoder().decode((await cluster.files(index).get(path)).content);

describe("coordinator (N=3 R=2 W=2)", () => {
  it("keeps working with one node down", async () => {
    cluster = await SmallCluster.start();
    await cluster.nodes[2]?.close();
    await settle();
    await cluster.files(0).put("a", "1");
    await cluster.files(1).put("a", "2");
    expect(await text(0, "a")).toBe("2");
  });

  it("with two nodes down, reports the needed and received answers and the reasons", async () => {
    cluster = await SmallCluster.start();
    await cluster.nodes[1]?.close();
    await cluster.nodes[2]?.close();
    await settle();
    const putting = cluster.files(0).put("a", "1");
    const expectation = expect(putting).rejects.toMatchObject({
      code: "quorum_unavailable",
      details: { needed: 2, nodes: [{ node: 3 }, { node: 2 }] },
    });
    await cluster.clock.advance(3000);
    await expectation;
  });

  it("fails as unavailable, without effect, if peers never answer a PREPARE", async () => {
    cluster = await SmallCluster.start();
    cluster.holdVotesFrom(0);
    const expectation = expect(cluster.files(0).put("a", "1")).rejects.toMatchObject({ code: "quorum_unavailable" });
    await cluster.clock.advance(1500);
    await expectation;
    cluster.network.release();
    await settle();
    await expect(cluster.files(1).get("a")).rejects.toMatchObject({ code: "not_found" });
  });

  it("reports an unknown outcome, never a failure, if ACCEPTs go unanswered", async () => {
    cluster = await SmallCluster.start();
    const files = cluster.files(0);
    await files.put("a", "1");
    await settle();
    // This node holds a promise from its last write, so the next write starts with ACCEPT.
    cluster.holdVotesFrom(0);
    const expectation = expect(files.put("a", "2")).rejects.toMatchObject({ code: "unknown_outcome" });
    await cluster.clock.advance(15_000);
    await expectation;
  });

  it("refuses the retry of a delete for the same reason as the first attempt: the file was absent", async () => {
    cluster = await SmallCluster.start();
    const request = { requestId: new Uint8Array(16).fill(7), mayHaveRun: true };
    await expect(cluster.files(0).delete("a", request)).rejects.toMatchObject({ code: "not_found" });
    await cluster.files(0).put("a", "1");
    await expect(cluster.files(1).delete("a", request)).rejects.toMatchObject({ code: "not_found" });
    expect(await text(2, "a")).toBe("1");
  });

  it("refuses the retry of a failed condition without reporting the current version", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "1");
    const condition = { $case: "ifAbsent", value: true } as const;
    const request = { requestId: new Uint8Array(16).fill(7), mayHaveRun: true, condition };
    const first: unknown = await cluster
      .files(0)
      .put("a", "2", request)
      .catch((error: unknown) => error);
    expect(first).toMatchObject({ code: "precondition_failed", details: { currentVersion: 1 } });
    await cluster.files(0).put("a", "3");
    const again: unknown = await cluster
      .files(1)
      .put("a", "2", request)
      .catch((error: unknown) => error);
    expect(again).toMatchObject({ code: "precondition_failed" });
    expect(again).not.toHaveProperty("details.currentVersion");
  });

  /** Frames of votes that node 1 sends to node 2 from now on. */
  function countFrames(): { sent: number } {
    const frames = { sent: 0 };
    const address = cluster.nodes[1]?.address;
    cluster.network.gate = ({ from, to, path }) => {
      if (from === "1" && to === address && path.endsWith("/Exchange")) frames.sent += 1;
      return true;
    };
    return frames;
  }

  it("the second write to a file by one node takes one round, and sends no commit hint if all have voted", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "1");
    await settle();
    const frames = countFrames();
    await cluster.files(0).put("a", "2");
    await cluster.clock.advance(200);
    expect(frames.sent).toBe(1);
    expect(await text(1, "a")).toBe("2");
  });

  it("sends the commit hint to the remaining peer if one node is down", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "1");
    await cluster.nodes[2]?.close();
    await settle();
    const frames = countFrames();
    await cluster.files(0).put("a", "2");
    const before = frames.sent;
    await cluster.clock.advance(200);
    expect(frames.sent).toBe(before + 1);
  });

  it("a read asks only a quorum at first, so only one peer is contacted", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "1");
    await settle();
    const asked = new Set<string>();
    cluster.network.gate = ({ from, to, path }) => {
      if (from === "1" && path.endsWith("/Exchange")) asked.add(to);
      return true;
    };
    expect(await text(0, "a")).toBe("1");
    expect(asked.size).toBe(1);
  });

  it("a read asks the other peer if the first one does not answer", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "1");
    await settle();
    let silent: string | undefined;
    cluster.network.gate = ({ from, to, path }) => {
      if (from !== "1" || !path.endsWith("/Exchange")) return true;
      silent ??= to;
      return to !== silent;
    };
    const reading = text(0, "a");
    await cluster.clock.advance(150);
    expect(await reading).toBe("1");
  });

  it("applies concurrent writes from all nodes in a single order", async () => {
    cluster = await SmallCluster.start();
    const writing = Promise.all(
      Array.from({ length: 30 }, async (_, index) => {
        for (;;) {
          try {
            return (await cluster.files(index % 3).put("a", String(index))).file?.version;
          } catch {
            await settle();
          }
        }
      }),
    );
    let done = false;
    void writing.then(() => (done = true));
    while (!done) await cluster.clock.advance(10);
    const versions = await writing;
    expect(new Set(versions).size).toBe(30);
    const { file } = await cluster.files(0).stat("a");
    expect(file?.version).toBe(Math.max(...versions.map((version) => version ?? 0)));
  });

  it("refuses a write at once if too many are queued for the file", async () => {
    cluster = await SmallCluster.start();
    cluster.holdVotesFrom(0);
    const puts = Array.from({ length: 66 }, (_, index) => cluster.files(0).put("a", String(index)));
    const outcomes = Promise.allSettled(puts);
    await settle();
    const last = puts.at(-1);
    await expect(last).rejects.toMatchObject({ code: "resource_exhausted" });
    cluster.network.release();
    expect((await outcomes).filter(({ status }) => status === "fulfilled")).toHaveLength(65);
  });

  it("refuses a write that is still queued at its deadline", async () => {
    cluster = await SmallCluster.start({ config: { voteTimeoutMs: 30_000 } });
    cluster.holdVotesFrom(0);
    const puts = [cluster.files(0).put("a", "1"), cluster.files(0).put("a", "2")];
    const outcomes = Promise.allSettled(puts);
    await cluster.clock.advance(10_100);
    expect(await outcomes).toMatchObject([
      { status: "rejected", reason: { code: "quorum_unavailable" } },
      { status: "rejected", reason: { retryable: true } },
    ]);
  });

  it("stops acknowledging after a disk failure, and reports it as fatal", async () => {
    cluster = await SmallCluster.start();
    cluster.disks[0]?.fail("input/output error");
    await cluster.files(1).put("a", "1");
    await settle();
    expect(cluster.fatal.map((error) => error.code)).toEqual(["internal"]);
    const { vote } = await cluster.files(1).stat("a");
    expect(vote?.nodes).not.toContain(1);
  });

  it("close ends running operations", async () => {
    cluster = await SmallCluster.start();
    cluster.holdVotesFrom(0);
    const outcome = Promise.allSettled([cluster.files(0).put("a", "1")]);
    await settle();
    await cluster.nodes[0]?.close();
    expect(await outcome).toMatchObject([{ status: "rejected" }]);
  });
});
