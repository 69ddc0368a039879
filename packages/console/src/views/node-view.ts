import { type NodeInfo, toJson } from "@quorumfs/client";
import type { NodeLoad, NodeView } from "../api/index.js";
import { sampledLoad } from "./live-sample.js";

export function nodeView(node: NodeInfo): NodeView {
  const { id, address, zone, state, role, version, incarnation, load } = node;
  return {
    id,
    address,
    zone,
    disk: node.disk ?? null,
    state,
    stateSinceMs: node.stateSince.getTime(),
    role,
    version,
    incarnation,
    load: load ? nodeLoad(load, node.capacityBytes) : null,
    sync: load?.sync ? toJson(load.sync) : null,
  };
}

type Load = NonNullable<NodeInfo["load"]>;

function nodeLoad(load: Load, capacityBytes: number): NodeLoad {
  const { operationsPerSecond, full, records, chunks, chunkBytes, damage } = load;
  return {
    ...sampledLoad(load),
    operationsPerSecond,
    capacityBytes,
    full,
    records,
    chunks,
    chunkBytes,
    damaged: unrepairedCount(damage),
  };
}

/** Counts the damage that was found and is not known to be repaired. */
function unrepairedCount({ recordsDamaged, recordsRepaired, chunksDamaged, chunksRepaired }: Load["damage"]): number {
  return Math.max(0, recordsDamaged - recordsRepaired) + Math.max(0, chunksDamaged - chunksRepaired);
}
