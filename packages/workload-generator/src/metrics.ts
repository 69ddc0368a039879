/** The workload generator's metrics, read at each scrape from the counters of its processes. */
import {
  type HistogramSample,
  latencySecondsBounds,
  latencySecondsCounts,
  type Metrics,
  type Sample,
} from "@quorumfs/service/metrics";
import type { WorkloadConfig } from "./config.js";
import type { LiveSnapshot } from "./measure/live-counts.js";
import type { RunnerProgress } from "./run/runner.js";

/** What a scrape reads from a run. */
export interface WorkloadSources {
  readonly config: Pick<WorkloadConfig, "mode" | "distribution" | "concurrency" | "ratePerSecond">;
  readonly live: LiveSnapshot;
  readonly progress: RunnerProgress;
}

/** Declares all metrics. @param sources returns undefined until there is a run */
export function workloadMetrics(metrics: Metrics, sources: () => WorkloadSources | undefined): void {
  const whileRunning = <Read>(read: (sources: WorkloadSources) => Read) => {
    return (): Read | undefined => {
      const currentSources = sources();
      return currentSources && read(currentSources);
    };
  };
  metrics.gauge({
    name: "quorumfs_workload_operations_total",
    type: "counter",
    help: "Completed operations: answered (even with not found or condition not met), or failed.",
    labels: ["kind", "outcome"],
    read: whileRunning(({ live }) =>
      live.kinds.flatMap(({ kind, answered, failed }): Sample[] => [
        { labels: { kind, outcome: "answered" }, value: answered },
        { labels: { kind, outcome: "failed" }, value: failed },
      ]),
    ),
  });
  metrics.histogram({
    name: "quorumfs_workload_operation_seconds",
    help: "Latency of answered operations, as the client sees it; with a rate, from when they should have started.",
    labels: ["kind"],
    bounds: latencySecondsBounds,
    read: () =>
      (sources()?.live.kinds ?? []).map(({ kind, latencies, seconds }): HistogramSample => {
        return { labels: { kind }, counts: latencySecondsCounts(latencies), sum: seconds };
      }),
  });
  metrics.gauge({
    name: "quorumfs_workload_content_bytes_total",
    type: "counter",
    help: "Bytes of file content written and read.",
    read: whileRunning(({ live }) => live.bytes),
  });
  metrics.gauge({
    name: "quorumfs_workload_in_flight",
    help: "Operations in progress.",
    read: whileRunning(({ live }) => live.inFlight),
  });
  metrics.gauge({
    name: "quorumfs_workload_in_flight_limit",
    help: "Maximum number of operations in progress at once.",
    read: whileRunning(({ config }) => config.concurrency),
  });
  metrics.gauge({
    name: "quorumfs_workload_target_rate",
    help: "Target rate in operations per second; absent if the run goes as fast as it can.",
    read: whileRunning(({ config }) => config.ratePerSecond),
  });
  metrics.gauge({
    name: "quorumfs_workload_run_info",
    help: "Always 1; the labels say what the run does, and whether it is preparing its files or running.",
    labels: ["mode", "distribution", "phase"],
    read: whileRunning(({ config: { mode, distribution }, progress: { phase } }) => [
      { labels: { mode, distribution, phase }, value: 1 },
    ]),
  });
  metrics.gauge({
    name: "quorumfs_workload_progress",
    help: "Files written while preparing; operations completed while running.",
    read: whileRunning(({ progress }) => progress.done),
  });
}
