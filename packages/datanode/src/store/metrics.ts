import type { Disk } from "@quorumfs/core";
import type { HistogramSample, Metrics } from "@quorumfs/service/metrics";
import { readings } from "../observe/readings.js";
import { commitSecondsBounds, groupWritesBounds, type StoreMeter } from "../observe/store-meter.js";
import type { ChunkStore } from "./chunks/chunk-store.js";

export interface StoreSources {
  readonly replica: { readonly recordCount: number };
  readonly chunks: ChunkStore;
  readonly disk: Disk;
  readonly diskWatch: { readonly fault: string | undefined };
  /** The volume of the data directory. */
  readonly dataVolume: Pick<Disk, "space">;
  /** Undefined if this store is not metered. */
  readonly storeMeter: StoreMeter | undefined;
}

/** Declares the metrics for stored data and the volume. */
export function storeMetrics(metrics: Metrics, sources: () => StoreSources | undefined): void {
  const { one, many } = readings(sources);
  metrics.gauge({
    name: "quorumfs_datanode_records",
    help: "Records in the store: of files, and of deleted files that have a tombstone.",
    read: one(({ replica }) => replica.recordCount),
  });
  metrics.gauge({
    name: "quorumfs_datanode_chunks",
    help: "Chunks in the store.",
    read: one(({ chunks }) => chunks.usage().chunks),
  });
  metrics.gauge({
    name: "quorumfs_datanode_chunk_bytes",
    help: "Bytes of chunks in the store: all of them, those that no version needs any more, and those of unfinished uploads.",
    labels: ["what"],
    read: one(({ chunks }) => {
      const { bytes, reclaimableBytes, uploadingBytes } = chunks.usage();
      return [
        { labels: { what: "all" }, value: bytes },
        { labels: { what: "reclaimable" }, value: reclaimableBytes },
        { labels: { what: "uploading" }, value: uploadingBytes },
      ];
    }),
  });
  metrics.gauge({
    name: "quorumfs_datanode_chunk_intake_bytes",
    help: "Bytes of chunks that are being received.",
    read: one(({ chunks }) => chunks.incomingBytes),
  });
  metrics.gauge({
    name: "quorumfs_datanode_chunk_intakes_waiting",
    help: "Chunks waiting for memory before they can be received.",
    read: one(({ chunks }) => chunks.waitingWrites),
  });
  metrics.gauge({
    name: "quorumfs_datanode_volume_free_bytes",
    help: "Bytes free on the volume of the data directory, less those that are reserved for copied files.",
    read: one(({ dataVolume, chunks }) => Math.max(0, dataVolume.space().freeBytes - chunks.room.copiesBytes)),
  });
  metrics.gauge({
    name: "quorumfs_datanode_reserved_for_copies_bytes",
    help: "Bytes that this node keeps free, so that each copied file could have bytes of its own.",
    read: one(({ chunks }) => chunks.room.sharedBytes),
  });
  metrics.gauge({
    name: "quorumfs_datanode_overbooked_bytes",
    help: "Bytes to free before this node takes new content, if its copied files would not fit at their full size.",
    read: one(({ chunks }) => chunks.room.overbookedBytes),
  });
  metrics.gauge({
    name: "quorumfs_datanode_volume_size_bytes",
    help: "Size of the volume of the data directory.",
    read: one(({ dataVolume }) => dataVolume.space().totalBytes),
  });
  metrics.gauge({
    name: "quorumfs_datanode_metadata_volume_free_bytes",
    help: "Bytes free on the volume that holds the store: that of --metadata-dir, or else of the data directory.",
    read: one(({ disk }) => disk.space().freeBytes),
  });
  metrics.gauge({
    name: "quorumfs_datanode_metadata_volume_size_bytes",
    help: "Size of the volume that holds the store.",
    read: one(({ disk }) => disk.space().totalBytes),
  });
  metrics.gauge({
    name: "quorumfs_datanode_store_reusable_bytes",
    help: "Bytes that are free inside the store. Until it has shrunk, only records and small files can use them.",
    read: one(({ disk }) => disk.space().reusableBytes ?? 0),
  });
  metrics.gauge({
    name: "quorumfs_datanode_disk_fault",
    help: "1 while a disk of this node hangs or fails, which makes the node count as down.",
    read: one(({ diskWatch }) => (diskWatch.fault === undefined ? 0 : 1)),
  });
  metrics.gauge({
    name: "quorumfs_datanode_full",
    help: "1 while this node has too little free space to accept new content.",
    read: one(({ chunks }) => (chunks.room.isFull ? 1 : 0)),
  });
  metrics.gauge({
    name: "quorumfs_datanode_full_refusals_total",
    type: "counter",
    help: "Chunks that this node refused because it was full, even if only for a moment.",
    read: one(({ chunks }) => chunks.room.refusals),
  });
  metrics.histogram({
    name: "quorumfs_datanode_commit_seconds",
    help: "Time the disk took to make a group of commits durable (write-through or fsync).",
    bounds: commitSecondsBounds,
    read: many(({ storeMeter }) => (storeMeter ? [{ labels: {}, ...histogramOf(storeMeter.seconds) }] : [])),
  });
  metrics.histogram({
    name: "quorumfs_datanode_commit_group_writes",
    help: "Number of writes made durable together.",
    bounds: groupWritesBounds,
    read: many(({ storeMeter }) => (storeMeter ? [{ labels: {}, ...histogramOf(storeMeter.writes) }] : [])),
  });
  metrics.gauge({
    name: "quorumfs_datanode_commit_bytes_total",
    type: "counter",
    help: "Bytes written to the store's journal.",
    read: one(({ storeMeter }) => storeMeter?.bytes),
  });
  metrics.gauge({
    name: "quorumfs_datanode_store_reads_total",
    type: "counter",
    help: "Reads of records that may not have been in memory: prefetched ones, and slow blocking ones, for which all requests waited.",
    labels: ["what"],
    read: many(({ storeMeter }) =>
      Object.entries(storeMeter?.reads ?? {}).map(([what, value]) => ({ labels: { what }, value })),
    ),
  });
  metrics.gauge({
    name: "quorumfs_datanode_encrypted_ratio",
    help: "How much of the older data has been encrypted with the current key, from 0 to 1; absent without --encrypt-with.",
    labels: ["what"],
    read: many(({ storeMeter }) =>
      Object.entries(storeMeter?.encrypted ?? {}).map(([what, value]) => ({ labels: { what }, value })),
    ),
  });
}

function histogramOf({ counts, sum }: Omit<HistogramSample, "labels">): Omit<HistogramSample, "labels"> {
  return { counts, sum };
}
