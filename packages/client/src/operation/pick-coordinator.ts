import type { FileRequest } from "@quorumfs/proto";
import type { Target } from "../routing/target.js";
import type { OperationDeps } from "./operation-deps.js";

/** A coordinator sends the content to all other replicas, so larger puts would fill the network link of a single node. */
const pinnedBytesMax = 4096;

interface Write {
  readonly name: string;
  readonly request: NonNullable<FileRequest["operation"]>;
  readonly replicas: readonly number[];
}

/**
 * The DataNode for the next attempt of a mutation: the one that is already working on the file for this client, or else the
 * pinned one, or else the file's first replica that is well.
 *
 * @param tried ids that are out of the question
 */
export function pickCoordinator(
  { dataNodes, turns }: Pick<OperationDeps, "dataNodes" | "turns">,
  { name, request, replicas }: Write,
  tried: readonly number[],
  nowMs: number,
): Target | undefined {
  const present = turns.coordinatorOf(name);
  const shared = present !== undefined && turns.isShared(name) ? dataNodes.target(present) : undefined;
  if (shared?.tier === 0 && !tried.includes(shared.id)) {
    const hasLostPin = turns.isPinned(name) && dataNodes.pin.nodeAt(nowMs) !== shared.id;
    if (hasLostPin || shared.isSlow(nowMs)) turns.leaveCoordinator(name);
    return shared;
  }
  const pinned = mayBePinned(request) ? dataNodes.pickPinned(replicas, tried, nowMs) : undefined;
  const target = pinned ?? dataNodes.pickWriter(replicas, tried, nowMs, turns.isPinned(name) ? undefined : present);
  if (target) turns.setCoordinator(name, target.id, { isPinned: target === pinned && target.id !== replicas[0] });
  return target;
}

/** A condition suggests that other clients write the file too. */
function mayBePinned(request: Write["request"]): boolean {
  if (request.$case !== "put") return false;
  const { content, manifest, mutation } = request.value;
  return content.length <= pinnedBytesMax && manifest.length === 0 && !mutation?.condition && !mutation?.mayHaveRun;
}
