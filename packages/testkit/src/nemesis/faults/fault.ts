import type { QuorumFs } from "@quorumfs/client";
import type { Clock } from "@quorumfs/core";
import type { Party } from "@quorumfs/local-cluster";
import type { Archive } from "../../archive.js";
import type { Disks } from "../adapters/flip-bits.js";
import type { ClusterHealth } from "../bed/health.js";
import type { TestBed } from "../bed/test-bed.js";
import type { ControlLoad } from "../load/control-load.js";
import type { ClientPool } from "../load/client-pool.js";
import type { FaultName } from "../options.js";
import type { RandomChoices } from "./random-choices.js";

/** A planned fault, which can be injected and healed. */
export interface Fault {
  readonly name: FaultName;
  /** A description, such as `kill -9 of DataNode 3`. */
  readonly what: string;
  /** The DataNodes that may be unavailable while the fault lasts. */
  readonly impairs: readonly number[];
  /** Processes that are allowed to exit because of this fault. */
  readonly mayExit: readonly Party[];
  /** How long after the fault those processes may still exit because of it. Default 0. */
  readonly lateExitMs?: number;
  /** How long to wait between `inject` and `heal`. */
  readonly holdMs: number;
  /** The number of individual faults, such as flipped bits. Default 1. */
  readonly count?: () => number;
  /** Resolves when the fault is in effect. */
  inject(): Promise<void>;
  /**
   * Removes the fault's cause. The cluster must repair the effects itself. Resolves once nothing keeps it from doing
   * so.
   */
  heal(): Promise<void>;
}

/** What faults need in order to act on the cluster. */
export interface FaultTools {
  readonly bed: TestBed;
  readonly clientPool: ClientPool;
  /** The load on the SuperNodes, which also times their takeovers. Undefined with one SuperNode, or `restore`. */
  readonly control: ControlLoad | undefined;
  /** The run continues until this many leaders have been killed. 0 if it lasts for a fixed time instead. */
  readonly leaderKills: number;
  /** The number of client processes. */
  readonly clients: number;
  /** A client for administration and status queries. */
  readonly admin: QuorumFs;
  /** The bucket that has the large files. */
  readonly bucket: string;
  /** Undefined in a run without accidents. */
  readonly archive: Archive | undefined;
  readonly health: ClusterHealth;
  readonly disks: Disks;
  readonly random: RandomChoices;
  readonly clock: Clock;
  /** Scales durations: below 1 in short runs, otherwise 1. */
  readonly timeScale: number;
  readonly initialNodes: number;
  readonly replicas: number;
}

/** Which nodes a new fault may hit right now. */
export interface FaultTargets {
  /** The DataNodes that no fault currently impairs. */
  readonly healthy: readonly number[];
  /** How many more DataNodes may be impaired. */
  readonly impairedMax: number;
}

export interface FaultKind {
  readonly name: FaultName;
  /**
   * A `transient` fault touches no durable data. `lasting` faults change data or membership, so they run one at a time,
   * and each is repaired before the next.
   */
  readonly category: "transient" | "lasting";
  /** How often this kind is picked, relative to the others in its category. */
  readonly weight: number;
  /** Set if it restarts processes that other faults pick too, so that it has to run alone. */
  readonly isExclusive?: true;
  /** Returns undefined if the fault is not possible right now. */
  plan(tools: FaultTools, targets: FaultTargets): Fault | undefined;
}
