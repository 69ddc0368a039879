/**
 * All partitions as a grid of cells. A cell has the colour and, if there is room, the label of its preferred
 * coordinator or of that node's zone. The pointer or the arrow keys select a cell, and the surrounding page describes
 * it.
 */
import { effect } from "alien-signals";
import type { LayoutView, PartitionView } from "../../../src/api/index.js";
import { h } from "../ui/h.js";
import { onCleanup, type Signal, untracked } from "../ui/scope.js";
import { themeChanges } from "../ui/theme.js";
import { isVisible } from "../ui/visibility.js";
import { type Colour, colour } from "./palette.js";
import { prepareCanvas } from "./sparkline.js";

const cellsPerRow = 32;
/** Smaller cells have no room for a number. */
const labelledCellPxMin = 17;

export interface CellStyle {
  readonly colour: Colour;
  readonly label: string;
  /** The cell does not match the current filter. */
  readonly dim: boolean;
  readonly moving: boolean;
  /** A replica of it is down. */
  readonly impaired: boolean;
}

export function partitionMap(options: {
  layout: () => LayoutView | undefined;
  style: (partition: PartitionView) => CellStyle;
  selected: Signal<number | undefined>;
  describe: (partition: number | undefined) => string;
}): HTMLElement {
  const { layout, style, selected, describe } = options;
  const count = (): number => layout()?.partitions.length ?? 0;
  const canvas = h("canvas", {
    class: "partition-map live",
    tabindex: 0,
    role: "application",
    "aria-roledescription": "map of partitions",
    "aria-label": () => `${count()} partitions; select one with the arrow keys`,
    "aria-describedby": "partition-told",
    onkeydown: (event) => {
      const next = cellAfterKey(event.key, untracked(selected) ?? 0, count());
      if (next === undefined) return;
      event.preventDefault();
      selected(next);
    },
    onfocus: () => {
      if (untracked(selected) === undefined && count() > 0) selected(0);
    },
    onpointermove: (event) => selected(cellAt(canvas, event.offsetX, event.offsetY, count())),
    onpointerdown: (event) => selected(cellAt(canvas, event.offsetX, event.offsetY, count())),
  });
  const draw = (): void => {
    if (!isVisible()) return;
    // Reading the signal makes the map redraw when the theme changes.
    themeChanges();
    const partitions = layout()?.partitions ?? [];
    const selectedIndex = selected();
    canvas.style.aspectRatio = `${cellsPerRow} / ${Math.max(1, Math.ceil(partitions.length / cellsPerRow))}`;
    const context = prepareCanvas(canvas);
    if (!context) return;
    const size = canvas.clientWidth / cellsPerRow;
    for (const [index, partition] of partitions.entries()) drawCell(context, index, size, style(partition));
    if (selectedIndex !== undefined && selectedIndex < partitions.length) drawSelection(context, selectedIndex, size);
  };
  effect(draw);
  const resize = new ResizeObserver(draw);
  resize.observe(canvas);
  onCleanup(() => resize.disconnect());
  return h(
    "div",
    { class: "map-frame" },
    canvas,
    h("p", { class: "visually-hidden", id: "partition-told", "aria-live": "polite" }, () => describe(selected())),
  );
}

function cellAt(canvas: HTMLCanvasElement, x: number, y: number, count: number): number | undefined {
  const size = canvas.clientWidth / cellsPerRow;
  const column = Math.min(cellsPerRow - 1, Math.max(0, Math.floor(x / size)));
  const cell = Math.max(0, Math.floor(y / size)) * cellsPerRow + column;
  return cell < count ? cell : undefined;
}

function cellAfterKey(key: string, cell: number, count: number): number | undefined {
  const steps: Readonly<Record<string, number>> = {
    ArrowLeft: -1,
    ArrowRight: 1,
    ArrowUp: -cellsPerRow,
    ArrowDown: cellsPerRow,
    Home: -count,
    End: count,
  };
  const step = steps[key];
  if (step === undefined) return undefined;
  // Home and End go to the first and the last cell. An arrow key that would leave the map does nothing.
  const next = Math.abs(step) === count ? Math.max(0, Math.min(count - 1, cell + step)) : cell + step;
  return next >= 0 && next < count ? next : cell;
}

function corner(index: number, size: number): { x: number; y: number } {
  return { x: (index % cellsPerRow) * size, y: Math.floor(index / cellsPerRow) * size };
}

function drawCell(context: CanvasRenderingContext2D, index: number, size: number, style: CellStyle): void {
  const { x, y } = corner(index, size);
  const innerSize = size - (size > 8 ? 1.5 : 1);
  context.globalAlpha = style.dim ? 0.16 : 1;
  context.fillStyle = colour(style.colour);
  context.fillRect(x, y, innerSize, innerSize);
  if (style.moving) drawStripes(context, { x, y, size: innerSize });
  if (style.impaired) drawCross(context, { x, y, size: innerSize });
  else if (size >= labelledCellPxMin && !style.moving) {
    context.fillStyle = colour("--surface");
    context.font = `600 ${Math.min(11, size * 0.55)}px ${getComputedStyle(document.body).fontFamily}`;
    context.textAlign = "center";
    context.textBaseline = "middle";
    context.fillText(style.label, x + innerSize / 2, y + innerSize / 2 + 0.5, innerSize - 2);
  }
  context.globalAlpha = 1;
}

interface Square {
  readonly x: number;
  readonly y: number;
  readonly size: number;
}

/** Marks a partition that is moving. */
function drawStripes(context: CanvasRenderingContext2D, { x, y, size }: Square): void {
  context.save();
  context.beginPath();
  context.rect(x, y, size, size);
  context.clip();
  context.strokeStyle = colour("--surface");
  context.lineWidth = Math.max(1, size / 9);
  context.beginPath();
  for (let offset = -size; offset < size; offset += size / 3) {
    context.moveTo(x + offset, y + size);
    context.lineTo(x + offset + size, y);
  }
  context.stroke();
  context.restore();
}

/** Marks a partition with a replica that is down. */
function drawCross(context: CanvasRenderingContext2D, { x, y, size }: Square): void {
  const [near, far] = [size * 0.28, size * 0.72];
  context.strokeStyle = colour("--surface");
  context.lineWidth = Math.max(1.2, size / 9);
  context.beginPath();
  context.moveTo(x + near, y + near);
  context.lineTo(x + far, y + far);
  context.moveTo(x + far, y + near);
  context.lineTo(x + near, y + far);
  context.stroke();
}

function drawSelection(context: CanvasRenderingContext2D, index: number, size: number): void {
  const { x, y } = corner(index, size);
  context.strokeStyle = colour("--surface");
  context.lineWidth = 4;
  context.strokeRect(x - 0.5, y - 0.5, size, size);
  context.strokeStyle = colour("--text");
  context.lineWidth = 2;
  context.strokeRect(x - 0.5, y - 0.5, size, size);
}
