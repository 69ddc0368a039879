/** Garbled keys in the store of a cluster's only DataNode, with the real programs. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect } from "@jest/globals";
import { buildOnce, buildTimeoutMs, startCluster } from "@quorumfs/test-support";
import { inMemory, pathTo } from "@quorumfs/test-support/disks";
import { soakTest } from "@quorumfs/test-support/suite";
import { recordKey } from "../../src/store/records/record-key.js";
import { all, noise } from "../support/bad-sectors.js";

const nodeHeaderBytes = 8;

beforeAll(buildOnce, buildTimeoutMs);

// stray-records.test.ts and the storage package's damaged-pages.test.ts check these rules in one process.
soakTest(
  "two neighbors with garbled keys in bucket 0 are served; the large one is repaired, the small one reported",
  async () => {
    await using cluster = await startCluster({ kind: "manual", nodes: 1 });
    await cluster.startSuperNode("--tls", "required", "--replicas", "1");
    await cluster.startNode(1, "--join", cluster.joinToken);
    await cluster.ready();
    const client = await cluster.client(await cluster.login());
    const files = Object.entries({ a: noise("a", 10), b: noise("b", 140_000) });
    for (const [name, content] of files) await client.put(`files/${name}`, content);
    const { id } = await client.buckets.info("files");
    await cluster.stop(1);

    const path = join(cluster.directory, "node-1/records/data.mdb");
    const [original, bytes] = [readFileSync(path), readFileSync(path)];
    for (const [name] of files) {
      const { node } = pathTo(inMemory(original), "records", recordKey(id, name).bytes).at(-1);
      bytes.write(`\0\0\0\0${name.toUpperCase()}`, node + nodeHeaderBytes);
    }
    writeFileSync(path, bytes);
    await cluster.startNode(1);
    await cluster.ready();

    for (const [name, content] of files)
      expect(Buffer.compare((await client.get(`files/${name}`)).content, content)).toBe(0);
    expect(await all(client.recovery.report())).toMatchObject([{ name: "#0/A", kind: "missing" }]);
    expect(await all(client.list("files"))).toMatchObject([{ name: "files/b" }]);
  },
  300_000,
);
