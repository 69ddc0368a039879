export { processMetrics } from "./adapters/process-metrics.js";
export type { HistogramSample, Sample } from "./collected.js";
export type { Labels } from "./family.js";
export { exponentialBounds, Histogram, type HistogramCounts } from "./histogram.js";
export { latencySecondsBounds, latencySecondsCounts } from "./latency-seconds.js";
export { type CounterFamily, type HistogramFamily, type MetricDescription, Metrics, metricsText } from "./metrics.js";
