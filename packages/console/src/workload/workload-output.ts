/** Parses and validates the generator's output: its progress lines and its results. */
import { tryParseJson } from "@quorumfs/core";
import type { WorkloadGroup, WorkloadProgress, WorkloadRequest, WorkloadResult } from "../api/index.js";

export interface Progress {
  readonly phase: "preparing" | "running";
  readonly done: number;
  readonly failed: number;
  readonly perSecond: number;
  readonly elapsedMs: number;
}

/** @returns undefined if the line is not a progress line */
export function readProgress(line: string): Progress | undefined {
  const value = asObject(tryParseJson(line));
  if (!value || (value["phase"] !== "preparing" && value["phase"] !== "running")) return undefined;
  return {
    phase: value["phase"],
    done: numberOrZero(value["done"]),
    failed: numberOrZero(value["failed"]),
    perSecond: numberOrZero(value["perSecond"]),
    elapsedMs: numberOrZero(value["elapsedMs"]),
  };
}

/** The id in the paths of the run's files. */
export function readRunId(line: string): string | undefined {
  const runId = asObject(tryParseJson(line))?.["runId"];
  return typeof runId === "string" && /^[0-9a-f]+$/.test(runId) ? runId : undefined;
}

/** What the page calls the generator's flags. */
const formWords = [
  [/^quorumfs-workload: /, ""],
  [", or pass --keep", ""],
  ["--size", "the file size"],
  ["--ops", "the number of operations"],
  ["--verify", "the check for linearizability"],
] as const;

/** The generator's last line, for somebody who has used a form and not a command. */
export function readFailure(line: string): string {
  return formWords.reduce((text, [flag, words]) => text.replace(flag, words), line);
}

/** What the generator uses if the request does not say. */
const operationsDefault = 10_000;
const filesDefault = 1_000;

export function progressView(request: WorkloadRequest, progress: Progress): WorkloadProgress {
  const { phase, done, failed, perSecond, elapsedMs } = progress;
  const { operations, durationSeconds, files = filesDefault } = request;
  const operationsLimit = operations ?? (durationSeconds === undefined ? operationsDefault : undefined);
  const total = phase === "preparing" ? files : (operationsLimit ?? null);
  const fractions = [
    ...(total === null ? [] : [done / total]),
    ...(phase === "running" && durationSeconds !== undefined ? [elapsedMs / (durationSeconds * 1000)] : []),
  ];
  const fraction = fractions.length === 0 ? null : Math.min(1, Math.max(...fractions));
  return { done, total, failed, perSecond: Math.round(perSecond), fraction };
}

/** @returns undefined if the output is not a result */
export function readResult(output: string): WorkloadResult | undefined {
  const report = asObject(tryParseJson(output));
  if (!report || !Array.isArray(report["groups"])) return undefined;
  const verification = asObject(report["verification"]);
  const errors = Object.entries(asObject(report["errors"]) ?? {});
  return {
    elapsedMs: numberOrZero(report["elapsedMs"]),
    complete: report["complete"] === true,
    bytesPerSecond: numberOrZero(report["bytesPerSecond"]),
    groups: report["groups"].map(parseGroup),
    errors: Object.fromEntries(errors.map(([code, failures]) => [code, numberOrZero(asObject(failures)?.["count"])])),
    linearizable: verification ? verification["linearizable"] === true : null,
  };
}

function parseGroup(value: unknown): WorkloadGroup {
  const group = asObject(value) ?? {};
  const latency = asObject(group["latency"]) ?? {};
  return {
    name: typeof group["name"] === "string" ? group["name"] : "",
    operationsPerSecond: numberOrZero(group["operationsPerSecond"]),
    count: numberOrZero(latency["count"]),
    failed: numberOrZero(group["failed"]),
    p50Ms: numberOrZero(latency["p50Ms"]),
    p95Ms: numberOrZero(latency["p95Ms"]),
    p99Ms: numberOrZero(latency["p99Ms"]),
    maxMs: numberOrZero(latency["maxMs"]),
  };
}

type JsonObject = Readonly<Record<string, unknown>>;

function asObject(value: unknown): JsonObject | undefined {
  return typeof value === "object" && value !== null ? Object.fromEntries(Object.entries(value)) : undefined;
}

function numberOrZero(value: unknown): number {
  return typeof value === "number" && Number.isFinite(value) ? value : 0;
}
