import { assignmentsOf, isMoving, type Layout, type Targets } from "@quorumfs/core";
import type { LayoutChange } from "@quorumfs/proto";
import { type Change, changeStateToWire, isUnderWay } from "./change.js";
import { remainingIn } from "./next-step.js";

/** A longer list would be hard to read; further obstacles appear once these are cleared. */
const obstaclesMax = 10;

/** Describes a change and its progress for clients. */
export function changeToWire(
  change: Change,
  now: {
    readonly layout: Layout | undefined;
    readonly targets: Targets | undefined;
    /** Undefined if it is not known. */
    readonly remainingMs: number | undefined;
    readonly obstacles: readonly string[];
  },
): LayoutChange {
  const { layout, targets, obstacles } = now;
  const isRunning = isUnderWay(change) && layout && targets;
  const movesLeft = isRunning ? remainingIn(layout, targets) : change.movesTotal - change.movesDone;
  const omittedCount = obstacles.length - obstaclesMax;
  return {
    id: change.id,
    state: changeStateToWire[change.state],
    reason: change.reason,
    startedAtMs: change.startedAtMs,
    endedAtMs: change.endedAtMs,
    firstLayout: change.firstLayout,
    lastLayout: change.lastLayout,
    movesTotal: change.movesTotal,
    movesDone: Math.max(0, change.movesTotal - movesLeft),
    moving: isRunning ? assignmentsOf(layout).filter(isMoving).length : 0,
    bytesTotal: change.bytesTotal,
    remainingMs: isRunning ? Math.round(now.remainingMs ?? 0) : 0,
    obstacles: [...obstacles.slice(0, obstaclesMax), ...(omittedCount > 0 ? [`and ${omittedCount} more`] : [])],
  };
}
