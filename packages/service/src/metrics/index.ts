export { processMetrics, type ProcessMetricsOptions } from "./adapters/process-metrics.js";
export type { HistogramSample, Sample } from "./collected.js";
export type { Counter } from "./metrics.js";
export { type Labels, otherLabel, seriesMax } from "./family.js";
export { exponentialBounds, Histogram, type HistogramCounts } from "./histogram.js";
export { latencySecondsBounds, latencySecondsCounts } from "./latency-seconds.js";
export { mergeMetricsTexts } from "./merge-texts.js";
export {
  type CounterFamily,
  type HistogramFamily,
  type HistogramOptions,
  type MetricDescription,
  type MetricOptions,
  Metrics,
  metricsText,
  type MetricType,
  type ReadHistogramOptions,
  type ReadOptions,
} from "./metrics.js";
