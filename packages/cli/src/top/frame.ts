/** Renders the live view, as a pure function of the data, the user's choices and the screen size. */
import stringWidth from "string-width";
import { shortEventLine } from "../events/event-text.js";
import { graphemes } from "../output/columns.js";
import type { Paint } from "../output/paint.js";
import { summaryLines } from "./summary-lines.js";
import { type ViewState, type TopData, topViews } from "./top-state.js";
import { type Table, tableOf } from "./views.js";

// Matches text without colour codes, in which each character takes one column.
const plainAscii = /^[ -~]*$/;
const colourCodes = /(\x1b\[\d*m)/;

export interface FrameOptions {
  readonly columns: number;
  readonly rows: number;
  readonly paint: Paint;
  readonly nowMs: number;
}

export interface Frame {
  /** Clipped to the screen's height and width. */
  readonly lines: readonly string[];
  readonly table: Table;
  /** Rows of the table that fit. */
  readonly page: number;
}

// How many recent events are shown below the nodes.
const eventsMax = 6;

const help = [
  "n b f e, Tab   nodes, buckets, hot files, events",
  "s S, ← →       sort by the next or previous column",
  "r              reverse the order",
  "p, Space       pause, and continue",
  "↑ ↓ PgUp PgDn  scroll",
  "q, Ctrl-C      quit",
  "",
  "OPS/S   completed operations, counted by the DataNodes that coordinated them",
  "ERR/S   operations that failed: no quorum, damaged data, or a fault of the node",
  "REF/S   operations refused because of overload; clients retry them",
  "P50 P99 the time within which half, and 99 %, of the operations completed",
  "LAG     how late the node's event loop runs",
  "STORED  content above 128 KiB, in chunks",
  "DISK    how full the node's disk is, with whatever lies on it",
  "BEHIND  what the node is known to lack; ? while it is comparing",
];

export function frameOf(latest: TopData, viewState: ViewState, options: FrameOptions): Frame {
  const { columns: width, rows, paint, nowMs } = options;
  const data = viewState.snapshot ?? latest;
  const table = tableOf(viewState.view, data, {
    sorting: viewState.sortings[viewState.view],
    marksSortColumn: true,
    paint,
  });
  const summary = summaryLines(data, { width, paint, nowMs, isPaused: viewState.snapshot !== undefined });
  // Two rows go to the blank line below the summary and to the footer.
  const bodyRows = Math.max(0, rows - summary.length - 2);
  const helpLines = viewState.isHelp ? help : undefined;
  const eventCount =
    viewState.view === "nodes" ? Math.min(eventsMax, data.events.length, Math.max(0, bodyRows - table.rows - 3)) : 0;
  // The table's header takes one row. The events also need a blank line and a heading.
  const page = Math.max(0, bodyRows - 1 - (eventCount > 0 ? eventCount + 2 : 0));
  const scroll = Math.max(0, Math.min(viewState.scroll, table.rows - page));
  const content = helpLines ?? [
    ...(table.rows === 0 ? [emptyText(viewState)] : table.lines({ from: scroll, count: page, width })),
    ...(eventCount > 0 ? ["", paint("bold", "LATEST EVENTS"), ...lastEvents(data, eventCount, paint)] : []),
  ];
  const bodyLines = Array.from({ length: bodyRows }, (_, index) => content[index] ?? "");
  const lines = [...summary, "", ...bodyLines, footer(viewState, paint)].slice(0, rows);
  // Clip every line, however small the screen is.
  return { lines: lines.map((line) => cutPainted(line, width)), table, page };
}

function lastEvents({ events }: TopData, count: number, paint: Paint): readonly string[] {
  return events
    .slice(0, count)
    .toReversed()
    .map((event) => shortEventLine(event, paint));
}

function emptyText({ view }: ViewState): string {
  switch (view) {
    case "nodes":
      return "no DataNodes yet";
    case "buckets":
      return "no bucket is in use";
    case "files":
      return "no file is in use";
    case "events":
      return "no events yet";
  }
}

function footer({ view, snapshot }: ViewState, paint: Paint): string {
  const parts = [
    ...topViews.map(
      (candidate) =>
        ({ text: `${candidate.charAt(0)} ${candidate}`, style: candidate === view ? "inverse" : "dim" }) as const,
    ),
    ...["s sort", "r order", snapshot ? "p continue" : "p pause", "? help", "q quit"].map(
      (text) => ({ text, style: "dim" }) as const,
    ),
  ];
  return parts.map(({ text, style }) => paint(style, text)).join("  ");
}

/** Truncates coloured text to a width, and resets any colour that is still active. */
export function cutPainted(text: string, columns: number): string {
  if (plainAscii.test(text)) return text.slice(0, columns);
  let width = 0;
  let keptText = "";
  for (const [index, fragment] of text.split(colourCodes).entries()) {
    if (index % 2 === 1) {
      keptText += fragment;
      continue;
    }
    for (const { segment } of graphemes(fragment)) {
      width += stringWidth(segment);
      if (width > columns) return index > 0 ? `${keptText}\x1b[0m` : keptText;
      keptText += segment;
    }
  }
  return keptText;
}
