/** `npm run bench -- snapshots`: how long a snapshot takes, and what it costs the writers of its own and other buckets. */
import { parseArgs } from "node:util";
import type { QuorumFs } from "@quorumfs/client";
import { BenchCluster } from "./bench-cluster.js";
import { compare, median } from "./comparison.js";
import { type LoadResult, measureLoad, sleep } from "./load.js";
import { describeMachine } from "./machine.js";
import { writeResults } from "./results-file.js";
import { inParallel } from "./scenarios.js";

const usage = `npm run bench -- snapshots [options]

Starts a SuperNode and three DataNodes as processes, and writes files of 100 bytes.

  --small N            files in the small bucket (default 1,000)
  --large N            files in the large bucket (default 1,000,000)
  --samples N          snapshots of each, at rest and again under writes (default 15; at most 80)
  --rounds N           comparisons of the writes to a bucket without snapshots (default 48)
  --seconds N          length of each measurement (default 1)
  --name NAME          write bench/results/NAME.json (default: snapshots)
`;

const content = new Uint8Array(100).fill(1);
// Three series must stay within a bucket's limit.
const samplesMax = 80;
// Few enough that a write's time is the pause, and not a queue.
const fewInFlight = 8;
const manyInFlight = 64;
const writtenFiles = 1000;
const arms = ["none", "has", "takes"] as const;

interface Bench {
  readonly client: QuorumFs;
  readonly pids: readonly number[];
  readonly measureMs: number;
  /** @returns how long it took, in ms */
  readonly snapshot: (bucket: string) => Promise<number>;
}

export async function benchSnapshots(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      small: { type: "string", default: "1000" },
      large: { type: "string", default: "1000000" },
      samples: { type: "string", default: "15" },
      rounds: { type: "string", default: "48" },
      seconds: { type: "string", default: "1" },
      name: { type: "string", default: "snapshots" },
      help: { type: "boolean", default: false },
    },
  });
  const files = { small: Number(values.small), large: Number(values.large) };
  const [samples, rounds, seconds] = [Number(values.samples), Number(values.rounds), Number(values.seconds)];
  if (values.help || !(Math.min(files.small, files.large, samples, rounds, seconds) > 0 && samples <= samplesMax)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  const about = { benchmark: "snapshots", startedAt: new Date().toISOString(), machine: describeMachine() };
  await using cluster = await BenchCluster.start({});
  await using client = await cluster.connect();
  for (const bucket of ["small", "large", "other"]) await client.buckets.create(bucket);
  let taken = 0;
  const snapshot = async (bucket: string): Promise<number> => {
    const startedMs = performance.now();
    await client.snapshots.create(bucket, { name: `s${taken++}` });
    return performance.now() - startedMs;
  };
  const bench = { client, snapshot, pids: cluster.servers.map(({ pid }) => pid), measureMs: 1000 * seconds };
  const fill = (bucket: keyof typeof files) =>
    inParallel(files[bucket], async (index) => void (await client.put(nameOf(bucket, index), content)));

  await fill("small");
  const otherBucket = await compareOtherBucket(bench, rounds);
  console.table(otherBucket);
  // A cost for each file of the cluster would hide in a comparison of two of its buckets.
  const beforeFill = [];
  for (let sample = 0; sample < samples; sample += 1) beforeFill.push(await snapshot("small"));
  await fill("large");
  const sizes = await compareSizes(bench, { files, samples });
  const times = { smallBeforeFillMs: median(beforeFill), ...sizes.ratios };
  console.table(sizes.buckets);
  console.table(times);
  await writeResults(values.name, { ...about, otherBucket, buckets: sizes.buckets, times });
}

/** In ascending order, which is the fastest to store. */
function nameOf(bucket: string, index: number): string {
  return `${bucket}/${String(index).padStart(9, "0")}`;
}

/**
 * Writes to a bucket without snapshots, while another has none, has one, or takes one in each measurement. The order
 * rotates, since the machine's speed drifts. The figures are ratios to `none`, with 95 % confidence intervals.
 */
async function compareOtherBucket({ client, pids, measureMs, snapshot }: Bench, rounds: number): Promise<object[]> {
  let next = 0;
  const write = (warmUpMs: number) =>
    measureLoad({
      inFlight: manyInFlight,
      operation: ({ count }) => client.put(nameOf("other", next++ % writtenFiles), content).then(() => count(1)),
      warmUpMs,
      measureMs,
      pids,
    });
  await write(10 * measureMs);
  const results: Record<(typeof arms)[number], LoadResult[]> = { none: [], has: [], takes: [] };
  for (let round = 0; round < rounds; round += 1) {
    const first = round % arms.length;
    for (const arm of [...arms.slice(first), ...arms.slice(0, first)]) {
      if (arm === "has") await snapshot("small");
      const taking = arm === "takes" ? sleep(measureMs / 3).then(() => snapshot("small")) : undefined;
      const [result] = await Promise.all([write(measureMs / 5), taking]);
      if (result.failed > 0) throw new Error(`${result.failed} writes have failed`);
      results[arm].push(result);
      for (const { name } of await client.snapshots.list("small")) await client.snapshots.delete("small", name);
    }
  }
  return (["has", "takes"] as const).flatMap((arm) =>
    (["unitsPerSecond", "serverMicroseconds"] as const).map((figure) => {
      const pairs = results[arm].map((one, at) => ({ on: one[figure] ?? NaN, off: results.none[at]?.[figure] ?? NaN }));
      const { ratio, from, to } = compare(pairs);
      return { arm, figure, none: median(pairs.map(({ off }) => off)), ratio, from, to };
    }),
  );
}

async function compareSizes(
  bench: Bench,
  { files, samples }: { readonly files: Record<"small" | "large", number>; readonly samples: number },
) {
  const { snapshot, measureMs } = bench;
  const seriesOf = (bucket: keyof typeof files) => ({
    bucket,
    files: files[bucket],
    atRest: [] as number[],
    busy: [] as number[],
    pauses: [] as number[],
    controls: [] as number[],
  });
  const [small, large] = [seriesOf("small"), seriesOf("large")];
  for (let sample = 0; sample < samples; sample += 1)
    for (const { bucket, atRest } of [small, large]) atRest.push(await snapshot(bucket));
  for (let sample = 0; sample < samples; sample += 1) {
    for (const series of [small, large]) {
      const take = async () => series.busy.push(await snapshot(series.bucket));
      series.controls.push(await longestWriteMs(bench, series, () => sleep(measureMs / 5)));
      series.pauses.push(await longestWriteMs(bench, series, take));
    }
  }
  const buckets = [small, large].map(({ bucket, atRest, busy, pauses, controls }) => ({
    files: files[bucket],
    atRestMs: median(atRest),
    underWritesMs: median(busy),
    slowestMs: Math.max(...atRest, ...busy),
    medianPauseMs: median(pauses),
    longestPauseMs: Math.max(...pauses),
    longestWriteOtherwiseMs: Math.max(...controls),
  }));
  const ratioOf = (kind: "atRest" | "busy") => median(large[kind]) / median(small[kind]);
  return { buckets, ratios: { largeBySmallAtRest: ratioOf("atRest"), largeBySmallUnderWrites: ratioOf("busy") } };
}

/** Overwrites files all over the bucket, from shortly before the action until after it. */
async function longestWriteMs(
  { client, measureMs }: Bench,
  { bucket, files }: { readonly bucket: string; readonly files: number },
  action: () => Promise<unknown>,
): Promise<number> {
  const stride = Math.ceil(files / writtenFiles);
  let [next, longestMs, isDone] = [0, 0, false];
  const write = async (): Promise<void> => {
    while (!isDone) {
      const startedMs = performance.now();
      await client.put(nameOf(bucket, (next++ * stride) % files), content);
      longestMs = Math.max(longestMs, performance.now() - startedMs);
    }
  };
  const acting = sleep(measureMs / 5)
    .then(action)
    .finally(() => (isDone = true));
  await Promise.all([acting, ...Array.from({ length: fewInFlight }, write)]);
  return longestMs;
}
