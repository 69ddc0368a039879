/** Finds the metrics and labels in PromQL, to catch misspellings. It is not a parser; Prometheus checks the syntax. */

export interface Selector {
  readonly metric: string;
  /** The labels that the selector filters by. */
  readonly labels: readonly string[];
}

const strings = /"(?:[^"\\]|\\.)*"/g;

/** The metrics in an expression, each with the labels in its braces. */
export function selectorsOf(expression: string): readonly Selector[] {
  const found = expression
    .replaceAll(strings, '""')
    .matchAll(/\b(?<metric>quorumfs_\w+|up|process_\w+|nodejs_\w+)\b(?:\{(?<matchers>[^}]*)\})?/g);
  return [...found].map(({ groups: { metric = "", matchers = "" } = {} }) => ({
    metric,
    labels: [...matchers.matchAll(/(\w+)\s*(?:=~|!~|!=|=)/g)].map(([, label = ""]) => label),
  }));
}

/** Labels that results are grouped or matched by. */
export function groupingLabelsOf(expression: string): readonly string[] {
  const lists = expression.matchAll(/\b(?:by|without|on|ignoring|group_left|group_right)\s*\(([^)]*)\)/g);
  return [...lists]
    .flatMap(([, list = ""]) => list.split(",").map((label) => label.trim()))
    .filter((label) => label !== "");
}

/** The metric that a series belongs to, without a histogram's suffix `_bucket`, `_sum` or `_count`. */
export function familyOf(series: string, histograms: ReadonlySet<string>): string {
  const family = series.replace(/_(?:bucket|sum|count)$/, "");
  return histograms.has(family) ? family : series;
}
