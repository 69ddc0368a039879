import { afterEach, describe, expect, it } from "@jest/globals";
import { CopyState, FileServiceService, Verdict } from "@quorumfs/proto";
import { settle } from "@quorumfs/test-support/fakes";
import { SmallCluster } from "../../support/small-cluster.js";

let cluster: SmallCluster;
afterEach(() => cluster.close());

function explain(path: string, index = 0, bucket = "files") {
  const { channel } = cluster.files(index);
  return channel.unary(FileServiceService.explain, { bucket, path }, { timeoutMs: 10_000 });
}

describe("explain (N=3 R=2 W=2)", () => {
  it("reports every replica's copy of a file, through any node", async () => {
    cluster = await SmallCluster.start();
    const { file } = await cluster.files(0).put("a", "one");
    await settle();
    for (const index of [0, 1, 2]) {
      const explanation = await explain("a", index);
      expect(explanation).toMatchObject({
        verdict: Verdict.VERDICT_FOUND,
        coordinator: index + 1,
        replicas: 3,
        readQuorum: 2,
        writeQuorum: 2,
        promiseQuorum: 2,
        joint: false,
        version: { version: file?.version, size: 3, deleted: false, chunks: 0 },
        chunkHolders: [],
      });
      expect(explanation.votes.map(({ node }) => node).sort()).toEqual([1, 2, 3]);
      for (const vote of explanation.votes) {
        expect(vote).toMatchObject({
          counted: true,
          current: true,
          joining: false,
          failure: "",
          copy: { state: CopyState.COPY_STATE_GOOD, version: file?.version, size: 3 },
        });
        expect(vote.address).toBe(cluster.nodes[vote.node - 1]?.address);
      }
    }
  });

  it("changes nothing: a second call gives the same answer, and the next write needs no new promise", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "one");
    await settle();
    const first = await explain("a");
    expect(await explain("a")).toEqual(first);
    // The earlier votes included a promise, so the write starts with ACCEPT and gets the next version.
    const { file } = await cluster.files(0).put("a", "two");
    expect(file?.version).toBe((first.version?.version ?? 0) + 1);
  });

  it("distinguishes a missing file, a deleted file and a missing bucket", async () => {
    cluster = await SmallCluster.start();
    expect(await explain("none")).toMatchObject({ verdict: Verdict.VERDICT_ABSENT, version: undefined });
    await cluster.files(0).put("a", "one");
    await cluster.files(0).delete("a");
    await settle();
    expect(await explain("a")).toMatchObject({ verdict: Verdict.VERDICT_ABSENT, version: { deleted: true } });
    await expect(explain("a", 0, "other")).rejects.toMatchObject({ code: "not_found" });
    await expect(explain("a\0")).rejects.toMatchObject({ code: "invalid_argument" });
  });

  it("finds the file with one node down, and reports which node failed and why", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "one");
    await cluster.nodes[2]?.close();
    await settle();
    const explanation = await explain("a");
    expect(explanation.verdict).toBe(Verdict.VERDICT_FOUND);
    const vote = explanation.votes.find(({ node }) => node === 3);
    expect(vote).toMatchObject({ counted: false, copy: undefined });
    expect(vote?.failure).not.toBe("");
    expect(explanation.readNeeds).toContain("all of them are needed");
  });

  it("returns a no-quorum verdict, not an error, with two nodes down", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "one");
    await cluster.nodes[1]?.close();
    await cluster.nodes[2]?.close();
    await settle();
    const explanation = await explain("a");
    expect(explanation).toMatchObject({ verdict: Verdict.VERDICT_NO_QUORUM, version: undefined });
    expect(explanation.reasons.at(-1)).toBe("So a read fails: it needs 2 answers but gets only 1.");
  });

  it("reports a half-finished write as unsettled, and does not settle it", async () => {
    cluster = await SmallCluster.start();
    await cluster.files(0).put("a", "one");
    await settle();
    // The next ACCEPT reaches its own replica only.
    cluster.holdVotesFrom(0);
    const lost = expect(cluster.files(0).put("a", "two")).rejects.toMatchObject({ code: "unknown_outcome" });
    await settle();
    for (let asked = 0; asked < 2; asked += 1) {
      const explanation = await explain("a", 1);
      expect(explanation.verdict).toBe(Verdict.VERDICT_UNSETTLED);
      expect(explanation.votes.filter(({ copy }) => copy?.version === explanation.version?.version)).toHaveLength(1);
    }
    await cluster.clock.advance(15_000);
    await lost;
  });

  it("limits concurrent requests", async () => {
    cluster = await SmallCluster.start();
    await settle();
    cluster.network.gate = ({ path }) => !path.endsWith("/Inspect");
    const asking = Array.from({ length: 20 }, () =>
      explain("a").then(
        () => "told",
        (error: unknown) => error,
      ),
    );
    await settle();
    cluster.network.release();
    const ends = await Promise.all(asking);
    expect(ends.filter((end) => end === "told")).toHaveLength(16);
    expect(ends.find((end) => end !== "told")).toMatchObject({
      code: "resource_exhausted",
      details: { retryAfterMs: 200 },
    });
  });
});
