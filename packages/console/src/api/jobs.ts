/**
 * | Request | Body | Response |
 * |---|---|---|
 * | `GET /api/jobs` | | {@link JobsView} |
 * | `PUT /api/jobs/rate?revision` | `{ "bytesPerSecond": 104857600 }`; `{}` lets the jobs take what clients leave | 204 |
 */

/** What `quorumfs jobs` prints. */
export interface JobsView {
  /** The rate that the operator has fixed for each DataNode; null if the jobs take what clients leave. */
  readonly bytesPerSecond: number | null;
  /** That of the rate. */
  readonly revision: string;
  /** Summed over the DataNodes. */
  readonly jobs: readonly JobView[];
  readonly nodes: readonly NodeJobsView[];
}

export interface NodeJobsView {
  readonly node: number;
  readonly state: "reported" | "failed";
  readonly limitBytesPerSecond: number | null;
  readonly jobs: readonly JobView[];
}

export interface JobView {
  readonly name: string;
  readonly state: "running" | "waiting" | "paused" | "idle";
  readonly backlogItems: number;
  readonly backlogBytes: number;
  readonly itemsPerSecond: number;
  readonly bytesPerSecond: number;
  readonly remainingMs: number | null;
  readonly lastError: { readonly node: number; readonly message: string; readonly atMs: number } | null;
}
