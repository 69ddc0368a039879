import type { Clock } from "@quorumfs/core";
import type { WorkloadConfig } from "../config.js";
import { checkLinearizable } from "../history/check.js";
import type { Operation } from "../history/operation.js";
import { addSnapshots, type LiveSnapshot } from "../measure/live-counts.js";
import { Measurements } from "../measure/measurements.js";
import { type Plot, plotsOf } from "../report/plots.js";
import { groupLatencies, makeReport, type Report, type Verification } from "../report/report.js";
import type { Runner, RunnerProgress } from "./runner.js";

export interface WorkloadOptions {
  readonly config: WorkloadConfig;
  readonly runId: string;
  readonly version: string;
  /** One for each process. */
  readonly runners: readonly Runner[];
  readonly clock: Clock;
  /** The start time in ISO 8601, for display. */
  readonly startedAt: string;
}

export interface WorkloadResult {
  readonly report: Report;
  readonly plots: readonly Plot[];
}

/** A whole run: all runners prepare, then all run, then their results are merged and checked. */
export class Workload {
  readonly #options: WorkloadOptions;
  #stopped = false;

  constructor(options: WorkloadOptions) {
    this.#options = options;
  }

  /**
   * @returns undefined if it was stopped before it ran
   * @throws QuorumError if a runner could not connect or write its files
   */
  async run(): Promise<WorkloadResult | undefined> {
    const { config, runners, clock, runId, version, startedAt } = this.#options;
    try {
      await Promise.all(runners.map((runner) => runner.prepare()));
      if (this.#stopped) return undefined;
      const results = await Promise.all(runners.map((runner) => runner.run()));
      const measurements = Measurements.merge(results.map((result) => result.measurements));
      const history = results.flatMap((result) => result.history);
      const verification = config.verify ? verify(history, clock) : undefined;
      const complete = !this.#stopped;
      const report = makeReport({
        version,
        startedAt,
        runId,
        config,
        quorums: results[0]?.quorums,
        complete,
        measurements,
        verification,
      });
      const points = measurements.series.points(measurements.endedMs);
      return { report, plots: plotsOf(points, groupLatencies(measurements)) };
    } finally {
      await Promise.all(runners.map((runner) => runner.close()));
    }
  }

  /** Ends the run early; `run` then returns the results so far. Idempotent. */
  stop(): void {
    this.#stopped = true;
    for (const runner of this.#options.runners) runner.stop();
  }

  get live(): LiveSnapshot {
    return addSnapshots(this.#options.runners.map(({ live }) => live));
  }

  get progress(): RunnerProgress {
    const allRunners = this.#options.runners.map(({ progress }) => progress);
    const preparing = allRunners.filter(({ phase }) => phase === "preparing");
    const runnersInPhase = preparing.length > 0 ? preparing : allRunners;
    return {
      phase: preparing.length > 0 ? "preparing" : "running",
      done: runnersInPhase.reduce((sum, { done }) => sum + done, 0),
      failed: runnersInPhase.reduce((sum, { failed }) => sum + failed, 0),
    };
  }
}

/** Checks the merged history of all processes for linearizability. */
function verify(history: readonly Operation[], clock: Clock): Verification {
  const startedAt = clock.nowMs();
  const verdict = checkLinearizable(history);
  return {
    verdict,
    operations: history.length,
    files: new Set(history.map(({ file }) => file)).size,
    unknown: history.filter(({ outcome }) => outcome.kind === "unknown").length,
    tookMs: clock.nowMs() - startedAt,
  };
}
