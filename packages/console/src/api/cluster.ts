/**
 * The cluster and its machines.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/cluster` | | {@link ClusterView} |
 * | `GET /api/stored` | | {@link StoredView} |
 * | `GET /api/clients` | | {@link ClientsView} |
 * | `GET /quorumfs-authority.pem` | | the certificate of the cluster's authority; only with TLS, and needs no login |
 * | `POST /api/join` | | {@link JoinView} |
 * | `POST /api/doctor` | `{ "disks": true }` also measures the disks | {@link DoctorReport} |
 */
import type { NodeState, SampledLoad } from "./activity.js";

/** The cluster and its nodes, as they are now. */
export interface ClusterView {
  readonly atMs: number;
  /** False if the console cannot reach the SuperNode; the other fields then hold the last known state. */
  readonly connected: boolean;
  readonly clusterId: string | null;
  readonly version: string | null;
  readonly startedAtMs: number | null;
  /** Every file of every bucket can be read and written. */
  readonly ready: boolean;
  /** The replica count, N. */
  readonly replicas: number;
  /** Number of the layout; null while the cluster is forming. */
  readonly layout: number | null;
  /** What may fail now, such as `survives the loss of any 1 machine`; null while that is unknown. */
  readonly survival: string | null;
  /** How a new bucket stores large files: its erasure coding, or null for N copies, and the disk bytes for each byte. */
  readonly newFiles: { readonly scheme: string | null; readonly cost: number; readonly roomBytes: number | null };
  /** Health messages, worst first; at least one. */
  readonly conditions: readonly Condition[];
  /** Sorted by id. */
  readonly nodes: readonly NodeView[];
  /** A summary for the cluster's users. It is an error only if the cluster as a whole is failing. */
  readonly headline: Condition;
  /** The same nodes, with those of one machine combined. */
  readonly machines: readonly MachineView[];
  /** The buckets in which some files cannot be read or written now. */
  readonly outages: readonly BucketOutage[];
  readonly superNodes: readonly SuperNodeView[];
  readonly gateways: readonly GatewayView[];
  /** Null while no bucket is erasure-coded. */
  readonly coding: CodingView | null;
}

export interface BucketOutage {
  readonly bucket: string;
  /** Fractions of its files, from 0 to 1. */
  readonly unreadable: number;
  readonly unwritable: number;
  /** Completes a sentence that begins with the bucket's name, such as `can be read but not written`. */
  readonly text: string;
}

/** The DataNodes of one machine. It has the sum of their figures, their worst state and their lowest id. */
export interface MachineView extends NodeView {
  /** `Node 3`, or `Machine rack-7`. */
  readonly name: string;
  readonly members: readonly number[];
  /** Partitions that it holds or is taking over. */
  readonly partitions: number;
  /** Its role is `draining`, and it has handed over everything. */
  readonly isDrained: boolean;
  readonly isSlow: boolean;
  /** Its state in one sentence. */
  readonly summary: Condition;
  /** Null until it has been observed for long enough. */
  readonly forecast: DiskForecast | null;
}

export interface DiskForecast {
  /** The time until it stops accepting content; null if its disk is not filling up. */
  readonly fullInMs: number | null;
  /** How far back the growth was measured. */
  readonly observedMs: number;
}

/** What a new DataNode needs in order to join. */
export interface JoinView {
  /** `host:port` of the SuperNodes, as the console reaches them. */
  readonly endpoints: readonly string[];
  /** Secret, and valid for an hour; null in a cluster without TLS. */
  readonly token: string | null;
  /** The `--peers` for a new `quorumfs-server`; null if the cluster has no secret, which that command needs. */
  readonly peers: readonly string[] | null;
  /** That command with this machine's settings, but without `--peers`, `--host` and `--secret-file`. */
  readonly command: string;
}

/** The sum of the buckets that the login may see, without copies. */
export interface StoredView {
  readonly files: number;
  readonly bytes: number;
  /** Older versions, which `bytes` leaves out. */
  readonly olderBytes: number;
  readonly buckets: number;
  /** How many of these the sum covers. */
  readonly bucketsCounted: number;
}

/** How S3 clients reach the cluster. */
export interface ClientsView {
  /** False if no gateway runs, or all their URLs seem to be for the inside of the server's network. */
  readonly isReachable: boolean;
  /** The console itself can serve the share links of this login. */
  readonly servesLinks: boolean;
  /** The name under which the console serves the certificate of the cluster's authority; null without TLS. */
  readonly authorityFile: string | null;
  /** One for each URL of a running gateway. If none is running, there is one with a placeholder. */
  readonly endpoints: readonly { readonly url: string; readonly commands: ClientCommands }[];
}

/** For a shell that has an access key in `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. */
export type ClientCommands = Readonly<Record<"aws" | "rclone" | "mc", string>>;

/** What `quorumfs doctor` prints. */
export interface DoctorReport {
  readonly summary: string;
  readonly findings: readonly DoctorFinding[];
}

export interface DoctorFinding {
  readonly check: string;
  readonly level: "ok" | "warning" | "error";
  readonly node?: number;
  readonly message: string;
  readonly advice?: string;
}

export type ConditionLevel = "good" | "info" | "warning" | "error";

/** A health message of one sentence. */
export interface Condition {
  readonly level: ConditionLevel;
  readonly text: string;
  /** The DataNode that it is about. */
  readonly node?: number;
}

/**
 * `draining`: hands over its files and stays a member. `leaving`: hands them over and leaves. `lost`: never votes
 * again.
 */
export type NodeRole = "active" | "draining" | "leaving" | "lost";

export interface NodeView {
  readonly id: number;
  /** `host:port`. */
  readonly address: string;
  readonly zone: string;
  /** The path of its disk, if its machine was started with `--disks`. */
  readonly disk: string | null;
  readonly state: NodeState;
  readonly stateSinceMs: number;
  readonly role: NodeRole;
  readonly version: string;
  /** How many times it has started. */
  readonly incarnation: number;
  /** Null until its first heartbeat. */
  readonly load: NodeLoad | null;
  /** Null if the node has not reported its sync state. */
  readonly sync: NodeSync | null;
}

export interface NodeLoad extends SampledLoad {
  readonly operationsPerSecond: number;
  /** The size of its volume. */
  readonly capacityBytes: number;
  /** Too little space is free, so it accepts no new content. */
  readonly full: boolean;
  /** What must be freed, if its copied files would not fit at their full size. */
  readonly overbookedBytes?: number | undefined;
  readonly chunks: number;
  /** Records and chunks that were found damaged so far and are not known to be repaired. */
  readonly damaged: number;
}

/** How far a DataNode is behind the other replicas of what it holds. */
export interface NodeSync {
  readonly state: "comparing" | "catching_up" | "in_sync";
  readonly behindRecords: number;
  readonly behindBytes: number;
  readonly behindChunks: number;
  readonly remainingMs: number | null;
  /** The partitions that it is still taking over, and those that it is handing over. */
  readonly joiningPartitions: number;
  readonly leavingPartitions: number;
  /** What blocks its progress, as a message for the user. */
  readonly obstacle: string | null;
}

export interface SuperNodeView {
  readonly address: string;
  readonly leader: boolean;
  /**
   * Only a `voter` counts towards a majority and can lead. A `standby` is promoted as soon as that makes three or more
   * voters; a `spare` only on request.
   */
  readonly role: "voter" | "standby" | "spare";
  readonly state: "up" | "down";
}

export interface GatewayView {
  /** It listens on all addresses of its machine. */
  readonly listensEverywhere?: boolean | undefined;
  /** The versions of named keys that objects need and it lacks, in words. Absent if none. */
  readonly missingKeys?: readonly string[];
  /** Why it cannot serve although it is up. */
  readonly fault?: string;
  readonly address: string;
  /** For S3 clients. */
  readonly url: string;
  readonly version: string;
  readonly state: "up" | "down";
  readonly lastSeenAtMs: number;
}

/** The work of turning copies into shards, and of rebuilding lost shards. */
export interface CodingView {
  readonly shardBytes: number;
  /** Bytes that are not yet due for coding, and bytes that are. */
  readonly waitingBytes: number;
  readonly convertingBytes: number;
  /** Chunks that lack shards, the least protected first. `spare` is how many more they can lose; -1 if unreadable. */
  readonly degraded: readonly { readonly spare: number; readonly chunks: number; readonly bytes: number }[];
  readonly bytesPerSecond: number;
  /** The estimated time to repair the degraded chunks; null if there are none, or repair is not progressing. */
  readonly repairMs: number | null;
  readonly obstacle: string | null;
}
