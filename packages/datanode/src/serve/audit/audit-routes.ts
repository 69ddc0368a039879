import { invalidArgument, type Route, serverStreamRoute, unaryRoute } from "@quorumfs/core";
import {
  AuditServiceService,
  type ListAuditEntriesRequest,
  type ListAuditEntriesResponse,
  type ReadAuditLogResponse,
} from "@quorumfs/proto";
import { auditMatcher } from "../../observe/audit/audit-filter.js";
import type { AuditLog } from "../../observe/audit/audit-log.js";
import type { FileAudit } from "./file-audit.js";

/** The requested entries are buffered in memory until the oldest one is found. */
const newestMax = 10_000;
const entriesPerMessage = 500;

/** AuditService: ListAuditEntries, ReadAuditLog, RecordRefusals. */
export function auditRoutes(audit: AuditLog | undefined, fileAudit: FileAudit): readonly Route[] {
  return [
    serverStreamRoute(AuditServiceService.listAuditEntries, (request) => listEntries(audit, request)),
    serverStreamRoute(AuditServiceService.readAuditLog, () => readLog(audit)),
    unaryRoute(AuditServiceService.recordRefusals, async (request, call) => {
      fileAudit.recordReportedRefusals(request, call);
      return {};
    }),
  ];
}

async function* readLog(audit: AuditLog | undefined): AsyncGenerator<ReadAuditLogResponse, void, undefined> {
  if (!audit) return;
  await audit.flush();
  yield* audit.read();
}

async function* listEntries(
  audit: AuditLog | undefined,
  { filter, newest }: ListAuditEntriesRequest,
): AsyncGenerator<ListAuditEntriesResponse, void, undefined> {
  if (newest > newestMax) throw invalidArgument(`at most ${newestMax} of the newest entries can be requested`);
  if (!audit) return;
  await audit.flush();
  const isWanted = auditMatcher(filter);
  const segments = audit.segmentsBetween(filter?.sinceMs ?? 0, filter?.untilMs || Infinity);
  // 0 asks for all matching entries.
  if (newest === 0) {
    for (const segment of segments) {
      for await (const lines of audit.lines(segment)) yield* messagesOf(lines.filter(isWanted));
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
