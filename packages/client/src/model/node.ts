import type { NodeWait } from "@quorumfs/core";
import { type Load, type Node, NodeState, SyncState, type SyncStatus } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { type CodingInfo, toCodingInfo } from "./coding.js";
import { type NodeRole, toRole } from "./layout.js";
import { type QuarantineInfo, toQuarantineInfo } from "./quarantine.js";
import { type DamageInfo, toDamageInfo } from "./scrub.js";

export interface NodeLoadInfo {
  /** 99th percentile of the event loop delay over the last second. */
  readonly eventLoopDelayMs: number;
  readonly inFlight: number;
  /** Fraction of one core. */
  readonly cpuFraction: number;
  readonly diskUsedBytes: number;
  /** What new content may take. The reserve of `--full-below` counts as used, and copied files at their full size. */
  readonly diskFreeBytes: number;
  readonly residentBytes: number;
  readonly records: number;
  readonly operationsPerSecond: number;
  readonly chunks: number;
  readonly chunkBytes: number;
  /** The part of `chunkBytes` that is no longer referenced and will be deleted when its retention ends. */
  readonly reclaimableBytes: number;
  /** The part of `chunkBytes` that no version references yet. */
  readonly uploadingBytes: number;
  /** Less than 5 % of the disk is free: the node takes no new content. */
  readonly full: boolean;
  /** Present if its copied files would not fit at their full size: how much must be freed before it takes new content. */
  readonly overbookedBytes?: number;
  readonly damage: DamageInfo;
  /** Undefined means that the node has not compared anything yet. */
  readonly sync: SyncInfo | undefined;
  /** Absent while no bucket has a scheme. */
  readonly coding?: CodingInfo;
  /** Absent while nothing is set aside. */
  readonly quarantine?: QuarantineInfo;
  /** The whole volume of the node's `--metadata-dir`, which other nodes may share. Absent if it has none. */
  readonly metadata?: { readonly usedBytes: number; readonly freeBytes: number };
}

/** How far a DataNode is behind its fellow replicas, and its progress with moving partitions. */
export interface SyncInfo {
  /** `comparing`: still finding out what is missing. `catching_up`: fetching it. `in_sync`: nothing was missing. */
  readonly state: "comparing" | "catching_up" | "in_sync";
  /** Records known to be missing or outdated, and the total size of their files. */
  readonly behindRecords: number;
  readonly behindBytes: number;
  readonly behindChunks: number;
  /** The estimated time until it has caught up; undefined if unknown, or if nothing is missing. */
  readonly remainingMs: number | undefined;
  /** When a comparison last found nothing missing; undefined if none has since the node started. */
  readonly inSyncAt: WallDate | undefined;
  /** Partitions that it is still taking over, and how much it has fetched for them. */
  readonly joiningPartitions: number;
  readonly joinedRecords: number;
  readonly joinedBytes: number;
  /** Partitions that it no longer owns but still holds data of. */
  readonly leavingPartitions: number;
  /** Human-readable reason why a partition is stuck; undefined if none is. */
  readonly obstacle: string | undefined;
}

export interface NodeInfo {
  readonly id: number;
  /** `host:port`. */
  readonly address: string;
  readonly zone: string;
  /**
   * Shared by the DataNodes of one machine (`quorumfs-datanode --processes` or `--disks`), which never hold two
   * replicas of a file. Each reports its part of the machine's capacity and disk space, so these add up. Absent if the
   * node has no machine name.
   */
  readonly machine?: string;
  /**
   * Shared by the DataNodes that fail together: their `--machine`, or else the host of their address. The replicas of a
   * file go to different hosts if there are enough. Absent until its next join, if the cluster has not recorded it.
   */
  readonly host?: string;
  /** The path of its disk on its machine, if it was started with `--disks`. */
  readonly disk?: string;
  /** `suspect`: has missed heartbeats and may return at any moment. `down`: no longer gets requests. */
  readonly state: "up" | "suspect" | "down";
  readonly stateSince: WallDate;
  /** Why a node that holds files is down although it has not stopped, such as a disk that hangs. */
  readonly fault?: string;
  /** Set while a node that is not up runs, but waits for others to confirm that its store is no old copy. */
  readonly wait?: NodeWait;
  readonly role: NodeRole;
  readonly capacityBytes: number;
  /** How many times the node has started. */
  readonly incarnation: number;
  /** Version of its software. */
  readonly version: string;
  /** `host:port` where Prometheus finds its metrics; undefined means that it serves none. */
  readonly metricsAddress: string | undefined;
  /** Absent until its first heartbeat. */
  readonly load: NodeLoadInfo | undefined;
}

export function toNodeInfo(node: Node): NodeInfo {
  return {
    id: node.id,
    address: node.address,
    zone: node.zone,
    ...(node.machine !== undefined && { machine: node.machine }),
    ...(node.host !== undefined && { host: node.host }),
    ...(node.disk !== undefined && { disk: node.disk }),
    state: toNodeState(node.state),
    stateSince: wallDate(node.stateSinceMs),
    ...(node.fault !== undefined && { fault: node.fault }),
    ...(node.wait && { wait: node.wait }),
    role: toRole(node.role),
    capacityBytes: node.capacityBytes,
    incarnation: node.incarnation,
    version: node.version,
    metricsAddress: node.metricsAddress === "" ? undefined : node.metricsAddress,
    load: node.load && toLoadInfo(node.load),
  };
}

export function toLoadInfo(load: Load): NodeLoadInfo {
  return {
    eventLoopDelayMs: load.eventLoopDelayMs,
    inFlight: load.inFlight,
    cpuFraction: load.cpuFraction,
    diskUsedBytes: load.diskUsedBytes,
    diskFreeBytes: load.diskFreeBytes,
    residentBytes: load.residentBytes,
    records: load.records,
    operationsPerSecond: load.operationsPerSecond,
    chunks: load.chunks,
    chunkBytes: load.chunkBytes,
    reclaimableBytes: load.reclaimableBytes,
    uploadingBytes: load.uploadingBytes,
    full: load.full,
    ...(load.overbookedBytes !== undefined && { overbookedBytes: load.overbookedBytes }),
    damage: toDamageInfo(load.damage),
    sync: load.sync && toSyncInfo(load.sync),
    ...(load.coding && { coding: toCodingInfo([load.coding]) }),
    ...(load.quarantine && { quarantine: toQuarantineInfo(load.quarantine) }),
    ...(load.metadata && { metadata: { usedBytes: load.metadata.usedBytes, freeBytes: load.metadata.freeBytes } }),
  };
}

function toSyncInfo(sync: SyncStatus): SyncInfo {
  return {
    state: syncStates[sync.state] ?? "comparing",
    behindRecords: sync.behindRecords,
    behindBytes: sync.behindBytes,
    behindChunks: sync.behindChunks,
    remainingMs: sync.remainingMs === 0 ? undefined : sync.remainingMs,
    inSyncAt: sync.inSyncAtMs === 0 ? undefined : wallDate(sync.inSyncAtMs),
    joiningPartitions: sync.joiningPartitions,
    joinedRecords: sync.joinedRecords,
    joinedBytes: sync.joinedBytes,
    leavingPartitions: sync.leavingPartitions,
    obstacle: sync.obstacle === "" ? undefined : sync.obstacle,
  };
}

/** An unknown state counts as not yet in sync. */
const syncStates: Partial<Record<SyncState, SyncInfo["state"]>> = {
  [SyncState.SYNC_STATE_CATCHING_UP]: "catching_up",
  [SyncState.SYNC_STATE_IN_SYNC]: "in_sync",
};

export function toNodeState(state: NodeState): NodeInfo["state"] {
  switch (state) {
    case NodeState.NODE_STATE_UP:
      return "up";
    case NodeState.NODE_STATE_SUSPECT:
      return "suspect";
    case NodeState.NODE_STATE_DOWN:
    case NodeState.NODE_STATE_UNSPECIFIED:
    case NodeState.UNRECOGNIZED:
      return "down";
  }
}
