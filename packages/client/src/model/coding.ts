import type { CodingStatus } from "@quorumfs/proto";

/**
 * Erasure coding and repair progress, for one DataNode or the whole cluster. Byte counts are chunk sizes, except that
 * `shardBytes` and `leavingBytes` count what is on disk.
 */
export interface CodingInfo {
  /** The chunks are still being checked after a start or a change, so the other figures are incomplete. */
  readonly scanning: boolean;
  /** Stored shards; they are part of a load's `chunks` and `chunkBytes`. */
  readonly shards: number;
  readonly shardBytes: number;
  /**
   * Chunks that are not coded yet: they are too new, a shard holder is down, or the cluster is too small for the
   * scheme.
   */
  readonly waitingBytes: number;
  /** Fully protected chunks that are being coded, converted or moved. */
  readonly convertingBytes: number;
  /** Shards and copies that will be dropped once others have confirmed theirs. */
  readonly leavingBytes: number;
  /** The age of the oldest chunk that is being converted or dropped; undefined if a DataNode does not report it. */
  readonly backlogMs?: number | undefined;
  /** Chunks that have lost shards or copies, the least protected first. */
  readonly degraded: readonly DegradedChunks[];
  /** The estimated time to repair those that can be read; undefined if there are none, or repair is not progressing. */
  readonly repairMs: number | undefined;
  /** Bytes converted or repaired since the node started; `bytesPerSecond` is the recent rate. */
  readonly doneBytes: number;
  readonly bytesPerSecond: number;
  /** Why the last failed step failed; undefined if no chunk is waiting for a retry. */
  readonly obstacle: string | undefined;
}

export interface DegradedChunks {
  /** How many more shards or copies they can lose. -1 means that they cannot be read now. */
  readonly spare: number;
  readonly chunks: number;
  readonly bytes: number;
}

/** Adds up the reports of DataNodes. Each repairs its own chunks, so the slowest decides how long that takes. */
export function toCodingInfo(reports: readonly CodingStatus[]): CodingInfo {
  const sum = (valueOf: (report: CodingStatus) => number) =>
    reports.reduce((total, report) => total + valueOf(report), 0);
  const degraded = new Map<number, DegradedChunks>();
  for (const { spare, chunks, bytes } of reports.flatMap((report) => report.degraded)) {
    const subtotal = degraded.get(spare) ?? { chunks: 0, bytes: 0 };
    degraded.set(spare, { spare, chunks: subtotal.chunks + chunks, bytes: subtotal.bytes + bytes });
  }
  const repairMs = Math.max(0, ...reports.map(repairMsOf));
  const backlogMs = Math.max(0, ...reports.map((report) => report.backlogMs ?? Infinity));
  return {
    scanning: reports.some(({ scanning }) => scanning),
    shards: sum(({ shards }) => shards),
    shardBytes: sum(({ shardBytes }) => shardBytes),
    waitingBytes: sum(({ waitingBytes }) => waitingBytes),
    convertingBytes: sum(({ convertingBytes }) => convertingBytes),
    leavingBytes: sum(({ leavingBytes }) => leavingBytes),
    backlogMs: Number.isFinite(backlogMs) ? backlogMs : undefined,
    degraded: [...degraded.values()].sort((a, b) => a.spare - b.spare),
    repairMs: repairMs > 0 && Number.isFinite(repairMs) ? repairMs : undefined,
    doneBytes: sum(({ doneBytes }) => doneBytes),
    bytesPerSecond: sum(({ bytesPerSecond }) => bytesPerSecond),
    obstacle: reports.find(({ obstacle }) => obstacle !== "")?.obstacle,
  };
}

function repairMsOf({ degraded, bytesPerSecond }: CodingStatus): number {
  const bytes = degraded.reduce((total, group) => total + (group.spare < 0 ? 0 : group.bytes), 0);
  return bytes === 0 ? 0 : Math.ceil((1000 * bytes) / bytesPerSecond);
}
