/**
 * Generic process metrics, under the standard names that dashboards expect. prom-client's defaults are not used: they
 * report the sampling interval as event loop lag, count only one garbage collection per batch, and cannot be enabled
 * individually.
 */
import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
import { openFilesMax } from "@quorumfs/platform";
import { EventLoopDelays } from "../../process/adapters/event-loop-delays.js";
import { filesOpen, residentBytes } from "../../process/adapters/process-facts.js";
import { exponentialBounds } from "../histogram.js";
import type { Metrics } from "../metrics.js";

export interface ProcessMetricsOptions {
  /** The binary's name: `quorumfs-datanode`. */
  readonly process: string;
  readonly version: string;
}

/**
 * Declares metrics for the build, CPU, memory, open files, event loop and garbage collection. Call it once per process:
 * its observers never stop.
 */
export function processMetrics(metrics: Metrics, { process: name, version }: ProcessMetricsOptions): void {
  metrics.gauge({
    name: "quorumfs_build_info",
    help: "Always 1; the labels say which program and version is running, and on which Node.js.",
    labels: ["process", "version", "nodejs"],
    read: () => [{ labels: { process: name, version, nodejs: process.versions.node }, value: 1 }],
  });
  declareCpuAndMemory(metrics);
  declareOpenFiles(metrics);
  declareEventLoop(metrics);
  declareGarbageCollection(metrics);
}

function declareCpuAndMemory(metrics: Metrics): void {
  const startTimeSeconds = Date.now() / 1000 - process.uptime();
  metrics.gauge({
    name: "process_start_time_seconds",
    help: "Start time of the process, in seconds since 1970.",
    read: () => startTimeSeconds,
  });
  metrics.gauge({
    name: "process_cpu_seconds_total",
    type: "counter",
    help: "CPU time of all threads, user and system together.",
    read: () => (process.cpuUsage().user + process.cpuUsage().system) / 1e6,
  });
  metrics.gauge({
    name: "process_cpu_system_seconds_total",
    type: "counter",
    help: "CPU time spent in the kernel.",
    read: () => process.cpuUsage().system / 1e6,
  });
  metrics.gauge({
    name: "process_resident_memory_bytes",
    help: "Resident memory of the process.",
    read: residentBytes,
  });
  metrics.gauge({
    name: "nodejs_heap_size_used_bytes",
    help: "Size of the JavaScript heap in use, including garbage not yet collected.",
    read: () => getHeapStatistics().used_heap_size,
  });
  metrics.gauge({
    name: "nodejs_external_memory_bytes",
    help: "Memory that JavaScript objects hold outside the heap, mostly buffers.",
    read: () => getHeapStatistics().external_memory,
  });
}

/** These metrics have values only on Linux. */
function declareOpenFiles(metrics: Metrics): void {
  metrics.gauge({
    name: "process_open_fds",
    help: "Open file descriptors, including connections.",
    read: filesOpen,
  });
  metrics.gauge({
    name: "process_max_fds",
    help: "Maximum number of open file descriptors.",
    read: openFilesMax,
  });
}

function declareEventLoop(metrics: Metrics): void {
  const delays = new EventLoopDelays();
  const seconds = (percentile: number): number => delays.percentileMs(percentile) / 1000;
  metrics.gauge({
    name: "nodejs_eventloop_lag_p50_seconds",
    help: "Median event loop delay since the previous scrape.",
    read: () => seconds(50),
  });
  metrics.gauge({
    name: "nodejs_eventloop_lag_p99_seconds",
    help: "99th percentile of the event loop delay since the previous scrape.",
    read: () => seconds(99),
  });
  metrics.gauge({
    name: "nodejs_eventloop_lag_max_seconds",
    help: "Longest event loop delay since the previous scrape.",
    read: () => {
      // Reset the histogram here: this metric is declared last, so it is also read last.
      const worst = seconds(100);
      delays.reset();
      return worst;
    },
  });
}

const gcKinds: ReadonlyMap<number, string> = new Map([
  [constants.NODE_PERFORMANCE_GC_MINOR, "minor"],
  [constants.NODE_PERFORMANCE_GC_MAJOR, "major"],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, "incremental"],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, "weakcb"],
]);

function declareGarbageCollection(metrics: Metrics): void {
  const family = metrics.histogram({
    name: "nodejs_gc_duration_seconds",
    help: "Duration of garbage collection pauses.",
    labels: ["kind"],
    bounds: exponentialBounds({ from: 0.001, factor: 4, count: 6 }),
  });
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) family.of({ kind: kindOf(entry) }).observe(entry.duration / 1000);
  });
  observer.observe({ entryTypes: ["gc"] });
}

function kindOf(entry: object): string {
  // GC entries have a `detail` field that their declared type lacks.
  const detail = "detail" in entry ? entry.detail : undefined;
  const kind = typeof detail === "object" && detail !== null && "kind" in detail ? detail.kind : undefined;
  return (typeof kind === "number" ? gcKinds.get(kind) : undefined) ?? "other";
}
