/** How many disks of a single machine may fail, in words. */
import type { ClusterStatus, Placement } from "@quorumfs/client";
import { assignmentsOf, countText, membersOf, survivalOf } from "@quorumfs/core";

/** The paths of the disks in use, if the cluster is one machine with several disks. Otherwise empty. */
export function ownDisksOf({ nodes }: Pick<ClusterStatus, "nodes">): readonly string[] {
  const active = nodes.filter(({ role }) => role === "active");
  const paths = new Set(active.flatMap(({ disk }) => disk ?? []));
  const isOneMachine = active.every(({ machine, disk }) => disk !== undefined && machine === active[0]?.machine);
  return isOneMachine && paths.size > 1 ? [...paths] : [];
}

/** @returns undefined unless the cluster is one machine with several disks */
export function diskToleranceText(status: ClusterStatus, placement: Placement): string | undefined {
  const { replicas, change } = status;
  const { length } = ownDisksOf(status);
  if (length === 0) return undefined;
  const start = `${length} disks, ${replicas === 1 ? "1 copy" : `${replicas} copies`} of each file`;
  if (replicas === 1) {
    const advice = change ? "" : `; for more copies, run: quorumfs layout apply --replicas ${Math.min(3, length)}`;
    return `${start}: no disk may fail${advice}`;
  }
  const holders = new Set(assignmentsOf(placement.layout).flatMap(membersOf));
  const down = placement.down.filter((id) => holders.has(id)).length;
  if (replicas === 2 && down === 0)
    return `${start}: if 1 disk fails, nothing is lost, but requests fail until it is swapped`;
  const spare = survivalOf(placement, placement).files.disks;
  const left = spare > 0 ? countText(spare, down > 0 ? "more disk" : "disk") : down > 0 ? "no other disk" : "no disk";
  return `${start}: ${down > 0 ? `${down} down or not refilled yet; ` : ""}${left} may fail`;
}
