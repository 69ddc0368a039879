import type { MutationOutcome, Operation, OperationCondition, ReadOutcome } from "./operation.js";

const barColumns = 32;
const valueCharactersMax = 40;

/**
 * Formats operations as a timeline, in order of start: times, client, a bar that shows overlaps, request and outcome.
 * Times are relative to the first start.
 */
export function formatTimeline(operations: readonly Operation[]): string {
  const ordered = operations.toSorted((a, b) => a.startedAt - b.startedAt);
  const origin = ordered[0]?.startedAt ?? 0;
  const ends = ordered.filter(({ outcome }) => outcome.kind !== "unknown").map(({ endedAt }) => endedAt);
  const span = Math.max(...ends, ...ordered.map(({ startedAt }) => startedAt)) - origin;
  const rows = ordered.map((operation) => [
    (operation.startedAt - origin).toFixed(3),
    operation.outcome.kind === "unknown" ? "?" : (operation.endedAt - origin).toFixed(3),
    operation.client,
    formatBar(operation, origin, span),
    formatRequest(operation),
    formatOutcome(operation.outcome),
  ]);
  return formatTable([["start", "end", "client", "", "operation", "outcome"], ...rows]);
}

function formatBar(operation: Operation, origin: number, span: number): string {
  const column = (time: number): number =>
    span === 0 ? 0 : Math.min(barColumns - 1, Math.max(0, Math.round(((time - origin) / span) * (barColumns - 1))));
  const from = column(operation.startedAt);
  const indent = " ".repeat(from);
  if (operation.outcome.kind === "unknown") return `${indent}├${"┄".repeat(barColumns - 1 - from)}`;
  const to = column(operation.endedAt);
  if (to === from) return `${indent}│`.padEnd(barColumns);
  return `${indent}├${"─".repeat(to - from - 1)}┤`.padEnd(barColumns);
}

function formatRequest(operation: Operation): string {
  if (operation.kind === "read") return "read";
  const action = operation.kind === "write" ? `write ${quote(operation.value)}` : "delete";
  if (operation.condition) return `${action} ${formatCondition(operation.condition)}`;
  return operation.kind === "delete" && operation.missingOk ? "delete if present" : action;
}

function formatCondition(condition: OperationCondition): string {
  switch (condition.kind) {
    case "absent":
      return "if absent";
    case "version":
      return `if version ${condition.version}`;
    case "value":
      return `if content is ${quote(condition.value)}`;
  }
}

function formatOutcome(outcome: ReadOutcome | MutationOutcome): string {
  switch (outcome.kind) {
    case "found":
      return quote(outcome.value) + formatVersion(outcome.version);
    case "absent":
      return "absent";
    case "done":
      return `done${formatVersion(outcome.version)}`;
    case "condition_failed":
      return `condition failed${outcome.currentVersion === 0 ? ", absent" : formatVersion(outcome.currentVersion)}`;
    case "failed":
      return "failed";
    case "unknown":
      return "unknown";
  }
}

function formatVersion(version: number | undefined): string {
  return version === undefined ? "" : `, version ${version}`;
}

function quote(value: string): string {
  return JSON.stringify(value.length > valueCharactersMax ? `${value.slice(0, valueCharactersMax - 1)}…` : value);
}

function formatTable(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  const numericColumns = 2;
  return rows
    .map((row) =>
      row
        .map((cell, column) =>
          column < numericColumns ? cell.padStart(widths[column] ?? 0) : cell.padEnd(widths[column] ?? 0),
        )
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}
