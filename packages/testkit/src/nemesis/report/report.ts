/** The results of a run, from which the table, the HTML page and the section of RELIABILITY.md are generated. */
import type { Copies } from "../audit/final-state.js";
import { type Violation, type ViolationKind } from "../audit/violations.js";
import type { ControlReport } from "../load/control-load.js";
import type { ClientImpact, Failures, Samples, Window } from "../load/samples.js";
import type { SnapshotsReport } from "../load/snapshot-load.js";
import type { VersionsReport } from "../load/version-load.js";
import { faultNames, type FaultName, type NemesisConfig } from "../options.js";
import type { FaultRecord, Note } from "../timeline.js";

export interface FaultRow {
  readonly name: FaultName | "all";
  /** `times` counts injections. `injected` counts individual faults, such as flipped bits. */
  readonly times: number;
  readonly injected: number;
  readonly violations: Readonly<Record<ViolationKind, number>>;
  /**
   * What clients experienced while this was the only fault and all files kept their quorums; undefined if that never
   * happened.
   */
  readonly alone: ClientImpact | undefined;
  /** What clients experienced during this fault, whether or not others were active. */
  readonly together: ClientImpact;
  /** The longest time from healing until every file was served, when this was the only fault. */
  readonly serveMs: number | undefined;
  /** The longest time until every file was on all its replicas again. */
  readonly syncMs: number | undefined;
}

export interface Verification {
  readonly linearizable: boolean;
  readonly operations: number;
  /** The number of mutations with an unknown outcome. */
  readonly unknown: number;
  readonly files: number;
  readonly tookMs: number;
  /** If the history is not linearizable, the operations that contradict each other. */
  readonly timeline: string | undefined;
}

export interface NemesisReport {
  readonly version: string;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly command: string;
  readonly config: NemesisConfig;
  /** False if the run was stopped manually, in which case the final state was not checked. */
  readonly complete: boolean;
  readonly elapsedMs: number;
  readonly skipped: readonly { readonly name: FaultName; readonly why: string }[];
  readonly rows: readonly FaultRow[];
  readonly records: readonly FaultRecord[];
  readonly notes: readonly Note[];
  readonly answered: number;
  /** The part of `answered` that went through a gateway, by kind of operation. */
  readonly answeredByS3: Readonly<Record<string, number>>;
  /** The totals of the final comparison of all replicas; undefined if it did not succeed. */
  readonly copies: Copies | undefined;
  /** The versioned bucket's operations and final contents; undefined if it could not be read. */
  readonly versions: VersionsReport | undefined;
  readonly snapshots: SnapshotsReport | undefined;
  readonly failures: Readonly<Record<string, Failures>>;
  /** Undefined if there was only one SuperNode. */
  readonly control: ControlReport | undefined;
  readonly verification: Verification;
  readonly violations: readonly Violation[];
  /** The directory with the logs and data kept for inspection. */
  readonly evidence: string | undefined;
}

/** A violation this soon after a fault is attributed to it too. */
const aftermathMs = 2_000;

export function rowsOf(options: {
  readonly records: readonly FaultRecord[];
  readonly violations: readonly Violation[];
  readonly samples: Samples;
  readonly wholeRun: Window;
}): readonly FaultRow[] {
  const { records, violations, samples, wholeRun } = options;
  const rows = faultNames.flatMap((name): readonly FaultRow[] => {
    // Every kind that was tried gets a row, but the row counts only the faults that went as planned.
    const faultRecords = records.filter((record) => record.name === name && record.trouble === undefined);
    if (!records.some((record) => record.name === name)) return [];
    return [
      rowOf({ name, faultRecords, samples, violations: violations.filter(({ atMs }) => isDuring(faultRecords, atMs)) }),
    ];
  });
  const total = rowOf({ name: "all", faultRecords: records, samples, violations });
  return [...rows, { ...total, alone: undefined, together: samples.impactDuring([wholeRun]) }];
}

function rowOf(options: {
  name: FaultRow["name"];
  faultRecords: readonly FaultRecord[];
  samples: Samples;
  violations: readonly Violation[];
}): FaultRow {
  const { name, faultRecords, samples, violations } = options;
  // `beyond` marks a fault that took down more DataNodes than a majority quorum tolerates.
  const alone = faultRecords.filter((record) => record.alone && !record.beyond);
  const countOf = (kind: ViolationKind): number => violations.filter((violation) => violation.kind === kind).length;
  return {
    name,
    times: faultRecords.length,
    injected: faultRecords.reduce((sum, { count }) => sum + count, 0),
    violations: {
      lost: countOf("lost"),
      stale: countOf("stale"),
      corrupt: countOf("corrupt"),
      "double-winner": countOf("double-winner"),
      resurrected: countOf("resurrected"),
      doubled: countOf("doubled"),
      snapshot: countOf("snapshot"),
      "not-linearizable": countOf("not-linearizable"),
      "not-recovered": countOf("not-recovered"),
      leaked: countOf("leaked"),
      crashed: countOf("crashed"),
      "false-claim": countOf("false-claim"),
    },
    alone: alone.length === 0 ? undefined : samples.impactDuring(alone.map(windowOf)),
    together: samples.impactDuring(faultRecords.map(windowOf)),
    serveMs: longest(alone.map(({ healedAt, servedAt }) => durationBetween(healedAt, servedAt))),
    syncMs: longest(faultRecords.map(({ healedAt, syncedAt }) => durationBetween(healedAt, syncedAt))),
  };
}

function windowOf({ injectedAt, healedAt, servedAt }: FaultRecord): Window {
  return { fromMs: injectedAt, toMs: servedAt ?? healedAt ?? injectedAt };
}

function isDuring(records: readonly FaultRecord[], atMs: number | undefined): boolean {
  if (atMs === undefined) return false;
  return records.some((record) => {
    const end = record.syncedAt ?? windowOf(record).toMs;
    return atMs >= record.injectedAt && atMs <= end + aftermathMs;
  });
}

function durationBetween(from: number | undefined, to: number | undefined): number | undefined {
  return from === undefined || to === undefined ? undefined : to - from;
}

function longest(values: readonly (number | undefined)[]): number | undefined {
  const durations = values.filter((value) => value !== undefined);
  return durations.length === 0 ? undefined : Math.max(...durations);
}
