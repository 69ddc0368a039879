import { type ClusterStatus, type QuorumFs, toJson } from "@quorumfs/client";
import { type CancelTimer, type Clock, type Log, pause, QuorumError } from "@quorumfs/core";
import type { ClusterView, EventView, HiddenPart } from "../api/index.js";
import type { Connection } from "../connection.js";
import type { NodeTrends } from "../health/node-trends.js";
import { fetchServices } from "../health/services.js";
import { clusterView, unreachableView } from "../views/cluster-view.js";
import { ownKeyView } from "../views/key-view.js";
import { layoutView } from "../views/layout-view.js";
import { liveSample } from "../views/live-sample.js";
import type { Hub } from "./hub.js";
import { historySeconds } from "./sample-history.js";

const statusEveryMs = 1_000;
/** The SuperNode is in this process, or on a nearby machine. */
const statusTimeoutMs = 3_000;
const retryMs = 1_000;
/** Retry forbidden parts too, because the login may be granted the right later. */
const retryDeniedMs = 10_000;
/** History arrives as a burst of single samples, which are gathered for this long. */
const historyBatchMs = 50;
/** How many events a new tab gets. It requests older ones separately. */
export const initialEventCount = 100;

export interface UpstreamOptions {
  readonly connection: Connection;
  readonly hub: Hub;
  readonly trends: NodeTrends;
  readonly clock: Clock;
  readonly log: Log;
  /** Called when the cluster no longer accepts the login. */
  readonly onRefused: () => void;
}

/** Watches the cluster's activity, events, nodes and layout for all tabs, as far as the login may see them. */
export class Upstream {
  readonly #options: UpstreamOptions;
  #watchers: { readonly abort: AbortController; readonly ended: Promise<unknown> } | undefined;
  #lastView: ClusterView | undefined;
  readonly #hidden = new Set<HiddenPart>();

  constructor(options: UpstreamOptions) {
    this.#options = options;
    options.hub.publish("hidden", []);
  }

  start(): void {
    if (this.#watchers) return;
    const abort = new AbortController();
    const { signal } = abort;
    const ended = Promise.all([
      this.#keepRunning(signal, "activity", (client) => this.#followActivity(client, signal)),
      this.#keepRunning(signal, "events", (client) => this.#followEvents(client, signal)),
      this.#keepRunning(signal, undefined, (client) => this.#followCluster(client, signal)),
    ]);
    this.#watchers = { abort, ended };
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    const watchers = this.#watchers;
    this.#watchers = undefined;
    watchers?.abort.abort();
    await watchers?.ended;
  }

  /**
   * Runs `follow`, and restarts it whenever it fails.
   *
   * @param part the part that it provides; undefined for data that every login may see
   */
  async #keepRunning(
    signal: AbortSignal,
    part: HiddenPart | undefined,
    follow: (client: QuorumFs) => Promise<void>,
  ): Promise<void> {
    const { connection, clock, log } = this.#options;
    while (!signal.aborted) {
      const key = connection.login?.key;
      try {
        await follow(await connection.client());
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        if (signal.aborted) return;
        if (error.code === "internal") log.error("console.follow-failed", { error });
        else log.debug("console.follow-failed", { error });
        const isDenied = error.code === "permission_denied";
        // A stream ends with the session that has opened it, even though that has been renewed.
        if (isDenied && key !== connection.login?.key) continue;
        if (part === undefined) this.#onStatusFailed(error);
        else if (isDenied) this.#setHidden(part, true);
        await pause(clock, isDenied ? retryDeniedMs : retryMs, signal);
      }
    }
  }

  async #followActivity(client: QuorumFs, signal: AbortSignal): Promise<void> {
    const { hub, trends, clock } = this.#options;
    let historyBatch: ReturnType<typeof liveSample>[] = [];
    let cancelFlush: CancelTimer | undefined;
    const flush = (): void => {
      cancelFlush?.();
      cancelFlush = undefined;
      hub.backfill(historyBatch);
      historyBatch = [];
    };
    try {
      for await (const sample of client.activity({ historySeconds, signal })) {
        this.#setHidden("activity", false);
        const live = liveSample(sample);
        trends.add(live);
        if (sample.isHistory) {
          historyBatch.push(live);
          cancelFlush ??= clock.after(historyBatchMs, flush);
        } else {
          if (historyBatch.length > 0) flush();
          hub.sample(live);
        }
      }
    } finally {
      cancelFlush?.();
    }
  }

  async #followEvents(client: QuorumFs, signal: AbortSignal): Promise<void> {
    const { hub } = this.#options;
    const page = await client.events({ limit: initialEventCount, signal });
    this.#setHidden("events", false);
    let recentEvents: readonly EventView[] = page.events.map((event) => toJson(event));
    let more = page.more;
    hub.publish("events", { events: recentEvents, more });
    for await (const event of client.watchEvents({ after: recentEvents[0]?.id ?? 0, signal })) {
      const view = toJson(event);
      more ||= recentEvents.length >= initialEventCount;
      recentEvents = [view, ...recentEvents].slice(0, initialEventCount);
      hub.publishDelta("events", { events: [view], more: true }, { events: recentEvents, more });
    }
  }

  async #followCluster(client: QuorumFs, signal: AbortSignal): Promise<void> {
    const { hub, trends, clock } = this.#options;
    const hidden = this.#hidden;
    let lastStatus: ClusterStatus | undefined;
    while (!signal.aborted) {
      const call = { timeoutMs: statusTimeoutMs, signal };
      const [status, placement, services] = await Promise.all([
        client.status(call),
        client.layout.placement(call),
        fetchServices(client, call),
      ]);
      const key = ownKeyView(status);
      if (key) hub.publish("key", key);
      this.#lastView = clusterView({ status, placement, services, trends, nowMs: clock.wallMs() });
      hub.publish("nodes", this.#lastView);
      // The layout lists every partition, so send it only if it has changed or is changing.
      const isLayoutUnchanged =
        lastStatus?.layout === status.layout && lastStatus?.change === undefined && status.change === undefined;
      // Activity and layout need the same right, so a viewer who may now see the activity gets the layout too.
      const isNewlyAllowed = hidden.has("layout") && !hidden.has("activity");
      if (lastStatus === undefined || !isLayoutUnchanged || isNewlyAllowed) await this.#publishLayout(client, signal);
      lastStatus = status;
      await pause(clock, statusEveryMs, signal);
    }
  }

  async #publishLayout(client: QuorumFs, signal: AbortSignal): Promise<void> {
    try {
      this.#options.hub.publish("layout", await layoutView(client, signal));
      this.#setHidden("layout", false);
    } catch (thrown) {
      if (QuorumError.from(thrown).code !== "permission_denied") throw thrown;
      this.#setHidden("layout", true);
    }
  }

  #setHidden(part: HiddenPart, isHidden: boolean): void {
    if (this.#hidden.has(part) === isHidden) return;
    const { hub } = this.#options;
    if (isHidden) {
      this.#hidden.add(part);
      hub.withhold(part);
    } else {
      this.#hidden.delete(part);
    }
    hub.publish("hidden", [...this.#hidden].toSorted());
  }

  /** Handles a failure to get the data that every login may see. */
  #onStatusFailed(error: QuorumError): void {
    const { hub, clock, onRefused } = this.#options;
    if (error.code === "permission_denied") onRefused();
    else hub.publish("nodes", unreachableView(this.#lastView, error, clock.wallMs()));
  }
}
