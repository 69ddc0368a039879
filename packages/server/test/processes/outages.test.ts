import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import {
  buildOnce,
  buildTimeoutMs,
  type Cluster,
  startCluster,
  VerifiedWorkload,
  waitUntil,
} from "@quorumfs/test-support";
import { describeInSoak } from "@quorumfs/test-support/suite";

let cluster: Cluster<"processes">;
let client: QuorumFs;

beforeAll(buildOnce, buildTimeoutMs);

beforeAll(async () => {
  cluster = await startCluster({ kind: "processes", nodes: 3 });
  client = cluster.admin;
});

afterAll(() => cluster.close());

const memberOf = (victim: number | "supernode") => {
  const member = cluster.members.find(({ party }) => party === victim);
  if (!member) throw new Error(`no member ${victim}`);
  return member;
};

// In CI, the test of `quorumfs-local` kills a DataNode under a verified load.
describeInSoak("kill -9 during a verified workload", () => {
  test.each([[1], ["supernode" as const]])(
    "killing %s causes no failed operation and no consistency violation",
    async (victim) => {
      await using workload = new VerifiedWorkload(cluster.endpoints.join(), ["--concurrency", "32", "--files", "64"]);
      await workload.performed(200);
      const member = memberOf(victim);
      await member.kill();
      await cluster.start(member);
      if (typeof victim === "number") {
        await waitUntil("the node votes again", async () =>
          (await client.put(`files/votes-again-${performance.now()}`, "x")).acknowledged.includes(victim),
        );
      }
      await cluster.ready();
      await workload.performed(500);
      await workload.expectNoFailure();
    },
    60_000,
  );
});

// In CI, the simulator cuts the power, and full-volume.test.ts reads what a killed server has acknowledged.
describeInSoak("kill -9 of all four processes", () => {
  test("every acknowledged write survives the restart", async () => {
    const acknowledged = new Map<string, string>();
    const writing = Array.from({ length: 32 }, async (_, index) => {
      for (let round = 0; ; round += 1) {
        const name = `files/crash-${index}-${round % 4}`;
        const content = `${index} ${round}`;
        try {
          await client.put(name, content, { timeoutMs: 3_000 });
          acknowledged.set(name, content);
        } catch {
          // The outcome is unknown, so the file may have either content.
          acknowledged.delete(name);
          return;
        }
      }
    });
    await waitUntil("writes are acknowledged", () => acknowledged.size >= 120);
    await Promise.all(cluster.members.map((member) => member.kill()));
    await Promise.all(writing);
    await Promise.all(cluster.members.map((member) => cluster.start(member)));
    await cluster.ready();
    expect(acknowledged.size).toBeGreaterThan(60);
    for (const [name, content] of acknowledged) {
      const got = await client.get(name);
      expect([name, new TextDecoder().decode(got.content)]).toEqual([name, content]);
    }
  }, 60_000);
});
