import type { FaultName } from "./options.js";

/** The timeline of one fault, on the run's clock. */
export interface FaultRecord {
  readonly name: FaultName;
  readonly what: string;
  /** The number of individual faults, such as flipped bits; 1 for most kinds. */
  readonly count: number;
  readonly injectedAt: number;
  /** When the fault was healed; undefined if it could not be injected, or the run ended first. */
  readonly healedAt: number | undefined;
  /** When clients were served everywhere again. */
  readonly servedAt: number | undefined;
  /** When every file was on all its replicas again. Measured only for faults that touch data or membership. */
  readonly syncedAt: number | undefined;
  /** Whether no other fault was active from injection to recovery, so that any effect on clients is due to this one. */
  readonly alone: boolean;
  /** Whether more DataNodes were down at once than a majority quorum tolerates. */
  readonly beyond: boolean;
  /** Why the fault did not go as planned. */
  readonly trouble: string | undefined;
}

/** Any other event worth showing in the report. */
export interface Note {
  readonly atMs: number;
  readonly text: string;
}
