/**
 * Checks the disks after the cluster has healed and all leases have expired: every chunk referenced by a
 * version is on all its replicas, the copies are identical, and there are no other chunks. Reads of the files have
 * already shown that one copy is correct.
 *
 * It inspects the disks directly instead of trusting what DataNodes report.
 */
import { Buffer } from "node:buffer";
import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import type { Cluster } from "@quorumfs/proto";
import type { Coverage } from "../../simulation/coverage.js";
import type { SimulatedCluster } from "../cluster/simulated-cluster.js";
import type { Volume } from "../storage/volume.js";
import { findShardMismatch } from "./shards.js";

const firstPauseMs = 2_000;
const longestPauseMs = 30_000;
const dayMs = 86_400_000;

// Effectively unthrottled, so that a scrub of this little data finishes at once.
const scrubBytesPerSecond = 2 ** 30;

export interface ChunkCheckOptions {
  readonly cluster: SimulatedCluster;
  readonly admin: QuorumFs;
  readonly coverage: Coverage;
  /** Every file that may exist. */
  readonly files: readonly string[];
  /** The newest cluster view that the SuperNode has published. */
  readonly published: () => Cluster | undefined;
  /** The number of chunks that a versioned bucket's versions reference. `explain` covers only current versions. */
  readonly versionChunks: number | undefined;
  /** Whether each check advances all wall clocks by a day, so that leases of several hours expire. */
  readonly skipsDays: boolean;
  /** Whether to start a scrub if something is wrong. Only for damage that nothing else can see. */
  readonly mayScrub: boolean;
  readonly withinMs: number;
}

/** A DataNode's disk. */
interface Store {
  readonly name: string;
  readonly nodeId: number;
  readonly volume: Volume;
}

interface ReferencedChunks {
  readonly chunks: number;
  readonly copies: number;
  /** The number of copies that each node should hold, if it is known. */
  readonly byNode: ReadonlyMap<number, number> | undefined;
}

/**
 * Waits until the DataNodes hold exactly the chunks of the existing files.
 * @throws Error on timeout, describing the mismatch
 */
export async function untilOnlyReferencedChunks(options: ChunkCheckOptions): Promise<void> {
  const { cluster, coverage, admin, skipsDays, withinMs } = options;
  const { world } = cluster;
  const endMs = world.nowMs + withinMs;
  let needsScrub = options.mayScrub;
  for (let polls = 1; ; polls += 1) {
    const stores = cluster.dataNodes.flatMap(({ machine, latest, volume, hasLeft }): readonly Store[] =>
      latest && !hasLeft ? [{ name: machine.name, nodeId: latest.nodeId, volume }] : [],
    );
    const referenced = await referencedChunks(options);
    const published = options.published();
    const check = (chunks: ReferencedChunks) =>
      published?.shardTables ? findShardMismatch(published, chunks.chunks, stores) : findMismatch(chunks, stores);
    const mismatch = typeof referenced === "string" ? referenced : check(referenced);
    if (typeof referenced !== "string" && mismatch === undefined) {
      recordCoverage(coverage, referenced, stores);
      return;
    }
    if (world.nowMs > endMs) throw new Error(`${withinMs} ms after the cluster was in sync: ${mismatch}`);
    if (skipsDays) await skipToDay(polls, options);
    if (needsScrub && polls > 1) {
      await admin.scrub.start({ bytesPerSecond: scrubBytesPerSecond, restart: true });
      needsScrub = false;
    }
    await world.sleep(Math.min(longestPauseMs, firstPauseMs * 1.2 ** polls));
  }
}

/** Leases end only by clocks that agree. A lone machine has to be told that the days have really passed. */
async function skipToDay(day: number, { cluster, admin }: ChunkCheckOptions): Promise<void> {
  for (const machine of cluster.machines) {
    machine.correctClock();
    machine.jump(day * dayMs);
  }
  await admin.time.accept();
}

/** @returns the referenced chunks, or the reason why they cannot be determined now */
async function referencedChunks({
  admin,
  files,
  versionChunks,
}: ChunkCheckOptions): Promise<ReferencedChunks | string> {
  const byNode = new Map<number, number>();
  let chunks = versionChunks ?? 0;
  let copies = 0;
  try {
    // N may have changed during the run.
    if (chunks > 0) copies = chunks * (await admin.status()).replicas;
    for (const name of files) {
      const { verdict, version, replicas, chunkHolders } = await admin.explain(name);
      if (verdict === "unsettled" || verdict === "no_quorum") return `${name} is ${verdict}`;
      if (!version || version.deleted) continue;
      chunks += version.chunks;
      copies += version.chunks * replicas;
      for (const { node, wanted } of chunkHolders) byNode.set(node, (byNode.get(node) ?? 0) + wanted);
    }
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (error.code === "internal") throw error;
    return `cannot find out which chunks should exist: ${error.code}: ${error.message}`;
  }
  return { chunks, copies, byNode: versionChunks === undefined ? byNode : undefined };
}

function findMismatch(referenced: ReferencedChunks, stores: readonly Store[]): string | undefined {
  const copies = new Map<string, { readonly bytes: Buffer; readonly holders: string[] }>();
  let copiesHeld = 0;
  for (const { name, nodeId, volume } of stores) {
    const rows = volume.rows("chunks").size;
    const expectedChunks = referenced.byNode ? (referenced.byNode.get(nodeId) ?? 0) : rows;
    if (rows !== expectedChunks)
      return `${name} holds ${rows} chunks, but current versions reference ${expectedChunks} there`;
    const files = volume.filesInUse();
    if (files.size !== rows) return `${name} has ${files.size} files for ${rows} chunks`;
    copiesHeld += rows;
    for (const [place, bytes] of files) {
      const key = volume.rows("chunk-places").get(Buffer.from(place, "latin1"))?.toString("latin1");
      if (key === undefined) return `${name} has a file that belongs to no chunk, ${place}`;
      const copy = copies.get(key);
      if (copy?.bytes.equals(bytes) === false) return `a chunk on ${name} differs from that on ${copy.holders.join()}`;
      if (copy) copy.holders.push(name);
      else copies.set(key, { bytes, holders: [name] });
    }
  }
  if (copies.size !== referenced.chunks)
    return `there are ${copies.size} chunks, but versions reference ${referenced.chunks}`;
  return copiesHeld === referenced.copies
    ? undefined
    : `there are ${copiesHeld} copies of chunks, but there should be ${referenced.copies}`;
}

function recordCoverage(coverage: Coverage, referenced: ReferencedChunks, stores: readonly Store[]): void {
  coverage.count("chunks: runs whose disks were checked");
  coverage.count("chunks: referenced, and intact on all their replicas", referenced.chunks);
  const copiesWritten = stores.reduce((sum, { volume }) => sum + volume.published, 0);
  coverage.count("chunks: copies written and later deleted", copiesWritten - referenced.copies);
}
