import type { Layout } from "@quorumfs/client";
import { whereText } from "@quorumfs/core";

export type KnownNodes = ReturnType<Layout["knownNodes"]>;

/** Such as `node 2 on n3`. A node that has left the cluster gets no machine. */
export function nodeName(nodes: KnownNodes, ...ids: readonly number[]): string {
  return `node ${ids.join(", ")}${whereText(ids.flatMap((id) => nodes.find((node) => node.id === id) ?? []))}`;
}
