/**
 * Reads the audit logs of all DataNodes as one, and checks them for tampering. Here a _head_ is the hash of a log up to
 * some entry, as reported to the SuperNode, and a _gap_ is a part of a log that is missing or was changed.
 */
import { QuorumError } from "@quorumfs/core";
import { AuditGap, AuditServiceService, ListAuditHeadsResponse, type RecordRefusalsRequest } from "@quorumfs/proto";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { type AuditCheck, type AuditEntry, type AuditFinding, toAcceptedFinding } from "../model/audit.js";
import { toCallOptions } from "../operation/call-options.js";
import type { AuditQuery, MaintenanceOptions, OperationOptions } from "../options.js";
import { AuditChecker, type FindingRange, newestHeads } from "./audit-check.js";
import { auditEntries, auditTimeoutMsDefault } from "./audit-entries.js";

/**
 * The log of operations on files in the buckets that are audited (`buckets.setAudit`).
 *
 * @throws QuorumError `permission_denied` without the `operate` right
 */
export interface Audit {
  /**
   * The entries of all DataNodes, oldest first, including the logs' own notes.
   *
   * @throws QuorumError `unavailable` from the loop, after all available entries, if a DataNode did not answer; entries
   * that only it has are missing
   */
  entries(query?: AuditQuery): AsyncIterable<AuditEntry>;
  /**
   * Says which entries {@link entries} lacks, because DataNodes have left the cluster with their logs.
   *
   * @returns a sentence; undefined if none are missing from the time after `since`
   */
  gap(query?: Pick<AuditQuery, "since" | "signal" | "timeoutMs">): Promise<string | undefined>;
  /**
   * Reads the whole logs, and checks them against the hashes reported to the SuperNode while they were written. Returns
   * one result per node, including nodes that have left the cluster and taken their logs with them.
   */
  verify(options?: MaintenanceOptions): Promise<readonly AuditCheck[]>;
  /**
   * Checks the log of one node, and accepts what is found. From then on {@link verify} lists it under `accepted`
   * instead of `findings`. This cannot be undone.
   *
   * @returns the findings that were accepted; empty if there were none
   * @throws QuorumError `unavailable` if the node is a member and does not answer
   */
  accept(node: number, options: OperationOptions & { readonly reason: string }): Promise<readonly AuditFinding[]>;
  /**
   * For gateways: asks a DataNode to log requests that the gateway refused, and that therefore never reached a
   * DataNode.
   *
   * @throws QuorumError `permission_denied` for other callers in a cluster with TLS; `unavailable` if no DataNode takes
   *   them
   */
  recordRefusals(refusals: RecordRefusalsRequest, options?: OperationOptions): Promise<void>;
}

interface AuditSources {
  readonly control: ControlPlane;
  readonly nodes: NodeChannels;
}

export function auditOf(sources: AuditSources): Audit {
  const { control, nodes } = sources;
  return {
    entries: (query = {}) => auditEntries(nodes, query),
    gap: (query = {}) => gapOf(sources, query),
    verify: async (options = {}) => (await checkLogs(sources, options)).map(({ check }) => check),
    async accept(node, { reason, ...options }) {
      const [result] = await checkLogs(sources, { ...options, nodes: [node] });
      if (!result) return [];
      const { check, gaps } = result;
      if (check.error) throw check.error;
      const request = { gaps: gaps.map((gap) => AuditGap.fromPartial(gap)), reason };
      const title = `audit accept ${node}`;
      await control.command(AuditServiceService.acceptAuditGaps, request, { ...options, title });
      return check.findings;
    },
    async recordRefusals(refusals, options = {}) {
      let failure: unknown = new QuorumError({ code: "unavailable", message: "the cluster has no DataNodes" });
      for (const { channel } of nodes().values()) {
        try {
          await channel.unary(AuditServiceService.recordRefusals, refusals, toCallOptions(options));
          return;
        } catch (thrown) {
          failure = thrown;
        }
      }
      throw failure;
    },
  };
}

async function gapOf({ control, nodes }: AuditSources, query: AuditQuery): Promise<string | undefined> {
  const { heads, formerNodes, leftAtMs } = await listHeads(control, query);
  // A node that was reset with a new store continues its log under a new id.
  const keptLogs = new Set(heads.filter(({ node }) => nodes().has(node)).map(({ log }) => log.toHex()));
  const hasLostEntries = (node: number): boolean => {
    const own = heads.filter((head) => head.node === node);
    if (own.length === 0) return true;
    return own.some(({ log, entries }) => !keptLogs.has(log.toHex()) && (entries > 0 || formerNodes.includes(node)));
  };
  const departed = [...new Set([...formerNodes, ...heads.map(({ node }) => node)])]
    .filter((node) => !nodes().has(node) && (leftAtMs.get(node) ?? Infinity) >= (query.since ?? 0))
    .filter(hasLostEntries)
    .sort((a, b) => a - b);
  if (departed.length === 0) return undefined;
  const [subject, logs] = departed.length === 1 ? ["DataNode", "its log"] : ["DataNodes", "their logs"];
  return `entries are missing, because ${subject} ${departed.join(", ")} left the cluster with ${logs}`;
}

async function checkLogs(
  { control, nodes }: AuditSources,
  options: MaintenanceOptions,
): Promise<readonly { readonly check: AuditCheck; readonly gaps: readonly FindingRange[] }[]> {
  const { heads, accepted, formerNodes } = await listHeads(control, options);
  const members = nodes();
  const departedNodes = new Set([...formerNodes, ...[...heads, ...accepted].map(({ node }) => node)]);
  for (const node of members.keys()) departedNodes.delete(node);
  const nodesToCheck = options.nodes ?? [...members.keys(), ...departedNodes];
  const readLog = (node: number) =>
    askNodes(nodes, { timeoutMs: auditTimeoutMsDefault, ...options, nodes: [node] }, async (channel, callOptions) => {
      const checker = new AuditChecker({ node, heads, accepted });
      const pieces = channel.serverStream(AuditServiceService.readAuditLog, {}, callOptions);
      for await (const { file, content } of pieces) checker.add(file, content);
      return checker;
    });
  const answers = (await Promise.all(nodesToCheck.filter((node) => !departedNodes.has(node)).map(readLog))).flat();
  // A node that was reset with a new store continues its log under a new id, which the SuperNode may not know yet.
  const nodeByLog = new Map(answers.map(({ node, answer }) => [answer?.log, node]));
  const reassignedHeads = newestHeads(heads).map((head) => ({
    ...head,
    node: nodeByLog.get(head.log.toHex()) ?? head.node,
  }));
  for (const node of nodesToCheck.filter((id) => departedNodes.has(id))) {
    answers.push({
      node,
      answer: new AuditChecker({ node, heads: [...heads, ...reassignedHeads], accepted, hasLeft: true }),
    });
  }
  // Fetched last, because files may have expired during the read.
  const { expired } = await listHeads(control, options);
  return answers
    .sort((a, b) => a.node - b.node)
    .map(({ node, answer, error }) => {
      if (error) return { check: { node, error }, gaps: [] };
      const acceptedFindings = accepted.filter((gap) => gap.node === node).map(toAcceptedFinding);
      return {
        check: { node, ...answer.result(expired), ...(acceptedFindings.length > 0 && { accepted: acceptedFindings }) },
        gaps: answer.gaps,
      };
    })
    .filter(({ check }) => !departedNodes.has(check.node) || isNotable(check));
}

function isNotable(check: AuditCheck): boolean {
  return check.error !== undefined || check.findings.length > 0 || check.accepted !== undefined;
}

/** The heads of all logs, as reported to the SuperNode. */
async function listHeads(control: ControlPlane, options: OperationOptions): Promise<ListAuditHeadsResponse> {
  const all = ListAuditHeadsResponse.fromPartial({});
  for await (const page of control.channel.serverStream(
    AuditServiceService.listAuditHeads,
    {},
    toCallOptions(options),
  )) {
    all.heads.push(...page.heads);
    all.expired.push(...page.expired);
    all.accepted.push(...page.accepted);
    all.formerNodes.push(...page.formerNodes);
    for (const [node, atMs] of page.leftAtMs) all.leftAtMs.set(node, atMs);
  }
  return all;
}
