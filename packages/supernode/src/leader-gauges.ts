import type { Metrics } from "@quorumfs/service/metrics";

type Gauge = Parameters<Metrics["gauge"]>[0];

/** Gauges that have values only while this SuperNode leads. Each term declares them again, with its own sources. */
export class LeaderGauges implements Pick<Metrics, "gauge"> {
  readonly #metrics: Metrics;
  readonly #sources = new Map<string, Gauge["read"] | undefined>();

  constructor(metrics: Metrics) {
    this.#metrics = metrics;
  }

  gauge(gauge: Gauge): void {
    const { name, read } = gauge;
    if (!this.#sources.has(name)) this.#metrics.gauge({ ...gauge, read: () => this.#sources.get(name)?.() });
    this.#sources.set(name, read);
  }

  clear(): void {
    for (const name of this.#sources.keys()) this.#sources.set(name, undefined);
  }
}
