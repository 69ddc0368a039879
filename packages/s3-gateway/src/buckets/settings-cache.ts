/**
 * Caches the settings of all buckets. The cluster view carries only each bucket's settings revision; when that changes,
 * the settings are fetched from the SuperNode. They are also saved to a file, so that a gateway can restart while the
 * SuperNode is down.
 *
 * A gateway that is cut off from the SuperNode gets its view late, but can still reach files, since DataNodes look
 * up buckets by name. A revoked policy, or the policy of a deleted bucket, could then expose files that are now private.
 * So cached settings grant access only if the DataNodes have confirmed the bucket and its revision within the last
 * second.
 */
import { crc32 } from "node:zlib";
import type { BucketInfo, BucketSettingsInfo, QuorumFs } from "@quorumfs/client";
import {
  alignedMs,
  type BucketSettingsChange,
  type Clock,
  bucketAccessOf,
  LifecyclePolicy,
  type Log,
  noop,
  pause,
  QuorumError,
} from "@quorumfs/core";
import type { PrivateFile } from "@quorumfs/platform";

export interface CachedSettings extends BucketSettingsInfo, ReturnType<typeof bucketAccessOf> {
  readonly lifecycle: LifecyclePolicy;
}

export interface ChangeOptions extends Pick<BucketSettingsInfo, "encryptionForm"> {
  readonly ifRevision?: number;
}

export interface SettingsCacheOptions {
  readonly fs: Pick<QuorumFs, "buckets">;
  /** Whether ACLs are honored in buckets that have no public access block. */
  readonly honorsAcls: boolean;
  readonly file: PrivateFile | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

const confirmedForMs = 1000;
const refreshEveryMs = 1000;
/** Requests block on these calls, so time out early enough for the S3 client to get a 503 before it gives up. */
const timeoutMs = 5000;

export class SettingsCache {
  readonly #options: SettingsCacheOptions;
  readonly #emptySettings: CachedSettings;
  /** These three maps are keyed by {@link cacheKeyOf}. */
  readonly #cached = new Map<string, CachedSettings>();
  readonly #fetching = new Map<string, Promise<void>>();
  readonly #confirmations = new Map<string, { readonly atMs: number; readonly bucket: Promise<BucketInfo> }>();
  readonly #closing = new AbortController();
  #refreshing: Promise<void> | undefined;
  #isSaved = true;

  constructor(options: SettingsCacheOptions) {
    this.#options = options;
    this.#emptySettings = this.#compile("", { id: 0, revision: 0, settings: {} });
  }

  get honorsAclsByDefault(): boolean {
    return this.#options.honorsAcls;
  }

  /** Loads the saved settings. An unreadable file is logged and ignored. */
  async load(): Promise<void> {
    const { file, log } = this.#options;
    try {
      const [checksum, content = "[]"] = (await file?.read())?.split("\n") ?? [];
      if (checksum !== undefined && checksum !== String(crc32(content))) throw new Error("the file is damaged");
      for (const [name, cacheKey, info] of JSON.parse(content) as [string, string, BucketSettingsInfo][]) {
        this.#cached.set(cacheKey, this.#compile(name, info));
      }
    } catch (thrown) {
      log.warn("s3.settings-not-read", { file: file?.path, reason: QuorumError.from(thrown).message });
    }
  }

  /** Fetches the settings of all buckets that still exist. @throws QuorumError `unavailable` */
  async fetchAll(): Promise<void> {
    const { buckets } = this.#options.fs;
    for (const bucket of buckets.known()) {
      await this.of(bucket).catch(async (thrown: unknown) => {
        const existing = await buckets.list({ internal: true, timeoutMs });
        if (existing.some(({ id }) => id === bucket.id)) throw thrown;
      });
    }
  }

  start(): void {
    this.#refreshing = this.#refreshLoop();
  }

  /**
   * Returns settings with at least the revision in `bucket`.
   * @throws QuorumError `unavailable` if they cannot be fetched
   */
  async of(bucket: BucketInfo): Promise<CachedSettings> {
    // Allow two fetches: the first may join one that started before the settings changed.
    for (let fetches = 0; ; fetches += 1) {
      const cached = this.#cached.get(cacheKeyOf(bucket)) ?? this.#emptySettings;
      if (cached.revision >= (bucket.settingsRevision ?? 0)) return cached;
      if (fetches === 2) throw unknownSettings(bucket);
      await this.#fetch(bucket);
    }
  }

  /** Returns the cached settings without fetching. They may be a second out of date. */
  peek(bucket: BucketInfo | undefined): CachedSettings {
    return (bucket && this.#cached.size > 0 && this.#cached.get(cacheKeyOf(bucket))) || this.#emptySettings;
  }

  /** Returns settings that the DataNodes have just confirmed, for granting access. @throws QuorumError `unavailable` */
  async confirmed(bucket: BucketInfo): Promise<CachedSettings> {
    const { fs, clock } = this.#options;
    let confirmation = this.#confirmations.get(cacheKeyOf(bucket));
    if (!confirmation || clock.nowMs() - confirmation.atMs >= confirmedForMs) {
      confirmation = { atMs: clock.nowMs(), bucket: fs.buckets.infoFromDataNodes(bucket.name, { timeoutMs }) };
      this.#confirmations.set(cacheKeyOf(bucket), confirmation);
      confirmation.bucket.catch(() => this.#confirmations.delete(cacheKeyOf(bucket)));
    }
    const confirmed = await confirmation.bucket;
    // Use the DataNodes' answer, unless this gateway already knows a newer revision of the same bucket.
    return this.of(confirmed.id === bucket.id && revisionOf(confirmed) < revisionOf(bucket) ? bucket : confirmed);
  }

  /**
   * Changes the settings and updates the cache at once.
   * @throws QuorumError the same errors as `Buckets.setSettings`
   */
  async change(
    bucket: BucketInfo,
    change: BucketSettingsChange,
    options: ChangeOptions & { readonly actsFor: string },
  ): Promise<void> {
    this.#store(bucket, await this.#options.fs.buckets.setSettings(bucket.name, change, options));
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#refreshing;
  }

  #fetch(bucket: BucketInfo): Promise<void> {
    const cacheKey = cacheKeyOf(bucket);
    const fetching =
      this.#fetching.get(cacheKey) ??
      this.#options.fs.buckets
        .settings(bucket.name, { timeoutMs, signal: this.#closing.signal })
        .then((info) => this.#store(bucket, info))
        .catch((cause: unknown) => {
          throw unknownSettings(bucket, cause);
        })
        .finally(() => this.#fetching.delete(cacheKey));
    this.#fetching.set(cacheKey, fetching);
    return fetching;
  }

  #store(bucket: BucketInfo, info: BucketSettingsInfo): void {
    const { revision } = this.#cached.get(cacheKeyOf(bucket)) ?? this.#emptySettings;
    if (info.id !== bucket.id || info.revision <= revision) return;
    this.#cached.set(cacheKeyOf(bucket), this.#compile(bucket.name, info));
    this.#isSaved = false;
  }

  #compile(bucket: string, info: BucketSettingsInfo): CachedSettings {
    const lifecycle = new LifecyclePolicy(info.settings.lifecycle ?? []);
    return {
      ...info,
      lifecycle,
      ...bucketAccessOf(info.settings, {
        bucket,
        honorsAcls: this.#options.honorsAcls,
        isPolicyForS3Only: !info.isPolicyEnforced,
      }),
    };
  }

  /** Fetches settings before a request needs them, because the SuperNode may be down by then. */
  async #refreshLoop(): Promise<void> {
    const { fs, clock } = this.#options;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      this.#confirmations.clear();
      for (const bucket of fs.buckets.known()) {
        if (bucket.settingsRevision !== undefined && !signal.aborted) await this.of(bucket).catch(noop);
      }
      await this.#save();
      await pause(clock, alignedMs(clock, refreshEveryMs), signal);
    }
    await this.#save();
  }

  /** Writes the cache to its file, after evicting deleted buckets. */
  async #save(): Promise<void> {
    const { fs, file, log } = this.#options;
    if (this.#isSaved) return;
    this.#isSaved = true;
    const names = new Map(fs.buckets.known().map((bucket) => [cacheKeyOf(bucket), bucket.name]));
    for (const cacheKey of this.#cached.keys()) if (!names.has(cacheKey)) this.#cached.delete(cacheKey);
    const content = JSON.stringify(
      [...this.#cached].map(([cacheKey, { id, revision, settings, isPolicyEnforced, encryptionForm }]) => [
        names.get(cacheKey),
        cacheKey,
        { id, revision, settings, isPolicyEnforced, encryptionForm },
      ]),
    );
    await file?.write(`${crc32(content)}\n${content}\n`).catch((thrown: unknown) => {
      log.error("s3.settings-not-written", { file: file.path, reason: QuorumError.from(thrown).message });
    });
  }
}

/** Ids are never reused within a cluster, but the file may come from another one. */
function cacheKeyOf({ id, createdAt }: BucketInfo): string {
  return `${id}@${createdAt.getTime()}`;
}

function revisionOf({ settingsRevision = 0 }: BucketInfo): number {
  return settingsRevision;
}

function unknownSettings({ name }: BucketInfo, cause?: unknown): QuorumError {
  const message = `the settings of bucket ${name} have changed, and the gateway cannot get them from the SuperNode`;
  return new QuorumError({ code: "unavailable", message, cause });
}
