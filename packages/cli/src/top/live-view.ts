import type { Clock } from "@quorumfs/core";
import type { QuorumFs } from "@quorumfs/client";
import type { Paint } from "../output/paint.js";
import type { Screen } from "../terminal.js";
import { type Frame, frameOf } from "./frame.js";
import { TopFeed } from "./top-feed.js";
import { afterKey, initialViewState } from "./top-state.js";

// Redraw even without new data, to show how stale the view is.
const redrawEveryMs = 1000;

export interface LiveViewOptions {
  readonly cluster: QuorumFs;
  readonly clock: Clock;
  readonly screen: Screen;
  readonly paint: Paint;
  readonly intervalSeconds: number;
  readonly stopping: AbortSignal;
}

/** Shows the cluster until the user quits. Always closes the screen. */
export async function liveView(options: LiveViewOptions): Promise<void> {
  const { cluster, clock, screen, paint, intervalSeconds, stopping } = options;
  let viewState = initialViewState;
  let frame: Frame | undefined;
  let isDrawScheduled = false;
  const draw = (): void => {
    frame = frameOf(feed.data, viewState, { ...screen.size, paint, nowMs: clock.nowMs() });
    screen.draw(frame.lines);
  };
  /** Coalesces all updates within one turn of the event loop. */
  const drawSoon = (): void => {
    if (isDrawScheduled) return;
    isDrawScheduled = true;
    clock.endOfTurn(() => {
      isDrawScheduled = false;
      draw();
    });
  };
  const feed = new TopFeed({ cluster, clock, intervalSeconds, onUpdate: drawSoon });
  let cancelTick: () => void = () => undefined;
  const tick = (): void => {
    drawSoon();
    cancelTick = clock.after(redrawEveryMs, tick);
  };
  const end = (): void => feed.close();
  stopping.addEventListener("abort", end);
  screen.onResize(drawSoon);
  screen.onKey((key) => {
    const { table, page = 0 } = frame ?? {};
    const next = afterKey(key, viewState, {
      data: feed.data,
      columns: table?.columns ?? 1,
      rows: table?.rows ?? 0,
      page,
    });
    if (next === "quit") return end();
    viewState = next;
    drawSoon();
  });
  try {
    tick();
    await feed.run();
  } finally {
    cancelTick();
    stopping.removeEventListener("abort", end);
    screen.close();
  }
}
