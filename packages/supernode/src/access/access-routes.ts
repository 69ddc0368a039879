import {
  type CancelSignal,
  type Clock,
  describePrincipal,
  isSessionRevocation,
  mayInCluster,
  notAllowed,
  type Principal,
  QuorumError,
  requireAction,
  roleOfRevocation,
  type Route,
  serverStreamRoute,
  unaryRoute,
} from "@quorumfs/core";
import { AccessServiceService, IdentityServiceService, RevokeAccessKeyResponse } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { requireConfirmed, requireFollowable } from "../cluster/confirmation.js";
import { outdatedMessage } from "../cluster/identity.js";
import { Watchers } from "../watchers.js";
import type { AccessKeys } from "./access-keys.js";
import { type StoredKey, withoutClientSecret } from "./access-state.js";
import { type AwaitKeysOptions, awaitServers, requireEnforced } from "./await-keys.js";
import type { Documents } from "./documents.js";
import type { GatewayKeys } from "./gateway-keys.js";
import type { KeyConfirmations } from "./key-confirmations.js";
import { shutOut, watchKeys } from "./key-feed.js";
import { makerOf } from "./makers.js";

export interface AccessRoutesOptions {
  readonly keys: AccessKeys;
  readonly documents: Documents;
  readonly gateways: GatewayKeys;
  readonly confirmations: KeyConfirmations;
  readonly servers: AwaitKeysOptions;
  /** The keys that another site gets; undefined for an operator. Throws for any other caller. */
  readonly keysOfferedTo: (principal: Principal | undefined) => StoredKey[] | undefined;
  readonly state: ClusterState;
  readonly clock: Clock;
  /** Aborted when the SuperNode stops. */
  readonly stopping: CancelSignal;
}

/** The routes of AccessService, and those of IdentityService that change something. */
export function accessRoutes(options: AccessRoutesOptions): readonly Route[] {
  const { keys, documents, gateways, confirmations, servers, keysOfferedTo, state, clock, stopping } = options;
  const { clusterId } = state;
  // A separate limit, so that consoles watching the cluster cannot keep a gateway from getting its keys.
  const watchers = new Watchers();
  return [
    unaryRoute(AccessServiceService.createAccessKey, async (request, { principal }) =>
      keys.create(request, describePrincipal(principal), makerOf(principal)),
    ),
    unaryRoute(AccessServiceService.listAccessKeys, async (_request, { principal }) => ({
      keys: keysOfferedTo(principal)?.map(({ key }) => withoutClientSecret(key)) ?? keys.list(),
    })),
    unaryRoute(AccessServiceService.setAccessKey, async (request, { principal }) =>
      keys.set(request, describePrincipal(principal), makerOf(principal)),
    ),
    unaryRoute(AccessServiceService.setAccessKeyEnabled, async (request, { principal }) => ({
      key: await keys.setEnabled(request, describePrincipal(principal)),
    })),
    unaryRoute(AccessServiceService.deleteAccessKey, async ({ name, ifRevision }, { principal }) => {
      await keys.delete(name, describePrincipal(principal), ifRevision);
      return {};
    }),
    unaryRoute(AccessServiceService.rotateAccessKey, async (request, { principal }) =>
      keys.rotate(request, describePrincipal(principal), makerOf(principal)),
    ),
    unaryRoute(AccessServiceService.exportAccessKeys, async (_request, { principal }) => ({
      keys: keys.export(describePrincipal(principal), keysOfferedTo(principal)),
    })),
    unaryRoute(AccessServiceService.importAccessKey, async ({ key, replaces }, { principal }) => {
      await keys.import(key, describePrincipal(principal), { replaces, maker: makerOf(principal) });
      return {};
    }),
    unaryRoute(IdentityServiceService.setAccessDocument, async (request, { principal }) => ({
      changed: await documents.set(request, describePrincipal(principal)),
    })),
    unaryRoute(IdentityServiceService.listAccessDocuments, async (_request, { principal }) => {
      // A caller that may see keys may see the documents that they name.
      keysOfferedTo(principal);
      return { documents: documents.list() };
    }),
    unaryRoute(AccessServiceService.revokeAccessKey, async (request, call) => {
      const { principal } = call;
      // DataNodes forward the revocations that they received while no SuperNode was up.
      if (principal?.kind !== "datanode" && !mayInCluster(principal, "operate")) {
        throw notAllowed(principal, "to revoke access keys");
      }
      // Not a refusal, so that the caller turns to the DataNodes.
      if (state.isOutdated) throw new QuorumError({ code: "unavailable", message: outdatedMessage });
      const atMs = request.revokedAtMs === 0 ? clock.wallMs() : request.revokedAtMs;
      const isInForce =
        principal?.kind === "datanode" || (principal?.kind === "trusted" && call.identity.has("quorumfs-node"));
      const by = describePrincipal(principal);
      // Otherwise a typing error would pass for a revocation.
      const role = roleOfRevocation(request.name);
      if (role !== undefined && !isInForce) keys.get(role);
      const source = { by, isInForce, sinceMs: request.madeSinceMs, caller: makerOf(principal) };
      const outcome = isSessionRevocation(request.name)
        ? await documents.revokeSessions(request.name, atMs, by)
        : await keys.revoke(request.name, atMs, source);
      return RevokeAccessKeyResponse.create({ ...outcome, revokedAtMs: atMs });
    }),
    unaryRoute(AccessServiceService.confirmNodes, async ({ nodes }, { principal }) => {
      await keys.issued.confirmNodes(nodes, describePrincipal(principal));
      return {};
    }),
    unaryRoute(AccessServiceService.removeAnonymousRules, async (request, call) => {
      const { bucket, dryRun } = request;
      if (!dryRun) requireAction(call.principal, { action: "s3:PutBucketPolicy", bucket, isPartial: true });
      const rules = await keys.removeAnonymousRules(request, describePrincipal(call.principal));
      // The caller may be no operator, and cannot ask for confirmations then. The SDK would repeat an unknown outcome.
      if (!dryRun && rules.length > 0)
        requireEnforced(await awaitServers(servers, { keys: keys.revision }, call.signal), "unavailable");
      return { rules };
    }),
    unaryRoute(AccessServiceService.confirmAccessKeys, async ({ watcherId, revision }) => {
      confirmations.confirm(watcherId, revision);
      return {};
    }),
    serverStreamRoute(AccessServiceService.watchAccessKeys, (request, call) => {
      const { knowsPolicies, position, watcherId } = request;
      if (state.isOutdated) requireConfirmed(state);
      requireFollowable(state, position);
      if (!knowsPolicies) return shutOut({ keys, clusterId });
      const isDataNode = call.principal?.kind === "datanode";
      if (call.principal?.kind === "gateway") gateways.markConnected(call.principal.certificateId, call.signal);
      if (watcherId) confirmations.add(watcherId, call);
      const feed = { keys, clusterId, isDataNode, clock, signals: [call.signal, stopping] };
      return watchers.track(watchKeys({ ...feed, refusal: gateways.refusalOf(call) }), call.principal);
    }),
  ];
}
