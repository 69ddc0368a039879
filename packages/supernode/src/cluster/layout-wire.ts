import { type Layout, nodeId, type Recovery } from "@quorumfs/core";
import type { Layout as LayoutMessage } from "@quorumfs/proto";

export function layoutToWire(layout: Layout): LayoutMessage {
  return {
    number: layout.number,
    replicas: layout.replicas,
    resizedAt: layout.resizedAt,
    ...(layout.recovery && { recovery: recoveryToWire(layout.recovery) }),
    partitions: layout.partitions.map(({ nodes, joining, layout: number, survivors }) => ({
      nodes: [...nodes],
      joining: [...joining],
      layout: number,
      ...(survivors && { survivors }),
    })),
  };
}

export function layoutFromWire(message: LayoutMessage): Layout {
  return {
    number: message.number,
    replicas: message.replicas,
    resizedAt: message.resizedAt,
    ...(message.recovery && { recovery: message.recovery }),
    partitions: message.partitions.map(({ nodes, joining, layout, survivors }) => ({
      nodes: nodes.map(nodeId),
      joining: joining.map(nodeId),
      layout,
      ...(survivors && { survivors }),
    })),
  };
}

function recoveryToWire(recovery: Recovery): LayoutMessage["recovery"] {
  const losses = recovery.losses.map((loss) => ({ ...loss, partitions: [...loss.partitions] }));
  return { ...recovery, lostNodes: [...recovery.lostNodes], losses };
}
