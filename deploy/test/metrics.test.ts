import { describe, expect, test } from "@jest/globals";
import { alertName } from "../src/alert-rules.js";
import { alerts } from "../src/alerts.js";
import { dashboards } from "../src/dashboards/dashboards.js";
import { familyOf, groupingLabelsOf, selectorsOf } from "../src/expression.js";
import { registries } from "../src/registries.js";

const metrics = registries().flatMap(({ metrics }) => metrics);
const histograms = new Set(metrics.filter(({ type }) => type === "histogram").map(({ name }) => name));

/** Labels on every series: the target labels that the SuperNode gives Prometheus, and the S3 gateway's worker. */
const targetLabels = ["job", "instance", "process", "node", "zone", "worker"];
const labelsOf = (family: string): readonly string[] =>
  metrics.filter(({ name }) => name === family).flatMap(({ labels }) => labels);
const allLabels = new Set([...targetLabels, "le", ...metrics.flatMap(({ labels }) => labels)]);

const panelQueries = dashboards.flatMap(({ title, rows }) =>
  rows.flatMap(({ panels }) =>
    panels.flatMap((panel) =>
      panel.queries.map(({ expr, legend }) => ({ name: `${title}: ${panel.title}`, expr, legend })),
    ),
  ),
);
const allQueries = [
  ...panelQueries,
  ...alerts.map((alert) => ({ name: alertName(alert), expr: alert.expr, legend: alert.summary })),
];

describe("metrics", () => {
  test("every metric is shown by a dashboard", () => {
    const shownMetrics = new Set(
      panelQueries.flatMap(({ expr }) => selectorsOf(expr).map(({ metric }) => familyOf(metric, histograms))),
    );
    const metricsNotShown = metrics.map(({ name }) => name).filter((name) => !shownMetrics.has(name));
    expect(metricsNotShown).toEqual([]);
  });

  test.each(allQueries)("$name queries only existing metrics and labels", ({ expr, legend }) => {
    const knownMetrics = new Set(["up", ...metrics.map(({ name }) => name)]);
    const selectors = selectorsOf(expr);
    expect(selectors).not.toEqual([]);
    for (const { metric, labels } of selectors) {
      const family = familyOf(metric, histograms);
      expect(knownMetrics).toContain(family);
      // A histogram has no series under its bare name.
      expect(histograms).not.toContain(metric);
      expect([...targetLabels, "le", ...labelsOf(family)]).toEqual(expect.arrayContaining([...labels]));
    }
    const legendLabels = [...legend.matchAll(/\{\{\s*(?:\$labels\.)?([a-z]\w*)\s*\}\}/g)].map(
      ([, label = ""]) => label,
    );
    for (const label of [...groupingLabelsOf(expr), ...legendLabels]) expect(allLabels).toContain(label);
  });

  // A scraper without a key gets every label but `bucket`. A new one that holds users' names must be withheld too.
  test("no label but bucket holds a name that a user has chosen", () => {
    const harmless =
      `answer by code direction distribution incarnation kind lane mode node nodejs operation outcome peer
      phase process requests role spare state status version what`.split(/\s+/);
    expect([...allLabels].filter((label) => ![...targetLabels, "le", ...harmless].includes(label))).toEqual(["bucket"]);
  });

  test("no alert needs the buckets' names, which a scraper without a key does not get", () => {
    expect(alerts.filter(({ expr }) => /\bbucket\b/.test(expr))).toEqual([]);
  });

  test("a metric name has the same definition in all processes", () => {
    const byName = new Map(metrics.map((metric) => [metric.name, metric]));
    for (const metric of metrics) expect(metric).toEqual(byName.get(metric.name));
  });
});
