import { expect, test } from "@jest/globals";
import { SnapshotServiceService } from "@quorumfs/proto";
import { play } from "../recovery/disaster.js";

test("the snapshots of many buckets share their changes of the cluster, and one that is refused fails alone", () =>
  play({ nodes: 1, replicas: 1 }, async ({ fs, cluster }) => {
    const buckets = Array.from({ length: 16 }, (_, at) => `box-${at}`);
    for (const bucket of buckets) {
      await fs.buckets.create(bucket);
      await fs.put(`${bucket}/a`, "old");
    }
    await fs.snapshots.create("box-5", { name: "one" });
    const revisions = new Set();
    cluster.network.observe = (path, message) => {
      if (path === SnapshotServiceService.settleVotes.path && message.revision) revisions.add(message.revision);
    };
    const taken = await Promise.allSettled(buckets.map((bucket) => fs.snapshots.create(bucket, { name: "one" })));
    expect(buckets.filter((_, at) => taken[at].status === "rejected")).toEqual(["box-5"]);
    expect(revisions.size).toBeLessThan(buckets.length / 2);
    for (const bucket of buckets) {
      await fs.put(`${bucket}/a`, "new");
      expect(Buffer.from((await fs.get(`${bucket}--one/a`)).content).toString()).toBe("old");
    }
  }));
