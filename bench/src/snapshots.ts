/** `npm run bench -- snapshots`: how long a snapshot takes, and what it costs the writers of its own and other buckets. */
import { parseArgs } from "node:util";
import type { QuorumFs } from "@quorumfs/client";
import { BenchCluster } from "./bench-cluster.js";
import { compare, median, type Pair } from "./comparison.js";
import { sleep } from "./load.js";
import { describeMachine } from "./machine.js";
import { cpuMicroseconds } from "./proc.js";
import { writeResults } from "./results-file.js";
import { inParallel } from "./scenarios.js";

const usage = `npm run bench -- snapshots [options]

Starts a SuperNode and three DataNodes as processes, and writes files of 100 bytes.

  --small N            files in the small bucket (default 1,000)
  --large N            files in the large bucket (default 1,000,000)
  --samples N          snapshots of each, at rest and again under writes (default 15; at most 80)
  --rounds N           comparisons of the writes to a bucket without snapshots (default 8)
  --baseline DIR       compare those with the built clone there (default: this one)
  --seconds N          scales the length of all measurements (default 1)
  --name NAME          write bench/results/NAME.json (default: snapshots)
`;

const content = new Uint8Array(100).fill(1);
// Three series must stay within a bucket's limit.
const samplesMax = 80;
// Few enough that a write's time is the pause, and not a queue.
const fewInFlight = 8;
const manyInFlight = 64;
const writtenFiles = 1000;

interface Bench {
  readonly client: QuorumFs;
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
      rounds: { type: "string", default: "8" },
      baseline: { type: "string" },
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
  const pairs = [];
  for (let round = 0; round < rounds; round += 1)
    pairs.push(await costOfOtherBucket(round, values.baseline, 1000 * seconds));
  const otherBucket = compare(pairs);
  console.table([otherBucket], ["pairs", "ratio", "from", "to"]);
  await using cluster = await BenchCluster.start({});
  await using client = await cluster.connect();
  for (const bucket of ["small", "large"]) await client.buckets.create(bucket);
  let taken = 0;
  const snapshot = async (bucket: string): Promise<number> => {
    const startedMs = performance.now();
    await client.snapshots.create(bucket, { name: `s${taken++}` });
    return performance.now() - startedMs;
  };
  const bench = { client, snapshot, measureMs: 1000 * seconds };
  const fill = (bucket: keyof typeof files) =>
    inParallel(files[bucket], async (index) => void (await client.put(nameOf(bucket, index), content)));

  await fill("small");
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
 * The servers' CPU time for writes to a bucket without snapshots, in a cluster where another has one, and in a cluster
 * without any. Both get each write at the same time, since the machine's speed drifts by far more than they differ.
 */
async function costOfOtherBucket(round: number, clone: string | undefined, measureMs: number): Promise<Pair> {
  await using on = await BenchCluster.start({});
  await using off = await BenchCluster.start({ clone });
  await using onClient = await on.connect();
  await using offClient = await off.connect();
  const clients = round % 2 === 0 ? [onClient, offClient] : [offClient, onClient];
  for (const client of clients) await client.buckets.create("other");
  await onClient.snapshots.create("files");
  let next = 0;
  const write = async (forMs: number): Promise<void> => {
    for (const endMs = performance.now() + forMs; performance.now() < endMs;) {
      const names = Array.from({ length: manyInFlight }, () => nameOf("other", next++ % writtenFiles));
      await Promise.all(clients.reverse().flatMap((client) => names.map((name) => client.put(name, content))));
    }
  };
  const cpuOf = ({ servers }: BenchCluster) => cpuMicroseconds(servers.map(({ pid }) => pid)) ?? NaN;
  await write(16 * measureMs);
  const before = { on: cpuOf(on), off: cpuOf(off) };
  await write(12 * measureMs);
  return { on: cpuOf(on) - before.on, off: cpuOf(off) - before.off };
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
