/** A diagnosis in words. Each text completes a line, and has neither a capital at its start nor a full stop. */
import { hostOf, hostsOf, type OnHost } from "../layout/host.js";
import { isDisplaced } from "../layout/machine.js";
import type { LastResort, NextStep, NodeWait } from "./diagnosis.js";

interface NamedNode extends OnHost {
  readonly id: number;
}

/** More would not fit a line. */
const hostsNamedMax = 4;

/** Such as `DataNodes 2, 3 on n3, n1`. The numbers follow the order of joining, so they do not tell the machine. */
export function nodesText(nodes: readonly NamedNode[]): string {
  return numbersText(nodes.map(({ id }) => id)) + whereText(nodes);
}

/** As {@link nodesText}, for nodes that are given by number. One that is not among `members` gets no machine. */
export function nameNodes(members: Iterable<NamedNode>, ...ids: readonly number[]): string {
  const known = [...members];
  return numbersText(ids) + whereText(ids.flatMap((id) => known.find((node) => node.id === id) ?? []));
}

/** Such as `DataNodes 2, 3`. For readers who must not learn the machines, such as any S3 client. */
export function numbersText(ids: readonly number[]): string {
  return `DataNode${ids.length === 1 ? "" : "s"} ${ids.join(", ")}`;
}

/** Such as ` on n3, n1`, to follow the nodes' numbers. Empty if they are on loopback. */
export function whereText(nodes: readonly OnHost[]): string {
  const hosts = hostsOf(nodes.filter((node) => !isDisplaced(node) && hostOf(node) !== "localhost"));
  if (hosts.length === 0) return "";
  return ` on ${hosts.length > hostsNamedMax ? `${hosts.length} machines` : hosts.join(", ")}`;
}

/** Follows the name of a node. */
export function waitText({ awaited }: NodeWait): string {
  return `waits for ${awaited} to confirm that its store is not an old copy`;
}

/** What an operator can do about one DataNode that waits. */
export function waitAdvice(node: number, { endsInMs }: Pick<NodeWait, "endsInMs">): string {
  return endsInMs === undefined
    ? `start what it waits for; if that is impossible, and this node was not restored, run: quorumfs node trust ${node}`
    : `it serves without them within ${secondsText(endsInMs)}, so there is nothing to do`;
}

/**
 * @param options.mayBeLost whether the nodes have been down for so long that giving them up is worth a mention. That
 *   cannot be undone, and a restart looks like a failure at first
 */
export function nextStepText(step: NextStep<NamedNode>, { mayBeLost }: { readonly mayBeLost: boolean }): string {
  const { nodes } = step;
  if (step.kind === "wait")
    return `wait: ${nodesText(nodes)} will serve without any help within ${secondsText(step.forMs)}`;
  const { otherwise } = step;
  const first = `bring back ${nodes.length > 0 ? nodesText(nodes) : "the DataNodes that are awaited"}`;
  return mayBeLost || otherwise.kind === "trust"
    ? `${first}; if that is impossible: ${lastResortText(otherwise, nodes)}`
    : first;
}

/** @param gone the nodes that never come back */
export function lastResortText(resort: LastResort<NamedNode>, gone: readonly NamedNode[]): string {
  const idsOf = (nodes: typeof gone): string => nodes.map(({ id }) => id).join(" ");
  const price = "losesShards" in resort && resort.losesShards ? ", which loses erasure-coded files" : "";
  switch (resort.kind) {
    case "trust":
      return `quorumfs node trust ${idsOf(resort.nodes)}, unless ${nodesText(resort.nodes)} came from a restored disk`;
    case "remove":
      return `quorumfs node remove ${idsOf(gone)} --lost${price}`;
    case "replace":
      return `start it with an empty disk, or start a new machine and run quorumfs node replace ${oldName(gone)} NEW --lost${price}`;
    case "recover":
      return `quorumfs recover start ${idsOf(gone)} --plan shows what would be lost`;
  }
}

/** `node replace` takes one name, of a DataNode or of a machine. */
function oldName(gone: readonly NamedNode[]): string {
  const [name = "OLD", ...others] = gone.length === 1 ? gone.map(({ id }) => String(id)) : hostsOf(gone);
  return others.length === 0 && name !== "localhost" ? name : "OLD";
}

function secondsText(ms: number): string {
  return `${Math.max(1, Math.ceil(ms / 1000))} s`;
}
