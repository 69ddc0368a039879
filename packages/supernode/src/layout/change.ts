/** The stored record of a layout change: its reason and its progress. */
import { type NodeId, nodeId, type Targets } from "@quorumfs/core";
import { LayoutChangeState } from "@quorumfs/proto";
import { StoredRow } from "../cluster/stored-row.js";

/** `stopping`: no new moves begin, but running ones finish. `superseded`: a later change has taken its place. */
export const changeStates = ["moving", "stopping", "stopped", "done", "superseded"] as const;
export type ChangeState = (typeof changeStates)[number];

export interface Change {
  /** A sequence number within the cluster. */
  readonly id: number;
  readonly state: ChangeState;
  /** Why the layout is changed, in one sentence. */
  readonly reason: string;
  /** Whether the SuperNode started the change by itself, because DataNodes are down. */
  readonly automatic: boolean;
  /** DataNodes that get no partitions because they are down, whatever their role. */
  readonly without: readonly NodeId[];
  readonly startedAtMs: number;
  /** 0 until the change has ended. */
  readonly endedAtMs: number;
  /** The number of the layout that the change started from. */
  readonly firstLayout: number;
  /** The number of the newest layout that one of its steps has published; at first, `firstLayout`. */
  readonly lastLayout: number;
  /** The number of partitions that get another set of DataNodes. */
  readonly movesTotal: number;
  /** Set when the change ends; until then, progress is computed from the layout. */
  readonly movesDone: number;
  /** The estimated size of all moves. */
  readonly bytesTotal: number;
  /** The caller that stopped the change; absent if it was not stopped, or if the SuperNode stopped it. */
  readonly stoppedBy?: string;
}

/** How many past changes are kept. */
export const changesKept = 100;

export function isUnderWay({ state }: Change): boolean {
  return state === "moving" || state === "stopping";
}

export function encodeChange(change: Change): Uint8Array {
  return Buffer.from(JSON.stringify(change));
}

/** @throws QuorumError `corrupt` */
export function decodeChange(bytes: Uint8Array): Change {
  const row = new StoredRow("a layout change", bytes);
  const stoppedBy = row.optionalText("stoppedBy");
  return {
    ...(stoppedBy !== "" && { stoppedBy }),
    id: row.count("id"),
    state: row.oneOf("state", changeStates),
    reason: row.text("reason"),
    automatic: row.flag("automatic"),
    without: row.counts("without").map(nodeId),
    startedAtMs: row.count("startedAtMs"),
    endedAtMs: row.count("endedAtMs"),
    firstLayout: row.count("firstLayout"),
    lastLayout: row.count("lastLayout"),
    movesTotal: row.count("movesTotal"),
    movesDone: row.count("movesDone"),
    bytesTotal: row.count("bytesTotal"),
  };
}

export function encodeTargets(targets: Targets): Uint8Array {
  return Buffer.from(JSON.stringify({ targets }));
}

/** @throws QuorumError `corrupt` */
export function decodeTargets(bytes: Uint8Array): Targets {
  return new StoredRow("the target layout", bytes).countLists("targets").map((nodes) => nodes.map(nodeId));
}

export const changeStateToWire: Readonly<Record<ChangeState, LayoutChangeState>> = {
  moving: LayoutChangeState.LAYOUT_CHANGE_STATE_MOVING,
  stopping: LayoutChangeState.LAYOUT_CHANGE_STATE_STOPPING,
  stopped: LayoutChangeState.LAYOUT_CHANGE_STATE_STOPPED,
  done: LayoutChangeState.LAYOUT_CHANGE_STATE_DONE,
  superseded: LayoutChangeState.LAYOUT_CHANGE_STATE_SUPERSEDED,
};
