/** Several runs side by side: one row and one bar for each mode and choice of quorums. */
import type { Output } from "../config.js";
import { reportAsCsv } from "./csv.js";
import { formatCount, formatMs } from "./figures.js";
import { escapeHtml, pageStyle } from "./html.js";
import { type Report, reportAsJson } from "./report.js";
import { loadText, plainTable } from "./table.js";

const barCharactersMax = 40;

export function formatComparison(reports: readonly Report[], output: Output): string {
  switch (output) {
    case "table":
      return `${table(reports)}\n\noperations per second\n${textChart(reports)}`;
    case "json":
      return `[${reports.map((report) => reportAsJson(report).trimEnd()).join(", ")}]\n`;
    case "csv":
      return reportAsCsv(...reports);
  }
}

export function comparisonAsHtml(reports: readonly Report[]): string {
  const bars = barsOf(reports).map(
    ({ mode, quorums, share, figure }) =>
      `<tr${mode && ' class="first"'}><th>${mode}<td>${quorums}` +
      `<td class="bar"><span style="width:${(share * 85).toFixed(1)}%"></span> ${figure}`,
  );
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>QuorumFS: read and write quorums</title>
<style>${pageStyle}
table { width: 100%; } th, td { text-align: left; white-space: nowrap; padding-right: 1rem; } .first > * { padding-top: 1rem; }
.bar { width: 100%; } .bar span { display: inline-block; height: 1em; vertical-align: middle; background: #1f77b4; }
</style>
<h1>QuorumFS: read and write quorums</h1>
<pre>${escapeHtml(table(reports))}</pre>
<h2>Operations per second</h2>
<table>${bars.join("\n")}</table>
</html>
`;
}

function table(reports: readonly Report[]): string {
  const rows = plainTable(["mode", "N", "R", "W", "per s", "read p50", "p99", "write p50", "p99", "failed"]);
  for (const report of reports) {
    const { config, quorums } = report;
    const latencies = ["reads", "writes"].flatMap((name) => {
      const group = groupOf(report, name);
      const latency = group?.corrected ?? group?.latency;
      return latency ? [latency.p50Ms, latency.p99Ms].map(formatMs) : ["", ""];
    });
    const figures = [formatCount(rateOf(report)), ...latencies, groupOf(report, "all")?.failed];
    rows.push([config.mode, quorums?.replicas, quorums?.read, quorums?.write, ...figures]);
  }
  const buckets = new Set(reports.map(({ config }) => config.bucket));
  const verified = reports.filter(({ verification }) => verification?.verdict.ok).length;
  return [
    ...reports.slice(0, 1).map(({ config }) => `${loadText(config)}; latency in ms`),
    `buckets ${[...buckets].join(", ")}`,
    rows.toString(),
    ...(verified > 0 ? [`linearizable: yes (all ${verified} runs that read and write files)`] : []),
  ].join("\n");
}

function textChart(reports: readonly Report[]): string {
  const lines = barsOf(reports).map(({ mode, quorums, share, figure }) => {
    return `${mode.padEnd(13)}${quorums}  ${"█".repeat(Math.round(share * barCharactersMax))} ${figure}\n`;
  });
  return lines.join("");
}

/** Only a mode's first bar has its name. */
function barsOf(reports: readonly Report[]) {
  const highest = Math.max(1, ...reports.map(rateOf));
  return reports.map((report, index) => ({
    mode: reports[index - 1]?.config.mode === report.config.mode ? "" : report.config.mode,
    quorums: `R=${report.quorums?.read} W=${report.quorums?.write}`,
    share: rateOf(report) / highest,
    figure: formatCount(rateOf(report)),
  }));
}

function groupOf({ groups }: Report, name: string) {
  return groups.find((group) => group.name === name);
}

function rateOf(report: Report): number {
  return groupOf(report, "all")?.operationsPerSecond ?? 0;
}
