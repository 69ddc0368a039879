/** Fits tables and text to the screen, measured in terminal columns rather than characters. */
import stringWidth from "string-width";
import type { Paint, Style } from "./paint.js";

const gap = "  ";
let segmenter: Intl.Segmenter | undefined;

/** Splits text into what a terminal shows as single characters. */
export function graphemes(text: string): Intl.Segments {
  // Create the segmenter on demand: that takes 10 ms, and most commands never need it.
  segmenter ??= new Intl.Segmenter();
  return segmenter.segment(text);
}

/** Truncates text to a width, with an ellipsis. The text must have no colour codes. */
export function cut(text: string, columns: number): string {
  if (columns <= 0) return "";
  if (stringWidth(text) <= columns) return text;
  // Start with the one column that the ellipsis takes.
  let width = 1;
  let keptText = "";
  for (const { segment } of graphemes(text)) {
    width += stringWidth(segment);
    if (width > columns) break;
    keptText += segment;
  }
  return `${keptText}…`;
}

/** Truncates or pads text to exactly this width. */
export function fitToWidth(text: string, columns: number, align: "left" | "right" = "left"): string {
  const truncated = cut(text, columns);
  const padding = " ".repeat(Math.max(0, columns - stringWidth(truncated)));
  return align === "left" ? `${truncated}${padding}` : `${padding}${truncated}`;
}

export interface Column<Row> {
  readonly title: string;
  /** Printable text of one line. */
  readonly text: (row: Row) => string;
  readonly align?: "left" | "right";
  readonly style?: (row: Row) => Style | undefined;
  /** Dropped, rightmost first, if not all columns fit. */
  readonly isOptional?: boolean;
}

/** The header and the rows. If they are too wide, optional columns are dropped, then the last one is truncated. */
export function columnLines<Row>(options: {
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly width: number;
  readonly paint: Paint;
}): readonly string[] {
  const { rows, width, paint } = options;
  const measured = options.columns.map((column) => {
    const texts = rows.map((row) => column.text(row));
    return { ...column, texts, width: Math.max(...[column.title, ...texts].map((text) => stringWidth(text))) };
  });
  const visibleColumns = columnsThatFit(measured, width);
  const last = visibleColumns.at(-1);
  const lastColumnWidthMax = width - (widthOf(visibleColumns) - (last?.width ?? 0));
  const line = (cells: readonly { text: string; style: Style | undefined }[]): string =>
    cells
      .map(({ text, style }, index) => {
        const column = visibleColumns[index];
        const cellWidth = column === last ? Math.min(lastColumnWidthMax, column?.width ?? 0) : (column?.width ?? 0);
        const cell = fitToWidth(text, cellWidth, column?.align);
        return paint(style, column === last ? cell.trimEnd() : cell);
      })
      .join(gap);
  return [
    line(visibleColumns.map(({ title }) => ({ text: title, style: "bold" }))),
    ...rows.map((row, index) =>
      line(visibleColumns.map(({ texts, style }) => ({ text: texts[index] ?? "", style: style?.(row) }))),
    ),
  ];
}

function columnsThatFit<C extends { readonly width: number; readonly isOptional?: boolean }>(
  columns: readonly C[],
  width: number,
) {
  const visibleColumns = [...columns];
  while (widthOf(visibleColumns) > width) {
    const optionalIndex = visibleColumns.findLastIndex(({ isOptional }) => isOptional);
    if (optionalIndex < 0) break;
    visibleColumns.splice(optionalIndex, 1);
  }
  return visibleColumns;
}

function widthOf(columns: readonly { readonly width: number }[]): number {
  return columns.reduce((sum, column) => sum + column.width, 0) + gap.length * Math.max(0, columns.length - 1);
}
