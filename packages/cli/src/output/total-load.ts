import type { NodeLoadInfo, SyncInfo } from "@quorumfs/client";

/**
 * Combines the loads of several DataNodes: sums the amounts, and takes the worst of the other values. Undefined for an
 * empty list.
 */
export function totalLoad(loads: readonly NodeLoadInfo[]): NodeLoadInfo | undefined {
  if (loads.length === 0) return undefined;
  return loads.reduce((a, b) => ({
    eventLoopDelayMs: Math.max(a.eventLoopDelayMs, b.eventLoopDelayMs),
    inFlight: a.inFlight + b.inFlight,
    cpuFraction: a.cpuFraction + b.cpuFraction,
    residentBytes: a.residentBytes + b.residentBytes,
    operationsPerSecond: a.operationsPerSecond + b.operationsPerSecond,
    records: a.records + b.records,
    chunks: a.chunks + b.chunks,
    chunkBytes: a.chunkBytes + b.chunkBytes,
    diskUsedBytes: a.diskUsedBytes + b.diskUsedBytes,
    diskFreeBytes: a.diskFreeBytes + b.diskFreeBytes,
    reclaimableBytes: a.reclaimableBytes + b.reclaimableBytes,
    uploadingBytes: a.uploadingBytes + b.uploadingBytes,
    full: a.full || b.full,
    ...((a.overbookedBytes ?? b.overbookedBytes) && {
      overbookedBytes: (a.overbookedBytes ?? 0) + (b.overbookedBytes ?? 0),
    }),
    damage: {
      recordsDamaged: a.damage.recordsDamaged + b.damage.recordsDamaged,
      recordsRepaired: a.damage.recordsRepaired + b.damage.recordsRepaired,
      chunksDamaged: a.damage.chunksDamaged + b.damage.chunksDamaged,
      chunksRepaired: a.damage.chunksRepaired + b.damage.chunksRepaired,
    },
    sync: a.sync && b.sync && totalSync(a.sync, b.sync),
  }));
}

function totalSync(a: SyncInfo, b: SyncInfo): SyncInfo {
  return {
    // The worse state: `catching_up` is worse than `comparing`, which is worse than `in_sync`.
    state: a.state === "in_sync" || b.state === "catching_up" ? b.state : a.state,
    behindRecords: a.behindRecords + b.behindRecords,
    behindBytes: a.behindBytes + b.behindBytes,
    behindChunks: a.behindChunks + b.behindChunks,
    joiningPartitions: a.joiningPartitions + b.joiningPartitions,
    joinedRecords: a.joinedRecords + b.joinedRecords,
    joinedBytes: a.joinedBytes + b.joinedBytes,
    leavingPartitions: a.leavingPartitions + b.leavingPartitions,
    remainingMs: Math.max(a.remainingMs ?? 0, b.remainingMs ?? 0) || undefined,
    inSyncAt: a.inSyncAt && b.inSyncAt && (a.inSyncAt < b.inSyncAt ? a.inSyncAt : b.inSyncAt),
    obstacle: a.obstacle ?? b.obstacle,
  };
}
