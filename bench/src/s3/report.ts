/**
 * Turns the measurements into the Markdown tables of docs/design/BENCHMARKS.md. Every figure is a median of the rounds.
 */
import { median } from "../comparison.js";
import { hasTls, isAlone, type StoreName } from "./stores.js";
import { isSmall, type Measurement } from "./workload.js";

/** The results of one store in one round. */
export interface Turn {
  readonly store: StoreName;
  readonly idleMemoryBytes: number;
  readonly measurements: readonly Measurement[];
}

/** A column that divides the rate of one of our stores by the best rate among others. */
interface Ratio {
  readonly title: string;
  readonly ours: StoreName;
  readonly others: readonly StoreName[];
}

const allRatios: readonly Ratio[] = [
  { title: "QuorumFS / best peer", ours: "QuorumFS", others: ["MinIO", "Garage", "SeaweedFS"] },
  { title: "/ best with copies", ours: "QuorumFS", others: ["Garage", "SeaweedFS"] },
  { title: "/ baseline", ours: "QuorumFS", others: ["Baseline"] },
  { title: "encrypted / plain", ours: "QuorumFS-KMS", others: ["QuorumFS"] },
  { title: "2+1 / MinIO", ours: "QuorumFS-2+1", others: ["MinIO"] },
  { title: "copies / MinIO", ours: "QuorumFS-TLS", others: ["MinIO-TLS"] },
  { title: "2+1 / MinIO", ours: "QuorumFS-2+1-TLS", others: ["MinIO-TLS"] },
  { title: "one process / default", ours: "One-process-TLS", others: ["QuorumFS-TLS"] },
  { title: "/ baseline", ours: "QuorumFS-TLS", others: ["Baseline-TLS"] },
  { title: "/ MinIO", ours: "QuorumFS-alone", others: ["MinIO-alone"] },
  { title: "/ baseline", ours: "QuorumFS-alone", others: ["Baseline-alone"] },
];

const mebi = 2 ** 20;
const meanFromKib = 256;
const calculatedCores = 8;

export function reportOf(turns: readonly Turn[]): string {
  const groups = [(store: StoreName) => !hasTls(store) && !isAlone(store), hasTls, isAlone];
  const tables = [...groups.map((has) => comparisonTable(turns.filter(({ store }) => has(store)))), coresTable(turns)];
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
  const ratios = allRatios.filter(
    ({ ours, others }) => stores.includes(ours) && others.some((other) => stores.includes(other)),
  );
  const ratioOf = (row: Measurement, { ours, others }: Ratio): number => {
    const rateOf = (store: StoreName) => medianOf(turns, store, row, "unitsPerSecond");
    return rateOf(ours) / Math.max(...others.filter((other) => stores.includes(other)).map(rateOf));
  };
  const meanOf = (ratio: Ratio): number => {
    const logs = rows
      .filter((row) => isTransfer(row) && row.kib >= meanFromKib)
      .map((row) => Math.log(ratioOf(row, ratio)));
    return Math.exp(logs.reduce((sum, log) => sum + log, 0) / logs.length);
  };
  const memoryRow = (label: string, bytesOf: (turn: Turn) => number) => [
    `memory ${label}, MiB`,
    ...stores.map((store) => format(median(turns.filter((turn) => turn.store === store).map(bytesOf)) / mebi)),
    ...ratios.map(() => ""),
  ];
  const smallLoadBytes = ({ measurements }: Turn) =>
    Math.max(...measurements.filter((row) => isSmall(row) && isTransfer(row)).map((row) => row.memoryBytes));
  return [
    ["", ...stores, ...ratios.map(({ title }) => title)],
    ...rows.map((row) => [
      labelOf(row),
      ...stores.map((store) => cellOf(turns, store, row)),
      ...ratios.map((ratio) => format(ratioOf(row, ratio), 2)),
    ]),
    [
      `geometric mean from ${meanFromKib} KiB up`,
      ...stores.map(() => ""),
      ...ratios.map((ratio) => format(meanOf(ratio), 2)),
    ],
    memoryRow("when idle", (turn) => turn.idleMemoryBytes),
    memoryRow("under small requests", smallLoadBytes),
  ];
}

/** Assumes that MinIO spreads its work evenly over all cores, and that disk and network keep up. */
function coresTable(turns: readonly Turn[]): readonly (readonly string[])[] {
  const peer = "MinIO-alone";
  const ours = [...new Set(turns.map(({ store }) => store))].filter((store) => isAlone(store) && store !== peer);
  const rows = turns.find(({ store }) => store === peer)?.measurements.filter(({ inFlight }) => inFlight > 1);
  if (!rows || ours.length === 0) return [];
  const cellsOf = (row: Measurement): readonly string[] => {
    const peerMicroseconds = medianOf(turns, peer, row, "serverMicroseconds");
    const own = ours.flatMap((store) => {
      const all = medianOf(turns, store, row, "serverMicroseconds");
      const busiest = medianOf(turns, store, row, "busiestThreadMicroseconds");
      return [
        `${format(all)} (${format(busiest)})`,
        format(peerMicroseconds / Math.max(all, busiest * calculatedCores), 2),
      ];
    });
    return [labelOf(row).replace(/,.*/, ""), format(peerMicroseconds), ...own];
  };
  const titles = ours.flatMap((store) => [store, `/ MinIO, calculated for ${calculatedCores} cores`]);
  return [["CPU µs (of the busiest thread)", peer, ...titles], ...rows.map(cellsOf)];
}

function isTransfer({ operation }: Measurement): boolean {
  return operation === "PUT" || operation === "GET";
}

function isInBytes(row: Measurement): boolean {
  return isTransfer(row) && !isSmall(row);
}

export function labelOf(row: Measurement): string {
  const { operation, kib, inFlight } = row;
  const size = kib % 1024 === 0 ? `${kib / 1024} MiB` : `${kib} KiB`;
  const unit = operation === "LIST" ? "entries per s" : isInBytes(row) ? "MiB/s" : "per s";
  return `${operation}${isTransfer(row) || !isSmall(row) ? ` ${size}` : ""} × ${inFlight}, ${unit}`;
}

/**
 * The rate, and in parentheses the servers' CPU time: seconds per GiB for large transfers, otherwise µs per unit.
 */
export function cellOf(turns: readonly Turn[], store: StoreName, row: Measurement): string {
  const rate = medianOf(turns, store, row, "unitsPerSecond");
  const microseconds = medianOf(turns, store, row, "serverMicroseconds");
  if (!isInBytes(row)) return `${format(rate)} (${format(microseconds)})`;
  const mib = row.kib / 1024;
  return `${format(rate * mib)} (${format(microseconds / 1e6 / (mib / 1024), 1)})`;
}

function medianOf(
  turns: readonly Turn[],
  store: StoreName,
  row: Measurement,
  field: "unitsPerSecond" | "serverMicroseconds" | "busiestThreadMicroseconds",
): number {
  const all = turns.flatMap((turn) => (turn.store === store ? turn.measurements : []));
  return median(all.filter((other) => labelOf(other) === labelOf(row)).map((other) => other[field]));
}

export function format(value: number, decimals = 0): string {
  const digits = { minimumFractionDigits: decimals, maximumFractionDigits: decimals };
  return Number.isFinite(value) ? value.toLocaleString("en", digits) : "-";
}

export function markdown([head = [], ...body]: readonly (readonly string[])[]): string {
  const widths = head.map((_, column) => Math.max(...[head, ...body].map((row) => row[column]?.length ?? 0)));
  const line = (row: readonly string[]) => `| ${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(" | ")} |`;
  return [head, widths.map((width) => "-".repeat(width)), ...body].map(line).join("\n");
}
