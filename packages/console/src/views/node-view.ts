import { type NodeInfo, toJson } from "@quorumfs/client";
import { conditionOfNode, unrepairedCount } from "@quorumfs/core";
import type { NodeLoad, NodeView } from "../api/index.js";
import { sampledLoad } from "./live-sample.js";

export function nodeView(node: NodeInfo): NodeView {
  const { id, address, zone, role, version, incarnation, load } = node;
  return {
    id,
    address,
    zone,
    disk: node.disk ?? null,
    state: conditionOfNode(node),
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
  const { operationsPerSecond, full, overbookedBytes, chunks, damage } = load;
  return {
    ...sampledLoad(load),
    operationsPerSecond,
    capacityBytes,
    full,
    overbookedBytes,
    chunks,
    damaged: unrepairedCount(damage),
  };
}
