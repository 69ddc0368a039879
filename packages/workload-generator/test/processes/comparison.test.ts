import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { binary, buildOnce, type Cluster, Program, startCluster } from "@quorumfs/test-support";

let cluster: Cluster;

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 8 } });
});
afterAll(() => cluster.close());

async function run(flags: string) {
  const line = `-e ${cluster.endpoints[0]} --ops 30 --files 5 --concurrency 2 ${flags}`;
  await using program = new Program(binary("workload"), line.split(" "));
  return { ...(await program.ended), stdout: program.stdout, stderr: program.stderr };
}

test("one command runs four modes on each choice of quorums, and leaves no bucket", async () => {
  const page = `${cluster.dataDir}/report.html`;
  const { code, stdout } = await run(`--compare all --verify --report ${page}`);
  expect(code).toBe(0);
  const rows = [...stdout.matchAll(/^│ ([a-z-]+) +│ 3 │ (\d) │ (\d) │.* 0 │$/gm)].map((row) => row.slice(1).join(" "));
  const modes = ["read-heavy", "write-heavy", "balanced", "state-query"];
  expect(rows).toEqual(modes.flatMap((mode) => ["1 3", "2 2", "3 1"].map((pair) => `${mode} ${pair}`)));
  expect(stdout).toContain("linearizable: yes (all 9 runs");
  for (const text of [stdout, readFileSync(page, "utf8")]) expect(text.match(/R=\d W=\d/g)).toHaveLength(12);
  expect(await (await cluster.client()).buckets.list()).toMatchObject([{ name: "files" }]);
});

test.each([
  ["table", "bucket files: N=3, R=2, W=2"],
  ["csv --processes 2", ",balanced,files,3,2,2\n"],
])("a report names its bucket and quorums: %s", async (output, text) => {
  expect((await run(`-o ${output}`)).stdout).toContain(text);
});

test("quorums that do not overlap are refused before any run", async () => {
  expect(await run("--compare 2/2,1/1")).toMatchObject({ code: 2, stderr: expect.not.stringContaining("warm-up") });
});

test("the advice for files that are kept deletes their versions too", async () => {
  await (await cluster.client()).buckets.create("history", { versioning: "enabled" });
  expect((await run("--bucket history --keep")).stderr).toMatch(/rm -r history\/workload\/\w+ --all-versions\n/);
});

test("a run that fails says where its files are", async () => {
  const client = await cluster.client();
  await client.buckets.create("small");
  const line = `-e ${cluster.endpoints[0]} --bucket small --files 1000000 --progress json`;
  await using program = new Program(binary("workload"), line.split(" "));
  await cluster.waitUntil("it has written files", async () => /"done":[1-9]/.test(program.stderr));
  await client.buckets.setSettings("small", { quotaBytes: 1 });
  await program.ended;
  expect(program.stderr).toMatch(/rm -r small\/workload\/\w+\n.*could not create the files/s);
});
