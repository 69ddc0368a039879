/**
 * Fetches the totals of many buckets with one call to each DataNode. One replica of each partition counts its files.
 * Instead of a digest for each partition, a node sends one balance for each bucket, weighted so that the balances of
 * all nodes cancel out if the replicas are equal. Only then are the counts used.
 */
import { assignmentsOf, type CancelSignal, type Layout, type NodeId, hasTwin, twinBucketId } from "@quorumfs/core";
import { type Bucket, type BucketCount, ReplicaServiceService, type StateSummary } from "@quorumfs/proto";
import type { DataNodes } from "./data-nodes.js";

export type BucketSize = Pick<StateSummary, "files" | "bytes" | "olderVersions" | "olderBytes">;

/** By bucket id. */
export interface BucketCounts {
  /** Without the buckets whose replicas differ. */
  readonly sizes: ReadonlyMap<number, BucketSize>;
  /** See `BucketCount.shared_bytes`. As one replica of each partition has them, even if the others differ. */
  readonly sharedBytes: ReadonlyMap<number, number>;
}

const noFiles = { files: 0, bytes: 0, balanceLow: 0, balanceHigh: 0 };

/**
 * @returns undefined if a partition has no voter up, or a node gives no counts: it is silent, or has just started
 */
export async function countBuckets(
  buckets: readonly Bucket[],
  options: { readonly layout: Layout; readonly dataNodes: DataNodes; readonly signal: CancelSignal },
): Promise<BucketCounts | undefined> {
  const { layout, dataNodes, signal } = options;
  const sizes = new Map<number, BucketSize>();
  const sharedBytes = new Map<number, number>();
  const plan = buckets.length > 0 && weightsOf(layout, dataNodes.voters);
  if (!plan) return undefined;
  const ids = buckets.flatMap((bucket) => (hasTwin(bucket) ? [bucket.id, twinBucketId(bucket.id)] : [bucket.id]));
  const sums = new Map<number, Omit<BucketCount, "bucket">>();
  const answered = await Promise.all(
    [...plan].map(async ([node, weights]) => {
      const answer = await dataNodes.ask(node, ReplicaServiceService.countBuckets, { buckets: ids, weights }, signal);
      for (const count of answer?.counts ?? []) {
        if (count.sharedBytes) sharedBytes.set(count.bucket, (sharedBytes.get(count.bucket) ?? 0) + count.sharedBytes);
        const sum = sums.get(count.bucket) ?? noFiles;
        sums.set(count.bucket, {
          files: sum.files + count.files,
          bytes: sum.bytes + count.bytes,
          balanceLow: (sum.balanceLow + count.balanceLow) | 0,
          balanceHigh: (sum.balanceHigh + count.balanceHigh) | 0,
        });
      }
      return answer !== undefined;
    }),
  );
  if (answered.includes(false)) return undefined;
  for (const { id } of buckets) {
    const [current, older] = [sums.get(id) ?? noFiles, sums.get(twinBucketId(id)) ?? noFiles];
    if ([current, older].some(({ balanceLow, balanceHigh }) => balanceLow !== 0 || balanceHigh !== 0)) continue;
    sizes.set(id, { files: current.files, bytes: current.bytes, olderVersions: older.files, olderBytes: older.bytes });
  }
  return { sizes, sharedBytes };
}

/** Each node's `CountBucketsRequest.weights`. Nodes that are taking a partition over are left out: they lack files. */
function weightsOf(layout: Layout, voters: readonly NodeId[]): ReadonlyMap<NodeId, number[]> | undefined {
  const assignments = assignmentsOf(layout);
  const plan = new Map(voters.map((node) => [node, assignments.map(() => 0)]));
  for (const [partition, { nodes }] of assignments.entries()) {
    const replicas = nodes.map((node) => plan.get(node)).filter((weights) => weights !== undefined);
    if (replicas.length === 0) return undefined;
    for (const [index, weights] of replicas.entries()) weights[partition] = index === 0 ? replicas.length : -1;
  }
  return plan;
}
