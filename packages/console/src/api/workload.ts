/**
 * The workload generator.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/workload` | | {@link WorkloadView} |
 * | `POST /api/workload` | {@link WorkloadRequest} | 202 {@link WorkloadRun}; 409 while one runs |
 * | `DELETE /api/workload` | | 202 {@link WorkloadRun}, which is stopping; 404 if none runs |
 */

export type WorkloadMode = "read-heavy" | "write-heavy" | "balanced" | "state-query";
export type Distribution = "uniform" | "zipfian" | "hotspot";

/** A run of the workload generator. It ends after `operations` or `durationSeconds`, whichever comes first. */
export interface WorkloadRequest {
  readonly mode: WorkloadMode;
  /** 1 to 100,000,000; default 10,000, unless a duration is given. */
  readonly operations?: number;
  /** 1 to 86,400. */
  readonly durationSeconds?: number;
  /** Operations to start per second; default: as fast as they are answered. */
  readonly ratePerSecond?: number;
  /** Concurrent operations, 1 to 4,096; default 64. */
  readonly concurrency?: number;
  /** How many files, 1 to 1,000,000; default 1,000. Written before the run, deleted after it. */
  readonly files?: number;
  /** A file size or a range: `1KiB`, `4KiB..64KiB`. Default `1KiB`. */
  readonly size?: string;
  /** How operations are spread over the files. Default `uniform`. */
  readonly distribution?: Distribution;
  /** Default `files`. */
  readonly bucket?: string;
  /** Checks the history for linearizability; not with `state-query`. */
  readonly verify?: boolean;
}

export interface WorkloadView {
  /** The active run, if any. There is at most one. */
  readonly current: WorkloadRun | null;
  /** Earlier runs, newest first, at most 10. */
  readonly finished: readonly WorkloadRun[];
}

/** `preparing`: writing its files. `checking`: finished, and now checking its history and deleting its files. */
export type WorkloadState =
  | "starting"
  | "preparing"
  | "running"
  | "checking"
  | "stopping"
  | "done"
  | "stopped"
  | "failed";

export interface WorkloadRun {
  /** Runs are numbered from 1. */
  readonly id: number;
  readonly state: WorkloadState;
  readonly request: WorkloadRequest;
  readonly startedAtMs: number;
  readonly endedAtMs: number | null;
  readonly progress: WorkloadProgress;
  /** Null until there is a result. Stopped runs can have one too. */
  readonly result: WorkloadResult | null;
  /** Why it failed, or why its files are still there. */
  readonly error: string | null;
}

export interface WorkloadProgress {
  /** Files written while preparing; afterwards, operations completed. */
  readonly done: number;
  /** Null if the run is limited only by time. */
  readonly total: number | null;
  readonly failed: number;
  readonly perSecond: number;
  /** Progress of the current phase, from 0 to 1; null if unknown. */
  readonly fraction: number | null;
}

export interface WorkloadResult {
  readonly elapsedMs: number;
  /** False if the run was stopped early. */
  readonly complete: boolean;
  readonly bytesPerSecond: number;
  /** `reads` and `writes`, if there were any, and `all`. */
  readonly groups: readonly WorkloadGroup[];
  /** How many failed, by code. */
  readonly errors: Readonly<Record<string, number>>;
  /** Null if verification was not requested. */
  readonly linearizable: boolean | null;
}

export interface WorkloadGroup {
  readonly name: string;
  readonly operationsPerSecond: number;
  readonly count: number;
  readonly failed: number;
  readonly p50Ms: number;
  readonly p95Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}
