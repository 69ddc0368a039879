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

Written by \`npm run docs\` from the code; do not edit it. Counters end in \`_total\`, histograms are marked, and the others are gauges.
[Prometheus](../guides/MONITORING.md) adds the labels \`process\`, \`node\` and \`zone\`.`;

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
