import type { QuorumSettings } from "@quorumfs/core";
import type { Operation } from "../history/operation.js";
import type { LiveSnapshot } from "../measure/live-counts.js";
import type { EncodedMeasurements } from "../measure/measurements.js";

export interface RunnerProgress {
  readonly phase: "preparing" | "running";
  /** Operations that were answered or failed; files written, while preparing. */
  readonly done: number;
  readonly failed: number;
}

export interface RunnerResult {
  readonly measurements: EncodedMeasurements;
  /** N, R and W of the bucket. An S3 store does not tell them. */
  readonly quorums?: QuorumSettings | undefined;
  /** Empty without --verify. */
  readonly history: readonly Operation[];
}

/**
 * One process's part of a run, in this process or in another one.
 *
 * Call `prepare`, `run` and `close` once each, in that order. `close` may also be called earlier.
 */
export interface Runner {
  /** Connects, and writes its part of the files. */
  prepare(): Promise<void>;
  /** Performs its part of the operations. */
  run(): Promise<RunnerResult>;
  /** Ends `prepare` or `run` early, with the results so far. Idempotent. */
  stop(): void;
  readonly progress: RunnerProgress;
  readonly live: LiveSnapshot;
  close(): Promise<void>;
}
