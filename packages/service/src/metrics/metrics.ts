import { assert, type Log, QuorumError } from "@quorumfs/core";
import { CollectedMetric, histogramLines, type HistogramSample, type Sample } from "./collected.js";
import { Family, type Labels } from "./family.js";
import { Histogram } from "./histogram.js";
import * as prom from "prom-client";

export type MetricType = "counter" | "gauge" | "histogram";

/** Describes a metric, for documentation and dashboards. */
export interface MetricDescription {
  readonly name: string;
  readonly type: MetricType;
  readonly help: string;
  readonly labels: readonly string[];
}

export interface MetricOptions<Name extends string> {
  /** `quorumfs_<process>_<what>_<unit>`, in base units (seconds, bytes). Counters end in `_total`. */
  readonly name: string;
  /** A one-sentence description. */
  readonly help: string;
  /** Names of labels, each with a bounded set of values. */
  readonly labels?: readonly Name[];
}

export interface CountedOptions<Name extends string> extends MetricOptions<Name> {
  /**
   * Series that exist from the start, at 0. Prometheus' `increase()` ignores a series' initial value, so it would miss
   * an event that creates its series.
   */
  readonly known?: readonly Labels<Name>[];
}

export interface ReadOptions<Name extends string> extends MetricOptions<Name> {
  /** Use `counter` for a monotonic value that is counted elsewhere. Default `gauge`. */
  readonly type?: "gauge" | "counter";
  /** Called at each scrape. Returns undefined if the value is currently unknown. */
  readonly read: () => number | undefined | Iterable<Sample>;
}

export interface HistogramOptions<Name extends string> extends CountedOptions<Name> {
  /** The highest value of each bucket, ascending. One extra bucket counts all larger values. */
  readonly bounds: readonly number[];
}

export interface ReadHistogramOptions<Name extends string> extends HistogramOptions<Name> {
  /** Called at each scrape. `counts` is not cumulative, and has one more element than `bounds`. */
  readonly read: () => Iterable<HistogramSample>;
}

export type CounterFamily<Name extends string = never> = Family<Name, Counter>;
export type HistogramFamily<Name extends string = never> = Family<Name, Histogram>;

const namePattern = /^[a-z][a-z0-9]*(_[a-z0-9]+)+$/;

/**
 * The metrics of one process: declared once, updated by plain additions, rendered on request. Nothing is global, so
 * several instances can share a thread, as in the simulator.
 */
export class Metrics {
  readonly #registry = new prom.Registry();
  readonly #descriptions: MetricDescription[] = [];
  readonly #log: Log | undefined;
  #rendering: Promise<string> | undefined;

  /** @param options `log` gets a warning when a metric cannot be read; the other metrics are still served */
  constructor(options: { readonly log?: Log } = {}) {
    this.#log = options.log;
  }

  counter<Name extends string = never>(options: CountedOptions<Name>): CounterFamily<Name> {
    const family = new Family<Name, Counter>(options, () => new Counter());
    const read = () => Array.from(family.entries(), ({ labels, child }) => ({ labels, value: child.value }));
    this.#declare("counter", options, read);
    return family;
  }

  histogram<Name extends string = never>(options: ReadHistogramOptions<Name>): void;
  histogram<Name extends string = never>(options: HistogramOptions<Name>): HistogramFamily<Name>;
  histogram<Name extends string = never>(
    options: HistogramOptions<Name> & Partial<ReadHistogramOptions<Name>>,
  ): HistogramFamily<Name> {
    const { bounds, name } = options;
    const ascending = bounds.every((bound, index) => index === 0 || bound > (bounds[index - 1] ?? Infinity));
    assert(bounds.length > 0 && ascending, `the bounds of ${name} do not ascend`);
    const family = new Family<Name, Histogram>(options, () => new Histogram(bounds));
    const readFamily = () =>
      Array.from(family.entries(), ({ labels, child }) => ({ labels, counts: child.counts, sum: child.sum }));
    const read = this.#catchingErrors(name, options.read ?? readFamily);
    this.#declare("histogram", options, () => [...read()].flatMap((sample) => histogramLines(name, bounds, sample)));
    return family;
  }

  /** Declares a metric whose value is kept elsewhere and read at each scrape. */
  gauge<Name extends string = never>(options: ReadOptions<Name>): void {
    const { type = "gauge" } = options;
    const read = this.#catchingErrors(options.name, () => samplesOf(options.read()));
    this.#declare(type, options, read);
  }

  /** In Prometheus' text format. Concurrent callers share one rendering. */
  text(): Promise<string> {
    this.#rendering ??= this.#registry.metrics().finally(() => (this.#rendering = undefined));
    return this.#rendering;
  }

  /** The declared metrics, in the order of declaration. */
  list(): readonly MetricDescription[] {
    return this.#descriptions;
  }

  #declare(type: MetricType, { name, help, labels = [] }: MetricOptions<string>, read: () => Iterable<Sample>): void {
    assert(namePattern.test(name), `${name} is not a valid metric name`);
    assert(
      name.endsWith("_total") === (type === "counter"),
      `names of counters, and only those, must end with _total: ${name}`,
    );
    assert(help.endsWith("."), `the help of ${name} is not a sentence`);
    assert(
      this.#descriptions.every((description) => description.name !== name),
      `${name} is declared twice`,
    );
    this.#descriptions.push({ name, type, help, labels });
    new CollectedMetric(this.#registry, { name, type, help, labels }, read);
  }

  #catchingErrors<Read>(name: string, read: () => Iterable<Read>): () => Iterable<Read> {
    return () => {
      try {
        return [...read()];
      } catch (thrown) {
        this.#log?.warn("metrics.unreadable", { metric: name, error: QuorumError.from(thrown) });
        return [];
      }
    };
  }
}

function samplesOf(read: number | undefined | Iterable<Sample>): Iterable<Sample> {
  if (read === undefined) return [];
  return typeof read === "number" ? [{ labels: {}, value: read }] : read;
}

/** Renders several registries as one page, in order: typically the process's, then the service instance's. */
export async function metricsText(all: readonly Metrics[]): Promise<string> {
  const texts = await Promise.all(all.map((metrics) => metrics.text()));
  return texts.join("\n");
}

/** A monotonic counter. An update is one addition and takes a few nanoseconds; prom-client's takes 170 ns. */
export class Counter {
  #value = 0;

  get value(): number {
    return this.#value;
  }

  add(count = 1): void {
    assert(count >= 0, "a counter went down");
    this.#value += count;
  }
}
