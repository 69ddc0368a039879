/**
 * Serves one notification target: follows the change feed of every bucket that has rules for it, and posts the changes
 * that match them. A bucket's feed is read from the moment its first rule for the target was added, so nothing is
 * missed while this process starts, or is down.
 */
import { setMaxListeners } from "node:events";
import {
  type BucketInfo,
  type BucketSettingsInfo,
  type FileChange,
  isCursorExpired,
  type QuorumFs,
} from "@quorumfs/client";
import { type Clock, gapError, type ListingGap, pause, QuorumError, ruleForChange } from "@quorumfs/core";
import type { Reporter } from "../reporter.js";
import type { Webhook } from "./webhook.js";

/**
 * By bucket id: `cursor` is how far the bucket's feed has been delivered, and `start` is the cursor at which its first
 * rule for the target was added.
 */
export type NotifierProgress = Readonly<Record<string, { readonly start: string; readonly cursor: string }>>;

export interface NotifierOptions {
  readonly cluster: QuorumFs;
  readonly target: string;
  readonly webhook: Pick<Webhook, "deliver">;
  readonly progress: NotifierProgress;
  /** Stores the progress durably; one call at a time. */
  readonly save: (progress: NotifierProgress) => Promise<void>;
  readonly clock: Clock;
  readonly reporter: Reporter;
  readonly signal: AbortSignal;
}

const pollEveryMs = 250;
const retryAfterMs = 10_000;

export class Notifier {
  readonly #options: NotifierOptions;
  /** This map and the next are keyed by bucket id. */
  readonly #settings = new Map<number, BucketSettingsInfo>();
  readonly #followers = new Map<number, Promise<void>>();
  #progress: NotifierProgress;
  #savedProgress: NotifierProgress;

  constructor(options: NotifierOptions) {
    this.#options = options;
    this.#savedProgress = this.#progress = options.progress;
  }

  /** Runs until the signal is aborted. @throws what `save` throws, after which the caller must abort the signal */
  async run(): Promise<void> {
    const { cluster, clock, signal } = this.#options;
    // Each bucket adds a listener to the signal.
    setMaxListeners(0, signal);
    while (!signal.aborted) {
      for (const bucket of cluster.buckets.known()) {
        const { id, settingsRevision = 0 } = bucket;
        const cachedSettings = this.#settings.get(id);
        const mayHaveRules =
          settingsRevision > (cachedSettings?.revision ?? 0) || this.#startCursorOf(cachedSettings) !== undefined;
        if (!mayHaveRules || this.#followers.has(id)) continue;
        const follower = this.#followOrWait(bucket).finally(() => this.#followers.delete(id));
        this.#followers.set(id, follower);
      }
      await pause(clock, pollEveryMs, signal);
      await this.#save();
    }
    await Promise.all(this.#followers.values());
    await this.#save();
  }

  /** Saves the progress if it has changed, without the buckets that were deleted. */
  async #save(): Promise<void> {
    const { cluster, save } = this.#options;
    if (this.#savedProgress === this.#progress) return;
    const ids = new Set(cluster.buckets.known().map(({ id }) => String(id)));
    this.#savedProgress = this.#progress = Object.fromEntries(
      Object.entries(this.#progress).filter(([id]) => ids.has(id)),
    );
    await save(this.#savedProgress);
  }

  /** The cursor at which the bucket's first rule for this target was added; undefined if it has no such rules. */
  #startCursorOf(info: BucketSettingsInfo | undefined): string | undefined {
    const { target } = this.#options;
    const cursors = info?.notificationCursors ?? {};
    return Object.hasOwn(cursors, target) ? cursors[target] : undefined;
  }

  async #followOrWait(bucket: BucketInfo): Promise<void> {
    const { clock, reporter, signal } = this.#options;
    try {
      await this.#follow(bucket);
    } catch (thrown) {
      if (signal.aborted) return;
      const { code, message } = QuorumError.from(thrown);
      if (code !== "not_found") {
        reporter.problem(new QuorumError({ code, message: `bucket ${bucket.name} is not served: ${message}` }));
      }
      await pause(clock, code === "permission_denied" ? 30 * retryAfterMs : retryAfterMs, signal);
    }
  }

  /**
   * Delivers a bucket's changes. Returns when the bucket's rules for this target have been removed, even if new ones
   * were added since.
   */
  async #follow(bucket: BucketInfo): Promise<void> {
    const { cluster, reporter, signal } = this.#options;
    const { id, name } = bucket;
    const start = this.#startCursorOf(await this.#latestSettings(bucket));
    if (start === undefined) return;
    const advanceTo = (cursor: string): void => {
      if (this.#progress[id]?.cursor !== cursor) this.#progress = { ...this.#progress, [id]: { start, cursor } };
    };
    // Progress that was saved with another `start` belongs to earlier rules.
    const since = this.#progress[id]?.start === start ? this.#progress[id].cursor : start;
    reporter.note(`serving bucket ${name}`);
    const onGap = (gap: ListingGap) => reporter.problem(gapError(name, [gap]));
    try {
      const watch = cluster.watch(name, { since, everyVersion: true, onGap, signal });
      for await (const { changes, cursor } of watch.batches()) {
        const info = await this.#latestSettings(bucket);
        if (this.#startCursorOf(info) !== start) return;
        await this.#deliver(changes, info);
        advanceTo(cursor);
      }
    } catch (thrown) {
      if (!isCursorExpired(thrown)) throw thrown;
      advanceTo(await cluster.watchCursor(name, { signal }));
      const { code, message, details } = QuorumError.from(thrown);
      const loss = details.wentBack ? "were lost, and earlier ones may no longer be true" : "were lost";
      const text = `notifications of bucket ${name} ${loss}: ${message}; continuing with new changes`;
      reporter.problem(new QuorumError({ code, message: text, details }));
    }
  }

  async #deliver(changes: readonly FileChange[], { settings }: BucketSettingsInfo): Promise<void> {
    const { target, webhook, reporter } = this.#options;
    const rules = settings.notifications?.filter((rule) => rule.target === target) ?? [];
    const notifications = changes.flatMap((change) => {
      const rule = ruleForChange(rules, change);
      return rule ? { ...change, configurationId: rule.id } : [];
    });
    for (const { type, name } of await webhook.deliver(notifications)) reporter.detail(`${type} ${name}`);
  }

  /** Asks the SuperNode only if the cluster view has a newer revision, so deliveries go on while it is down. */
  async #latestSettings({ id, name }: BucketInfo): Promise<BucketSettingsInfo> {
    const { cluster, signal } = this.#options;
    const revision = cluster.buckets.known().find((bucket) => bucket.id === id)?.settingsRevision ?? Infinity;
    const cachedSettings = this.#settings.get(id);
    const info =
      cachedSettings && cachedSettings.revision >= revision
        ? cachedSettings
        : await cluster.buckets.settings(name, { signal });
    if (info.id !== id) throw new QuorumError({ code: "not_found", message: `bucket ${name} was deleted` });
    this.#settings.set(id, info);
    return info;
  }
}
