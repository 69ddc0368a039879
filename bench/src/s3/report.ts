/** Turns the measurements into the Markdown tables of docs/BENCHMARKS.md. Every figure is a median of the rounds. */
import { median } from "../comparison.js";
import { isPeer, type StoreName } from "./stores.js";
import { isSmall, type Measurement } from "./workload.js";

/** The results of one store in one round. */
export interface Turn {
  readonly store: StoreName;
  readonly idleMemoryBytes: number;
  readonly measurements: readonly Measurement[];
}

const mebi = 2 ** 20;
const meanFromKib = 256;

export function reportOf(turns: readonly Turn[]): string {
  const tables = [comparisonTable(turns.filter(({ store }) => store !== "QuorumFS-TLS")), tlsTable(turns)];
  const failures = turns.flatMap(({ store, measurements }) =>
    measurements
      .filter(({ failed }) => failed > 0)
      .map((row) => `${store}, ${labelOf(row)}: ${row.failed} requests failed, the first with ${row.firstError}`),
  );
  return [...tables.filter((rows) => rows.length > 1).map(markdown), ...failures].join("\n\n");
}

function comparisonTable(turns: readonly Turn[]): readonly (readonly string[])[] {
  const stores = [...new Set(turns.map(({ store }) => store))];
  if (stores.length === 0) return [];
  const rows = turns[0]?.measurements ?? [];
  const ratioOf = (row: Measurement): number => {
    const rateOf = (store: StoreName) => medianOf(turns, store, row, "unitsPerSecond");
    return rateOf("QuorumFS") / Math.max(0, ...stores.filter(isPeer).map(rateOf));
  };
  const logs = rows.filter(({ kib }) => kib >= meanFromKib).map((row) => Math.log(ratioOf(row)));
  const mean = Math.exp(logs.reduce((sum, log) => sum + log, 0) / logs.length);
  const memoryRow = (label: string, bytesOf: (turn: Turn) => number) => [
    `memory ${label}, MiB`,
    ...stores.map((store) => format(median(turns.filter((turn) => turn.store === store).map(bytesOf)) / mebi)),
    "",
  ];
  const smallLoadBytes = ({ measurements }: Turn) =>
    Math.max(...measurements.filter((row) => isSmall(row) && isTransfer(row)).map((row) => row.memoryBytes));
  return [
    ["", ...stores, "QuorumFS / best peer"],
    ...rows.map((row) => [labelOf(row), ...stores.map((store) => cellOf(turns, store, row)), format(ratioOf(row), 2)]),
    [`geometric mean from ${meanFromKib} KiB up`, ...stores.map(() => ""), format(mean, 2)],
    memoryRow("when idle", (turn) => turn.idleMemoryBytes),
    memoryRow("under small requests", smallLoadBytes),
  ];
}

function tlsTable(turns: readonly Turn[]): readonly (readonly string[])[] {
  const rows = turns.find(({ store }) => store === "QuorumFS-TLS")?.measurements ?? [];
  const shareOf = (row: Measurement) =>
    medianOf(turns, "QuorumFS-TLS", row, "unitsPerSecond") / medianOf(turns, "QuorumFS", row, "unitsPerSecond");
  return [
    ["", "QuorumFS with TLS", "share of the plaintext rate"],
    ...rows.map((row) => [labelOf(row), cellOf(turns, "QuorumFS-TLS", row), format(shareOf(row), 2)]),
  ];
}

function isTransfer({ operation }: Measurement): boolean {
  return operation === "PUT" || operation === "GET";
}

export function labelOf(row: Measurement): string {
  const { operation, kib, inFlight } = row;
  const size = kib % 1024 === 0 ? `${kib / 1024} MiB` : `${kib} KiB`;
  const unit = operation === "LIST" ? "entries per s" : isSmall(row) ? "per s" : "MiB/s";
  return `${operation}${isTransfer(row) ? ` ${size}` : ""} × ${inFlight}, ${unit}`;
}

/**
 * The rate, and in parentheses the servers' CPU time: µs per unit for small objects, seconds per GiB for large ones.
 */
export function cellOf(turns: readonly Turn[], store: StoreName, row: Measurement): string {
  const rate = medianOf(turns, store, row, "unitsPerSecond");
  const microseconds = medianOf(turns, store, row, "serverMicroseconds");
  if (isSmall(row)) return `${format(rate)} (${format(microseconds)})`;
  const mib = row.kib / 1024;
  return `${format(rate * mib)} (${format(microseconds / 1e6 / (mib / 1024), 1)})`;
}

function medianOf(
  turns: readonly Turn[],
  store: StoreName,
  row: Measurement,
  field: "unitsPerSecond" | "serverMicroseconds",
): number {
  const all = turns.flatMap((turn) => (turn.store === store ? turn.measurements : []));
  return median(all.filter((other) => labelOf(other) === labelOf(row)).map((other) => other[field]));
}

function format(value: number, decimals = 0): string {
  const digits = { minimumFractionDigits: decimals, maximumFractionDigits: decimals };
  return Number.isFinite(value) ? value.toLocaleString("en", digits) : "-";
}

function markdown([head = [], ...body]: readonly (readonly string[])[]): string {
  const widths = head.map((_, column) => Math.max(...[head, ...body].map((row) => row[column]?.length ?? 0)));
  const line = (row: readonly string[]) => `| ${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(" | ")} |`;
  return [head, widths.map((width) => "-".repeat(width)), ...body].map(line).join("\n");
}
