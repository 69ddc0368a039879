/**
 * A chart over time. Lines differ in both colour and dash pattern. The legend shows the latest
 * values, or those under the cursor, which the pointer or the arrow keys move in all charts at once.
 */
import { effect, signal } from "alien-signals";
import uPlot from "uplot";
import { formatClock, formatTime, noFigure } from "../ui/format.js";
import { h, svg } from "../ui/h.js";
import { onEnd, type Signal, untracked } from "../ui/scope.js";
import { themeChanges } from "../ui/theme.js";
import { hourMs } from "../ui/time.js";
import { isVisible } from "../ui/visibility.js";
import { type Colour, colour, faded } from "./palette.js";
import { byteSteps, decades, isDecade, roundUp, roundUpBytes } from "./scale.js";

export interface ChartLine {
  readonly label: string;
  readonly colour: Colour;
  readonly dash: (typeof dashes)[keyof typeof dashes];
  /** Filled down to the axis. */
  readonly area?: boolean;
}

/** Dash patterns, so that lines can be told apart without colour. */
export const dashes = { solid: [], long: [9, 4], short: [4, 3], dots: [1.5, 3], mixed: [9, 3, 2, 3] } as const;

const heightPx = 176;
/** Wide enough for every label, so that the charts' time axes line up. */
const axisPx = 58;

/** The format of the time axis, by the seconds between its labels. */
const timeLabels = [
  [86_400, "{D} {MMM}"],
  [3 * 3600, "{WWW} {HH}:{mm}"],
  [600, "{HH}:{mm}"],
  [0, "{HH}:{mm}:{ss}"],
];

const cursorSync = "time";

export interface ChartOptions {
  readonly title: string;
  readonly lines: readonly ChartLine[];
  readonly format: (value: number) => string;
  /** `decades`: logarithmic. `bytes`: ticks at powers of two. */
  readonly scale?: "linear" | "decades" | "bytes";
  /** The minimum height of the axis, so that one small event does not look like a huge spike. */
  readonly maxAtLeast: number;
  readonly data: () => Plotted;
}

export interface Plotted {
  /** The times in seconds, and a column for each line. */
  readonly columns: uPlot.AlignedData;
  readonly beginMs: number;
  readonly endMs: number;
}

export function lineChart(options: ChartOptions): HTMLElement {
  const { title, lines, format } = options;
  const pointed = signal<number | undefined>(undefined);
  const data = signal<uPlot.AlignedData>([[], ...lines.map(() => [])]);
  const row = (): number => pointed() ?? data()[0].length - 1;
  const figure = (line: number): string => {
    const value = data()[line + 1]?.[row()];
    return value === null || value === undefined ? noFigure : format(value);
  };
  const pointedAt = (): string => {
    const at = pointed() === undefined ? undefined : data()[0][row()];
    if (at === undefined) return "";
    return Date.now() - at * 1000 < hourMs ? formatClock(at * 1000) : formatTime(at * 1000);
  };

  const stage: HTMLDivElement = h("div", {
    class: "chart-stage live",
    role: "img",
    tabindex: 0,
    "aria-label": () => `${title}: ${lines.map(({ label }, line) => `${label} ${figure(line)}`).join(", ")}`,
    onkeydown: (event) => {
      const step = { ArrowLeft: -1, ArrowRight: 1, PageUp: -30, PageDown: 30, Home: -Infinity, End: Infinity }[
        event.key
      ];
      if (step === undefined) return;
      event.preventDefault();
      pointAt(
        Math.max(0, Math.min(untracked(data)[0].length - 1, (untracked(pointed) ?? untracked(data)[0].length) + step)),
      );
    },
    onblur: () => pointAll(undefined),
  });
  const plot: uPlot = new uPlot(plotOptions(options, pointed), untracked(data), stage);
  const pointAt = (index: number): void => pointAll(untracked(data)[0][index]);

  effect(() => {
    if (!isVisible()) return;
    const { columns, beginMs, endMs } = options.data();
    data(columns);
    plot.batch(() => {
      plot.setData(columns, false);
      plot.setScale("x", { min: beginMs / 1000, max: endMs / 1000 });
    });
  });
  effect(() => {
    themeChanges();
    plot.redraw(false);
  });
  const resize = new ResizeObserver(() => {
    if (stage.clientWidth > 0) plot.setSize({ width: stage.clientWidth, height: heightPx });
  });
  resize.observe(stage);
  onEnd(() => {
    resize.disconnect();
    plot.destroy();
  });

  return h(
    "figure",
    { class: "chart" },
    h("figcaption", { class: "panel-head" }, h("h2", {}, title), h("span", { class: "end muted small" }, pointedAt)),
    h(
      "ul",
      { class: "legend" },
      lines.map((line, index) =>
        h(
          "li",
          {},
          stroke(line),
          h("span", {}, line.label),
          h("output", { "aria-live": "off" }, () => figure(index)),
        ),
      ),
    ),
    stage,
  );
}

/** Moves the cursor of all charts to a time; undefined hides it. */
function pointAll(at: number | undefined): void {
  for (const plot of uPlot.sync(cursorSync).plots) {
    plot.setCursor(at === undefined ? { left: -10, top: -10 } : { left: plot.valToPos(at, "x"), top: heightPx / 2 });
  }
}

/** The line sample in the legend. */
function stroke({ colour: name, dash }: ChartLine): SVGSVGElement {
  return svg(
    "svg",
    { class: `stroke ${name.slice(2)}`, viewBox: "0 0 22 8", width: 22, height: 8, "aria-hidden": "true" },
    svg("path", { d: "M1 4h20", "stroke-dasharray": dash.join(" ") }),
  );
}

/** Points with a gap on both sides, which a line would not show. */
function lonePoints(plot: uPlot, line: number): number[] {
  const values = plot.data[line] ?? [];
  const isKnown = (index: number): boolean => typeof values[index] === "number";
  return [...values.keys()].filter((index) => isKnown(index) && !isKnown(index - 1) && !isKnown(index + 1));
}

function onlyDecades(_: uPlot, splits: readonly number[]): (number | null)[] {
  return splits.map((split) => (isDecade(split) ? split : null));
}

function plotOptions(options: ChartOptions, pointed: Signal<number | undefined>): uPlot.Options {
  const { lines, format, scale = "linear", maxAtLeast } = options;
  const end = scale === "bytes" ? roundUpBytes : roundUp;
  const font = `11px ${getComputedStyle(document.body).fontFamily}`;
  const axis: uPlot.Axis = {
    font,
    stroke: () => colour("--text-3"),
    grid: { stroke: () => colour("--line"), width: 1 },
    ticks: { show: false },
    gap: 6,
  };
  return {
    width: 400,
    height: heightPx,
    // The right padding leaves room for the last time label, half of which overhangs.
    padding: [8, 28, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      drag: { x: false, y: false },
      sync: { key: cursorSync },
      points: { size: 7 },
    },
    scales: {
      x: { time: true, auto: false },
      y:
        scale === "decades"
          ? { distr: 3, range: (_, min, max) => (min > 0 && max > 0 ? decades(min, max) : [0.1, 10]) }
          : { range: (_, _min, max) => [0, end(Math.max(max, maxAtLeast))] },
    },
    axes: [
      { ...axis, grid: { show: false }, size: 26, space: 70, values: timeLabels },
      {
        ...axis,
        size: axisPx,
        space: 34,
        values: (_, splits) => splits.map((split) => (split === null ? "" : format(split))),
        ...(scale === "bytes" ? { incrs: [...byteSteps] } : {}),
        ...(scale === "decades" ? { filter: onlyDecades, grid: { ...axis.grid, filter: onlyDecades } } : {}),
      },
    ],
    series: [
      {},
      ...lines.map((line): uPlot.Series => ({
        label: line.label,
        stroke: () => colour(line.colour),
        width: 1.6,
        dash: [...line.dash],
        points: { show: () => false, filter: lonePoints, size: 4 },
        ...(line.area ? { fill: () => faded(line.colour, 0.12) } : {}),
      })),
    ],
    hooks: {
      setCursor: [({ cursor }) => pointed(cursor.idx ?? undefined)],
    },
  };
}
