/** Looks up buckets without asking the SuperNode on each request. */
import { checkBucketName, type Clock, isInternalBucket, parseSnapshotBucket, QuorumError } from "@quorumfs/core";
import type { BucketInfo, QuorumFs } from "@quorumfs/client";
import { S3Error } from "../s3-error.js";

/** A change usually propagates within milliseconds, but may take a second under load. */
export const propagationMsMax = 5_000;

/** A bucket exists with at least this revision of its settings, or is gone. */
export interface BucketChange {
  readonly name: string;
  readonly settingsRevision: number | "gone";
}

export class BucketNames {
  /** Waits for the gateway's other threads, to any of which the client's next request may go. */
  readonly spread: (change: BucketChange) => Promise<void>;
  readonly #fs: Pick<QuorumFs, "buckets" | "gateways">;
  readonly #clock: Clock;
  /** The list that was last indexed. The client returns the same array until something changes. */
  #indexedList: readonly BucketInfo[] = [];
  #byName: ReadonlyMap<string, BucketInfo> = new Map();
  #areAudited = false;
  readonly #lookups = new Map<string, Promise<BucketInfo | undefined>>();

  constructor(
    fs: Pick<QuorumFs, "buckets" | "gateways">,
    clock: Clock,
    spread: BucketNames["spread"] = async () => undefined,
  ) {
    this.spread = spread;
    this.#fs = fs;
    this.#clock = clock;
  }

  /** The buckets that are not internal, sorted by name. */
  async list(): Promise<readonly BucketInfo[]> {
    return this.#fs.buckets.known().filter(({ name }) => !isInternalBucket(name));
  }

  /** @throws S3Error `NoSuchBucket` */
  async require(name: string): Promise<BucketInfo> {
    const bucket = this.find(name) ?? (await this.#findNew(name));
    if (bucket) return bucket;
    throw new S3Error("NoSuchBucket", "The specified bucket does not exist", { elements: { BucketName: name } });
  }

  /**
   * Fetches the bucket from the DataNodes, which may know of a change that has not reached this gateway. Concurrent
   * callers share one request. Falls back to the cached view if none answers.
   */
  latest(name: string): Promise<BucketInfo | undefined> {
    const lookup =
      this.#lookups.get(name) ??
      this.#fs.buckets
        .infoFromDataNodes(name, { timeoutMs: propagationMsMax })
        .catch(() => this.find(name))
        .finally(() => this.#lookups.delete(name));
    this.#lookups.set(name, lookup);
    return lookup;
  }

  /** Whether versioning was ever enabled. A cached "yes" is final; a cached "no" is checked with the DataNodes. */
  async isVersioned(name: string): Promise<boolean> {
    return (this.find(name)?.versioning ?? (await this.latest(name))?.versioning) !== undefined;
  }

  /** Whether any bucket is audited. If none is, the gateway saves the small cost of tracking each request's caller. */
  get areAudited(): boolean {
    this.#reindex();
    return this.#areAudited;
  }

  isAudited(name: string): boolean {
    return (this.find(name)?.audit ?? "off") !== "off";
  }

  #reindex(): void {
    const buckets = this.#fs.buckets.known();
    if (buckets === this.#indexedList) return;
    this.#indexedList = buckets;
    this.#byName = new Map(buckets.map((bucket) => [bucket.name, bucket]));
    this.#areAudited = buckets.some(({ audit }) => audit !== "off");
  }

  /** Looks only in the cached view. */
  find(name: string): BucketInfo | undefined {
    this.#reindex();
    return isInternalBucket(name) ? undefined : this.#byName.get(name);
  }

  /** The bucket of which this name would be a snapshot. Looks only in the cached view. */
  originalOf(name: string): BucketInfo | undefined {
    const parsed = parseSnapshotBucket(name);
    return parsed && !this.find(name) ? this.find(parsed.bucket) : undefined;
  }

  /** @param options.looksUp whether to ask the cluster for a snapshot that is newer than the cached view */
  async hasSnapshot(original: BucketInfo, name: string, { looksUp }: { readonly looksUp: boolean }): Promise<boolean> {
    const isIn = (bucket: BucketInfo | undefined) => bucket?.snapshots?.some(({ readAs }) => readAs === name) ?? false;
    if (isIn(original) || !looksUp) return isIn(original);
    const asking = this.#fs.buckets.info(original.name, { timeoutMs: propagationMsMax });
    return isIn(await asking.catch(() => this.latest(original.name)));
  }

  /** Finds a bucket that another gateway has just created. */
  async #findNew(name: string): Promise<BucketInfo | undefined> {
    if (isInternalBucket(name)) return undefined;
    try {
      await this.#fs.buckets.info(name);
    } catch (thrown) {
      const { code } = QuorumError.from(thrown);
      if (code === "not_found" || code === "invalid_argument") return undefined;
      throw thrown;
    }
    await this.untilSeen({ name, settingsRevision: 0 });
    return this.find(name);
  }

  /** Waits until every thread's view contains the bucket, with at least this settings revision. */
  async untilKnown(name: string, settingsRevision = 0): Promise<void> {
    const change = { name, settingsRevision };
    await Promise.all([this.untilSeen(change), this.spread(change)]);
  }

  /** Waits until no thread's view contains the bucket. */
  async untilGone(name: string): Promise<void> {
    const change = { name, settingsRevision: "gone" } as const;
    await Promise.all([this.untilSeen(change), this.spread(change)]);
  }

  /** Waits for this thread's view. @returns false if it has given up, after `propagationMsMax` */
  async untilSeen({ name, settingsRevision }: BucketChange): Promise<boolean> {
    const isSeen = (bucket: BucketInfo | undefined): boolean =>
      settingsRevision === "gone"
        ? !bucket
        : bucket !== undefined && (bucket.settingsRevision ?? 0) >= settingsRevision;
    const patience = new AbortController();
    const cancelTimer = this.#clock.after(propagationMsMax, () => patience.abort());
    for (let revision = 0; !isSeen(this.find(name)) && !patience.signal.aborted;)
      revision = await this.#fs.gateways.nextView(revision, patience.signal);
    cancelTimer();
    return isSeen(this.find(name));
  }
}

/** @throws S3Error `InvalidBucketName` */
export function checkS3BucketName(name: string): void {
  try {
    if (!isInternalBucket(name)) return void checkBucketName(name);
  } catch {
    // Reported below in S3's wording.
  }
  throw new S3Error("InvalidBucketName", "The specified bucket is not valid.", { elements: { BucketName: name } });
}
