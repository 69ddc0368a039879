/**
 * The layout and its changes.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/layout` | | {@link LayoutView} |
 * | `POST /api/layout/plan` | {@link LayoutRequest} | {@link PlanView} |
 * | `POST /api/layout/change` | {@link LayoutRequest} | 204; 412 if the layout is no longer `baseLayout` |
 * | `DELETE /api/layout/change` | | 204, and the change is stopping |
 */
import type { NodeRole } from "./cluster.js";

/** A request that names no nodes gives new DataNodes their share, and rebalances the others. */
export interface LayoutRequest {
  readonly nodes?: readonly number[];
  readonly role?: NodeRole;
  /** From the plan; required to apply it. */
  readonly baseLayout?: number;
}

/** What `quorumfs layout plan` prints. */
export interface PlanView {
  readonly baseLayout: number;
  readonly summary: readonly string[];
  readonly columns: readonly string[];
  readonly rows: readonly (readonly (string | number)[])[];
  readonly warnings: readonly string[];
}

/** Which DataNodes hold which partitions of the files. */
export interface LayoutView {
  /** Null while the cluster is forming. */
  readonly number: number | null;
  /** The replica count, N. */
  readonly replicas: number;
  /** Indexed by partition number, usually 0 to 1023. */
  readonly partitions: readonly PartitionView[];
  /** One entry per node. */
  readonly shares: readonly NodeShareView[];
  /** The latest change, in progress or ended; null if there has been none. */
  readonly change: LayoutChangeView | null;
}

export interface PartitionView {
  /** Node ids, the preferred coordinator first. */
  readonly nodes: readonly number[];
  /** While the partition moves, all nodes that will hold it; otherwise empty. */
  readonly joining: readonly number[];
}

export interface NodeShareView {
  readonly node: number;
  readonly partitions: number;
  /** How many of these it is the preferred coordinator for. */
  readonly preferred: number;
  /** Its fair share, by weight. */
  readonly idealPartitions: number;
}

export type LayoutChangeState = "moving" | "stopping" | "stopped" | "done" | "superseded";

export interface LayoutChangeView {
  readonly id: number;
  readonly state: LayoutChangeState;
  /** Why the change was started, such as `node 4 joins`. */
  readonly reason: string;
  readonly startedAtMs: number;
  readonly endedAtMs: number | null;
  /** Counted in partitions. */
  readonly movesTotal: number;
  readonly movesDone: number;
  readonly moving: number;
  readonly bytesTotal: number;
  readonly remainingMs: number | null;
  /** What blocks the change, in sentences. */
  readonly obstacles: readonly string[];
}
