/**
 * Puts the nodes' counters together into the space of each volume and bucket.
 *
 * A DataNode knows how much of a bucket it keeps in chunks, but not for whom: their records are on other nodes, and
 * versions and snapshots share chunks. So a bucket's chunks are divided by the sizes in all nodes' records, and each
 * volume gets the same shares. A mark on each chunk would be exact, but every overwrite would have to change them all.
 */
import { groupBy } from "@quorumfs/core";
import { type BucketContent, ChunkSpace, type GetSpaceResponse, type MeasuredVolume } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import type { BucketParts, BucketSpace, SpaceReport, UsedSpace, VolumeSpace } from "../model/space.js";

interface SpaceAnswer extends GetSpaceResponse {
  /** Undefined for the SuperNode. */
  readonly node?: number;
}

type Holder = "current" | "versions" | "snapshots";
/** Fractions that add up to 1. */
type Shares = Record<Holder | "waiting", number>;

/** Chunks may exceed their files by this fraction without counting as surplus, since manifests have pages. */
const surplusMin = 0.01;
const allCurrent: Shares = { current: 1, versions: 0, snapshots: 0, waiting: 0 };

/** @param options.isComplete all DataNodes have answered */
export function addUpSpace(
  answers: readonly SpaceAnswer[],
  { isComplete }: { readonly isComplete: boolean },
): Omit<SpaceReport, "missing"> {
  const contents = answers.flatMap(({ content }) => content ?? []);
  const isCounting = contents.some(({ counting }) => counting);
  const cluster = {
    replicas: Math.max(1, ...contents.map(({ replicas }) => replicas)),
    isComplete: isComplete && !isCounting,
  };
  const byBucket = groupBy(
    contents.flatMap(({ counting, buckets }) => (counting ? [] : buckets)),
    ({ id }) => [id],
  );
  const shares = new Map([...byBucket].map(([id, onNodes]) => [id, sharesOf(onNodes, cluster)]));
  const byVolume = groupBy(
    answers.flatMap(({ volumes }) => volumes),
    ({ id }) => [id],
  );
  const volumes = [...byVolume.values()].map((measured) => volumeSpaceOf(measured, answers, shares));
  return { volumes, buckets: joinBuckets(volumes.flatMap(({ buckets }) => buckets)), isCounting };
}

/** Records have N copies, so shards are weighed as the N copies for which they stand. */
function sharesOf(
  onNodes: readonly BucketContent[],
  { replicas, isComplete }: { readonly replicas: number; readonly isComplete: boolean },
): Shares {
  if (onNodes.every(({ name }) => name === "")) return { ...allCurrent, current: 0, waiting: 1 };
  const stored = sum(onNodes, ({ chunks = ChunkSpace.create() }) => chunks.copyBytes + chunks.codedBytes * replicas);
  const namedBy = (holder: Holder) =>
    Math.max(
      0,
      sum(onNodes, (bucket) => bucket[holder]?.chunked ?? 0),
    );
  const current = Math.min(stored, namedBy("current"));
  const versions = Math.min(stored - current, namedBy("versions"));
  const snapshots = Math.min(stored - current - versions, namedBy("snapshots"));
  const named = current + versions + snapshots;
  // Only the records of all nodes can show that nothing names a chunk.
  const whole = isComplete && stored > named * (1 + surplusMin) ? stored : named;
  if (whole === 0) return allCurrent;
  return {
    current: current / whole,
    versions: versions / whole,
    snapshots: snapshots / whole,
    waiting: 1 - named / whole,
  };
}

function volumeSpaceOf(
  measured: readonly [MeasuredVolume, ...MeasuredVolume[]],
  answers: readonly SpaceAnswer[],
  shares: ReadonlyMap<number, Shares>,
): VolumeSpace {
  const [{ id, host, totalBytes, freeBytes }] = measured;
  const entries = [...new Map(measured.flatMap((one) => one.entries).map((entry) => [entry.inode, entry])).values()];
  const bytesOf = (part: string) => sum(entries, (entry) => (entry.part === part ? entry.bytes : 0));
  const withChunks = answers.flatMap(({ content }) => (content?.chunkVolume === id ? content : []));
  const withRecords = answers.flatMap(({ content }) => (content?.recordVolume === id ? content : []));
  const small = withRecords.flatMap((content) => content.buckets.map(smallFilesOf));
  const large = withChunks.flatMap((content) => content.buckets.map((one) => chunksOf(one, shares.get(one.id))));
  const buckets = joinBuckets([...small, ...large]);
  const inBuckets = added(buckets);
  const parts = {
    ...inBuckets.parts,
    uploads: inBuckets.parts.uploads + bytesOf("uploads"),
    records: Math.max(0, bytesOf("records") - added(small).usedBytes),
    logs: bytesOf("logs"),
    audit: bytesOf("audit"),
    setAside: bytesOf("setAside") + sum(withChunks, ({ quarantineBytes }) => quarantineBytes),
    ballast: bytesOf("ballast"),
  };
  const usedBytes = sum(Object.values(parts), (bytes) => bytes);
  const reserve = Math.max(0, ...[...withChunks, ...withRecords].map((content) => content.reserve));
  const copiesBytes = sum(withChunks, (content) => content.copiesBytes ?? 0);
  const unbookedBytes = Math.max(0, freeBytes - copiesBytes);
  const reserveBytes = Math.min(unbookedBytes, Math.round(totalBytes * reserve));
  const paths = [...new Set(measured.flatMap((one) => one.paths))].sort();
  return {
    host,
    paths: paths.filter((path) => !paths.some((outer) => path.startsWith(`${outer}/`))),
    nodes: answers.flatMap(({ node, volumes }) => (node && volumes.some((one) => one.id === id) ? node : [])),
    totalBytes,
    copiesBytes,
    overbookedBytes: sum(withChunks, (content) => content.overbookedBytes ?? 0),
    reserveBytes,
    otherBytes: Math.max(0, totalBytes - freeBytes - (usedBytes - copiesBytes)),
    freeBytes: unbookedBytes - reserveBytes,
    ...inBuckets,
    usedBytes,
    parts,
    buckets,
  };
}

/** What one node has of a bucket on one volume. */
type Holding = Omit<BucketSpace, "usedBytes">;

function smallFilesOf(bucket: BucketContent): Holding {
  const of = (holder: Holder) => bucket[holder]?.inline ?? 0;
  const parts = {
    current: of("current"),
    versions: of("versions"),
    snapshots: of("snapshots"),
    uploads: 0,
    waiting: 0,
  };
  return { id: bucket.id, name: bucket.name, parts, uploadsExpireAt: undefined, freedAt: undefined };
}

function chunksOf({ id, name, chunks = ChunkSpace.create() }: BucketContent, shares = allCurrent): Holding {
  const of = (part: keyof Shares) => Math.round(chunks.keptBytes * shares[part]);
  const parts = {
    current: of("current"),
    versions: of("versions"),
    snapshots: of("snapshots"),
    uploads: chunks.uploadBytes,
    waiting: chunks.waitingBytes + of("waiting"),
  };
  return { id, name, parts, uploadsExpireAt: dateOf(chunks.uploadsExpireAtMs), freedAt: dateOf(chunks.freedAtMs) };
}

function joinBuckets(holdings: readonly Holding[]): BucketSpace[] {
  return [...groupBy(holdings, ({ id }) => [id])]
    .map(([id, own]) => ({ id, name: own.find(({ name }) => name)?.name ?? "", ...added(own) }))
    .filter(({ usedBytes }) => usedBytes > 0)
    .sort((a, b) => b.usedBytes - a.usedBytes || a.id - b.id);
}

function added(holdings: readonly Holding[]): UsedSpace<BucketParts> {
  const of = (part: keyof BucketParts) => sum(holdings, (one) => one.parts[part]);
  const latest = (field: "uploadsExpireAt" | "freedAt") =>
    dateOf(holdings.reduce((atMs, one) => Math.max(atMs, one[field]?.getTime() ?? 0), 0));
  const parts = {
    current: of("current"),
    versions: of("versions"),
    snapshots: of("snapshots"),
    uploads: of("uploads"),
    waiting: of("waiting"),
  };
  const usedBytes = sum(Object.values(parts), (bytes) => bytes);
  return { usedBytes, parts, uploadsExpireAt: latest("uploadsExpireAt"), freedAt: latest("freedAt") };
}

function dateOf(atMs: number): WallDate | undefined {
  return atMs > 0 ? wallDate(atMs) : undefined;
}

function sum<Item>(items: readonly Item[], valueOf: (item: Item) => number): number {
  return items.reduce((total, item) => total + valueOf(item), 0);
}
