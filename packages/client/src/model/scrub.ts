import type { QuorumError } from "@quorumfs/core";
import { type DamageCounts, ScrubState, type ScrubStatus } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";

/** Damage found since the node's store was created, and how much of it was repaired and verified. */
export interface DamageInfo {
  readonly recordsDamaged: number;
  readonly recordsRepaired: number;
  readonly chunksDamaged: number;
  readonly chunksRepaired: number;
  /** Files and ranges of names whose only records are lost; absent if there are none. See `Recovery.report`. */
  readonly lost?: number;
  /** Damaged records and chunks that were deleted or moved away before they were repaired; absent if there are none. */
  readonly gone?: number;
}

/** A pass over all records and chunks of one DataNode. */
export interface ScrubInfo {
  /** `idle`: the last pass is complete, and the next one is not due yet. */
  readonly state: "running" | "paused" | "idle";
  /** Undefined if no pass has started yet. */
  readonly passStartedAt: WallDate | undefined;
  /** When the last complete pass ended. */
  readonly passEndedAt: WallDate | undefined;
  readonly bytesPerSecond: number;
  /** Counts for the current pass, or else the last one. */
  readonly recordsChecked: number;
  readonly chunksChecked: number;
  readonly bytesChecked: number;
  /** The total number of bytes to check, as counted at the start of the pass. */
  readonly bytesTotal: number;
  readonly damage: DamageInfo;
}

/** What one DataNode answered to a maintenance call. */
export type NodeScrub =
  | { readonly node: number; readonly scrub: ScrubInfo; readonly error?: undefined }
  | { readonly node: number; readonly scrub?: undefined; readonly error: QuorumError };

export function toScrubInfo(status: ScrubStatus): ScrubInfo {
  const { passStartedAtMs, passEndedAtMs } = status;
  return {
    state: states[status.state] ?? "idle",
    passStartedAt: passStartedAtMs === 0 ? undefined : wallDate(passStartedAtMs),
    passEndedAt: passEndedAtMs === 0 ? undefined : wallDate(passEndedAtMs),
    bytesPerSecond: status.bytesPerSecond,
    recordsChecked: status.recordsChecked,
    chunksChecked: status.chunksChecked,
    bytesChecked: status.bytesChecked,
    bytesTotal: status.bytesTotal,
    damage: toDamageInfo(status.damage),
  };
}

const states: Partial<Record<ScrubState, ScrubInfo["state"]>> = {
  [ScrubState.SCRUB_STATE_RUNNING]: "running",
  [ScrubState.SCRUB_STATE_PAUSED]: "paused",
};

/** A node that has never found damage sends no counts. */
export function toDamageInfo(damage: DamageCounts | undefined): DamageInfo {
  const { recordsDamaged = 0, recordsRepaired = 0, chunksDamaged = 0, chunksRepaired = 0 } = damage ?? {};
  return {
    recordsDamaged,
    recordsRepaired,
    chunksDamaged,
    chunksRepaired,
    ...(damage?.lost ? { lost: damage.lost } : {}),
    ...(damage?.gone ? { gone: damage.gone } : {}),
  };
}
