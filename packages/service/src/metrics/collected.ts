/**
 * prom-client metrics backed by our own counters. This keeps its registry and output format, but avoids the cost that
 * its counters have on every update.
 */
import * as prom from "prom-client";
import type { HistogramCounts } from "./histogram.js";
import type { Labels } from "./family.js";

export interface Sample {
  readonly labels: Labels;
  readonly value: number;
}

export interface HistogramSample extends HistogramCounts {
  readonly labels: Labels;
}

export interface MetricDefinition {
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  readonly registry: prom.Registry;
}

function configurationOf({ name, help, labels, registry }: MetricDefinition) {
  return { name, help, labelNames: [...labels], registers: [registry] };
}

export class CollectedCounter extends prom.Counter {
  readonly #read: () => Iterable<Sample>;

  constructor(definition: MetricDefinition, read: () => Iterable<Sample>) {
    super(configurationOf(definition));
    this.#read = read;
  }

  override async get() {
    return { ...(await super.get()), values: [...this.#read()] };
  }
}

export class CollectedGauge extends prom.Gauge {
  readonly #read: () => Iterable<Sample>;

  constructor(definition: MetricDefinition, read: () => Iterable<Sample>) {
    super(configurationOf(definition));
    this.#read = read;
  }

  override async get() {
    return { ...(await super.get()), values: [...this.#read()] };
  }
}

export class CollectedHistogram extends prom.Histogram {
  readonly #head: { readonly name: string; readonly help: string; readonly type: "histogram" };
  readonly #bounds: readonly number[];
  readonly #read: () => Iterable<HistogramSample>;

  constructor(definition: MetricDefinition, bounds: readonly number[], read: () => Iterable<HistogramSample>) {
    super({ ...configurationOf(definition), buckets: [...bounds] });
    this.#head = { name: definition.name, help: definition.help, type: "histogram" };
    this.#bounds = bounds;
    this.#read = read;
  }

  /** The registry calls this on histograms instead of `get`. */
  async getForPromString() {
    const values = [...this.#read()].flatMap((sample) => this.#lines(sample));
    return { ...this.#head, values };
  }

  #lines({ labels, counts, sum }: HistogramSample) {
    let total = 0;
    const cumulativeCount = (bucket: number): number => (total += counts[bucket] ?? 0);
    const buckets = [...this.#bounds, "+Inf"].map((le, bucket) => ({
      metricName: `${this.#head.name}_bucket`,
      labels: { le, ...labels },
      value: cumulativeCount(bucket),
    }));
    return [
      ...buckets,
      { metricName: `${this.#head.name}_sum`, labels, value: sum },
      { metricName: `${this.#head.name}_count`, labels, value: total },
    ];
  }
}
