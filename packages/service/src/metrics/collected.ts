/**
 * prom-client metrics backed by our own counters. This keeps its registry and output format, but avoids the cost that
 * its counters have on every update.
 */
import * as prom from "prom-client";
import type { HistogramCounts } from "./histogram.js";
import type { Labels } from "./family.js";
import type { MetricDescription } from "./metrics.js";

export interface Sample {
  readonly labels: Labels;
  readonly value: number;
}

export interface HistogramSample extends HistogramCounts {
  readonly labels: Labels;
}

/** A line of the page. Without `metricName`, it has the name of its metric. */
type Line = Sample & { readonly metricName?: string };

/** Adds itself to the registry, which prints whatever `get` returns, also for a counter or a histogram. */
export class CollectedMetric extends prom.Gauge {
  readonly #read: () => Iterable<Line>;

  constructor(registry: prom.Registry, { name, type, help, labels }: MetricDescription, read: () => Iterable<Line>) {
    super({ name, help, labelNames: [...labels], registers: [registry] });
    Object.assign(this, { type });
    this.#read = read;
  }

  override async get() {
    return { ...(await super.get()), values: [...this.#read()] };
  }
}

export function histogramLines(name: string, bounds: readonly number[], { labels, counts, sum }: HistogramSample) {
  let total = 0;
  const buckets = [...bounds, "+Inf"].map((le, bucket) => ({
    metricName: `${name}_bucket`,
    labels: { le: String(le), ...labels },
    value: (total += counts[bucket] ?? 0),
  }));
  return [
    ...buckets,
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: total },
  ];
}
