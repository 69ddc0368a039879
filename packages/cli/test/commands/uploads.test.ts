import { expect, test } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";
import { MemoryLayout } from "../fakes/memory-layout.js";

test("list names the machine of a DataNode that does not answer", async () => {
  const layout = Object.assign(new MemoryLayout(), { known: [{ id: 2, address: "n3:7100" }] });
  const uploads = { list: async () => ({ uploads: [], unreachable: [{ node: 2, reason: "no answer" }] }) };
  const cluster = Object.defineProperties(new MemoryCluster(), {
    layout: { value: layout },
    uploads: { value: uploads },
  });
  const bench = new CliBench(cluster);
  const { err } = await bench.run(["uploads", "list", "files"]).finally(() => bench.close());
  expect(err).toContain("DataNode 2 on n3 was left out: no answer");
});
