/** Commands name a single DataNode by its id, and all DataNodes of a machine by the machine's name or address. */
import { invalidArgument, isCalled } from "@quorumfs/core";
import type { NodeChange, NodeInfo } from "@quorumfs/client";

/** @throws QuorumError `invalid_argument` */
export function idsOf(name: string | number, nodes: readonly NodeInfo[]): readonly number[] {
  const onMachine = nodes.filter((node) => isCalled(node, String(name)));
  if (onMachine.length > 0) return onMachine.map(({ id }) => id);
  const id = Number(name);
  if (Number.isInteger(id) && id >= 1 && id <= 0xffff_ffff) return [id];
  throw invalidArgument(
    `${JSON.stringify(name)} is not the id of a DataNode or the name or address of a machine; see quorumfs node list`,
  );
}

/** @throws QuorumError `invalid_argument` */
export function roleChanges(
  names: readonly (string | number)[],
  role: NodeChange["role"],
  nodes: readonly NodeInfo[],
): readonly NodeChange[] {
  return names.flatMap((name) => idsOf(name, nodes)).map((node) => ({ node, role }));
}

/**
 * Gives each replaced node a successor, round robin. If the two machines have different numbers of DataNodes, the layout
 * plan evens out the partitions among the new ones.
 *
 * @throws QuorumError `invalid_argument`
 */
export function replacementChanges(
  { old, replacement, role }: { readonly old: string; readonly replacement: string; readonly role: NodeChange["role"] },
  nodes: readonly NodeInfo[],
): readonly NodeChange[] {
  const leavingIds = idsOf(old, nodes);
  return idsOf(replacement, nodes).flatMap((replacedBy, successorIndex, successors) =>
    leavingIds
      .filter((_, index) => index % successors.length === successorIndex)
      .map((node) => ({ node, role, replacedBy })),
  );
}
