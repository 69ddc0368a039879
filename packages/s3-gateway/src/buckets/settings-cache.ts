/**
 * The gateway's copy of the buckets' settings. The cluster view has their revisions, and the documents are fetched from
 * the SuperNode whenever a revision is new. They are kept in a file too, so that a gateway can restart without it.
 *
 * The view of a gateway that is cut off from the SuperNode may be old, while DataNodes find buckets by name. A policy
 * that was withdrawn, or that of a deleted bucket, would then open files that are private by now. So before settings
 * allow anything, DataNodes must have confirmed the bucket and its revision within the last second.
 */
import { crc32 } from "node:zlib";
import type { BucketInfo, BucketSettingsInfo, QuorumFs } from "@quorumfs/client";
import {
  type BucketSettingsChange,
  type Clock,
  grantsOf,
  LifecyclePolicy,
  type Log,
  noop,
  pause,
  QuorumError,
} from "@quorumfs/core";
import type { PrivateFile } from "@quorumfs/platform";

export interface CachedSettings extends BucketSettingsInfo, ReturnType<typeof grantsOf> {
  readonly lifecycle: LifecyclePolicy;
}

export interface SettingsCacheOptions {
  readonly fs: Pick<QuorumFs, "buckets">;
  /** Whether ACLs count in buckets that have no public access block. */
  readonly honorsAcls: boolean;
  readonly file: PrivateFile | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

const confirmedForMs = 1000;
const followEveryMs = 1000;
/** A request waits for these calls, and its client should get a 503 before it gives up. */
const timeoutMs = 5000;

export class SettingsCache {
  readonly #options: SettingsCacheOptions;
  readonly #none: CachedSettings;
  /** All three by {@link identityOf}. */
  readonly #cached = new Map<string, CachedSettings>();
  readonly #fetching = new Map<string, Promise<void>>();
  readonly #confirmed = new Map<string, { readonly atMs: number; readonly bucket: Promise<BucketInfo> }>();
  readonly #closing = new AbortController();
  #following: Promise<void> | undefined;
  #isSaved = true;

  constructor(options: SettingsCacheOptions) {
    this.#options = options;
    this.#none = this.#compile("", { id: 0, revision: 0, settings: {} });
  }

  get honorsAclsByDefault(): boolean {
    return this.#options.honorsAcls;
  }

  /** A file that cannot be read is ignored. */
  async load(): Promise<void> {
    const { file, log } = this.#options;
    try {
      const [checksum, content = "[]"] = (await file?.read())?.split("\n") ?? [];
      if (checksum !== undefined && checksum !== String(crc32(content))) throw new Error("the file is damaged");
      for (const [name, identity, info] of JSON.parse(content) as [string, string, BucketSettingsInfo][]) {
        this.#cached.set(identity, this.#compile(name, info));
      }
    } catch (thrown) {
      log.warn("s3.settings-not-read", { file: file?.path, reason: QuorumError.from(thrown).message });
    }
  }

  start(): void {
    this.#following = this.#follow();
  }

  /** Settings that are at least as new as `bucket`. @throws QuorumError `unavailable` if they cannot be fetched */
  async of(bucket: BucketInfo): Promise<CachedSettings> {
    // A fetch that is in progress may have begun before the change.
    for (let fetches = 0; ; fetches += 1) {
      const cached = this.#cached.get(identityOf(bucket)) ?? this.#none;
      if (cached.revision >= (bucket.settingsRevision ?? 0)) return cached;
      if (fetches === 2) throw unknownSettings(bucket);
      await this.#fetch(bucket);
    }
  }

  /** What the cache has now, which may be a second old. */
  peek(bucket: BucketInfo | undefined): CachedSettings {
    return (bucket && this.#cached.size > 0 && this.#cached.get(identityOf(bucket))) || this.#none;
  }

  /** The settings on which to grant access. @throws QuorumError `unavailable` */
  async confirmed(bucket: BucketInfo): Promise<CachedSettings> {
    const { fs, clock } = this.#options;
    let last = this.#confirmed.get(identityOf(bucket));
    if (!last || clock.nowMs() - last.atMs >= confirmedForMs) {
      last = { atMs: clock.nowMs(), bucket: fs.buckets.infoFromDataNodes(bucket.name, { timeoutMs }) };
      this.#confirmed.set(identityOf(bucket), last);
      last.bucket.catch(() => this.#confirmed.delete(identityOf(bucket)));
    }
    const theirs = await last.bucket;
    return this.of(theirs.id === bucket.id && revisionOf(theirs) < revisionOf(bucket) ? bucket : theirs);
  }

  /** This gateway follows the change at once. @throws QuorumError as `Buckets.setSettings` */
  async change(bucket: BucketInfo, change: BucketSettingsChange, actsFor: string): Promise<void> {
    this.#keep(bucket, await this.#options.fs.buckets.setSettings(bucket.name, change, { actsFor }));
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#following;
  }

  #fetch(bucket: BucketInfo): Promise<void> {
    const identity = identityOf(bucket);
    const fetching =
      this.#fetching.get(identity) ??
      this.#options.fs.buckets
        .settings(bucket.name, { timeoutMs, signal: this.#closing.signal })
        .then((info) => this.#keep(bucket, info))
        .catch((cause: unknown) => {
          throw unknownSettings(bucket, cause);
        })
        .finally(() => this.#fetching.delete(identity));
    this.#fetching.set(identity, fetching);
    return fetching;
  }

  #keep(bucket: BucketInfo, info: BucketSettingsInfo): void {
    const { revision } = this.#cached.get(identityOf(bucket)) ?? this.#none;
    if (info.id !== bucket.id || info.revision <= revision) return;
    this.#cached.set(identityOf(bucket), this.#compile(bucket.name, info));
    this.#isSaved = false;
  }

  #compile(bucket: string, info: BucketSettingsInfo): CachedSettings {
    const lifecycle = new LifecyclePolicy(info.settings.lifecycle ?? []);
    return { ...info, lifecycle, ...grantsOf(info.settings, { bucket, honorsAcls: this.#options.honorsAcls }) };
  }

  /** Fetches settings before a request needs them, because the SuperNode may be down by then. */
  async #follow(): Promise<void> {
    const { fs, clock } = this.#options;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      this.#confirmed.clear();
      for (const bucket of fs.buckets.known()) {
        if (bucket.settingsRevision !== undefined && !signal.aborted) await this.of(bucket).catch(noop);
      }
      await this.#save();
      await pause(clock, followEveryMs, signal);
    }
    await this.#save();
  }

  /** Also forgets deleted buckets. */
  async #save(): Promise<void> {
    const { fs, file, log } = this.#options;
    if (this.#isSaved) return;
    this.#isSaved = true;
    const names = new Map(fs.buckets.known().map((bucket) => [identityOf(bucket), bucket.name]));
    for (const identity of this.#cached.keys()) if (!names.has(identity)) this.#cached.delete(identity);
    const content = JSON.stringify(
      [...this.#cached].map(([identity, { id, revision, settings }]) => [
        names.get(identity),
        identity,
        { id, revision, settings },
      ]),
    );
    await file?.write(`${crc32(content)}\n${content}\n`).catch((thrown: unknown) => {
      log.error("s3.settings-not-written", { file: file.path, reason: QuorumError.from(thrown).message });
    });
  }
}

/** Ids are never reused within a cluster, but the file may come from another one. */
function identityOf({ id, createdAt }: BucketInfo): string {
  return `${id}@${createdAt.getTime()}`;
}

function revisionOf({ settingsRevision = 0 }: BucketInfo): number {
  return settingsRevision;
}

function unknownSettings({ name }: BucketInfo, cause?: unknown): QuorumError {
  const message = `the settings of bucket ${name} have changed, and the gateway cannot get them from the SuperNode`;
  return new QuorumError({ code: "unavailable", message, cause });
}
