import { expect, test } from "@jest/globals";
import { moved, startCluster, waitUntil } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { ask } from "@quorumfs/test-support/console-requests";

test("the audit log finds a path as it shows it, names the browser, and says that a lost node has taken entries along", async () => {
  await using cluster = await startCluster({ nodes: 2, replicas: 1, console: true, superNode: { partitions: 4 } });
  const fs = await cluster.client();
  const page = async (query = "") => (await ask(cluster.consoleUrl, `/api/audit?${query}`)).json;
  const found = async (query: string) => (await page(query)).entries.flatMap(({ path }) => path ?? []).sort();
  await fs.buckets.create("docs", { audit: "writes" });
  for (const path of ["plan", "docs/plan", "other"]) await fs.put(`docs/${path}`, "x");
  await waitUntil("the log has all", async () => (await found("")).length === 3);
  expect(await found("path=docs/plan")).toEqual(["docs/plan", "plan"]);
  expect(await found("bucket=docs&path=docs/oth")).toEqual(["other"]);
  expect(await found("path=docs/")).toEqual(["docs/plan", "other", "plan"]);
  expect((await page()).warning).toBeNull();

  await ask(cluster.consoleUrl, "/api/files/content?bucket=docs&path=up", {
    method: "PUT",
    body: "x",
    localAddress: "127.0.0.2",
  });
  expect((await page("path=up")).entries[0]).toMatchObject({ operation: "put", by: "console", address: "127.0.0.2" });

  await fs.layout.drain(2);
  await moved(fs);
  await cluster.stop(2);
  await waitUntil("node 2 is down", async () => (await fs.status()).nodes.some(({ state }) => state === "down"));
  await fs.layout.apply([{ node: 2, role: "lost" }]);
  const gap = "entries are missing, because DataNode 2 left the cluster with its log";
  await waitUntil("the gap is shown", async () => (await page()).warning === gap);
  expect((await page(`since=${Date.now() + 1000}`)).warning).toBeNull();
  expect((await runInProcess(["audit", "show", "--endpoint", cluster.endpoints[0]])).stderr).toContain(gap);
});
