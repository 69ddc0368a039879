/**
 * Decides whether `photos--monday` is a snapshot or a real bucket. The client's view usually tells. Either may be newer
 * than the view, so the cluster is asked about a name that the view lacks.
 */
import { denied, parseSnapshotBucket, QuorumError, refused, type SnapshotName } from "@quorumfs/core";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { BucketInfo } from "../model/bucket.js";
import type { Buckets } from "../quorumfs.js";

// After this time without a SuperNode, the DataNodes are asked.
const lookUpMs = 2_000;

export class SnapshotNames {
  readonly #view: () => ClusterView;
  readonly #buckets: () => Buckets;

  constructor({ view, buckets }: { readonly view: () => ClusterView; readonly buckets: () => Buckets }) {
    this.#view = view;
    this.#buckets = buckets;
  }

  /** Spares ordinary buckets the promises of the other methods. All take a bucket's or a file's name. */
  mayBeSnapshot(name: string): boolean {
    return this.#parse(name) !== undefined;
  }

  /**
   * @returns undefined for a real bucket, which need not exist
   * @throws QuorumError `precondition_failed` if the bucket has had snapshots, but lacks this one
   */
  async resolve(name: string): Promise<SnapshotName | undefined> {
    const parsed = this.#parse(name);
    const exists = parsed && (await this.#exists(parsed));
    if (!parsed || exists === undefined) return undefined;
    if (exists) return parsed;
    if (await this.#lookUp(bucketOf(name))) return undefined;
    throw refused(`bucket ${parsed.bucket} has no snapshot ${parsed.snapshot}`);
  }

  /** @throws QuorumError `permission_denied` for a snapshot */
  async requireWritable(name: string): Promise<void> {
    const parsed = this.#parse(name);
    if (!parsed || !(await this.#exists(parsed))) return;
    throw denied(`${bucketOf(name)} is a snapshot, which is read-only; write to bucket ${parsed.bucket} instead`);
  }

  #parse(name: string): SnapshotName | undefined {
    // A name that is no string is refused later, with a better message.
    if (typeof name !== "string" || !name.includes("--")) return undefined;
    const bucket = bucketOf(name);
    return this.#view().bucketId(bucket) === undefined ? parseSnapshotBucket(bucket) : undefined;
  }

  /** Undefined if the bucket has never had a snapshot. */
  async #exists({ bucket, snapshot }: SnapshotName): Promise<boolean | undefined> {
    const isIn = (info: BucketInfo | undefined) => info?.snapshots?.some(({ name }) => name === snapshot);
    const isInView = isIn(this.#view().buckets.find(({ name }) => name === bucket));
    return isInView || (isIn(await this.#lookUp(bucket)) ?? isInView);
  }

  async #lookUp(bucket: string): Promise<BucketInfo | undefined> {
    const call = { timeoutMs: lookUpMs };
    try {
      return await this.#buckets().info(bucket, call);
    } catch (thrown) {
      if (!QuorumError.from(thrown).retryable) return undefined;
      return this.#buckets()
        .infoFromDataNodes(bucket, call)
        .catch(() => undefined);
    }
  }
}

function bucketOf(name: string): string {
  const slash = name.indexOf("/");
  return slash < 0 ? name : name.slice(0, slash);
}
