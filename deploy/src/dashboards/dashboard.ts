/** A compact description of a dashboard, which grafana.ts converts to Grafana's JSON. */

export interface Query {
  /** PromQL. Grafana fills in `$__rate_interval`, and the viewer chooses `$node` and `$bucket`. */
  readonly expr: string;
  /** The legend template, such as `{{node}}`. In a table of several queries, the title of its column. */
  readonly legend: string;
  /** Of its column in such a table. Default: the panel's. */
  readonly unit?: Unit;
}

/** Grafana's unit ids. */
export type Unit = "bytes" | "Bps" | "ops" | "percentunit" | "s" | "short" | "dateTimeFromNow";

export interface Panel {
  readonly title: string;
  /** A sentence, if the title is not enough. */
  readonly description?: string;
  /** A time series, a single current value, a table of current values, or a heatmap. */
  readonly kind: "lines" | "stacked" | "number" | "table" | "heatmap";
  readonly unit: Unit;
  readonly queries: readonly Query[];
  /** In columns of Grafana's 24-column grid; default 8. */
  readonly width?: number;
  /** The panel may be empty in a healthy cluster. */
  readonly quiet?: boolean;
  /** The threshold at which numbers turn red. With `below`, lower numbers are the red ones. */
  readonly bad?: { readonly from: number } | { readonly below: number };
}

export interface Row {
  readonly title: string;
  readonly panels: readonly Panel[];
}

export interface Variable {
  readonly name: "node" | "bucket";
  /** The series whose label values the viewer chooses from. */
  readonly series: string;
}

export interface Dashboard {
  /** Also the name of its file. */
  readonly id: string;
  readonly title: string;
  readonly variables: readonly Variable[];
  readonly rows: readonly Row[];
}

/** The rate per second, over the interval that Grafana picks for the time range. */
export function rate(series: string): string {
  return `rate(${series}[$__rate_interval])`;
}

/** A percentile of a histogram, in each group. */
export function percentile(share: number, histogram: string, options: { by?: string; where?: string } = {}): string {
  const { by, where = "" } = options;
  const labels = by === undefined ? "le" : `le, ${by}`;
  return `histogram_quantile(${share}, sum by (${labels}) (${rate(`${histogram}_bucket${where}`)}))`;
}

/** The mean of a histogram, in each group. */
export function mean(histogram: string, options: { by: string; where?: string }): string {
  const { by, where = "" } = options;
  const sum = (part: string) => `sum by (${by}) (${rate(`${histogram}_${part}${where}`)})`;
  return `${sum("sum")} / ${sum("count")}`;
}
