import type { Histogram } from "hdr-histogram-js";
import type { QuorumSettings } from "@quorumfs/core";
import type { WorkloadConfig } from "../config.js";
import type { Verdict } from "../history/check.js";
import { latencyHistogram, type LatencySummary, summarize } from "../measure/latency.js";
import type { Failures, KindMeasurements, Measurements } from "../measure/measurements.js";
import { longestPause, type Pause } from "../measure/pauses.js";
import { isWrite, type OperationKind, operationKinds } from "../plan/mix.js";

/** One row of the results. */
export interface GroupReport {
  /** `reads`, `writes`, `all`, or a kind of operation. */
  readonly name: string;
  readonly operationsPerSecond: number;
  /** Negative answers: no such file, condition not met. They are included in `latency.count`. */
  readonly missed: number;
  readonly failed: number;
  /** Measured from the actual start of each operation to its answer. */
  readonly latency: LatencySummary;
  /** Measured from the intended start of each operation; set if the run had a rate. */
  readonly corrected: LatencySummary | undefined;
}

export interface Verification {
  readonly verdict: Verdict;
  readonly operations: number;
  readonly files: number;
  /** Mutations with an unknown outcome. */
  readonly unknown: number;
  readonly tookMs: number;
}

/** The complete results of a run, from which every output format is rendered. */
export interface Report {
  readonly version: string;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly runId: string;
  readonly config: WorkloadConfig;
  /** N, R and W of the bucket. An S3 store does not tell them. */
  readonly quorums?: QuorumSettings | undefined;
  /** False if the run was interrupted. */
  readonly complete: boolean;
  readonly elapsedMs: number;
  readonly bytesPerSecond: number;
  /** `reads` and `writes`, if there were any, and `all`. */
  readonly groups: readonly GroupReport[];
  readonly kinds: readonly GroupReport[];
  /** The failures, by error code. */
  readonly errors: Readonly<Record<string, Failures>>;
  readonly longestPause: Pause | undefined;
  readonly verification: Verification | undefined;
}

export interface ReportOptions {
  readonly version: string;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly runId: string;
  readonly config: WorkloadConfig;
  readonly complete: boolean;
  readonly quorums?: Report["quorums"];
  readonly measurements: Measurements;
  readonly verification: Verification | undefined;
}

export function makeReport(options: ReportOptions): Report {
  const { measurements, config, ...rest } = options;
  const elapsedMs = measurements.endedMs;
  const kinds = operationKinds.filter((kind) => measurements.kinds.has(kind));
  const group = (name: string, members: readonly OperationKind[]): GroupReport => {
    const parts = measurementsOfKinds(measurements, members);
    const latency = summarize(sumOf(parts.map((part) => part.latency)));
    return {
      name,
      operationsPerSecond: perSecond(latency.count, elapsedMs),
      missed: parts.reduce((sum, part) => sum + part.missed, 0),
      failed: parts.reduce((sum, part) => sum + part.failed, 0),
      latency,
      corrected: config.ratePerSecond === undefined ? undefined : summarize(sumOf(parts.map((part) => part.corrected))),
    };
  };
  return {
    ...rest,
    config,
    elapsedMs,
    bytesPerSecond: perSecond(measurements.bytes, elapsedMs),
    groups: groupsOf(kinds).map(([name, members]) => group(name, members)),
    kinds: kinds.map((kind) => group(kind, [kind])),
    errors: Object.fromEntries([...measurements.errors].sort(([a], [b]) => a.localeCompare(b))),
    longestPause: longestPause(measurements.pauses),
  };
}

/** Latencies of reads, writes and all, for plots. */
export function groupLatencies(measurements: Measurements): readonly { name: string; latency: Histogram }[] {
  return groupsOf([...measurements.kinds.keys()]).map(([name, members]) => {
    return { name, latency: sumOf(measurementsOfKinds(measurements, members).map(({ latency }) => latency)) };
  });
}

function groupsOf(kinds: readonly OperationKind[]): readonly (readonly [string, readonly OperationKind[]])[] {
  const reads = kinds.filter((kind) => !isWrite(kind));
  const writes = kinds.filter((kind) => isWrite(kind));
  const groups = [["reads", reads] as const, ["writes", writes] as const].filter(([, members]) => members.length > 0);
  return [...groups, ["all", kinds]];
}

function measurementsOfKinds(
  measurements: Measurements,
  members: readonly OperationKind[],
): readonly KindMeasurements[] {
  return [...measurements.kinds]
    .filter(([kind]) => members.includes(kind))
    .map(([, kindMeasurements]) => kindMeasurements);
}

function sumOf(histograms: readonly Histogram[]): Histogram {
  const sum = latencyHistogram();
  for (const histogram of histograms) sum.add(histogram);
  return sum;
}

function perSecond(count: number, elapsedMs: number): number {
  return elapsedMs === 0 ? 0 : (count * 1000) / elapsedMs;
}

/** Formats the results as one JSON object. */
export function reportAsJson(report: Report): string {
  const { startedAt, verification, ...rest } = report;
  const verificationJson = verification && {
    linearizable: verification.verdict.ok,
    operations: verification.operations,
    files: verification.files,
    unknown: verification.unknown,
    tookMs: verification.tookMs,
    ...(verification.verdict.ok ? {} : { file: verification.verdict.file, minimal: verification.verdict.minimal }),
  };
  return `${JSON.stringify({ startedAt, ...rest, verification: verificationJson }, undefined, 2)}\n`;
}
