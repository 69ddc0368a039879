/** `npm run bench -- catalog`: how fast the PostgreSQL catalog loads, and what the change feed costs. */
import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs, promisify } from "node:util";
import type { QuorumFs } from "@quorumfs/client";
import { commandScript } from "@quorumfs/platform";
import { BenchCluster } from "./bench-cluster.js";
import { describeMachine } from "./machine.js";
import { cpuMicroseconds, peakMemoryBytes } from "./proc.js";
import { writeResults } from "./results-file.js";
import { fill } from "./state.js";

const usage = `npm run bench -- catalog --postgres URL [options]

Starts a SuperNode and three DataNodes as processes, stores small files, and loads them into a schema of its own, which
it drops afterwards. Then it measures the change feed. Needs psql.

  --postgres URL       a database in which it may create a schema
  --files N            files to store (default 1,000,000)
  --name NAME          write bench/results/NAME.json (default: catalog)
`;

const run = promisify(execFile);
const rounds = 4;
const delaySamples = 51;

export async function benchCatalog(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      postgres: { type: "string" },
      files: { type: "string", default: "1000000" },
      name: { type: "string", default: "catalog" },
      help: { type: "boolean", default: false },
    },
  });
  const files = Number(values.files);
  if (values.help || values.postgres === undefined || !(files >= 1)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  const about = { benchmark: "catalog", startedAt: new Date().toISOString(), machine: describeMachine() };
  await using cluster = await BenchCluster.start({});
  await using client = await cluster.connect();
  await fill(client, { files, deadline: Infinity });
  const load = await measureLoad(cluster, values.postgres, files);
  console.table(load);
  const feed = await measureFeed(cluster, client, Math.ceil(files / 100));
  console.table(feed);
  await writeResults(values.name, { ...about, load, feed });
}

async function measureLoad(cluster: BenchCluster, postgres: string, files: number): Promise<object> {
  const schema = `quorumfs_bench_${process.pid}`;
  const sql = async (text: string) => (await run("psql", ["-XAt", "-c", text, postgres])).stdout;
  const flags = [
    "--postgres",
    postgres,
    "--schema",
    schema,
    "-e",
    cluster.superNode.address,
    "--log-dir",
    cluster.directory,
  ];
  const startedMs = performance.now();
  const loading = run(process.execPath, [commandScript("quorumfs-catalog"), ...flags, "--once"]);
  const pid = loading.child.pid ?? 0;
  const nodesBefore = dataNodesCpu(cluster);
  let [peakBytes, catalogCpu] = [0, 0];
  const sampler = setInterval(() => {
    peakBytes = peakMemoryBytes(pid) || peakBytes;
    catalogCpu = cpuMicroseconds([pid]) ?? catalogCpu;
  }, 50);
  try {
    await loading;
    const seconds = (performance.now() - startedMs) / 1000;
    const cpu = {
      catalogCpuSeconds: catalogCpu / 1e6,
      dataNodesCpuSeconds: (dataNodesCpu(cluster) - nodesBefore) / 1e6,
    };
    const rows = Number(await sql(`SELECT count(*) FROM ${schema}.file`));
    if (rows !== files) throw new Error(`the catalog has ${rows} of ${files} files`);
    const tableBytes = Number(await sql(`SELECT pg_total_relation_size('${schema}.file')`));
    return { files, seconds, ...cpu, peakMemoryMiB: peakBytes / 2 ** 20, tableMiB: tableBytes / 2 ** 20 };
  } finally {
    clearInterval(sampler);
    await sql(`DROP SCHEMA IF EXISTS ${schema} CASCADE`);
  }
}

async function measureFeed(cluster: BenchCluster, client: QuorumFs, writesPerRound: number): Promise<object> {
  const buckets = ["plain", "watched"] as const;
  for (const bucket of buckets) await client.buckets.create(bucket);
  const since = await client.watchCursor("watched");
  const cost = { plain: 0, watched: 0 };
  for (let round = 0; round < rounds; round += 1) {
    for (const bucket of buckets) {
      const before = dataNodesCpu(cluster);
      await fill(client, { files: writesPerRound, deadline: Infinity, under: `${bucket}/${round}` });
      // Stores apply their journals within a second.
      await sleep(1200);
      cost[bucket] += (dataNodesCpu(cluster) - before) / (rounds * writesPerRound);
    }
  }
  const startedMs = performance.now();
  let changes = 0;
  for await (const _change of client.watch("watched", { since, follow: false })) changes += 1;
  return {
    backlogChangesPerSecond: (1000 * changes) / (performance.now() - startedMs),
    cpuMicrosecondsPerWriteWithoutFeed: cost.plain,
    cpuMicrosecondsPerWriteWithFeed: cost.watched,
    medianDelayMs: await measureDelay(client),
  };
}

/** The median time from the start of a write until the feed reports it. */
async function measureDelay(client: QuorumFs): Promise<number | undefined> {
  const changes = client.watch("watched", { since: await client.watchCursor("watched") })[Symbol.asyncIterator]();
  const delaysMs = [];
  while (delaysMs.length < delaySamples) {
    const startedMs = performance.now();
    await Promise.all([changes.next(), client.put("watched/probe", "")]);
    delaysMs.push(performance.now() - startedMs);
  }
  await changes.return?.();
  return delaysMs.sort((a, b) => a - b)[delaySamples >> 1];
}

function dataNodesCpu({ dataNodes }: BenchCluster): number {
  return cpuMicroseconds(dataNodes.map(({ pid }) => pid)) ?? NaN;
}
