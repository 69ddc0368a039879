/** Small charts of one figure, without axes. All charts in a column share a scale, so that they can be compared. */
import { effect } from "alien-signals";
import type { LiveSample } from "../../../src/api/index.js";
import { h } from "../ui/h.js";
import { onCleanup, type Signal } from "../ui/scope.js";
import { themeChanges } from "../ui/theme.js";
import { isVisible } from "../ui/visibility.js";
import { type Colour, colour, faded } from "./palette.js";

const lineWidth = 1.4;

export function sparkline(options: {
  /** The samples to show, with the newest on the right. */
  samples: () => readonly LiveSample[];
  value: (sample: LiveSample) => number | null;
  /** Upper end of the scale, the same for all. */
  max: () => number;
  colour: Colour;
  seconds: Signal<number>;
}): HTMLCanvasElement {
  const canvas = h("canvas", { class: "sparkline live", "aria-hidden": "true" });
  const draw = (): void => {
    if (!isVisible()) return;
    const samples = options.samples();
    const endMs = samples.at(-1)?.atMs ?? 0;
    const spanMs = options.seconds() * 1000;
    const max = options.max();
    // Reading the signal makes the chart redraw when the theme changes.
    themeChanges();
    const context = prepareCanvas(canvas);
    if (!context) return;
    const { clientWidth: width, clientHeight: height } = canvas;
    const points = samples.map((sample) => {
      const value = options.value(sample);
      return {
        x: width * (1 - (endMs - sample.atMs) / spanMs),
        y: value === null ? undefined : height - lineWidth - (height - 2 * lineWidth) * Math.min(1, value / max),
      };
    });
    context.strokeStyle = colour(options.colour);
    context.fillStyle = faded(options.colour, 0.14);
    context.lineWidth = lineWidth;
    context.lineJoin = "round";
    for (const run of splitAtGaps(points)) drawRun(context, run, height);
  };
  effect(draw);
  const resize = new ResizeObserver(draw);
  resize.observe(canvas);
  onCleanup(() => resize.disconnect());
  return canvas;
}

interface Point {
  readonly x: number;
  readonly y: number;
}

/** Splits the points into runs without gaps. */
function splitAtGaps(points: readonly { x: number; y: number | undefined }[]): readonly (readonly Point[])[] {
  const runs: Point[][] = [];
  let currentRun: Point[] | undefined;
  for (const { x, y } of points) {
    if (y === undefined) currentRun = undefined;
    else if (currentRun) currentRun.push({ x, y });
    else runs.push((currentRun = [{ x, y }]));
  }
  return runs;
}

function drawRun(context: CanvasRenderingContext2D, run: readonly Point[], height: number): void {
  const [first] = run;
  const last = run.at(-1);
  if (!first || !last) return;
  const line = new Path2D();
  line.moveTo(first.x, first.y);
  for (const { x, y } of run) line.lineTo(x, y);
  const area = new Path2D(line);
  area.lineTo(last.x, height);
  area.lineTo(first.x, height);
  context.fill(area);
  context.stroke(line);
}

/** The canvas's context, cleared and scaled so that CSS pixels map to device pixels. */
export function prepareCanvas(canvas: HTMLCanvasElement): CanvasRenderingContext2D | undefined {
  const { clientWidth, clientHeight } = canvas;
  const ratio = devicePixelRatio;
  const width = Math.round(clientWidth * ratio);
  const height = Math.round(clientHeight * ratio);
  if (width === 0 || height === 0) return undefined;
  if (canvas.width !== width || canvas.height !== height) {
    canvas.width = width;
    canvas.height = height;
  }
  const context = canvas.getContext("2d");
  if (!context) return undefined;
  context.setTransform(ratio, 0, 0, ratio, 0, 0);
  context.clearRect(0, 0, clientWidth, clientHeight);
  return context;
}
