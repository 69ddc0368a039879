import { checkBucketName, inlineBytesMax, invalidArgument, parseDuration, requireWholeNumber } from "@quorumfs/core";
import { parsePortOrOff } from "@quorumfs/service/http";
import { stampBytesMax } from "./content/unique-content.js";
import { type DistributionName, distributionNames } from "./plan/distribution.js";
import { type Mode, modes, readRatioOf } from "./plan/mix.js";
import { parseQuorumChoices, type QuorumChoices } from "./plan/quorums.js";
import { parseSizeRange, type SizeRange } from "./plan/size-range.js";

export const outputs = ["table", "json", "csv"] as const;
export type Output = (typeof outputs)[number];

export const progressForms = ["auto", "json", "none"] as const;
/** How a run reports progress on stderr: as text, as JSON lines, or not at all. */
export type ProgressForm = (typeof progressForms)[number];

/** The validated settings of a run. */
export interface WorkloadConfig {
  /** SuperNodes, `host:port`. */
  readonly endpoints: readonly string[];
  /** The URLs of an S3 store, which takes the place of the cluster. */
  readonly s3?: readonly string[];
  readonly bucket: string;
  /** Set if all modes run, on buckets of their own. */
  readonly compare?: QuorumChoices;
  readonly mode: Mode;
  /** The fraction of operations that are reads; 1 for state queries. */
  readonly readRatio: number;
  /** The number of operations to run; if undefined, the run lasts for `durationMs`. */
  readonly operations: number | undefined;
  /** The time limit; if undefined, the run lasts until all operations are done. */
  readonly durationMs: number | undefined;
  /** Concurrent operations, in all processes together. */
  readonly concurrency: number;
  readonly files: number;
  readonly size: SizeRange;
  readonly distribution: DistributionName;
  /**
   * Operations to start per second, regardless of responses. If undefined, they are started as fast as they are
   * answered.
   */
  readonly ratePerSecond: number | undefined;
  readonly seed: number;
  readonly processes: number;
  readonly timeoutMs: number;
  readonly stopGraceMs: number;
  readonly pinWrites: boolean;
  readonly verify: boolean;
  /** Set if a verified run has no conditional writes. */
  readonly unconditional?: true;
  /** Set if a verified run has no deletes. */
  readonly withoutDeletes?: true;
  readonly keep: boolean;
  readonly output: Output;
  readonly progress: ProgressForm;
  readonly report: string | undefined;
  /** Where the run's metrics are served; undefined if they are not. */
  readonly metrics: { readonly host: string; readonly port: number } | undefined;
}

/** The flags of the command line, by name. */
export const settings = {
  mode: {
    choices: modes,
    default: "balanced" as const,
    describe: "What to run: 95 % reads, 5 % reads, half and half, or queries about files and nodes",
  },
  compare: {
    type: "string",
    describe: "Run all four modes on new buckets with these quorums R/W: 1/3,2/2,3/1, or all",
  },
  "read-ratio": { type: "number", describe: "Share of reads, 0 to 1, instead of that of the mode" },
  ops: { type: "number", describe: "Number of operations", defaultDescription: "10000 unless --duration" },
  duration: { type: "string", describe: "Time limit: 30s, 5m" },
  concurrency: { type: "number", default: 64, describe: "Concurrent operations, in all processes together" },
  files: { type: "number", default: 1000, describe: "Number of files, which are created before the run starts" },
  size: { type: "string", default: "1KiB", describe: "File size, or a range: 4KiB..64KiB" },
  distribution: {
    choices: distributionNames,
    default: "uniform" as const,
    describe:
      "Which files to use: all equally, a few most of the time (zipfian), or 20 % of them for 80 % of operations (hotspot)",
  },
  rate: {
    type: "number",
    describe: "Operations to start per second, answered or not; latency then counts from when each should have started",
  },
  seed: {
    type: "number",
    describe: "Seed for repeating a run with the same choices",
    defaultDescription: "random; shown in the results",
  },
  bucket: { type: "string", default: "files", describe: "Bucket to use" },
  processes: { type: "number", default: 1, describe: "Number of processes to share the work" },
  endpoint: {
    alias: "e",
    type: "array",
    string: true,
    default: ["127.0.0.1:7000"],
    describe: "Address of the SuperNode, HOST:PORT; several are tried in turn",
  },
  s3: {
    type: "string",
    describe:
      "URL of any S3 store to use instead, or several with commas; the key is in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
  },
  timeout: { type: "string", default: "30s", describe: "Time limit for each operation, including retries" },
  "stop-grace": {
    type: "string",
    default: "2s",
    describe: "How long operations in flight may go on after a signal; those that are cut off count as failed",
  },
  "pin-writes": {
    type: "boolean",
    default: true,
    describe: "Under load, send small writes to one DataNode; turn off if clients contend for the same files",
  },
  verify: {
    type: "boolean",
    default: false,
    describe: "Record the results and check them for linearizability; a violation is shown, with exit code 1",
  },
  conditions: {
    type: "boolean",
    default: true,
    describe: "With --s3 and --verify, make conditional writes; turn off for a store that has none",
  },
  deletes: {
    type: "boolean",
    default: true,
    describe: "With --s3 and --verify, delete files too; turn off to see whether a violation needs a missing file",
  },
  keep: {
    type: "boolean",
    default: false,
    describe: "Keep the files afterwards; after a violation they are always kept",
  },
  output: { alias: "o", choices: outputs, default: "table" as const, describe: "Format of the results on stdout" },
  progress: {
    choices: progressForms,
    default: "auto" as const,
    describe: "Progress on stderr: for people, as one JSON object per line, or none",
  },
  report: { type: "string", describe: "Also write a report with charts to this file, like out.html" },
  "metrics-port": {
    type: "string",
    default: "off",
    describe: "HTTP port of /metrics and /healthz during the run; 0: any free port",
  },
  "metrics-host": { type: "string", default: "127.0.0.1", describe: "Address that /metrics listens on" },
} as const;

/** The parsed flags. */
export interface SettingValues {
  readonly mode: Mode;
  readonly compare?: string | undefined;
  readonly "read-ratio"?: number | undefined;
  readonly ops?: number | undefined;
  readonly duration?: string | undefined;
  readonly concurrency: number;
  readonly files: number;
  readonly size: string;
  readonly distribution: DistributionName;
  readonly rate?: number | undefined;
  readonly seed?: number | undefined;
  readonly bucket: string;
  readonly processes: number;
  readonly endpoint: readonly string[];
  readonly s3?: string | undefined;
  readonly conditions?: boolean | undefined;
  readonly deletes?: boolean | undefined;
  readonly timeout: string;
  readonly "stop-grace": string;
  readonly "pin-writes": boolean;
  readonly verify: boolean;
  readonly keep: boolean;
  readonly output: Output;
  readonly progress: ProgressForm;
  readonly report?: string | undefined;
  readonly "metrics-port": string;
  readonly "metrics-host": string;
}

const operationsDefault = 10_000;
const operationsMax = 2 ** 40;
/** The limit for --verify, which keeps the history in memory at about 300 bytes per operation. */
export const verifiedOperationsMax = 2_000_000;
/** Above this, a run would only measure the DataNodes' admission limit (`resource_exhausted`). */
const concurrencyMax = 16_384;
const filesMax = 10_000_000;
const processesMax = 64;
const rateMax = 1_000_000;

/**
 * @param randomSeed used if no seed was given
 * @throws QuorumError `invalid_argument`
 */
export function workloadConfig(values: SettingValues, randomSeed: number): WorkloadConfig {
  const { mode, verify } = values;
  const ratio = values["read-ratio"];
  if (mode === "state-query" && ratio !== undefined)
    throw invalidArgument("--read-ratio cannot be used with --mode state-query");
  if (mode === "state-query" && verify) {
    throw invalidArgument("--verify cannot be used with --mode state-query, which reads no files");
  }
  if (mode === "state-query" && values.s3 !== undefined)
    throw invalidArgument("--s3 cannot be used with --mode state-query, which asks about DataNodes");
  if (ratio !== undefined && !(ratio >= 0 && ratio <= 1)) throw invalidArgument("--read-ratio must be from 0 to 1");
  const processes = requireWholeNumber("--processes", values.processes, { max: processesMax });
  const concurrency = requireWholeNumber("--concurrency", values.concurrency, { max: concurrencyMax });
  if (concurrency < processes) throw invalidArgument("--concurrency must be at least --processes");
  for (const flag of ["conditions", "deletes"] as const) {
    if (values[flag] === false && !(verify && values.s3 !== undefined))
      throw invalidArgument(`--no-${flag} needs --s3 and --verify`);
  }
  // With --verify, even a timed run has a limit on operations, because its history must fit in memory.
  const operations =
    values.ops ?? (values.duration === undefined ? operationsDefault : verify ? verifiedOperationsMax : undefined);
  const operationsLimit = verify ? verifiedOperationsMax : operationsMax;
  return {
    endpoints: values.endpoint.flatMap((text) => text.split(",")).map((text) => text.trim()),
    ...(values.s3 !== undefined && { s3: values.s3.split(",").map(requireStoreUrl) }),
    bucket: checkBucketName(values.bucket),
    ...(values.compare !== undefined && { compare: comparisonOf(values.compare, values) }),
    mode,
    readRatio: ratio ?? (mode === "state-query" ? 1 : readRatioOf(mode)),
    operations:
      operations === undefined
        ? undefined
        : requireWholeNumber(verify ? "with --verify, --ops" : "--ops", operations, { max: operationsLimit }),
    durationMs: values.duration === undefined ? undefined : requireDuration("--duration", values.duration),
    concurrency,
    files: requireWholeNumber("--files", values.files, { max: filesMax }),
    size: checkSize(parseSizeRange(values.size), verify),
    distribution: values.distribution,
    ratePerSecond: values.rate === undefined ? undefined : requireRate(values.rate),
    seed:
      values.seed === undefined
        ? randomSeed
        : requireWholeNumber("--seed", values.seed, { min: 0, max: Number.MAX_SAFE_INTEGER }),
    processes,
    timeoutMs: requireDuration("--timeout", values.timeout),
    stopGraceMs: requireDuration("--stop-grace", values["stop-grace"]),
    pinWrites: values["pin-writes"],
    verify,
    ...(values.conditions === false && { unconditional: true }),
    ...(values.deletes === false && { withoutDeletes: true }),
    keep: values.keep,
    output: values.output,
    progress: values.progress,
    report: values.report,
    metrics: metricsAddressOf(values),
  };
}

function comparisonOf(text: string, values: SettingValues): QuorumChoices {
  const conflict =
    (["read-ratio", "s3"] as const).find((flag) => values[flag] !== undefined) ??
    (["mode", "bucket"] as const).find((flag) => values[flag] !== settings[flag].default);
  if (conflict)
    throw invalidArgument(`--${conflict} cannot be used with --compare, which runs all modes on new buckets`);
  return parseQuorumChoices(text);
}

function requireStoreUrl(url: string): string {
  if (/^https?:\/\/[^/@?#]+\/?$/.test(url) && URL.canParse(url)) return url;
  throw invalidArgument("--s3 takes URLs without a path, such as http://127.0.0.1:9000; name the bucket with --bucket");
}

function checkSize(size: SizeRange, verify: boolean): SizeRange {
  if (size.maxBytes > inlineBytesMax) throw invalidArgument(`--size must be at most ${inlineBytesMax / 1024}KiB`);
  if (verify && size.minBytes <= stampBytesMax) {
    throw invalidArgument(`--verify needs --size above ${stampBytesMax} bytes, because each file records who wrote it`);
  }
  return size;
}

function metricsAddressOf(values: SettingValues): WorkloadConfig["metrics"] {
  const port = parsePortOrOff("--metrics-port", values["metrics-port"]);
  return port === undefined ? undefined : { host: values["metrics-host"], port };
}

function requireRate(value: number): number {
  if (value > 0 && value <= rateMax) return value;
  throw invalidArgument(`--rate must be above 0 and at most ${rateMax} operations per second`);
}

function requireDuration(flag: string, text: string): number {
  const ms = parseDuration(text);
  if (ms > 0) return ms;
  throw invalidArgument(`${flag} must be above 0`);
}
