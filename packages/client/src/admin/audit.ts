/**
 * Reads the audit logs of all DataNodes as one, and checks them for tampering. Here a _head_ is the hash of a log up to
 * some entry, as reported to the SuperNode, and a _gap_ is a part of a log that is missing or was changed.
 */
import { CancelScope, invalidArgument, QuorumError } from "@quorumfs/core";
import {
  AuditGap,
  type AuditHead,
  AuditServiceService,
  ListAuditHeadsResponse,
  type RecordRefusalsRequest,
} from "@quorumfs/proto";
import type { ControlPlane } from "../cluster/control-plane.js";
import { type AuditCheck, type AuditEntry, type AuditFinding, toAcceptedFinding } from "../model/audit.js";
import { toCallOptions } from "../operation/call-options.js";
import type { AuditQuery, MaintenanceOptions, OperationOptions } from "../options.js";
import { AuditChecker, type FindingRange, newestHeads } from "./audit-check.js";
import { auditEntries, auditTimeoutMsDefault } from "./audit-entries.js";
import { type AuditSources, briefly, findLogs, type FoundLog, type NodeError } from "./audit-logs.js";

/**
 * The log of operations on files in the buckets that are audited (`buckets.setAudit`).
 *
 * @throws QuorumError `permission_denied` without the `operate` right
 */
export interface Audit {
  /**
   * The entries of all DataNodes, oldest first, including the logs' own notes.
   *
   * @throws QuorumError `unavailable` from the loop, after all available entries, if a DataNode was silent for 5 s, or
   * if no SuperNode could tell which keys `key` or `person` stand for; entries may then be missing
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
   * one result per node, including nodes that have left the cluster, with or without handing their logs over.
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

export function auditOf(sources: AuditSources): Audit {
  const { control, nodes } = sources;
  return {
    entries: (query = {}) => auditEntries(sources, query),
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
  const { heads, formerNodes, leftAtMs } = await listHeads(control, briefly(query));
  const former = [...new Set([...formerNodes, ...heads.map(({ node }) => node)])]
    .filter((node) => !nodes().has(node) && (leftAtMs.get(node) ?? Infinity) >= (query.since ?? 0))
    .sort((a, b) => a - b);
  const hasLostEntries = (node: number, kept: readonly AuditHead[]): boolean => {
    const own = newestHeads(heads.filter((head) => head.node === node));
    if (own.length === 0) return !kept.some((head) => head.node === node);
    const isKept = ({ log, entries }: AuditHead) =>
      kept.some((head) => head.entries >= entries && Buffer.compare(head.log, log) === 0);
    return own.some((head) => !isKept(head) && (head.entries > 0 || formerNodes.includes(node)));
  };
  // A member reports on a log that it has inherited, or that it continues under a new id after a reset.
  const reported = heads.filter(({ node }) => nodes().has(node));
  const suspects = former.filter((node) => hasLostEntries(node, reported));
  if (suspects.length === 0) return undefined;
  // The report on an inherited log may still be on its way.
  const { inherited } = await findLogs(nodes, briefly(query));
  const departed = suspects.filter((node) => hasLostEntries(node, [...reported, ...inherited]));
  if (departed.length === 0) return undefined;
  const [subject, logs] = departed.length === 1 ? ["DataNode", "its log"] : ["DataNodes", "their logs"];
  return `entries are missing, because ${subject} ${departed.join(", ")} left the cluster with ${logs}`;
}

async function checkLogs(
  { control, nodes }: AuditSources,
  { nodes: named, ...options }: MaintenanceOptions,
): Promise<readonly { readonly check: AuditCheck; readonly gaps: readonly FindingRange[] }[]> {
  const { heads, accepted, formerNodes } = await listHeads(control, options);
  const members = new Set(nodes().keys());
  const { logs, inherited, failures } = await findLogs(nodes, options);
  const known = new Set([...members, ...formerNodes, ...[...heads, ...accepted, ...logs].map(({ node }) => node)]);
  const nodesToCheck = named ?? [...known];
  for (const node of nodesToCheck) if (!known.has(node)) throw invalidArgument(`there is no DataNode ${node}`);
  const evidence = { heads, accepted, inherited: new Set(inherited.map(({ log }) => log.toHex())) };
  using signal = new CancelScope(options.signal);
  const call = { ...toCallOptions({ timeoutMs: auditTimeoutMsDefault, ...options }), signal };
  const readLog = async ({ node, holder, channel, log }: FoundLog): Promise<LogAnswer> => {
    const checker = new AuditChecker({ ...evidence, node, hasLeft: node !== holder });
    try {
      const fragments = channel.serverStream(AuditServiceService.readAuditLog, { log }, call);
      for await (const { file, content } of fragments) checker.add(file, content);
      return { node, checker, ...(node !== holder && { keptBy: holder }) };
    } catch (thrown) {
      return { node, error: QuorumError.from(thrown) };
    }
  };
  const isChecked = ({ node }: { readonly node: number }) => nodesToCheck.includes(node);
  const answers: LogAnswer[] = [
    ...failures.filter(isChecked),
    ...(await Promise.all(logs.filter(isChecked).map(readLog))),
  ];
  // A node that was reset with a new store continues its log under a new id, which the SuperNode may not know yet.
  const nodeByLog = new Map(answers.map(({ node, checker }) => [checker?.log, node]));
  const reassignedHeads = newestHeads(heads).map((head) => ({
    ...head,
    node: nodeByLog.get(head.log.toHex()) ?? head.node,
  }));
  const withoutLog = new Set(nodesToCheck.filter((id) => !answers.some(({ node }) => node === id)));
  for (const node of withoutLog) {
    const checker = new AuditChecker({ ...evidence, node, heads: [...heads, ...reassignedHeads], hasLeft: true });
    answers.push({ node, checker });
  }
  // Fetched last, because files may have expired during the read.
  const { expired } = await listHeads(control, options);
  return answers
    .sort((a, b) => a.node - b.node)
    .map(({ node, checker, keptBy, error }) => {
      if (error) return { check: { node, error }, gaps: [] };
      const acceptedFindings = accepted.filter((gap) => gap.node === node).map(toAcceptedFinding);
      const check = {
        node,
        ...(keptBy !== undefined && { keptBy }),
        ...checker.result(expired),
        ...(acceptedFindings.length > 0 && { accepted: acceptedFindings }),
      };
      return { check, gaps: checker.gaps };
    })
    .filter(({ check }) => !withoutLog.has(check.node) || isNotable(check));
}

type LogAnswer =
  | { readonly node: number; readonly checker: AuditChecker; readonly keptBy?: number; readonly error?: undefined }
  | (NodeError & { readonly checker?: undefined; readonly keptBy?: undefined });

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
