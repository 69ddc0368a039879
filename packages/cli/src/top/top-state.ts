/** The state of the live view: the cluster's data, and what the user has chosen to see. */
import type { ActivitySample, ClusterEvent, ClusterStatus } from "@quorumfs/client";

export interface TopData {
  /** Undefined until the SuperNode has answered. */
  readonly status: ClusterStatus | undefined;
  /** Averaged over the requested interval. */
  readonly sample: ActivitySample | undefined;
  /** Operations per second of the last minutes, oldest first. */
  readonly history: readonly number[];
  /** Newest first. */
  readonly events: readonly ClusterEvent[];
  /** When the last sample arrived, on the monotonic clock. */
  readonly lastSampleAtMs: number;
}

export const noData: TopData = { status: undefined, sample: undefined, history: [], events: [], lastSampleAtMs: 0 };

export const topViews = ["nodes", "buckets", "files", "events"] as const;
export type TopView = (typeof topViews)[number];

export interface Sorting {
  /** Index into the columns of the view. */
  readonly column: number;
  readonly isReversed: boolean;
}

/** What the user has chosen to see. */
export interface ViewState {
  readonly view: TopView;
  readonly sortings: Readonly<Record<TopView, Sorting>>;
  /** The number of rows scrolled past. */
  readonly scroll: number;
  /** The snapshot that is shown while paused; undefined while live. */
  readonly snapshot: TopData | undefined;
  readonly isHelp: boolean;
}

const byFirstColumn: Sorting = { column: 0, isReversed: false };

export const initialViewState: ViewState = {
  view: "nodes",
  sortings: {
    nodes: byFirstColumn,
    // By reads per second.
    buckets: { ...byFirstColumn, column: 1 },
    files: byFirstColumn,
    events: byFirstColumn,
  },
  scroll: 0,
  snapshot: undefined,
  isHelp: false,
};

export interface KeyContext {
  readonly data: TopData;
  /** The number of columns in the current view. */
  readonly columns: number;
  /** The total number of rows, and how many fit on a page. */
  readonly rows: number;
  readonly page: number;
}

/** @returns the view state after a key press, or `quit` */
export function afterKey(key: string, viewState: ViewState, context: KeyContext): ViewState | "quit" {
  if (key === "q" || key === "ctrl-c" || key === "ctrl-d") return "quit";
  if (viewState.isHelp) return { ...viewState, isHelp: false };
  const { view, sortings } = viewState;
  const sort = (change: Partial<Sorting>): ViewState => ({
    ...viewState,
    scroll: 0,
    sortings: { ...sortings, [view]: { ...sortings[view], ...change } },
  });
  const show = (next: TopView): ViewState => ({ ...viewState, view: next, scroll: 0 });
  const scrollTo = (row: number): ViewState => ({
    ...viewState,
    scroll: Math.max(0, Math.min(row, context.rows - context.page)),
  });
  const sortColumn = sortings[view].column;
  switch (key) {
    case "n":
      return show("nodes");
    case "b":
      return show("buckets");
    case "f":
      return show("files");
    case "e":
      return show("events");
    case "tab":
      return show(topViews[(topViews.indexOf(view) + 1) % topViews.length] ?? "nodes");
    case "s":
    case "right":
      return sort({ column: (sortColumn + 1) % context.columns, isReversed: false });
    case "S":
    case "left":
      return sort({ column: (sortColumn + context.columns - 1) % context.columns, isReversed: false });
    case "r":
      return sort({ isReversed: !sortings[view].isReversed });
    case "p":
    case "space":
      return { ...viewState, snapshot: viewState.snapshot ? undefined : context.data };
    case "up":
      return scrollTo(viewState.scroll - 1);
    case "down":
      return scrollTo(viewState.scroll + 1);
    case "pageup":
      return scrollTo(viewState.scroll - context.page);
    case "pagedown":
      return scrollTo(viewState.scroll + context.page);
    case "home":
      return scrollTo(0);
    case "end":
      return scrollTo(context.rows);
    case "?":
    case "h":
      return { ...viewState, isHelp: true };
    default:
      return viewState;
  }
}
