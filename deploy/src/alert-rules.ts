/** Renders the alerts as a Prometheus rules file, and as the runbook that the rules link to. */
import { stringify } from "yaml";
import type { Alert } from "./alerts.js";
import { anchorOf } from "./markdown.js";

/** A path, not a URL: both a clone and the installed package contain the page. */
const runbook = "docs/reference/ALERTS.md";

const header = "# Written by `npm run docs` from deploy/src/alerts.ts: change it there.\n";

export function alertName({ name }: Alert): string {
  return `QuorumFS${name}`;
}

export function runbookOf(alert: Alert): string {
  return `${runbook}#${anchorOf(alertName(alert))}`;
}

export function rulesYaml(alerts: readonly Alert[]): string {
  const rules = alerts.map((alert) => ({
    alert: alertName(alert),
    expr: alert.expr,
    ...(alert.forAtLeast !== undefined && { for: alert.forAtLeast }),
    labels: { severity: alert.severity },
    annotations: { summary: alert.summary, description: alert.description, runbook_url: runbookOf(alert) },
  }));
  return header + stringify({ groups: [{ name: "quorumfs", rules }] }, { lineWidth: 0 });
}

/** One section for each alert: when it fires, what it means, and what to do. */
export function alertsChapter(alerts: readonly Alert[]): string {
  return alerts
    .map((alert) => {
      const since = alert.forAtLeast === undefined ? "at once" : `after ${alert.forAtLeast}`;
      return `## ${alertName(alert)}\n\n${alert.severity}, ${since}: \`${alert.expr}\`\n\n${alert.meaning}\n\n**What to do.** ${alert.todo}`;
    })
    .join("\n\n");
}
