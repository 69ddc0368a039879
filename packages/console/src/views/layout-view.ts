import { type QuorumFs, toJson } from "@quorumfs/client";
import type { LayoutView } from "../api/index.js";

/** Fetches everything that the layout view shows. */
export async function layoutView(client: QuorumFs, signal: AbortSignal): Promise<LayoutView> {
  const [layout, partitions, history, status] = await Promise.all([
    client.layout.show({ signal }),
    client.layout.partitions({ signal }),
    client.layout.history({ signal }),
    client.status({ signal }),
  ]);
  const change = layout.change ?? history[0];
  return {
    number: layout.number ?? null,
    replicas: status.replicas,
    partitions,
    shares: layout.shares,
    change: change ? toJson(change) : null,
  };
}
