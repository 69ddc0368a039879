/**
 * `npm run bench -- versions`: what an overwrite costs in a versioned bucket, and whether a long history adds to it.
 */
import { parseArgs } from "node:util";
import type { QuorumFs } from "@quorumfs/client";
import { BenchCluster } from "./bench-cluster.js";
import { median } from "./comparison.js";
import { measureLoad } from "./load.js";
import { describeMachine } from "./machine.js";
import { writeResults } from "./results-file.js";

const usage = `npm run bench -- versions [options]

Starts a SuperNode and three DataNodes as processes, and overwrites files of 1 KiB in a plain and in a versioned bucket.

  --versions N         length of the long history (default 100,000)
  --seconds N          length of each measurement (default 3)
  --name NAME          write bench/results/NAME.json (default: versions)
`;

const content = new Uint8Array(1024).fill(1);
const rounds = 3;
const manyInFlight = 64;
const shortHistory = 10;
// The most that a client has under way for one file.
const fillsAtOnce = 4;
const samples = 300;

export async function benchVersions(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      versions: { type: "string", default: "100000" },
      seconds: { type: "string", default: "3" },
      name: { type: "string", default: "versions" },
      help: { type: "boolean", default: false },
    },
  });
  const [versions, seconds] = [Number(values.versions), Number(values.seconds)];
  if (values.help || !(versions >= 1 && seconds > 0)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  const about = { benchmark: "versions", startedAt: new Date().toISOString(), machine: describeMachine() };
  await using cluster = await BenchCluster.start({});
  await using client = await cluster.connect();
  await client.buckets.create("plain");
  await client.buckets.create("versioned", { versioning: "enabled" });
  const overwrites = [];
  for (const inFlight of [1, manyInFlight])
    overwrites.push(await compareBuckets(cluster, client, { inFlight, seconds }));
  console.table(overwrites);
  const history = await compareHistories(client, versions);
  console.table(history);
  await writeResults(values.name, { ...about, overwrites, history });
}

/** The buckets take turns, since the machine's speed drifts. */
async function compareBuckets(
  cluster: BenchCluster,
  client: QuorumFs,
  { inFlight, seconds }: { readonly inFlight: number; readonly seconds: number },
): Promise<object> {
  const pids = cluster.servers.map(({ pid }) => pid);
  const measure = (bucket: string) => {
    let next = 0;
    return measureLoad({
      inFlight,
      operation: async ({ count }) => {
        // Enough files that no two writes meet.
        await client.put(`${bucket}/${next++ % (4 * inFlight)}`, content);
        count(1);
      },
      warmUpMs: 1000 * seconds,
      measureMs: 1000 * seconds,
      pids,
    });
  };
  const pairs = [];
  for (let round = 0; round < rounds; round += 1) {
    pairs.push({ plain: await measure("plain"), versioned: await measure("versioned") });
  }
  return {
    inFlight,
    plainPerSecond: median(pairs.map(({ plain }) => plain.unitsPerSecond)),
    versionedPerSecond: median(pairs.map(({ versioned }) => versioned.unitsPerSecond)),
    timeRatio: median(pairs.map(({ plain, versioned }) => plain.unitsPerSecond / versioned.unitsPerSecond)),
    serverCpuRatio: median(
      pairs.map(({ plain, versioned }) => (versioned.serverMicroseconds ?? NaN) / (plain.serverMicroseconds ?? NaN)),
    ),
    failed: pairs.reduce((sum, { plain, versioned }) => sum + plain.failed + versioned.failed, 0),
  };
}

async function compareHistories(client: QuorumFs, versions: number): Promise<object> {
  const timed = async (name: string): Promise<number> => {
    const startedMs = performance.now();
    await client.put(name, content);
    return performance.now() - startedMs;
  };
  let made = 0;
  const fill = async (): Promise<void> => {
    while (made++ < versions) await client.put("versioned/long", content);
  };
  await Promise.all(Array.from({ length: fillsAtOnce }, fill));
  const [short, long] = [[], []] as [number[], number[]];
  for (let sample = 0; sample < samples; sample += 1) {
    const name = `versioned/short-${sample}`;
    for (let index = 0; index < shortHistory; index += 1) await client.put(name, content);
    short.push(await timed(name));
    long.push(await timed("versioned/long"));
  }
  const startedMs = performance.now();
  let listed = 0;
  for await (const _version of client.versions("versioned", { prefix: "long" })) listed += 1;
  if (listed !== versions + samples) throw new Error(`${listed} of ${versions + samples} versions were listed`);
  const listedPerSecond = (1000 * listed) / (performance.now() - startedMs);
  return { versions, shortHistoryMs: median(short), longHistoryMs: median(long), listedPerSecond };
}
