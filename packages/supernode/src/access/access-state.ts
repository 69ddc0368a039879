/**
 * The access keys and the documents beside them, in memory. A value is replaced and never changed, so a watcher finds
 * what is new by comparing references.
 */
import {
  accessBytesMax,
  type AccessDocument,
  addingMark,
  anonymousName,
  type Clock,
  type Disk,
  type ItemHistory,
  lastChangeOf,
  type Log,
  Notifier,
  parseAccessRule,
  QuorumError,
  type TableWrite,
  withChanges,
} from "@quorumfs/core";
import { type AccessKey, AccessKeySecrets } from "@quorumfs/proto";
import { takesNothingAway } from "./change-effect.js";
import { withDefaultPairOnLoopback } from "./default-pair.js";
import { type AccessChange, documentKeyOf, type Tombstone, KeyStore } from "./key-store.js";

/** A key with the secret of each of its pairs. */
export interface StoredKey extends AccessKeySecrets {
  key: AccessKey;
}

/** The name of a row, before that of a bucket whose block overrides a rule of the key `anonymous`. */
const blockedPrefix = "blocked/";
/** The same for a bucket that did not exist yet when `anonymous` got a rule for it. */
const awaitedPrefix = "awaited/";

export interface AccessStateOptions {
  readonly disk: Disk;
  /** Stores a change. Default: straight to `disk`. */
  readonly commit?: (writes: readonly TableWrite[]) => Promise<void>;
  /** Names a change, if another site must hear of it. */
  readonly newChangeId?: (isRevocation: boolean) => string | undefined;
  /** Whether a bucket keeps the key `anonymous` out; see `public-blocks.ts`. Default: none does. */
  readonly isBlocked?: (bucket: string) => boolean;
  /** Default: all exist. */
  readonly hasBucket?: (bucket: string) => boolean;
  readonly clock: Clock;
  readonly log: Log;
}

export class AccessState {
  /** Announces each change once it is durable. */
  readonly changed = new Notifier();
  readonly #options: AccessStateOptions;
  readonly #store: KeyStore;
  readonly #keys: Map<string, StoredKey>;
  readonly #documents: Map<string, AccessDocument>;
  readonly #histories: Map<string, ItemHistory>;
  readonly #conditions = new Set<{ readonly title: string; readonly id: string }>();
  #bucketPolicies: readonly AccessDocument[] = [];
  readonly #bytes = { keys: 0, documents: 0 };
  #revision: number;
  #narrowedAtRevision = 0;
  #blockedBuckets: readonly string[];

  constructor(options: AccessStateOptions) {
    this.#options = options;
    this.#store = new KeyStore(options);
    const { keys, documents, revision } = this.#store.read();
    this.#keys = new Map(keys.flatMap(({ key, secrets }) => (key ? [[key.name, { key, secrets }]] : [])));
    this.#documents = new Map(documents.map((document) => [documentKeyOf(document), document]));
    this.#histories = this.#store.readHistories();
    this.#blockedBuckets = this.#store.rowNames(blockedPrefix).map((row) => row.slice(blockedPrefix.length));
    for (const key of this.#keys.values()) this.#bytes.keys += bytesOfKey(key);
    for (const document of documents) this.#bytes.documents += bytesOfDocument(document);
    // Keys without a revision mean that the revision's row was damaged.
    this.#revision = revision === 0 && keys.length > 0 ? options.clock.wallMs() : revision;
  }

  /** Increases with every change; 0 if no key has ever been created. */
  get revision(): number {
    return this.#revision;
  }

  /** The revision of this leader's last change that may have taken a right away; 0 if there was none. */
  get narrowedAtRevision(): number {
    return this.#narrowedAtRevision;
  }

  /** The buckets for which the rules of the key `anonymous` do not count, sorted. Replaced when it changes. */
  get blockedBuckets(): readonly string[] {
    return this.#blockedBuckets;
  }

  get keys(): ReadonlyMap<string, StoredKey> {
    return this.#keys;
  }

  /** By `KIND/NAME`. */
  get documents(): ReadonlyMap<string, AccessDocument> {
    return this.#documents;
  }

  /** These are stored with the settings of their buckets, and are here only to travel with the keys. */
  get bucketPolicies(): readonly AccessDocument[] {
    return this.#bucketPolicies;
  }

  set bucketPolicies(documents: readonly AccessDocument[]) {
    this.#bucketPolicies = documents;
    this.changed.announce();
  }

  /** By title, such as `key alice`. */
  get histories(): ReadonlyMap<string, ItemHistory> {
    return this.#histories;
  }

  /** The names of these users' service accounts. */
  accountsOf(isParent: (name: string) => boolean): string[] {
    return [...this.#keys].flatMap(([name, { key }]) =>
      key.identity?.parent && isParent(key.identity.parent) ? name : [],
    );
  }

  rowNames(prefix: string): string[] {
    return this.#store.rowNames(prefix);
  }

  row(name: string): Uint8Array {
    return this.#store.row(name);
  }

  wasDeleted(key: Tombstone): boolean {
    return this.#store.hasTombstone(key);
  }

  freeBytes(kind: "keys" | "documents"): number {
    return accessBytesMax - this.#bytes[kind];
  }

  /** See `SiteUsers.ifUnchanged`. The replicator writes through ordinary calls, so it cannot hold the lock itself. */
  async ifUnchanged(title: string, id: string, write: () => Promise<unknown>): Promise<void> {
    const condition = { title, id };
    this.#conditions.add(condition);
    await write().finally(() => this.#conditions.delete(condition));
  }

  /** Makes a new revision if what is stored about buckets is out of date. Call only while holding the `changes` lock. */
  async commitBlocks(): Promise<void> {
    if (this.#blockedAfter({}) !== this.#blockedBuckets || this.#awaitedRows({}).size > 0) await this.commit({});
  }

  /** The buckets that `anonymous` has rules for, and that have been deleted since. */
  deletedPublicBuckets(): string[] {
    const awaited = this.rowNames(awaitedPrefix);
    return this.#missingPublicBuckets({}).filter((bucket) => !awaited.includes(awaitedPrefix + bucket));
  }

  /** Call only while holding the `changes` lock. @throws QuorumError `resource_exhausted`; `precondition_failed` */
  async commit(given: AccessChange<StoredKey>): Promise<void> {
    const { disk, commit = (writes) => disk.commit(writes), clock } = this.#options;
    const keys = new Map(Array.from(given.keys ?? [], ([name, key]) => [name, key && withDefaultPairOnLoopback(key)]));
    const change = { ...given, keys };
    const { document } = change;
    if (!change.isRevocation) this.#checkConditions(change);
    const bytes = { ...this.#bytes };
    for (const [name, key] of keys) bytes.keys += bytesOfKey(key) - bytesOfKey(this.#keys.get(name));
    if (document)
      bytes.documents += bytesOfDocument(document) - bytesOfDocument(this.#documents.get(documentKeyOf(document)));
    for (const [kind, what] of [
      ["keys", "access keys"],
      ["documents", "policies and groups"],
    ] as const) {
      if (bytes[kind] <= Math.max(accessBytesMax, this.#bytes[kind]) || document?.kind === "revocation") continue;
      const message = `the cluster has no room for more ${what}; delete some that are no longer needed`;
      throw new QuorumError({ code: "resource_exhausted", message });
    }
    // The revision is based on the time, so that a rebuilt or restored store never reuses a revision for different
    // keys.
    const revision = Math.max(this.#revision + 1, clock.wallMs());
    const histories = this.#historiesAfter(change);
    const blocked = this.#blockedAfter(change);
    const rows = new Map([...(change.rows ?? []), ...this.#awaitedRows(change)]);
    if (blocked !== this.#blockedBuckets) {
      for (const bucket of this.#blockedBuckets) rows.set(blockedPrefix + bucket, undefined);
      for (const bucket of blocked) rows.set(blockedPrefix + bucket, Uint8Array.of(1));
    }
    const narrows = change.isRevocation || !takesNothingAway(change, this);
    await commit(this.#store.writesFor({ ...change, histories, rows }, revision));
    this.#blockedBuckets = blocked;
    if (narrows) this.#narrowedAtRevision = revision;
    for (const [title, history] of histories) this.#histories.set(title, history);
    this.#revision = revision;
    Object.assign(this.#bytes, bytes);
    for (const [name, key] of keys) {
      if (key) this.#keys.set(name, key);
      else this.#keys.delete(name);
    }
    if (document?.text) this.#documents.set(documentKeyOf(document), document);
    else if (document) this.#documents.delete(documentKeyOf(document));
    this.changed.announce();
  }

  /** @returns the same array if nothing changes */
  #blockedAfter(change: AccessChange<StoredKey>): readonly string[] {
    const blocked = this.#publicBucketsAfter(change).filter((bucket) => this.#options.isBlocked?.(bucket));
    return blocked.join() === this.#blockedBuckets.join() ? this.#blockedBuckets : blocked;
  }

  /** Marks the missing buckets that the change opens, and unmarks those that have come, or lose their rules. */
  #awaitedRows(change: AccessChange<StoredKey>): Map<string, Uint8Array | undefined> {
    if (!this.#keys.has(anonymousName) && !change.keys?.has(anonymousName)) return new Map();
    const [before, missing] = [this.#publicBucketsAfter({}), this.#missingPublicBuckets(change)];
    const ended = this.rowNames(awaitedPrefix).filter((row) => !missing.includes(row.slice(awaitedPrefix.length)));
    const added = missing.filter((bucket) => !before.includes(bucket));
    return new Map([
      ...ended.map((row) => [row, undefined] as const),
      ...added.map((bucket) => [awaitedPrefix + bucket, Uint8Array.of(1)] as const),
    ]);
  }

  #missingPublicBuckets(change: AccessChange<StoredKey>): string[] {
    return this.#publicBucketsAfter(change).filter((bucket) => this.#options.hasBucket?.(bucket) === false);
  }

  /** The buckets in the rules of `anonymous`, sorted. */
  #publicBucketsAfter({ keys }: AccessChange<StoredKey>): string[] {
    const { rules = [] } = (keys?.has(anonymousName) ? keys : this.#keys).get(anonymousName)?.key ?? {};
    return [...new Set(rules.map((rule) => parseAccessRule(rule).bucket))].sort();
  }

  #checkConditions(change: AccessChange): void {
    for (const { title, id } of this.#conditions) {
      if (!titlesOf(change).includes(title) || lastChangeOf(this.#histories.get(title)?.ids) === id) continue;
      const message = `${title} was changed at the copy while the source's version arrived`;
      throw new QuorumError({ code: "precondition_failed", message });
    }
  }

  #historiesAfter(change: AccessChange): Map<string, ItemHistory> {
    const { keys, histories, isRevocation = false } = change;
    const after = new Map(histories);
    const random = this.#options.newChangeId?.(isRevocation);
    const titles = titlesOf(change);
    for (const title of titles.filter((one) => !after.has(one))) {
      const before = this.#histories.get(title);
      const staysRevoked = before?.isRevokedHere && this.#keys.has(title.replace("key ", ""));
      if (before ?? random)
        after.set(title, { ids: withChanges(before?.ids, []), isRevokedHere: isRevocation || staysRevoked });
    }
    if (random === undefined) return after;
    const id = !isRevocation && takesNothingAway(change, this) ? addingMark + random : random;
    // An operator's service account travels with rights from its parent.
    if (keys) titles.push(...this.accountsOf((parent) => keys.has(parent)).map((name) => `key ${name}`));
    for (const title of titles) {
      const before = after.get(title) ?? this.#histories.get(title);
      after.set(title, { ...before, ids: withChanges(before?.ids, [id]) });
    }
    return after;
  }
}

function titlesOf({ keys, document }: AccessChange): string[] {
  const titles = [...(keys?.keys() ?? [])].map((name) => `key ${name}`);
  if (document && document.kind !== "revocation") titles.push(`${document.kind} ${document.name}`);
  return titles;
}

/** A key as callers may see it, without the client secret of a role. */
export function withoutClientSecret(key: AccessKey): AccessKey {
  const { identity } = key;
  return identity?.trust ? { ...key, identity: { ...identity, trust: { ...identity.trust, clientSecret: "" } } } : key;
}

export function bytesOfKey(key: StoredKey | undefined): number {
  return key ? AccessKeySecrets.encode(key).finish().length : 0;
}

function bytesOfDocument(document: AccessDocument | undefined): number {
  return document?.text ? Buffer.byteLength(documentKeyOf(document) + document.text) : 0;
}
