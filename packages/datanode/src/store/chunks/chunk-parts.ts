/** Creates the parts of a chunk store, and connects them. */
import type { Buffer } from "node:buffer";
import {
  type BucketId,
  type Clock,
  type ContentFiles,
  type Disk,
  type Log,
  partitionOfChunk,
  type QuorumError,
  type Random,
} from "@quorumfs/core";
import type { Jobs } from "../../jobs/jobs.js";
import { CachePolicy } from "./cache-policy.js";
import { ChunkDamage } from "./chunk-damage.js";
import { ChunkIndex } from "./chunk-index.js";
import type { SummaryRuns } from "./chunk-summary.js";
import { OwedChunks, type OwedChunksOptions } from "./tasks/owed-chunks.js";
import { LocalPieces } from "./local-pieces.js";
import { ChunkWriter } from "./chunk-writer.js";
import { ChunkKeeper } from "./retention/chunk-keeper.js";
import { type ChunkKey, chunkKeyBytes } from "./chunk-key.js";
import { DiskSpace } from "./disk-space.js";
import { fileNameIn, newFileName, type StorePosition } from "./chunk-name.js";
import { ChunkQuarantine } from "./quarantine/chunk-quarantine.js";
import { Inventory } from "./quarantine/inventory.js";
import { receiptValidityMs } from "./retention/receipt.js";
import { ReceiptIssuer } from "./retention/receipt-issuer.js";
import { Reaper, type ReaperOptions } from "./retention/reaper.js";
import { SharedChunks } from "./shared-chunks.js";
import { ChunkReader } from "./chunk-reader.js";
import { UnfinishedUploads } from "./retention/unfinished-uploads.js";
import { UploadLeases } from "./retention/upload-leases.js";

export interface ChunkStoreOptions {
  readonly disk: Disk;
  readonly files: ContentFiles;
  /** The store on `disk`, as this process found it. */
  readonly opened: StorePosition;
  readonly runs: SummaryRuns;
  /** See `inventory.ts`. */
  readonly newestFilesMin?: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The number of this node, for its receipts. */
  readonly self?: () => number;
  /** Whether this node is among the replicas of a chunk. */
  readonly belongsHere: (upload: Uint8Array, index: number) => boolean;
  /** A chunk's partition, which never changes. By default, the cluster has the usual number of them. */
  readonly partitionOf?: (upload: Uint8Array, index: number) => number;
  /** Whether the bucket may have shards. By default, no bucket does. */
  readonly hasStore?: (bucket: BucketId) => boolean;
  readonly holdsShard?: OwedChunksOptions["holdsShard"];
  readonly isPinned?: ReaperOptions["isPinned"];
  /** Whether a KEEP is about to retire chunks. By default, none is. */
  readonly expectsKeep?: () => boolean;
  /** Undefined for a store without a node. */
  readonly jobs?: Jobs;
  /** How long an upload is kept while no version references it. */
  readonly leaseMs: number;
  /** How long a chunk stays readable after it is retired. */
  readonly retireAfterMs: number;
  /** New content is refused when less than this fraction of the volume is free. */
  readonly fullBelow: number;
  /** The DataNodes that use the volume; 1 by default. */
  readonly nodesOnVolume?: () => number;
  /** Whether `ChunkStore.link` may make links. */
  readonly linksCopies?: boolean;
  /** Called when the disk can no longer be trusted: nothing more is acknowledged, and the process must exit. */
  readonly onDiskFailure: (error: QuorumError) => void;
}

/** The state of the store as a whole. */
interface StoreState {
  readonly owesInventory: () => boolean;
  /** @throws QuorumError `unavailable` if the store has failed or is closing */
  readonly checkOpen: () => void;
  readonly onFailure: (error: QuorumError) => void;
}

export type ChunkParts = ReturnType<typeof createChunkParts>;

/** The parts depend on each other, so some callbacks refer to parts that are created further down. */
export function createChunkParts(options: ChunkStoreOptions, { owesInventory, checkOpen, onFailure }: StoreState) {
  const { disk, files, clock, random, log, leaseMs, belongsHere, opened, holdsShard } = options;
  const { self = () => 0, hasStore = () => false, partitionOf = partitionOfChunk } = options;
  const index: ChunkIndex = new ChunkIndex({
    ...options,
    hasStore,
    owesInventory,
    partitionOf,
    onAdded: (change, key, bytes) => owed.onPiece(change, key, bytes),
    onDropped: (change, key) => owed.onDropped(change, key),
    onFileLeft: (change, row) => shared.remove(change, row),
    onLateChunk: (key) => keeper.onLateChunk(key),
    onFailure,
  });
  const owed = new OwedChunks({ index, clock, partitionOf, belongsHere, hasStore, holdsShard });
  const shared = new SharedChunks(index);
  const damage = new ChunkDamage(index, shared, log);
  const onUse = (uploadKey: Buffer): void => reaper.recordUse(uploadKey);
  const cache = new CachePolicy(clock);
  const adopt = (chunk: ChunkKey) => writer.adopt(chunk);
  const reader: ChunkReader = new ChunkReader({ index, files, damage, cache, onUse, adopt });
  const diskSpace: DiskSpace = new DiskSpace({
    ...options,
    nodesOnVolume: options.nodesOnVolume ?? (() => 1),
    expectsKeep: options.expectsKeep ?? (() => false),
    sharedBytes: () => index.totals.sharedBytes,
    storedBytes: () => index.totals.bytes,
    reaper: () => reaper,
  });
  const validityMs = receiptValidityMs(options);
  const receipts = new ReceiptIssuer({ self, newUploads: index.newUploads, validityMs, clock, random });
  const reaper = new Reaper({ ...options, diskSpace, index, receipts, reader });
  const leases = new UploadLeases({ index, damage, clock, leaseMs, onUse });
  const drop = async (select: () => readonly ChunkKey[]): Promise<void> => {
    checkOpen();
    const nowMs = Math.floor(clock.wallMs());
    const places = await index.change((change) =>
      select().flatMap((key) => change.drop(chunkKeyBytes(key), nowMs) ?? []),
    );
    for (const place of places) reader.forget(place);
    // If the process crashes here, the files are removed after the next start.
    await files.remove(places);
    diskSpace.resample();
  };
  const pieces = new LocalPieces({ index, damage, drop });
  const quarantine = new ChunkQuarantine({ index, files, reader, opened, onFilesDeleted: () => diskSpace.resample() });
  const parts = { index, reader, damage, leases, receipts, diskSpace, quarantine, shared };
  const writer = new ChunkWriter({
    ...parts,
    files,
    cache,
    newFileName: (key, family) => {
      const now = { ...opened, commits: disk.commits };
      return family ? fileNameIn(family, key, now) : newFileName(key, now, random);
    },
    linksCopies: options.linksCopies === true,
    log,
    onDiskError: onFailure,
  });
  const unfinishedUploads = new UnfinishedUploads({ index, receipts, files, reader, leaseMs, clock, random });
  const keeper = new ChunkKeeper({ index, quarantine, owed, clock, belongsHere, hasStore });
  const inventory = new Inventory({ ...options, index, reader });
  return { ...parts, owed, reaper, pieces, writer, unfinishedUploads, keeper, inventory };
}
