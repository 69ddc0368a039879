import type { Target, WaitingRequest } from "../routing/target.js";
import type { OperationDeps } from "./operation-deps.js";
import type { OperationSpec, Request } from "./operation-spec.js";

/**
 * A coordinator sends the content to all other replicas, so larger puts would fill the network link of a single node.
 */
const pinnedBytesMax = 4096;

/** `turns` queues this client's mutations of each file, and remembers which node is coordinating them. */
type Deps = Pick<OperationDeps, "dataNodes" | "turns">;

interface PickedFor {
  readonly kind: WaitingRequest["kind"];
  readonly spec: OperationSpec;
}

/**
 * The DataNode for an operation's next attempt.
 *
 * @param tried nodes to exclude
 */
export function pickCoordinator(
  deps: Deps,
  operation: PickedFor,
  tried: readonly number[],
  nowMs: number,
): Target | undefined {
  const best = pickUntried(deps, operation, tried, nowMs);
  if (!best?.isDown) return best;
  const excluded = [...tried, ...deps.dataNodes.outages.unconnected(operation.spec.timeoutMs)];
  // Without any left, a new round begins, unless this is its first attempt.
  return pickUntried(deps, operation, excluded, nowMs) ?? (tried.length === 0 ? best : undefined);
}

function pickUntried(
  deps: Deps,
  { kind, spec }: PickedFor,
  tried: readonly number[],
  nowMs: number,
): Target | undefined {
  if (kind === "list") return deps.dataNodes.pickByLoad(spec.replicas, tried, nowMs);
  if (kind === "read") return deps.dataNodes.pickReader(spec.replicas, tried, nowMs);
  return pickWriter(deps, spec, tried, nowMs);
}

/** The node that is already working on the file for this client, or else the file's first healthy replica. */
function pickWriter(
  { dataNodes, turns }: Deps,
  { name, replicas }: OperationSpec,
  tried: readonly number[],
  nowMs: number,
): Target | undefined {
  const currentCoordinator = turns.coordinatorOf(name);
  const sharedTarget =
    currentCoordinator !== undefined && turns.isShared(name) ? dataNodes.target(currentCoordinator) : undefined;
  // Other mutations of the file are running there. Stay with them while the node is up (tier 0), even if it is slow.
  if (sharedTarget?.tier === 0 && !tried.includes(sharedTarget.id)) {
    // If it is slow, later mutations wait until the running ones have ended, and then pick a node afresh.
    if (sharedTarget.isSlow(nowMs)) turns.leaveCoordinator(name);
    return sharedTarget;
  }
  const target = dataNodes.pickWriter(replicas, tried, nowMs, currentCoordinator);
  if (target) turns.setCoordinator(name, target.id);
  return target;
}

/**
 * The pinned DataNode, if the first attempt of this mutation should go there instead of to the usual one.
 *
 * The pinned node gets one write of a file at a time, and none while writes of that file are queued. So if another
 * client starts to write the file through its first replica, the two coordinators compete for one write at most.
 */
export function pickPinnedCoordinator(
  { dataNodes, turns }: Deps,
  { name, request, replicas }: OperationSpec,
  nowMs: number,
): Target | undefined {
  const target = mayBePinned(request) ? dataNodes.pickPinned(replicas, nowMs) : undefined;
  // The first replica is the usual coordinator anyway, so a write to it need not be pinned.
  return target && target.id !== replicas[0] && turns.reserve(name) ? target : undefined;
}

/** A condition suggests that other clients write the file too. */
function mayBePinned(request: Request): boolean {
  if (request.$case !== "put" && request.$case !== "delete") return false;
  const { mutation } = request.value;
  if (mutation?.condition || mutation?.mayHaveRun) return false;
  if (request.$case === "delete") return true;
  const { content, manifest } = request.value;
  return content.length <= pinnedBytesMax && manifest.length === 0;
}
