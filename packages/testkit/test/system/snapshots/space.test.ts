import { expect, test } from "@jest/globals";
import { SnapshotServiceService } from "@quorumfs/proto";
import { play } from "../recovery/disaster.js";

test("the space of a snapshot is counted in parts, so no deadline limits the size of its bucket", () =>
  play({ nodes: 1, replicas: 1 }, async (story) => {
    const { fs, cluster, world } = story;
    const files = 1050;
    const writeAll = async (content: string) => {
      for (let first = 0; first < files; first += 50)
        await Promise.all(Array.from({ length: 50 }, (_, at) => fs.put(`box/${first + at}`, content)));
    };
    await fs.buckets.create("box");
    await writeAll("old");
    await fs.snapshots.create("box", { name: "one" });
    await writeAll("later");
    // Each page takes more than half of the caller's time.
    cluster.network.observe = (path, message) => {
      if (path !== SnapshotServiceService.reviewPreserved.path || message.after === undefined) return;
      cluster.superNode.pause();
      void world.sleep(2100).then(() => cluster.superNode.resume());
    };
    const listed = await fs.snapshots.list("box", { withSpace: true, timeoutMs: 4000 });
    expect(listed).toMatchObject([{ heldBytes: 3 * files, exclusiveBytes: 3 * files }]);
  }));
