import {
  type AccessCredential,
  AccessKeys,
  type AccessKeySet,
  type AccessRule,
  BackOff,
  type Clock,
  type Directory,
  type KeyRights,
  type Log,
  pause,
  QuorumError,
  type Random,
  Semaphore,
} from "@quorumfs/core";
import type { PrivateFile } from "@quorumfs/platform";
import { accessKeysText, parseAccessKeysText } from "./access-keys-text.js";
import { packRights, withRights } from "./key-rights.js";

export interface CachedAccessKeysOptions {
  /** Yields the cluster's keys at once and after each change. Called again whenever the stream ends or fails. */
  readonly watch: (signal: AbortSignal) => AsyncIterable<AccessKeySet>;
  readonly file: PrivateFile;
  /** Called after the keys have changed. */
  readonly onChange?: () => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

// Short enough to notice a restarted SuperNode within seconds, and long enough not to flood logs during an outage.
const retryBounds = { firstMs: 100, longestMs: 5_000 };

/**
 * A cache of the cluster's access keys, for a service that verifies signatures. It watches the SuperNode and saves the
 * newest keys to a file, so the service works, and even starts, while no SuperNode answers.
 */
export class CachedAccessKeys {
  /**
   * Resolves as soon as there are keys to check against: at once if the file has some, otherwise with the first answer
   * of a SuperNode. It also resolves on {@link close}. Never rejects.
   */
  readonly ready: Promise<void>;
  readonly #options: CachedAccessKeysOptions;
  readonly #keys = new AccessKeys();
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  /** Aborting this skips the pause that follows the current attempt. */
  #skipPause = new AbortController();
  readonly #readiness = Promise.withResolvers<void>();
  readonly #writes = new Semaphore({ unitsMax: 1 });
  #currentSet: AccessKeySet | undefined;
  /** The rights of the current set, once they have been packed or received. */
  #packed: { readonly rights: KeyRights | undefined } | undefined;
  /** The last logged reason why the keys may be stale; undefined while they are up to date. */
  #loggedProblem: string | undefined;
  /** The time since which changes may have been missed; undefined while the watch is live. */
  #unconfirmedSinceMs: number | undefined;

  constructor(options: CachedAccessKeysOptions) {
    this.#options = options;
    this.#unconfirmedSinceMs = options.clock.nowMs();
    this.ready = this.#readiness.promise;
    this.#running = this.#run();
  }

  /** False until the first set of keys is available. */
  get isKnown(): boolean {
    return this.#currentSet !== undefined;
  }

  /** The keys that are enforced; undefined until there are any. */
  get set(): AccessKeySet | undefined {
    return this.#currentSet;
  }

  /** Undefined until the first set of keys is available. */
  get revision(): number | undefined {
    return this.#currentSet?.revision;
  }

  /** The revision whose rights are enforced, which after {@link adopt} is above {@link revision}; 0 without keys. */
  get rightsRevision(): number {
    return this.#currentSet?.rightsRevision ?? this.#currentSet?.revision ?? 0;
  }

  /** For a server that reaches no SuperNode; undefined if this one has none that it can pass on. */
  get rights(): KeyRights | undefined {
    const set = this.#currentSet;
    // A set with adopted rights lacks the newer pairs, which another server would take for deleted.
    if (set && set.rightsRevision === undefined) this.#packed ??= { rights: packRights(set) };
    return this.#packed?.rights;
  }

  /**
   * Enforces and saves the rights of a later revision, until the SuperNode sends keys again. Ignores all others.
   *
   * @throws QuorumError `invalid_argument` if they are damaged, or those of another cluster
   */
  async adopt(rights: KeyRights): Promise<void> {
    if (!this.#currentSet || rights.revision <= this.rightsRevision || this.#closing.signal.aborted) return;
    const set = withRights(this.#currentSet, rights);
    this.#install(set);
    this.#packed = { rights };
    this.#options.log.info("access.rights-adopted", { revision: rights.revision });
    await this.#save(set);
  }

  get directory(): Directory {
    return this.#keys;
  }

  /** The credential to check a signature with; undefined if the access key is unknown, disabled or expired. */
  find(accessKey: string): AccessCredential | undefined {
    return this.#keys.find(accessKey, this.#options.clock.wallMs());
  }

  /** The credential for a client certificate of this key that was issued at this time; undefined if it is invalid. */
  named(name: string, issuedAtMs: number): AccessCredential | undefined {
    return this.#keys.named(name, issuedAtMs, this.#options.clock.wallMs());
  }

  /** Revokes a key's secrets and certificates up to `atMs` for good. @returns whether the revocation is new */
  revoke(name: string, atMs: number): boolean {
    return this.#keys.revoke(name, atMs);
  }

  /** The credentials that have not been revoked. */
  get unrevoked(): readonly AccessCredential[] {
    return this.#keys.unrevoked;
  }

  /** What requests without a signature may do. */
  get anonymousRules(): readonly AccessRule[] {
    return this.#keys.anonymousRules;
  }

  /**
   * How long changes may have been missed, because no SuperNode answers or its keys were rejected; 0 while the watch is
   * live. If the keys were loaded from the file, it counts from startup.
   */
  get unconfirmedMs(): number {
    return this.#unconfirmedSinceMs === undefined ? 0 : this.#options.clock.nowMs() - this.#unconfirmedSinceMs;
  }

  /** Reconnects without waiting out the back-off, for a caller that has just reached a SuperNode. */
  reconnectNow(): void {
    this.#skipPause.abort();
  }

  /** Stops following the SuperNode. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.reconnectNow();
    await this.#running;
    await this.#writes.settled();
    this.#readiness.resolve();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #run(): Promise<void> {
    const { clock, random, watch } = this.#options;
    const { signal } = this.#closing;
    await this.#load();
    const backOff = new BackOff(retryBounds, random);
    while (!signal.aborted) {
      this.#skipPause = new AbortController();
      try {
        for await (const set of watch(signal)) {
          backOff.reset();
          await this.#onKeysReceived(set);
          if (signal.aborted) return;
        }
      } catch (thrown) {
        if (signal.aborted) return;
        this.#warn("access.not-followed", { reason: QuorumError.from(thrown).message });
      }
      await pause(clock, backOff.nextMs(), this.#skipPause.signal);
    }
  }

  async #load(): Promise<void> {
    const { file, log } = this.#options;
    try {
      const text = await file.read();
      if (text === undefined) return;
      const set = parseAccessKeysText(text);
      // A SuperNode that refuses a service for its release sends it no keys, under a newer revision than its own.
      const isEmpty = set?.credentials.length === 0 && set.anonymousRules.length === 0;
      if (set) this.#install(isEmpty ? { ...set, revision: 0 } : set);
      else log.warn("access.cache-damaged", { file: file.path, reason: "the file is ignored and will be rewritten" });
    } catch (thrown) {
      log.warn("access.cache-unreadable", { file: file.path, reason: QuorumError.from(thrown).message });
    }
  }

  async #onKeysReceived(set: AccessKeySet): Promise<void> {
    const currentSet = this.#currentSet;
    const { file, log } = this.#options;
    if (currentSet && currentSet.clusterId !== set.clusterId) {
      const reason =
        `the SuperNode belongs to cluster ${set.clusterId}, but the cached access keys belong to ${currentSet.clusterId}; ` +
        `to serve the new cluster, delete ${file.path} and restart this service`;
      this.#warn("access.foreign-cluster", { reason });
      return;
    }
    // Day keys run out, so their holder takes even an older set. Secrets are kept: they may be the only copy.
    const hasDayKeys = set.credentials.some(({ dayKeys }) => dayKeys);
    if (currentSet && set.revision < currentSet.revision && !hasDayKeys) {
      const reason =
        "the SuperNode has older access keys or none, as after its store was rebuilt; the cached keys stay valid until one of its keys changes";
      this.#warn("access.keys-kept", { reason });
      return;
    }
    if (this.#loggedProblem !== undefined) log.info("access.followed", { revision: set.revision });
    this.#loggedProblem = undefined;
    this.#unconfirmedSinceMs = undefined;
    // Signing keys for single days are refreshed before they expire, without a new revision.
    if (currentSet?.revision === set.revision && !hasDayKeys) return;
    this.#install(set);
    await this.#save(set);
  }

  async #save(set: AccessKeySet): Promise<void> {
    const { file, log } = this.#options;
    try {
      await this.#writes.run(() => file.write(accessKeysText(set)));
    } catch (thrown) {
      log.error("access.cache-not-written", { file: file.path, reason: QuorumError.from(thrown).message });
    }
  }

  #install(set: AccessKeySet): void {
    this.#keys.install(set);
    this.#currentSet = set;
    this.#packed = undefined;
    this.#readiness.resolve();
    this.#options.onChange?.();
  }

  /** Logs each kind of problem once, however many retries follow. */
  #warn(event: string, fields: { readonly reason: string }): void {
    this.#unconfirmedSinceMs ??= this.#options.clock.nowMs();
    if (this.#loggedProblem === event) return;
    this.#loggedProblem = event;
    this.#options.log.warn(event, fields);
  }
}
