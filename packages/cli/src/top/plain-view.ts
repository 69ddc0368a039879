import type { Clock } from "@quorumfs/core";
import type { ActivitySample, ClusterEvent, QuorumFs } from "@quorumfs/client";
import type { Context } from "../context.js";
import { eventLine } from "../events/event-text.js";
import { paintWith } from "../output/paint.js";
import { Printer } from "../output/printer.js";
import { summaryLines } from "./summary-lines.js";
import { TopFeed } from "./top-feed.js";
import { initialViewState, type TopData } from "./top-state.js";
import { tableOf } from "./views.js";

// Without a screen, use a size at which nothing is truncated.
const widthMax = 10_000;
const rowsMax = 10_000;
const filesMax = 20;
const summaryWidth = 120;

export interface PlainViewOptions {
  readonly cluster: QuorumFs;
  readonly intervalSeconds: number;
  readonly isOnce: boolean;
}

/** Prints the live view's data as a series of snapshots: tables for people, JSON lines for programs. */
export async function plainView(context: Context, options: PlainViewOptions): Promise<void> {
  const { cluster, intervalSeconds, isOnce } = options;
  const { clock, stopping, terminal } = context;
  // Print JSON as lines, because this output never ends and an array would never be closed.
  const printer = new Printer(terminal, context.printer.format === "json" ? "jsonl" : context.printer.format);
  let sampleCount = 0;
  let wake: () => void = () => undefined;
  const feed = new TopFeed({
    cluster,
    clock,
    intervalSeconds,
    onUpdate: (update) => {
      if (update === "sample") sampleCount += 1;
      wake();
    },
  });
  const end = (): void => feed.close();
  stopping.addEventListener("abort", end);
  let isOver = false;
  const running = feed.run().finally(() => {
    isOver = true;
    wake();
  });
  try {
    let lastEventId = 0;
    for (let countAtLastPrint = 0; !isOver;) {
      // One sample arrives each second, so counting them measures the interval.
      if (sampleCount - countAtLastPrint < intervalSeconds || !feed.data.status) {
        await new Promise<void>((resolve) => (wake = resolve));
        continue;
      }
      countAtLastPrint = sampleCount;
      const { events } = feed.data;
      await print(printer, feed.data, { clock, events: events.filter(({ id }) => id > lastEventId).toReversed() });
      lastEventId = events[0]?.id ?? lastEventId;
      if (isOnce) break;
    }
  } finally {
    feed.close();
    stopping.removeEventListener("abort", end);
    await running;
  }
}

async function print(
  printer: Printer,
  data: TopData,
  options: { readonly clock: Clock; readonly events: readonly ClusterEvent[] },
): Promise<void> {
  const { clock, events } = options;
  const { sample } = data;
  if (sample) await printer.one(documentOf(data, sample, events), text(data, events, clock.nowMs()));
}

/** The JSON form: everything that is shown, without the bulky latency histograms. */
function documentOf({ status }: TopData, sample: ActivitySample, events: readonly ClusterEvent[]): object {
  const { at, seconds, total, nodes, buckets, hotFiles } = sample;
  return {
    at,
    seconds,
    condition: status?.condition,
    layout: status?.layout,
    total: withoutCounts(total),
    nodes: nodes.map((node) => {
      const { address, zone, role } = status?.nodes.find(({ id }) => id === node.node) ?? {};
      const { node: id, state, load, isHeard, ...figures } = node;
      return { node: id, address, zone, role, state, isHeard, ...withoutCounts(figures), load };
    }),
    buckets,
    hotFiles,
    events,
  };
}

function withoutCounts<Figures extends ActivitySample["total"]>({ latencyCounts: _, kinds, ...rest }: Figures): object {
  const kindEntries = Object.entries(kinds).map(([kind, { latencyCounts: _counts, ...figures }]) => [kind, figures]);
  return { ...rest, kinds: Object.fromEntries(kindEntries) as unknown };
}

function text(data: TopData, events: readonly ClusterEvent[], nowMs: number): string {
  const paint = paintWith(false);
  const fullRange = { from: 0, count: rowsMax, width: widthMax };
  const { sortings } = initialViewState;
  const table = (view: "nodes" | "buckets" | "files", count = rowsMax): readonly string[] => {
    const { rows, lines } = tableOf(view, data, { sorting: sortings[view], marksSortColumn: false, paint });
    return rows === 0 ? [] : ["", ...lines({ ...fullRange, count })];
  };
  const eventLines = events.length === 0 ? [] : ["", ...events.map((event) => eventLine(event, paint))];
  const summary = summaryLines(data, { width: summaryWidth, paint, nowMs, isPaused: false });
  return [...summary, ...table("nodes"), ...table("buckets"), ...table("files", filesMax), ...eventLines, ""].join(
    "\n",
  );
}
