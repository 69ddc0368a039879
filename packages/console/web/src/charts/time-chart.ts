/** A live chart of the last few minutes. */
import type { LiveSample } from "../../../src/api/index.js";
import { samples } from "../store.js";
import { toColumns } from "./columns.js";
import { type ChartLine, type ChartOptions, lineChart, type ChartData } from "./line-chart.js";

export interface LiveLine extends ChartLine {
  /** Null if this second has no value. */
  readonly value: (sample: LiveSample) => number | null;
}

export function timeChart(
  options: Omit<ChartOptions, "data" | "lines"> & {
    readonly lines: readonly LiveLine[];
    readonly seconds: () => number;
  },
): HTMLElement {
  const data = (): ChartData => {
    const endMs = samples().at(-1)?.atMs ?? Date.now();
    const beginMs = endMs - options.seconds() * 1000;
    const shown = samples().filter(({ atMs }) => atMs >= beginMs);
    return {
      beginMs,
      endMs,
      columns: toColumns(
        shown,
        options.lines.map((line) => line.value),
      ),
    };
  };
  return lineChart({ ...options, data });
}
