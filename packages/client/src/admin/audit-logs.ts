/** Finds the audit logs that the DataNodes have: their own, and those that nodes have handed over when they left. */
import type { Channel, Clock, QuorumError } from "@quorumfs/core";
import { type AuditHead, AuditServiceService } from "@quorumfs/proto";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import type { AccessKeyInfo } from "../model/access-key.js";
import type { OperationOptions } from "../options.js";

/** A server that says nothing for this long counts as hung, so that it does not hold up the others' entries. */
export const silenceMsMax = 5000;

export interface AuditSources {
  readonly control: ControlPlane;
  readonly nodes: NodeChannels;
  readonly listKeys: (options: OperationOptions) => Promise<readonly AccessKeyInfo[]>;
  readonly clock: Clock;
}

export interface FoundLog {
  /** The DataNode that wrote it. */
  readonly node: number;
  /** The DataNode that has it. */
  readonly holder: number;
  readonly channel: Channel;
  /** The log's id as requests name it: empty for the holder's own. */
  readonly log: Uint8Array;
}

export interface NodeError {
  readonly node: number;
  readonly error: QuorumError;
}

/** @param options.timeoutMs how long each node has to answer */
export async function findLogs(
  nodes: NodeChannels,
  options: OperationOptions,
): Promise<{
  readonly logs: readonly FoundLog[];
  /** The ends of those logs that were handed over. */
  readonly inherited: readonly AuditHead[];
  readonly failures: readonly NodeError[];
}> {
  const answers = await askNodes(nodes, options, async (channel, call) => {
    const { logs } = await channel.unary(AuditServiceService.listAuditLogs, {}, call);
    return { channel, heads: logs };
  });
  const members = new Set(answers.map(({ node }) => node));
  const holders = answers.flatMap(({ node, answer }) => (answer ? { ...answer, holder: node } : []));
  const own = holders.map(({ holder, channel }) => ({ node: holder, holder, channel, log: new Uint8Array(0) }));
  // A removal that was called off leaves a copy behind. The writer's own log counts, or else the longest copy.
  const all = holders.flatMap(({ heads, ...holder }) => heads.map((head) => ({ ...holder, ...head })));
  const ownIds = new Set(all.filter(({ node, holder }) => node === holder).map(({ log }) => log.toHex()));
  const copies = all.filter(({ node, log }) => !members.has(node) && !ownIds.has(log.toHex()));
  const longest = new Map(copies.sort((a, b) => a.entries - b.entries).map((copy) => [copy.log.toHex(), copy]));
  const failures = answers.flatMap(({ node, error }) => (error ? { node, error } : []));
  const inherited = [...longest.values()];
  return { logs: [...own, ...inherited], inherited, failures };
}

/** Options for a call that must not hold up the entries. */
export function briefly({ signal, timeoutMs = Infinity }: OperationOptions): OperationOptions {
  return { timeoutMs: Math.min(timeoutMs, silenceMsMax), ...(signal && { signal }) };
}
