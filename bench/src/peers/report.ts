import { median } from "../comparison.js";
import type { Measurement } from "./workloads.js";

export const systems = ["QuorumFS", "etcd", "NATS"] as const;
export type System = (typeof systems)[number];

/** All systems' measurements, in the same order. */
export type Round = Readonly<Record<System, readonly Measurement[]>>;

const head = ["operation, in flight", "per s", "× etcd", "× NATS", "µs", "etcd µs", "NATS µs", "clients' µs", "failed"];

/**
 * The medians of all rounds. Ratios are computed per round first, since the machine's speed may drift between rounds.
 */
export function tableOf(rounds: readonly Round[]): string {
  const rows = (rounds[0]?.QuorumFS ?? []).map(({ workload, inFlight }, line) => {
    const of = (system: System, field: "unitsPerSecond" | "serverMicroseconds" | "clientMicroseconds" | "failed") =>
      rounds.map((round) => round[system][line]?.[field] ?? NaN);
    const rates = of("QuorumFS", "unitsPerSecond");
    const ratioTo = (peer: System) => median(of(peer, "unitsPerSecond").map((rate, at) => (rates[at] ?? NaN) / rate));
    return [
      `${workload}, ${inFlight}`,
      count(median(rates)),
      ratioTo("etcd").toFixed(2),
      ratioTo("NATS").toFixed(2),
      ...systems.map((system) => count(median(of(system, "serverMicroseconds")))),
      systems.map((system) => count(median(of(system, "clientMicroseconds")))).join("/"),
      systems.map((system) => of(system, "failed").reduce((sum, failed) => sum + failed, 0)).join("/"),
    ];
  });
  const table = [head, ...rows];
  const widths = head.map((_, column) => Math.max(...table.map((row) => row[column]?.length ?? 0)));
  const pad = (cell: string, column: number) => cell[column === 0 ? "padEnd" : "padStart"](widths[column] ?? 0);
  return table.map((row) => row.map(pad).join("  ")).join("\n");
}

function count(value: number): string {
  return Number.isNaN(value) ? "-" : value.toLocaleString("en", { maximumFractionDigits: 0 });
}
