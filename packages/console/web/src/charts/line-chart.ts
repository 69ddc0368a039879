/**
 * A chart over time. Lines differ in both colour and dash pattern. The legend shows the latest
 * values, or those under the cursor, which the pointer or the arrow keys move in all charts at once.
 */
import { effect, signal } from "alien-signals";
import uPlot from "uplot";
import { formatClock, formatTime, noValue } from "../ui/format.js";
import { h, svg } from "../ui/h.js";
import { onCleanup, type Signal, untracked } from "../ui/scope.js";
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
  /** The y axis reaches at least this value, so that a small event does not look huge. Ignored for `decades`. */
  readonly maxAtLeast: number;
  readonly data: () => ChartData;
}

export interface ChartData {
  /** The times in seconds, and a column for each line. */
  readonly columns: uPlot.AlignedData;
  readonly beginMs: number;
  readonly endMs: number;
}

export function lineChart(options: ChartOptions): HTMLElement {
  const { title, lines, format } = options;
  const cursorIndex = signal<number | undefined>(undefined);
  const data = signal<uPlot.AlignedData>([[], ...lines.map(() => [])]);
  const shownIndex = (): number => cursorIndex() ?? data()[0].length - 1;
  const valueText = (line: number): string => {
    const value = data()[line + 1]?.[shownIndex()];
    return value === null || value === undefined ? noValue : format(value);
  };
  const cursorTimeText = (): string => {
    const seconds = cursorIndex() === undefined ? undefined : data()[0][shownIndex()];
    if (seconds === undefined) return "";
    return Date.now() - seconds * 1000 < hourMs ? formatClock(seconds * 1000) : formatTime(seconds * 1000);
  };

  const plotArea: HTMLDivElement = h("div", {
    class: "chart-stage live",
    role: "img",
    tabindex: 0,
    "aria-label": () => `${title}: ${lines.map(({ label }, line) => `${label} ${valueText(line)}`).join(", ")}`,
    onkeydown: (event) => {
      const step = { ArrowLeft: -1, ArrowRight: 1, PageUp: -30, PageDown: 30, Home: -Infinity, End: Infinity }[
        event.key
      ];
      if (step === undefined) return;
      event.preventDefault();
      moveCursorTo(
        Math.max(
          0,
          Math.min(untracked(data)[0].length - 1, (untracked(cursorIndex) ?? untracked(data)[0].length) + step),
        ),
      );
    },
    onblur: () => moveAllCursors(undefined),
  });
  const plot: uPlot = new uPlot(plotOptions(options, cursorIndex), untracked(data), plotArea);
  const moveCursorTo = (index: number): void => moveAllCursors(untracked(data)[0][index]);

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
    // Reading the signal makes this effect run again when the theme changes.
    themeChanges();
    plot.redraw(false);
  });
  const resize = new ResizeObserver(() => {
    if (plotArea.clientWidth > 0) plot.setSize({ width: plotArea.clientWidth, height: heightPx });
  });
  resize.observe(plotArea);
  onCleanup(() => {
    resize.disconnect();
    plot.destroy();
  });

  return h(
    "figure",
    { class: "chart" },
    h(
      "figcaption",
      { class: "panel-head" },
      h("h2", {}, title),
      h("span", { class: "end muted small" }, cursorTimeText),
    ),
    h(
      "ul",
      { class: "legend" },
      lines.map((line, index) =>
        h(
          "li",
          {},
          legendStroke(line),
          h("span", {}, line.label),
          h("output", { "aria-live": "off" }, () => valueText(index)),
        ),
      ),
    ),
    plotArea,
  );
}

/** Moves the cursor of all charts to a time; undefined hides it. */
function moveAllCursors(seconds: number | undefined): void {
  for (const plot of uPlot.sync(cursorSync).plots) {
    plot.setCursor(
      seconds === undefined ? { left: -10, top: -10 } : { left: plot.valToPos(seconds, "x"), top: heightPx / 2 },
    );
  }
}

/** The line sample in the legend. */
function legendStroke({ colour: name, dash }: ChartLine): SVGSVGElement {
  return svg(
    "svg",
    { class: `stroke ${name.slice(2)}`, viewBox: "0 0 22 8", width: 22, height: 8, "aria-hidden": "true" },
    svg("path", { d: "M1 4h20", "stroke-dasharray": dash.join(" ") }),
  );
}

/** Points with a gap on both sides, which a line would not show. */
function isolatedPoints(plot: uPlot, line: number): number[] {
  const values = plot.data[line] ?? [];
  const hasValue = (index: number): boolean => typeof values[index] === "number";
  return [...values.keys()].filter((index) => hasValue(index) && !hasValue(index - 1) && !hasValue(index + 1));
}

function onlyDecades(_: uPlot, splits: readonly number[]): (number | null)[] {
  return splits.map((split) => (isDecade(split) ? split : null));
}

function plotOptions(options: ChartOptions, cursorIndex: Signal<number | undefined>): uPlot.Options {
  const { lines, format, scale = "linear", maxAtLeast } = options;
  const roundAxisMax = scale === "bytes" ? roundUpBytes : roundUp;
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
          : { range: (_, _min, max) => [0, roundAxisMax(Math.max(max, maxAtLeast))] },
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
        points: { show: () => false, filter: isolatedPoints, size: 4 },
        ...(line.area ? { fill: () => faded(line.colour, 0.12) } : {}),
      })),
    ],
    hooks: {
      setCursor: [({ cursor }) => cursorIndex(cursor.idx ?? undefined)],
    },
  };
}
