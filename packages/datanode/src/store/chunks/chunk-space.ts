/** Divides each bucket's chunks into those that are kept, leased, and about to go. */
import { type BucketId, type Clock, expiryTimeMs } from "@quorumfs/core";
import type { ChunkSpace } from "@quorumfs/proto";
import { type ChunkCounters, codedBytesOf } from "./bucket-chunks.js";
import type { ChunkIndex } from "./chunk-index.js";
import { bucketPartOf } from "./chunk-key.js";
import { openChunkRow, openLeaseRow } from "./chunk-rows.js";
import { pageOf, prefixRange, wholeTable } from "./row-range.js";

/** The sum of a bucket's leases. `copyBytes` and `codedBytes` are as in {@link ChunkCounters}. */
const noLeases = { runningBytes: 0, lapsedBytes: 0, copyBytes: 0, codedBytes: 0, untilMs: 0 };
type Leases = typeof noLeases;

/** Reads two rows for each unfinished upload, and none for the other chunks. */
export async function chunkSpaceOf(
  index: ChunkIndex,
  { clock, retireAfterMs }: { readonly clock: Clock; readonly retireAfterMs: number },
): Promise<ReadonlyMap<BucketId, ChunkSpace>> {
  const leases = await leasesByBucket(index, expiryTimeMs(clock));
  const space = new Map<BucketId, ChunkSpace>();
  for (const [bucket, counters] of index.buckets) {
    const leased = leases.get(bucket) ?? noLeases;
    const uploadBytes = onDisk(leased.runningBytes, counters);
    const leasedBytes = onDisk(leased.runningBytes + leased.lapsedBytes, counters);
    space.set(bucket, {
      keptBytes: counters.diskBytes - leasedBytes,
      copyBytes: Math.max(0, counters.copyBytes - leased.copyBytes),
      codedBytes: Math.max(0, counters.codedBytes - leased.codedBytes),
      uploadBytes,
      uploadsExpireAtMs: Math.ceil(leased.untilMs),
      waitingBytes: counters.retiredDiskBytes + leasedBytes - uploadBytes,
      // The reaper does not believe a retirement in the future either.
      freedAtMs: counters.retiredAtMs && Math.ceil(Math.min(counters.retiredAtMs, clock.wallMs()) + retireAfterMs),
    });
  }
  return space;
}

/** A lease can be ahead of the counters while its commit runs. */
function onDisk(leasedBytes: number, { bytes, diskBytes }: ChunkCounters): number {
  return bytes > 0 ? Math.round(diskBytes * Math.min(1, leasedBytes / bytes)) : 0;
}

async function leasesByBucket(index: ChunkIndex, nowMs: number): Promise<ReadonlyMap<BucketId, Leases>> {
  const sums = new Map<BucketId, Leases>();
  for await (const { key, value } of index.scan(index.tables.leases, wholeTable)) {
    const lease = openLeaseRow(key, value);
    if (!lease || lease.bytes <= 0) continue;
    const sum = sums.getOrInsertComputed(bucketPartOf(key), () => ({ ...noLeases }));
    if (lease.untilMs > nowMs) {
      sum.runningBytes += lease.bytes;
      sum.untilMs = Math.max(sum.untilMs, lease.untilMs);
    } else sum.lapsedBytes += lease.bytes;
    // Its first piece tells whether an upload consists of copies or of shards.
    const [first] = pageOf(index.tables.chunks, prefixRange(key), 1);
    const row = first && openChunkRow(first.key, first.value);
    if (first && row?.whole) sum.codedBytes += Math.round((lease.bytes / row.size) * codedBytesOf(first.key, row));
    else sum.copyBytes += lease.bytes;
  }
  return sums;
}
