import type { QuorumError } from "@quorumfs/core";
import { JobState, type JobStatus } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";

/** The more telling state comes first. */
const states = ["running", "waiting", "paused", "idle"] as const;

/** One kind of background work, on one DataNode or on all together. */
export interface JobInfo {
  /** Such as `chunks` or `scrub`. A later release may have others. */
  readonly name: string;
  /** `waiting`: work is left, but is not due yet or will be retried. */
  readonly state: "running" | "waiting" | "paused" | "idle";
  /** What is known to be left, in records, chunks or partitions, and in bytes. 0 if the job does not count that. */
  readonly backlogItems: number;
  readonly backlogBytes: number;
  /** Over about the last ten seconds. */
  readonly itemsPerSecond: number;
  readonly bytesPerSecond: number;
  /** At that rate; for all DataNodes, the time of the slowest. Undefined if unknown, or if nothing is left. */
  readonly remainingMs: number | undefined;
  /** The newest since the DataNode started, even if the job has succeeded since. */
  readonly lastError: { readonly node: number; readonly message: string; readonly at: WallDate } | undefined;
}

export interface NodeJobs {
  readonly node: number;
  /** `failed`: see `error`; there are no jobs then. */
  readonly state: "reported" | "failed";
  /** What its jobs may use together right now; undefined if there is no limit. */
  readonly limitBytesPerSecond: number | undefined;
  readonly jobs: readonly JobInfo[];
  readonly error: QuorumError | undefined;
}

export interface JobReport {
  /** For each DataNode, in bytes per second. With `auto`, the jobs take what clients leave. */
  readonly rate: number | "auto";
  /** Summed over the DataNodes that have reported. */
  readonly jobs: readonly JobInfo[];
  /** Ordered by id. */
  readonly nodes: readonly NodeJobs[];
}

const statesOnWire: Partial<Record<JobState, JobInfo["state"]>> = {
  [JobState.JOB_STATE_RUNNING]: "running",
  [JobState.JOB_STATE_WAITING]: "waiting",
  [JobState.JOB_STATE_PAUSED]: "paused",
};

export function toJobInfo(node: number, status: JobStatus): JobInfo {
  const { name, backlogItems, backlogBytes, itemsPerSecond, bytesPerSecond, lastError: message } = status;
  return {
    name,
    state: statesOnWire[status.state] ?? "idle",
    backlogItems,
    backlogBytes,
    itemsPerSecond,
    bytesPerSecond,
    remainingMs: status.remainingMs || undefined,
    lastError: message === "" ? undefined : { node, message, at: wallDate(status.lastErrorAtMs) },
  };
}

export function sumJobs(nodes: readonly NodeJobs[]): readonly JobInfo[] {
  const all = nodes.flatMap(({ jobs }) => jobs);
  return [...new Set(all.map(({ name }) => name))].map((name) => {
    const jobs = all.filter((job) => job.name === name);
    const sum = (field: "backlogItems" | "backlogBytes" | "itemsPerSecond" | "bytesPerSecond") =>
      jobs.reduce((total, job) => total + job[field], 0);
    const times = jobs.flatMap((job) => (job.backlogItems + job.backlogBytes > 0 ? (job.remainingMs ?? Infinity) : []));
    const slowestMs = Math.max(...times);
    return {
      name,
      state: states.find((state) => jobs.some((job) => job.state === state)) ?? "idle",
      backlogItems: sum("backlogItems"),
      backlogBytes: sum("backlogBytes"),
      itemsPerSecond: sum("itemsPerSecond"),
      bytesPerSecond: sum("bytesPerSecond"),
      remainingMs: Number.isFinite(slowestMs) ? slowestMs : undefined,
      lastError: jobs.flatMap(({ lastError }) => lastError ?? []).sort((a, b) => b.at.getTime() - a.at.getTime())[0],
    };
  });
}
