import type { ServerResponse } from "node:http";
import type { CancelTimer, Clock } from "@quorumfs/core";
import type { HiddenPart, LiveSample, StreamEvents } from "../api/index.js";
import { Refusal } from "@quorumfs/service/http";
import { SampleHistory } from "./sample-history.js";
import { Tab } from "./tab.js";

/** Each tab costs one sample per second. Larger audiences should use dashboards. */
export const tabsMax = 200;
const heartbeatMs = 15_000;
/** Long enough for a page to reload or reconnect. */
const idleMs = 30_000;

type StateEvent = Exclude<keyof StreamEvents, "history" | "sample">;

export interface HubOptions {
  readonly clock: Clock;
  /** Called when the first tab connects: start following the cluster. */
  readonly onWatched: () => void;
  /** Called when no tab has been connected for a while. */
  readonly onUnwatched: () => void;
}

/** Broadcasts the cluster's live state to all tabs. They share one upstream, which runs only while a tab is open. */
export class Hub {
  readonly #options: HubOptions;
  readonly #history = new SampleHistory();
  readonly #tabs = new Set<Tab>();
  /** The latest value of each event, sent to every new tab. */
  readonly #latestValues = new Map<StateEvent, string>();
  #cancelHeartbeat: CancelTimer | undefined;
  #cancelIdleTimer: CancelTimer | undefined;
  #isWatched = false;
  #closed = false;

  constructor(options: HubOptions) {
    this.#options = options;
  }

  get tabs(): number {
    return this.#tabs.size;
  }

  /** @throws Refusal 429, 503 */
  join(response: ServerResponse): void {
    if (this.#closed) throw new Refusal(503, "unavailable", "the console is closing");
    if (this.#tabs.size >= tabsMax) {
      throw new Refusal(429, "resource_exhausted", `${tabsMax} console pages are already open; close one of them`);
    }
    this.#cancelIdleTimer?.();
    const tab = new Tab({
      response,
      history: this.#history,
      clock: this.#options.clock,
      onClosed: (closedTab) => this.#onTabClosed(closedTab),
    });
    this.#tabs.add(tab);
    for (const [event, data] of this.#latestValues) tab.send(event, data);
    tab.restartHistory();
    if (this.#isWatched) return;
    this.#isWatched = true;
    this.#scheduleHeartbeat();
    this.#options.onWatched();
  }

  /** Broadcasts the second that has just ended. */
  sample(sample: LiveSample): void {
    const wasClockSetBack = this.#history.isAfterClockReset(sample);
    // A chart's time axis cannot go backwards.
    if (wasClockSetBack) this.#history.clear();
    if (!this.#history.add(sample)) return;
    const data = JSON.stringify(sample);
    for (const tab of this.#tabs) {
      if (wasClockSetBack) tab.restartHistory();
      else tab.sendSample(data);
    }
  }

  /** Adds past samples. If any of them are new, all tabs get their history again. */
  backfill(samples: readonly LiveSample[]): void {
    const newSamples = samples.filter((sample) => this.#history.add(sample));
    if (newSamples.length > 0) for (const tab of this.#tabs) tab.restartHistory();
  }

  /** Sends a value to all current and future tabs, unless it is unchanged. */
  publish<Event extends StateEvent>(event: Event, data: StreamEvents[Event]): void {
    const text = JSON.stringify(data);
    if (this.#latestValues.get(event) === text) return;
    this.#latestValues.set(event, text);
    for (const tab of this.#tabs) tab.send(event, text);
  }

  /** Sends `delta` to the current tabs; future tabs get `all`. */
  publishDelta<Event extends StateEvent>(event: Event, delta: StreamEvents[Event], all: StreamEvents[Event]): void {
    this.#latestValues.set(event, JSON.stringify(all));
    const text = JSON.stringify(delta);
    for (const tab of this.#tabs) tab.send(event, text);
  }

  /** Forgets a part that the login may no longer see, so that new tabs do not get it. */
  withhold(part: HiddenPart): void {
    if (part === "activity") this.#history.clear();
    else this.#latestValues.delete(part);
  }

  #scheduleHeartbeat(): void {
    this.#cancelHeartbeat = this.#options.clock.after(heartbeatMs, () => {
      for (const tab of this.#tabs) tab.sendHeartbeat();
      this.#scheduleHeartbeat();
    });
  }

  #onTabClosed(tab: Tab): void {
    this.#tabs.delete(tab);
    if (this.#tabs.size > 0 || this.#closed) return;
    this.#cancelIdleTimer?.();
    this.#cancelIdleTimer = this.#options.clock.after(idleMs, () => {
      this.#isWatched = false;
      this.#cancelHeartbeat?.();
      this.#options.onUnwatched();
    });
  }

  /** Idempotent. */
  close(): void {
    this.#closed = true;
    this.#cancelHeartbeat?.();
    this.#cancelIdleTimer?.();
    for (const tab of [...this.#tabs]) tab.end();
  }
}
