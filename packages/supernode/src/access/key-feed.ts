/** Turns the access keys into the messages of WatchAccessKeys. */
import {
  type AccessDocument,
  anonymousName,
  CancelScope,
  type CancelSignal,
  type Clock,
  pause,
  tooOldError,
  watchForStep,
} from "@quorumfs/core";
import { AccessKeySecrets, type DayKeys, type WatchAccessKeysResponse } from "@quorumfs/proto";
import { dayKeyOf, dayOf } from "@quorumfs/security";
import type { AccessKeys } from "./access-keys.js";
import { type StoredKey, withoutClientSecret } from "./access-state.js";
import { documentKeyOf } from "./key-store.js";
import { withoutBlockedRules } from "./public-blocks.js";

/** How often day keys are refreshed. A DataNode can do without the SuperNode for a week minus this interval. */
const dayKeysEveryMs = 12 * 60 * 60 * 1000;
/** Day keys start with yesterday's, since callers' clocks may be behind. */
const daysBefore = 1;
/** How long DataNodes can verify signatures while no SuperNode is up. */
const daysAhead = 7;
/** With the day keys of their pairs, the keys of a page stay below the limit of a message. */
const pageBytesMax = 512 * 1024;
/** A watcher indexes and stores all keys after each change, so 10,000 keys change for it at most twice a second. */
const pauseMsPerKey = 0.05;

export interface KeyFeedOptions {
  readonly keys: AccessKeys;
  readonly clusterId: string;
  /** A DataNode gets day keys instead of secrets, and the policies of buckets. */
  readonly isDataNode: boolean;
  readonly clock: Clock;
}

/** Remembers what one watcher has. */
export class KeyFeed {
  readonly #options: KeyFeedOptions;
  #keys: ReadonlyMap<string, StoredKey> | undefined;
  #blockedBuckets: readonly string[] = [];
  #documents: ReadonlyMap<string, AccessDocument> = new Map();
  #sent: { readonly revision: number; readonly bucketPolicies: unknown } | undefined;

  constructor(options: KeyFeedOptions) {
    this.#options = options;
  }

  get isBehind(): boolean {
    const { keys, isDataNode } = this.#options;
    const { revision, bucketPolicies } = keys.state;
    return this.#sent?.revision !== revision || (isDataNode && this.#sent.bucketPolicies !== bucketPolicies);
  }

  /** The messages that bring the watcher up to date. */
  next({ isWhole = false } = {}): WatchAccessKeysResponse[] {
    const { keys, isDataNode } = this.#options;
    const { revision, bucketPolicies, blockedBuckets } = keys.state;
    const sentKeys = isWhole ? undefined : this.#keys;
    const sentDocuments = sentKeys ? this.#documents : new Map<string, AccessDocument>();
    const ofBuckets = isDataNode ? bucketPolicies.map((document) => [documentKeyOf(document), document] as const) : [];
    const documents = new Map([...keys.state.documents, ...ofBuckets]);
    const currentKeys = new Map(keys.state.keys);
    [this.#keys, this.#documents, this.#sent] = [currentKeys, documents, { revision, bucketPolicies }];
    const haveBlocksChanged = blockedBuckets !== this.#blockedBuckets;
    this.#blockedBuckets = blockedBuckets;
    const changedKeys = [...currentKeys].flatMap(([name, key]) =>
      sentKeys?.get(name) !== key || (name === anonymousName && haveBlocksChanged) ? name : [],
    );
    const items = [
      ...changedKeys.sort().map((name) => withoutBlockedRules(keys.get(name), blockedBuckets)),
      ...[...documents].flatMap(([key, document]) => (sentDocuments.get(key) === document ? [] : document)),
      ...[...sentDocuments].flatMap(([key, document]) => (documents.has(key) ? [] : { ...document, text: "" })),
    ];
    const deletedKeys = [...(sentKeys?.keys() ?? [])].filter((name) => !currentKeys.has(name));
    return pagesOf(items).map((page, index, pages) => ({
      ...this.#messageOf(page),
      changes: {
        isPartial: index > 0 || sentKeys !== undefined,
        hasMore: index < pages.length - 1,
        deletedKeys: index === 0 ? deletedKeys : [],
        documents: page.flatMap((item) => ("kind" in item ? item : [])),
      },
    }));
  }

  #messageOf(items: readonly (StoredKey | AccessDocument)[]): WatchAccessKeysResponse {
    const { keys, clusterId, isDataNode, clock } = this.#options;
    const stored = items.flatMap((item) => ("key" in item ? item : []));
    const shown = stored.map(({ key, secrets }) => ({
      key: withoutClientSecret(key),
      secrets: isDataNode ? new Map<string, string>() : secrets,
    }));
    const message = { clusterId, revision: keys.revision, keys: shown, dayKeys: [] };
    return isDataNode
      ? { ...message, dayKeys: dayKeysOf(stored, clock), machinesAccessKey: keys.machinesAccessKey }
      : message;
  }
}

/** At least one page, which may be empty. */
function pagesOf<Item extends StoredKey | AccessDocument>(items: readonly Item[]): Item[][] {
  let page: Item[] = [];
  let bytes = 0;
  const pages = [page];
  for (const item of items) {
    if (bytes >= pageBytesMax) {
      pages.push((page = []));
      bytes = 0;
    }
    page.push(item);
    bytes += "key" in item ? AccessKeySecrets.encode(item).finish().length : item.name.length + item.text.length;
  }
  return pages;
}

export interface WatchKeysOptions extends KeyFeedOptions {
  /** The watch ends when any of these signals is aborted. */
  readonly signals: readonly CancelSignal[];
  /** Ends the watch with {@link shutOut}. */
  readonly refusal: CancelSignal;
}

/** Nothing is queued: a slow reader gets only the newest keys. */
export async function* watchKeys(options: WatchKeysOptions): AsyncGenerator<WatchAccessKeysResponse> {
  const { keys, isDataNode, clock, refusal } = options;
  const feed = new KeyFeed(options);
  using done = new CancelScope(...options.signals, refusal);
  let dueMs = Infinity;
  let sentDay: number | undefined;
  while (!done.aborted) {
    // After a step of the clock, the day keys that were sent may be for the wrong days.
    const needsDayKeys = isDataNode && (dayOf(clock.wallMs()) !== sentDay || clock.nowMs() >= dueMs);
    if (!feed.isBehind && !needsDayKeys) {
      await waitForChangeOrDeadline(keys, { clock, dueMs, signal: done });
      continue;
    }
    if (needsDayKeys) [sentDay, dueMs] = [dayOf(clock.wallMs()), clock.nowMs() + dayKeysEveryMs];
    yield* feed.next({ isWhole: needsDayKeys });
    const pauseMs = Math.floor(keys.state.keys.size * pauseMsPerKey);
    if (pauseMs > 0) await pause(clock, pauseMs, done);
  }
  if (refusal.aborted) yield* shutOut(options);
}

/** For a watcher of too old a release. A mere refusal would leave it serving by the keys that it has. */
export async function* shutOut({
  keys,
  clusterId,
}: Pick<KeyFeedOptions, "keys" | "clusterId">): AsyncGenerator<WatchAccessKeysResponse> {
  // A watcher ignores a message with the revision that it has.
  yield { clusterId, revision: keys.revision + 1, keys: [], dayKeys: [] };
  throw tooOldError("this server", "permission_denied");
}

async function waitForChangeOrDeadline(
  keys: AccessKeys,
  { clock, dueMs, signal }: { readonly clock: Clock; readonly dueMs: number; readonly signal: CancelSignal },
): Promise<void> {
  if (dueMs === Infinity) return keys.state.changed.next(signal);
  using wake = new CancelScope(signal);
  await Promise.race([keys.state.changed.next(wake), watchForStep(clock)(dueMs - clock.nowMs(), wake)]);
}

/** The daily signing keys that DataNodes get instead of secrets. If stolen, they expire within days. */
function dayKeysOf(keys: readonly StoredKey[], clock: Clock): DayKeys[] {
  const firstDay = dayOf(clock.wallMs()) - daysBefore;
  const days = Array.from({ length: daysBefore + 1 + daysAhead }, (_, index) => firstDay + index);
  return keys.flatMap(({ secrets }) =>
    [...secrets].map(([accessKey, secretKey]) => ({
      accessKey,
      firstDay,
      keys: Buffer.concat(days.map((day) => dayKeyOf(secretKey, day))),
    })),
  );
}
