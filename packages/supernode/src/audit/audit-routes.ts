/**
 * The SuperNode's part of the audit. Each DataNode's audit log is a hash chain. A _head_ is the log's number of entries
 * and its hash at one moment; nodes report heads here, so that a log that is altered later no longer matches them.
 * A _gap_ is a missing or altered part of a log, which an operator can accept as known.
 */
import {
  type CallContext,
  describePrincipal,
  notAllowed,
  type Route,
  serverStreamRoute,
  unaryRoute,
} from "@quorumfs/core";
import { AuditServiceService, ListAuditHeadsResponse } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { AcceptedGaps } from "./accepted-gaps.js";
import { type AuditHeads, headOf } from "./audit-heads.js";

// A head takes about 80 bytes, and each node has a few thousand.
const headsPerMessage = 5000;

/** AuditService: RecordAuditHead, ListAuditHeads, AcceptAuditGaps. */
export function auditRoutes(options: {
  readonly heads: AuditHeads;
  readonly gaps: AcceptedGaps;
  readonly state: Pick<ClusterState, "formers">;
}): readonly Route[] {
  const { heads, gaps, state } = options;
  return [
    unaryRoute(AuditServiceService.recordAuditHead, async (request, call) => {
      const head = headOf(request);
      requireSameNode(call, head.node);
      await heads.record(head, request.expiredEntries);
      return {};
    }),
    serverStreamRoute(AuditServiceService.listAuditHeads, async function* () {
      const { heads: all, expired } = heads.list();
      const formerNodes = state.formers.filter(({ wasAudited }) => wasAudited).map(({ id }) => id);
      const leftAtMs = new Map(state.formers.map((former) => [former.id, former.leftAtMs]));
      yield { heads: [], expired, accepted: gaps.list(), formerNodes, leftAtMs };
      for (let at = 0; at < all.length; at += headsPerMessage) {
        yield { ...ListAuditHeadsResponse.create(), heads: all.slice(at, at + headsPerMessage) };
      }
    }),
    unaryRoute(AuditServiceService.acceptAuditGaps, async (request, call) => {
      await gaps.accept(request, describePrincipal(call.principal));
      return {};
    }),
  ];
}

/** A node with a certificate may report only its own heads. @throws QuorumError `permission_denied` */
function requireSameNode({ principal }: CallContext, node: number): void {
  if (principal?.kind === "datanode" && principal.node !== node) {
    throw notAllowed(principal, `to speak for DataNode ${node}`);
  }
}
