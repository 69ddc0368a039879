import {
  type CallContext,
  type Clock,
  invalidArgument,
  QuorumError,
  type Route,
  serverStreamRoute,
  unaryRoute,
} from "@quorumfs/core";
import {
  AuditServiceService,
  type HandOverAuditLogRequest,
  type ListAuditEntriesRequest,
  type ListAuditEntriesResponse,
} from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import { auditMatcher } from "../../observe/audit/audit-filter.js";
import type { AuditLog } from "../../observe/audit/audit-log.js";
import type { InheritedLogs } from "../../observe/audit/inherited-logs.js";
import { headAt, type StoredLog } from "../../observe/audit/stored-log.js";
import type { FileAudit } from "./file-audit.js";

/** The requested entries are buffered in memory until the oldest one is found. */
const newestMax = 10_000;
const entriesPerMessage = 500;
/** Clients take a longer silence for a hung node. */
const signOfLifeEveryMs = 1000;

export interface AuditRoutesOptions {
  /** Both are undefined if the node has no audit log. */
  readonly audit: AuditLog | undefined;
  readonly inherited: InheritedLogs | undefined;
  readonly fileAudit: FileAudit;
  readonly self: { readonly id: number };
  readonly store: ClusterStore;
  /** @returns the id of the calling DataNode. @throws QuorumError for any other caller */
  readonly callingNode: (call: CallContext) => number;
  readonly clock: Clock;
}

/** The part of AuditService that DataNodes serve. */
export function auditRoutes(options: AuditRoutesOptions): readonly Route[] {
  const { audit, inherited, fileAudit, self } = options;
  return [
    unaryRoute(AuditServiceService.listAuditLogs, async () => {
      const own = audit?.position ? [headAt(self.id, audit.position)] : [];
      return { logs: [...own, ...(inherited?.all ?? []).map(({ node, position }) => headAt(node, position))] };
    }),
    serverStreamRoute(AuditServiceService.listAuditEntries, (request) => listEntries(options, request)),
    serverStreamRoute(AuditServiceService.readAuditLog, async function* ({ log }) {
      yield* (await logNamed(options, log))?.read() ?? [];
    }),
    unaryRoute(AuditServiceService.handOverAuditLog, async (request, call) => {
      await inherit(options, request, options.callingNode(call));
      return {};
    }),
    unaryRoute(AuditServiceService.recordRefusals, async (request, call) => {
      fileAudit.recordReportedRefusals(request, call);
      return {};
    }),
  ];
}

/** @param id empty for the node's own log */
async function logNamed({ audit, inherited }: AuditRoutesOptions, id: Uint8Array): Promise<StoredLog | undefined> {
  if (id.length === 0) return audit?.flush().then(() => audit);
  const found = inherited?.all.find(({ position }) => position.log === id.toHex());
  if (found) return found;
  throw new QuorumError({ code: "not_found", message: "this DataNode does not have that audit log" });
}

async function inherit(
  { audit, inherited, store }: AuditRoutesOptions,
  { head, part }: HandOverAuditLogRequest,
  sender: number,
): Promise<void> {
  const { view } = store;
  const refuse = (message: string) => new QuorumError({ code: "unavailable", message });
  if (!head || !part) throw invalidArgument("the part of an audit log is incomplete");
  if (![...view.nodes.values()].some(({ id, isLeaving }) => id === sender && isLeaving))
    throw refuse(`it does not know yet that DataNode ${sender} is leaving`);
  if (!audit || !inherited) throw refuse("it was started without an audit log");
  const reason = audit.refusal ?? (audit.isShortOfRoom ? "its volume is nearly full" : undefined);
  if (reason !== undefined) throw refuse(reason);
  await (part.$case === "piece" ? inherited.store(head, part.value) : inherited.complete(head, part.value));
}

async function* listEntries(
  options: AuditRoutesOptions,
  { filter, newest, log }: ListAuditEntriesRequest,
): AsyncGenerator<ListAuditEntriesResponse, void, undefined> {
  if (newest > newestMax) throw invalidArgument(`at most ${newestMax} of the newest entries can be requested`);
  const audit = await logNamed(options, log);
  if (!audit) return;
  const { clock } = options;
  let signOfLifeAtMs = clock.nowMs();
  function* signOfLife(): Generator<ListAuditEntriesResponse, void, undefined> {
    if (clock.nowMs() < signOfLifeAtMs + signOfLifeEveryMs) return;
    signOfLifeAtMs = clock.nowMs();
    yield { entries: [] };
  }
  const isWanted = auditMatcher(filter);
  const segments = audit.segmentsBetween(filter?.sinceMs ?? 0, filter?.untilMs || Infinity);
  // 0 asks for all matching entries.
  if (newest === 0) {
    for (const segment of segments) {
      for await (const lines of audit.lines(segment)) yield* [...messagesOf(lines.filter(isWanted)), ...signOfLife()];
    }
    return;
  }
  // Read backwards from the newest file until there are enough entries.
  let newestEntries: string[] = [];
  for (const segment of segments.toReversed()) {
    let segmentEntries: string[] = [];
    for await (const lines of audit.lines(segment)) {
      segmentEntries.push(...lines.filter(isWanted));
      if (segmentEntries.length > 2 * newest) segmentEntries = segmentEntries.slice(-newest);
      yield* signOfLife();
    }
    newestEntries = [...segmentEntries, ...newestEntries].slice(-newest);
    if (newestEntries.length === newest) break;
  }
  yield* messagesOf(newestEntries);
}

function* messagesOf(entries: readonly string[]): Generator<ListAuditEntriesResponse, void, undefined> {
  for (let at = 0; at < entries.length; at += entriesPerMessage) {
    yield { entries: entries.slice(at, at + entriesPerMessage) };
  }
}
