import { type CallContext, denied, QuorumError } from "@quorumfs/core";
import type { ReplicaContext } from "./replica-context.js";

/** The caller of a replica: a DataNode of this cluster, or its SuperNode. */
export type Caller = { readonly kind: "node"; readonly node: number } | { readonly kind: "supernode" };

/**
 * Identifies the caller, since only members may vote. Without TLS its claimed identity is unverified; the check then
 * only catches mistakes, such as a node of another cluster on the same machine.
 *
 * @throws QuorumError `permission_denied`; `unavailable` until this node knows its own cluster
 */
export function callerOf(call: CallContext, context: ReplicaContext): Caller {
  const { clusterId } = context;
  if (clusterId === undefined) {
    throw new QuorumError({ code: "unavailable", message: "this DataNode has not joined its cluster yet" });
  }
  const cluster = call.identity.get("quorumfs-cluster");
  if (cluster === undefined) throw denied("only DataNodes can vote; clients use FileService");
  if (cluster !== clusterId) throw denied(`this DataNode belongs to cluster ${clusterId}, not ${cluster}`);
  const text = call.identity.get("quorumfs-node") ?? "";
  if (text === "0") return { kind: "supernode" };
  const node = /^[1-9]\d{0,9}$/.test(text) ? Number(text) : undefined;
  if (node === undefined || !context.isMember(node)) throw denied(`node ${text} is not a member of this cluster`);
  return { kind: "node", node };
}

/**
 * Whether the caller claims to be a node rather than a client. Unverified: use it only where a false claim makes this
 * node more cautious.
 */
export function isFromNode(call: CallContext): boolean {
  return call.identity.has("quorumfs-node");
}

/** @throws QuorumError `permission_denied` for the SuperNode, which may read but not vote */
export function votingCaller(call: CallContext, context: ReplicaContext): number {
  const caller = callerOf(call, context);
  if (caller.kind === "node") return caller.node;
  throw denied("the SuperNode cannot vote");
}
