import type { Clock, ContentFiles, Disk } from "@quorumfs/core";
import type { CodingStatus, DamageCounts, Load, MetadataSpace, QuarantineUsage, SyncStatus } from "@quorumfs/proto";
import type { Admission } from "./admission.js";
import type { TrafficCounts } from "../../observe/chunk-traffic.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";

/** Samples the resource usage of this process. */
export interface Probe {
  sample(): {
    /** 99th percentile since the previous sample. */
    readonly eventLoopDelayMs: number;
    /** Fraction of one core. */
    readonly cpuFraction: number;
    readonly residentBytes: number;
  };
}

export interface LoadMeterOptions {
  readonly admission: Admission;
  /** The chunks that clients have read and written. */
  readonly transfers: Pick<TrafficCounts, "bytesRead" | "bytesWritten">;
  readonly replica: LocalReplica;
  readonly chunks: Pick<ChunkStore, "usage" | "room">;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly probe: Probe;
  /** Damage found and repaired on this node since the store was created. */
  readonly damage: () => DamageCounts;
  /** How far this node is behind the other replicas. */
  readonly sync: () => SyncStatus;
  /** Undefined while no bucket uses erasure coding. */
  readonly coding?: () => CodingStatus | undefined;
  /** Undefined while nothing is set aside. */
  readonly quarantine?: () => QuarantineUsage | undefined;
}

// Counting records means inspecting pending writes, so it is done every few seconds instead of on every heartbeat.
const recordsEverySamples = 10;

// Background work yields when operations queue up or the event loop lags.
const busyOperations = 32;
const busyDelayMs = 20;

/** After this long without a client, a lag is caused by the background work itself, and delays nobody. */
const clientsGoneMs = 5000;

/** A takeover asks only once for thousands of files, and one quiet second must not bring it back to full speed. */
const busyMemoryMs = 10_000;
/** Nor must a single lag, as from a garbage collection, slow all those files down. */
const busySamplesMin = 3;

/** For a node with a metadata directory: reports the store's volume as that, and the chunks' volume as its disk. */
export function withMetadataApart(load: Load, content: Pick<ContentFiles, "space">): Load {
  const { freeBytes, totalBytes } = content.space();
  const metadata = { usedBytes: load.diskUsedBytes, freeBytes: load.diskFreeBytes };
  return { ...load, metadata, diskUsedBytes: totalBytes - freeBytes, diskFreeBytes: freeBytes };
}

/** Counts the reserve and the room for copies as used, so that what is free is what new content may take, as in `df`. */
export function withReserveUsed(
  load: Load,
  { reserveFraction, copiesBytes }: { readonly reserveFraction: number; readonly copiesBytes: number },
): Load {
  const beyondReserve = ({ usedBytes, freeBytes }: MetadataSpace, extraBytes = 0): MetadataSpace => {
    const reserveBytes = Math.min(freeBytes, Math.round((usedBytes + freeBytes) * reserveFraction) + extraBytes);
    return { usedBytes: usedBytes + reserveBytes, freeBytes: freeBytes - reserveBytes };
  };
  const disk = beyondReserve({ usedBytes: load.diskUsedBytes, freeBytes: load.diskFreeBytes }, copiesBytes);
  const metadata = load.metadata && { metadata: beyondReserve(load.metadata) };
  return { ...load, ...metadata, diskUsedBytes: disk.usedBytes, diskFreeBytes: disk.freeBytes };
}

/** Measures this node's load, which clients and the SuperNode use to choose nodes. */
export class LoadMeter {
  readonly #options: LoadMeterOptions;
  #finishedAtLastSample = 0;
  #sampledAtMs: number;
  #samples = 0;
  #records = 0;
  #isLagging = false;
  /** The times of the last samples that found the node busy, newest first. */
  #busyAtMs: readonly number[] = [];
  #clientWork = { count: 0, atMs: -Infinity };

  constructor(options: LoadMeterOptions) {
    this.#options = options;
    this.#sampledAtMs = options.clock.nowMs();
  }

  /** Whether background work should yield to client traffic. */
  get isBusy(): boolean {
    return this.#options.admission.inFlight >= busyOperations || this.#isLagging;
  }

  /** Whether the node has been busy repeatedly in the last few seconds. */
  get wasBusy(): boolean {
    const sinceMs = this.#busyAtMs[busySamplesMin - 1];
    return sinceMs !== undefined && this.#options.clock.nowMs() - sinceMs < busyMemoryMs;
  }

  /** The load since the previous sample. */
  sample(): Load {
    const { admission, transfers, replica, chunks, disk, clock, probe, damage, sync } = this.#options;
    const { eventLoopDelayMs, cpuFraction, residentBytes } = probe.sample();
    if (this.#samples % recordsEverySamples === 0) this.#records = replica.recordCount;
    this.#samples += 1;
    const { freeBytes, totalBytes } = disk.space();
    const nowMs = clock.nowMs();
    const count = admission.finished + admission.inFlight + transfers.bytesRead + transfers.bytesWritten;
    if (count !== this.#clientWork.count) this.#clientWork = { count, atMs: nowMs };
    this.#isLagging = eventLoopDelayMs >= busyDelayMs && nowMs - this.#clientWork.atMs < clientsGoneMs;
    if (this.isBusy) this.#busyAtMs = [nowMs, ...this.#busyAtMs].slice(0, busySamplesMin);
    const elapsedS = Math.max(0.001, (nowMs - this.#sampledAtMs) / 1000);
    const operationsPerSecond = (admission.finished - this.#finishedAtLastSample) / elapsedS;
    this.#sampledAtMs = nowMs;
    this.#finishedAtLastSample = admission.finished;
    const usage = chunks.usage();
    return {
      eventLoopDelayMs,
      inFlight: admission.inFlight,
      cpuFraction,
      diskUsedBytes: totalBytes - freeBytes,
      diskFreeBytes: freeBytes,
      residentBytes,
      records: this.#records,
      operationsPerSecond,
      chunks: usage.chunks,
      chunkBytes: usage.bytes,
      reclaimableBytes: usage.reclaimableBytes,
      uploadingBytes: usage.uploadingBytes,
      full: chunks.room.isFull,
      overbookedBytes: chunks.room.overbookedBytes || undefined,
      damage: damage(),
      sync: sync(),
      coding: this.#options.coding?.(),
      quarantine: this.#options.quarantine?.(),
    };
  }
}
