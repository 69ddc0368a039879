import type { MetricDescription } from "@quorumfs/service/metrics";
import { table } from "./markdown.js";

/** The metrics of one kind of process. */
export interface Registry {
  readonly title: string;
  /** Where they are served. */
  readonly served: string;
  readonly metrics: readonly MetricDescription[];
}

const intro = `# Metrics

Written by \`npm run docs\` from the code; do not edit it. Names follow Prometheus' conventions: base units (seconds, bytes), \`_total\` for counters.
The others are gauges, or are marked as histograms, which have the series \`_bucket\`, \`_sum\` and \`_count\`. Prometheus adds the labels of its targets, which the SuperNode provides: \`process\`, \`node\`, \`zone\`.
[MONITORING.md](MONITORING.md) says how to scrape them, and [ALERTS.md](ALERTS.md) what the alerts mean.`;

export function metricsPage(registries: readonly Registry[]): string {
  const chapters = registries.map(({ title, served, metrics }) => {
    const rows = metrics.map(({ name, type, labels, help }) => [
      labels.length === 0 ? `\`${name}\`` : `\`${name}{${labels.join(",")}}\``,
      type === "histogram" ? `Histogram. ${help}` : help,
    ]);
    return `## ${title}\n\n${served}\n\n${table(["metric and labels", "meaning"], rows)}`;
  });
  return `${[intro, ...chapters].join("\n\n")}\n`;
}
