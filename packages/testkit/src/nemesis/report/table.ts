import type { NemesisConfig } from "../options.js";
import type { FaultRow, NemesisReport } from "./report.js";

const integerFormat = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

/** Describes the cluster of a run, including the features that were off. */
export function setupOf({ servers, nodes, replicas, superNodes, gateways, tls, encrypt }: NemesisConfig): string {
  const pluralize = (number: number, name: string) =>
    `${number === 0 ? "no" : number} ${name}${number === 1 ? "" : "s"}`;
  return [
    ...(servers > 0 ? [`quorumfs-server on ${pluralize(servers, "machine")}`] : []),
    ...[
      `${pluralize(nodes, "DataNode")} at first`,
      `N=${replicas}`,
      pluralize(superNodes, "SuperNode"),
      pluralize(gateways, "S3 gateway"),
    ],
    `TLS and access keys ${tls ? "on" : "off"}`,
    `encryption at rest ${encrypt ? "on" : "off"}`,
  ].join(", ");
}

/** Formats the results for a terminal. */
export function reportAsTable(report: NemesisReport): string {
  const { verification, violations, answered, failures, skipped, config } = report;
  const failed = Object.values(failures).reduce((sum, failure) => sum + failure.count, 0);
  return [
    `${formatDuration(report.elapsedMs)} with ${setupOf(config)}; seed ${config.seed}` +
      (report.complete ? "" : "; interrupted, so the final state was not checked"),
    "",
    formatTable([...header], faultCells(report.rows)),
    "",
    `operations: ${integerFormat.format(answered)} answered${throughS3(report)}, ${integerFormat.format(failed)} failed`,
    ...Object.entries(failures).map(
      ([code, { count: times, needsAll, example }]) =>
        `  ${integerFormat.format(times)} ${code}, ${integerFormat.format(needsAll)} of them where W = N, such as: ${example}`,
    ),
    `linearizable: ${verification.linearizable ? "yes" : "NO"} (${integerFormat.format(verification.operations)} operations on ` +
      `${verification.files} files, ${integerFormat.format(verification.unknown)} of unknown outcome, checked in ${formatDuration(verification.tookMs)})`,
    ...copiesLines(report),
    ...versionsLines(report),
    ...snapshotLines(report),
    ...controlLines(report),
    ...skipped.map(({ name, why }) => `skipped: ${name}: ${why}`),
    ...troubleLines(report),
    violations.length === 0 ? "violations: 0" : `violations: ${violations.length}`,
    ...violations.map(({ kind, file, what }) => `  ${kind}: ${file === undefined ? "" : `${file}: `}${what}`),
    ...(verification.timeline === undefined ? [] : ["", verification.timeline]),
    ...(report.evidence === undefined ? [] : [`logs and data: ${report.evidence}`]),
    `to repeat: ${report.command}`,
    "",
  ].join("\n");
}

/** The fault table for docs/design/RELIABILITY.md, with a description of the run. */
export function reportAsMarkdown(report: NemesisReport): string {
  const { config, verification, answered, failures } = report;
  const sumOf = (field: "count" | "needsAll") =>
    Object.values(failures).reduce((sum, failure) => sum + failure[field], 0);
  // Without violations, their columns would only repeat the description.
  const isShown = header.map((title) => report.violations.length > 0 || !violationTitles.includes(title));
  const line = (cells: readonly string[]): string => `| ${cells.filter((_, column) => isShown[column]).join(" | ")} |`;
  return [
    `\`${report.command}\`, ${report.startedAt.slice(0, 10)}: ${formatDuration(report.elapsedMs)}, ${setupOf(config)}; ` +
      `${integerFormat.format(answered)} operations answered${throughS3(report)}, ${integerFormat.format(sumOf("count"))} failed ` +
      `(${integerFormat.format(sumOf("needsAll"))} of them where W = N), ${integerFormat.format(verification.unknown)} of unknown outcome; ` +
      (verification.linearizable ? "linearizable" : "NOT linearizable") +
      `; ${report.violations.length} violations.` +
      (report.complete ? "" : " The run was stopped before its final checks.") +
      report.skipped.map(({ name }) => ` The fault ${name} was left out.`).join(""),
    "",
    line(header),
    line(header.map((_, column) => (column === 0 ? "---" : "---:"))),
    ...faultCells(report.rows).map(line),
    "",
  ].join("\n");
}

const violationTitles = ["lost", "stale", "corrupt", "double winners", "resurrected"];
const header = [
  ...["fault", "injected", ...violationTitles],
  ...["failed operations", "longest pause", "slowest operation", "serves again", "in sync again"],
] as const;

function faultCells(rows: readonly FaultRow[]): readonly (readonly string[])[] {
  return rows.map(({ name, times, injected, violations, alone, together, serveMs, syncMs }) => {
    // If the fault never ran alone, its effect cannot be isolated, so the numbers are upper bounds.
    const impact = alone ?? together;
    const boundPrefix = alone === undefined && name !== "all" ? "≤ " : "";
    return [
      name,
      times === injected
        ? integerFormat.format(times)
        : `${integerFormat.format(injected)} in ${integerFormat.format(times)}`,
      ...[violations.lost, violations.stale, violations.corrupt].map(String),
      ...[violations["double-winner"], violations.resurrected].map(String),
      boundPrefix + integerFormat.format(impact.failed),
      boundPrefix + formatDuration(impact.silentMs),
      boundPrefix + formatDuration(impact.slowestMs),
      serveMs === undefined ? "" : formatDuration(serveMs),
      syncMs === undefined ? "" : formatDuration(syncMs),
    ];
  });
}

function throughS3({ config, answeredByS3 }: NemesisReport): string {
  const total = Object.values(answeredByS3).reduce((sum, times) => sum + times, 0);
  return config.gateways === 0 ? "" : ` (${integerFormat.format(total)} of them through S3)`;
}

function copiesLines({ copies }: NemesisReport): readonly string[] {
  if (!copies) return [];
  return [
    `replicas: all equal (${copies.files} files in ${copies.records} records, ${copies.chunks - copies.shards} copies of chunks, ${copies.shards} shards)`,
  ];
}

function versionsLines({ versions: versionsReport }: NemesisReport): readonly string[] {
  if (!versionsReport) return [];
  const { operations, versions, chunks } = versionsReport;
  return [
    `versions: ${integerFormat.format(operations)} operations; ${versions} versions with ${chunks} chunks are left, all readable`,
  ];
}

function snapshotLines({ snapshots }: NemesisReport): readonly string[] {
  return snapshots
    ? [`snapshots: ${snapshots.taken} taken, ${snapshots.failed} failed; ${snapshots.reads} reads checked`]
    : [];
}

function controlLines({ control }: NemesisReport): readonly string[] {
  if (!control) return [];
  const { takeoversMs, acknowledged, failed, layouts } = control;
  const percentile = (fraction: number) =>
    `${Math.round(takeoversMs[Math.ceil(fraction * takeoversMs.length) - 1] ?? 0)} ms`;
  const slowTakeovers = takeoversMs.filter((ms) => ms > 2_000).length;
  return [
    `takeovers: ${takeoversMs.length}; median ${percentile(0.5)}, 99th percentile ${percentile(0.99)}, longest ${percentile(1)}; ${slowTakeovers} above 2 s`,
    `control: ${integerFormat.format(acknowledged)} bucket changes acknowledged, ${integerFormat.format(layouts)} layouts published`,
    ...Object.entries(failed).map(([failure, times]) => `  ${integerFormat.format(times)} failed to ${failure}`),
  ];
}

function troubleLines({ records }: NemesisReport): readonly string[] {
  return records.flatMap(({ what, trouble }) =>
    trouble === undefined ? [] : [`did not go as planned: ${what}: ${trouble}`],
  );
}

function formatDuration(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}

/** Formats a table with columns sized to fit: the first left-aligned, the others right-aligned. */
function formatTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = header.map((title, column) => Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)));
  const line = (cells: readonly string[]): string =>
    cells
      .map((cell, column) => (column === 0 ? cell.padEnd(widths[column] ?? 0) : cell.padStart(widths[column] ?? 0)))
      .join("  ")
      .trimEnd();
  return [line(header), line(widths.map((width) => "-".repeat(width))), ...rows.map(line)].join("\n");
}
