import { type Clock, pause } from "@quorumfs/core";
import { type ActivitySample, type ClusterEvent, type QuorumFs, summarizeActivity } from "@quorumfs/client";
import { readEvents } from "../events/read-events.js";
import { noData, type TopData } from "./top-state.js";

/** The time span of a sparkline. */
const historySeconds = 120;
// Enough for a live view; `quorumfs events` shows older ones.
const eventsMax = 200;
// Members, their addresses and the layout rarely change.
const statusEveryMs = 2000;
const statusTimeoutMs = 5000;
// A person is watching, so keep waiting for an unreachable SuperNode.
const outageMaxMs = 24 * 60 * 60 * 1000;

export interface TopFeedOptions {
  readonly cluster: QuorumFs;
  readonly clock: Clock;
  /** Samples are averaged over this many seconds. */
  readonly intervalSeconds: number;
  readonly onUpdate: (update: "sample" | "other") => void;
}

/** Keeps the data of a live view up to date. */
export class TopFeed {
  readonly #options: TopFeedOptions;
  readonly #closing = new AbortController();
  readonly #window: ActivitySample[] = [];
  #data: TopData = noData;

  constructor(options: TopFeedOptions) {
    this.#options = options;
  }

  get data(): TopData {
    return this.#data;
  }

  /**
   * Runs until {@link close}.
   *
   * @throws QuorumError if the SuperNode does not provide this data
   */
  async run(): Promise<void> {
    const { cluster } = this.#options;
    const { signal } = this.#closing;
    const pastEvents = await readEvents(cluster, { count: eventsMax, sinceMs: 0, signal });
    this.#update({ events: pastEvents.toReversed() }, "other");
    const followers = [this.#followActivity(), this.#followEvents(pastEvents.at(-1)?.id), this.#followStatus()];
    try {
      await Promise.all(followers);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      this.close();
      await Promise.allSettled(followers);
    }
  }

  /** Idempotent. */
  close(): void {
    this.#closing.abort();
  }

  async #followActivity(): Promise<void> {
    const { cluster, clock, intervalSeconds } = this.#options;
    const { signal } = this.#closing;
    for await (const sample of cluster.activity({ historySeconds, timeoutMs: outageMaxMs, signal })) {
      const history = [...this.#data.history, sample.total.operationsPerSecond].slice(-historySeconds);
      // Historical samples have no buckets or files.
      if (sample.isHistory) {
        this.#data = { ...this.#data, history };
        continue;
      }
      this.#window.push(sample);
      if (this.#window.length > intervalSeconds) this.#window.shift();
      this.#update({ sample: summarizeActivity(this.#window), history, lastSampleAtMs: clock.nowMs() }, "sample");
    }
  }

  async #followEvents(after: number | undefined): Promise<void> {
    const { cluster } = this.#options;
    const watch = { timeoutMs: outageMaxMs, signal: this.#closing.signal, after: after ?? 0 };
    for await (const event of cluster.watchEvents(watch)) this.#update({ events: this.#withNewest(event) }, "other");
  }

  #withNewest(event: ClusterEvent): readonly ClusterEvent[] {
    return [event, ...this.#data.events].slice(0, eventsMax);
  }

  async #followStatus(): Promise<void> {
    const { cluster, clock } = this.#options;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      // On failure, keep the last status. An outage is detected by the missing samples.
      const status = await cluster.status({ timeoutMs: statusTimeoutMs, signal }).catch(() => undefined);
      if (status) this.#update({ status }, "other");
      await pause(clock, statusEveryMs, signal);
    }
  }

  #update(update: Partial<TopData>, kind: "sample" | "other"): void {
    this.#data = { ...this.#data, ...update };
    this.#options.onUpdate(kind);
  }
}
