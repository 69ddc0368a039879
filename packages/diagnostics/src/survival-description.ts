import type { ClusterStatus, Placement } from "@quorumfs/client";
import {
  assignmentsOf,
  countText,
  diagnose,
  formatBytes,
  membersOf,
  type Survival,
  survivalOf,
  type Tolerance,
} from "@quorumfs/core";
import { diskToleranceText } from "./disk-tolerance.js";

/** What `status` and the console say that the cluster survives; undefined while that is unknown, or files fail already. */
export function survivalLine(status: ClusterStatus, placement: Placement): string | undefined {
  if (status.layout === undefined || status.outdated) return undefined;
  if (diagnose(placement, status.nodes).outages.length > 0) return undefined;
  return diskToleranceText(status, placement) ?? survivalText(status, placement, survivalOf(placement, placement));
}

/** What may fail now with every file still readable and writable, such as `survives the loss of any 2 machines or 1 zone`. */
function survivalText(
  status: Pick<ClusterStatus, "coding">,
  placement: Placement,
  { files, superNodes }: Survival,
): string {
  const holders = new Set(assignmentsOf(placement.layout).flatMap(membersOf));
  const more = placement.down.some((id) => holders.has(id)) ? "more " : "";
  if (files.disks === 0) return `survives no ${more && "further "}failure`;
  if (files.machines === 0)
    return `survives the loss of any ${countText(files.disks, `${more}DataNode`)}${shardsProviso(status)}, but not of a machine`;
  const hasZones = new Set(placement.nodes.flatMap(({ id, zone }) => (holders.has(id) ? zone : []))).size > 1;
  const lossOf = ({ machines, zones }: Tolerance): string => {
    const orZones = zones > 0 ? ` or ${countText(zones, "zone")}` : hasZones ? ", but not of a zone" : "";
    return `the loss of any ${countText(machines, `${more}machine`)}${orZones}`;
  };
  const text = `survives ${lossOf(files)}${shardsProviso(status)}`;
  if (!superNodes || (superNodes.machines >= files.machines && superNodes.zones >= files.zones)) return text;
  const weaker = superNodes.machines === 0 ? "depend on one machine" : `survive ${lossOf(superNodes)}`;
  return `${text}; the SuperNodes ${weaker}`;
}

/** Ends a promise that rests on the shard tables, which say only where shards belong. Empty if all are there. */
export function shardsProviso({ coding }: Pick<ClusterStatus, "coding">): string {
  if (coding?.scanning) return ", once the DataNodes have checked their shards";
  return coding?.convertingBytes ? `, once ${formatBytes(coding.convertingBytes)} are coded or moved` : "";
}
