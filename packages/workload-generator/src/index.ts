export { checkLinearizable } from "./history/check.js";
export type {
  DeleteOperation,
  MutationOperation,
  MutationOutcome,
  Operation,
  OperationCondition,
  ReadOperation,
  ReadOutcome,
  WriteOperation,
} from "./history/operation.js";
export { formatTimeline } from "./history/timeline.js";
export { UniqueContent } from "./content/unique-content.js";
export { type LatencySummary, latencyHistogram, recordLatency, summarize } from "./measure/latency.js";
export { machineClock } from "./adapters/machine-clock.js";
export { seededDraw } from "./plan/seeded-random.js";
export { drive } from "./run/drive.js";
export { workloadMetrics } from "./metrics.js";
export { Series } from "./measure/series.js";
export { outcomeOf } from "./run/recorder.js";
export { plotLibrary } from "./adapters/write-page.js";
export { escapeHtml, type PlotLibrary, scriptJson } from "./report/html.js";
export { type Plot, plotsOf } from "./report/plots.js";
