import type { LinkState, QuorumError, TimeState } from "@quorumfs/core";
import { type ClusterTime, type ProcessFacts, TimeState as WireState } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";

/** What a DataNode takes for the cluster's time. */
export interface TimeInfo {
  readonly state: TimeState;
  readonly at: WallDate;
  /** How far its machine's clock is ahead of the last agreed time; 0 within a second. */
  readonly machineAheadMs: number;
}

export type NodeTime =
  | { readonly node: number; readonly time: TimeInfo; readonly error?: undefined }
  | { readonly node: number; readonly time?: undefined; readonly error: QuorumError };

/** The environment of a cluster process, as seen from this client. */
export interface ProcessInfo {
  /** How long the answer took. */
  readonly roundTripMs: number;
  /** How far its wall clock is ahead of this client's. Accurate to half of `roundTripMs`. */
  readonly clockAheadMs: number;
  /** The Node.js version, such as `v26.10.0`; undefined if not reported. */
  readonly runtimeVersion: string | undefined;
  /** Open file descriptors and their limit; undefined if not reported. */
  readonly files: { readonly open: number; readonly max: number } | undefined;
  /** Only DataNodes report it. */
  readonly time?: TimeInfo;
  /** Set while a DataNode waits for peers to confirm that its store is no old copy: a phrase that names them. */
  readonly awaited?: string;
}

/** What one DataNode answered. */
export type NodeProcess =
  | { readonly node: number; readonly process: ProcessInfo; readonly error?: undefined }
  | { readonly node: number; readonly process?: undefined; readonly error: QuorumError };

/** The time in ms that one DataNode took to write and fsync each of a series of small files. */
export type NodeDisk =
  | { readonly node: number; readonly syncMs: readonly number[]; readonly error?: undefined }
  | { readonly node: number; readonly syncMs?: undefined; readonly error: QuorumError };

/** Whether one DataNode accepts this client and votes; if not, `error` says why. */
export interface NodeHealth {
  readonly node: number;
  readonly error?: QuorumError;
  /** It answers, but its disk hangs or fails. */
  readonly fault?: string;
}

/** Whether this client reaches a quorum of every partition, in every bucket. */
export interface QuorumHealth {
  /** For erasure-coded files, it must also reach enough shards. */
  readonly canRead: boolean;
  /** A full DataNode counts, since it still deletes. */
  readonly canWrite: boolean;
  /** The DataNodes that are missing; only complete if one of the above is false. */
  readonly unhealthy: readonly NodeHealth[];
  /**
   * Present if one of the above is false, to tell this client's trouble from everybody's: of how many partitions it
   * `reaches` a quorum, and how many `have` one unless a node is known to be down or to have a disk that hangs. Both
   * count in the bucket that needs the fewest DataNodes.
   */
  readonly partitions?: Readonly<Record<"read" | "write", { readonly reaches: number; readonly have: number }>>;
}

/** What stopping some machines now would cost. */
export interface StopVerdict {
  /** The DataNodes that were asked about; empty if the question was about any one machine. */
  readonly nodes: readonly number[];
  /** Empty if they may stop. */
  readonly risks: readonly StopRisk[];
  /** The DataNodes that count as stopped already. `silent`: up, but it did not answer this client. */
  readonly absent: readonly {
    readonly node: number;
    readonly state: "down" | "silent" | "behind";
    /** It counts as down, but runs and waits for others to confirm its store. */
    readonly isWaiting?: boolean;
  }[];
  /** By address. */
  readonly downSuperNodes: readonly string[];
}

export interface StopRisk {
  /** What endangers reads endangers writes too. Without the SuperNodes, buckets and keys cannot change. */
  readonly to: "reads" | "writes" | "superNodes";
  /** For people. It completes "stopping would take ...". */
  readonly what: string;
  /** It would remain if all nodes were up and in sync. */
  readonly isLasting: boolean;
}

/** Whether one machine reaches the port of a SuperNode or DataNode. */
export interface LinkInfo {
  /** The host of the machine that has tried; absent for this client. */
  readonly from?: string;
  /** `host:port`. */
  readonly to: string;
  readonly state: LinkState;
}

const timeStates: Readonly<Record<WireState, TimeState>> = {
  [WireState.TIME_STATE_UNSPECIFIED]: "starting",
  [WireState.TIME_STATE_AGREED]: "agreed",
  [WireState.TIME_STATE_DISPUTED]: "disputed",
  [WireState.TIME_STATE_LEAPT]: "leapt",
  [WireState.UNRECOGNIZED]: "disputed",
};

export function toTimeInfo({ state, timeMs, machineAheadMs }: ClusterTime): TimeInfo {
  return { state: timeStates[state], at: wallDate(timeMs), machineAheadMs };
}

export function toProcessInfo(
  facts: ProcessFacts & { readonly time?: ClusterTime | undefined; readonly awaited?: string | undefined },
  measurement: { readonly roundTripMs: number; readonly wallMs: number },
): ProcessInfo {
  const { wallMs, runtimeVersion, filesOpen, filesMax: max } = facts;
  return {
    roundTripMs: measurement.roundTripMs,
    clockAheadMs: wallMs - measurement.wallMs,
    runtimeVersion: runtimeVersion === "" ? undefined : runtimeVersion,
    files: max === 0 ? undefined : { open: filesOpen, max },
    ...(facts.time && { time: toTimeInfo(facts.time) }),
    ...(facts.awaited !== undefined && { awaited: facts.awaited }),
  };
}
