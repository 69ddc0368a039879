import type { Placement } from "@quorumfs/client";
import { assignmentsOf, countText, membersOf, type Survival, type Tolerance } from "@quorumfs/core";

/** What may fail now with every file still readable and writable, such as `survives the loss of any 2 machines or 1 zone`. */
export function survivalText(placement: Placement, { files, superNodes }: Survival): string {
  const holders = new Set(assignmentsOf(placement.layout).flatMap(membersOf));
  const more = placement.down.some((id) => holders.has(id)) ? "more " : "";
  if (files.disks === 0) return `survives no ${more && "further "}failure`;
  if (files.machines === 0)
    return `survives the loss of any ${countText(files.disks, `${more}DataNode`)}, but not of a machine`;
  const hasZones = new Set(placement.nodes.flatMap(({ id, zone }) => (holders.has(id) ? zone : []))).size > 1;
  const lossOf = ({ machines, zones }: Tolerance): string => {
    const orZones = zones > 0 ? ` or ${countText(zones, "zone")}` : hasZones ? ", but not of a zone" : "";
    return `the loss of any ${countText(machines, `${more}machine`)}${orZones}`;
  };
  const text = `survives ${lossOf(files)}`;
  if (!superNodes || (superNodes.machines >= files.machines && superNodes.zones >= files.zones)) return text;
  const weaker = superNodes.machines === 0 ? "depend on one machine" : `survive ${lossOf(superNodes)}`;
  return `${text}; the SuperNodes ${weaker}`;
}
