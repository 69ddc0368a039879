import {
  type CallContext,
  type CancelSignal,
  type Clock,
  describePrincipal,
  mayInCluster,
  notAllowed,
  QuorumError,
  requireAccess,
  type Route,
  serverStreamRoute,
  unaryRoute,
  watchForStep,
} from "@quorumfs/core";
import {
  AccessServiceService,
  type DayKeys,
  type RevokeAccessKeyRequest,
  type WatchAccessKeysResponse,
} from "@quorumfs/proto";
import { dayKeyOf, dayOf } from "@quorumfs/security";
import { checkCallersCluster } from "../caller.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import { requireConfirmed, requireFollowable } from "../cluster/confirmation.js";
import { outdatedMessage } from "../cluster/identity.js";
import { Watchers } from "../watchers.js";
import type { AccessKeys, StoredKey } from "./access-keys.js";
import type { GatewayKeys } from "./gateway-keys.js";

/** How often day keys are refreshed. A DataNode can do without the SuperNode for a week minus this interval. */
const dayKeysEveryMs = 12 * 60 * 60 * 1000;
/** Day keys start with yesterday's, since callers' clocks may be behind. */
const daysBefore = 1;
/** How long DataNodes can verify signatures while no SuperNode is up. */
const daysAhead = 7;

export interface AccessRoutesOptions {
  readonly keys: AccessKeys;
  readonly gateways: GatewayKeys;
  readonly state: ClusterState;
  readonly clock: Clock;
  /** Aborted when the SuperNode stops. */
  readonly stopping: CancelSignal;
}

/** The routes of AccessService. */
export function accessRoutes({ keys, gateways, state, clock, stopping }: AccessRoutesOptions): readonly Route[] {
  const { clusterId } = state;
  const {
    createAccessKey,
    listAccessKeys,
    setAccessKeyEnabled,
    deleteAccessKey,
    rotateAccessKey,
    revokeAccessKey,
    watchAccessKeys,
  } = AccessServiceService;
  // A separate limit, so that consoles watching the cluster cannot keep a gateway from getting its keys.
  const watchers = new Watchers();
  const checkCluster = (call: CallContext): void => checkCallersCluster(call, clusterId);
  const withClusterCheck =
    <Request, Response>(handle: (request: Request, by: string) => Response | Promise<Response>) =>
    async (request: Request, call: CallContext): Promise<Response> => {
      checkCluster(call);
      return handle(request, describePrincipal(call.principal));
    };
  return [
    unaryRoute(
      createAccessKey,
      withClusterCheck((request, by) => keys.create(request, by)),
    ),
    unaryRoute(
      listAccessKeys,
      withClusterCheck(() => ({ keys: keys.list() })),
    ),
    unaryRoute(
      AccessServiceService.setAccessKey,
      withClusterCheck((request, by) => keys.set(request, by)),
    ),
    unaryRoute(
      setAccessKeyEnabled,
      withClusterCheck(async (request, by) => ({ key: await keys.setEnabled(request, by) })),
    ),
    unaryRoute(
      deleteAccessKey,
      withClusterCheck(async ({ name }, by) => {
        await keys.delete(name, by);
        return {};
      }),
    ),
    unaryRoute(
      rotateAccessKey,
      withClusterCheck((request, by) => keys.rotate(request, by)),
    ),
    unaryRoute(
      AccessServiceService.exportAccessKeys,
      withClusterCheck((_request, by) => ({ keys: keys.export(by) })),
    ),
    unaryRoute(
      AccessServiceService.importAccessKey,
      withClusterCheck(async ({ key }, by) => {
        await keys.import(key, by);
        return {};
      }),
    ),
    unaryRoute(revokeAccessKey, async (request: RevokeAccessKeyRequest, call) => {
      checkCluster(call);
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
      await keys.revoke(request.name, atMs, { by: describePrincipal(principal), isInForce });
      return { revokedAtMs: atMs };
    }),
    unaryRoute(AccessServiceService.removeAnonymousRules, async (request, call) => {
      checkCluster(call);
      const { bucket, dryRun } = request;
      if (!dryRun) requireAccess(call.principal, { right: "admin", bucket });
      return { rules: await keys.removeAnonymousRules(request, describePrincipal(call.principal)) };
    }),
    serverStreamRoute(watchAccessKeys, ({ knowsBucketSettings = false, position }, call) => {
      checkCluster(call);
      if (state.isOutdated) requireConfirmed(state);
      requireFollowable(state, position);
      const isDataNode = call.principal?.kind === "datanode";
      if (call.principal?.kind === "gateway") gateways.markConnected(call.principal.certificateId, call.signal);
      // A gateway of an earlier release would ignore bucket settings. While one is connected, the SuperNode refuses the
      // first use of them.
      if (!isDataNode && !knowsBucketSettings) gateways.markOutdatedConnected(call);
      return watchers.track(watchKeys({ keys, clusterId, isDataNode, clock, signals: [call.signal, stopping] }));
    }),
  ];
}

/** Nothing is queued: a slow reader gets only the newest keys. */
async function* watchKeys(options: {
  readonly keys: AccessKeys;
  readonly clusterId: string;
  /** A DataNode gets day keys instead of secrets, and new ones long before they run out. */
  readonly isDataNode: boolean;
  readonly clock: Clock;
  /** The watch ends when any of these signals is aborted. */
  readonly signals: readonly CancelSignal[];
}): AsyncGenerator<WatchAccessKeysResponse> {
  const { keys, clusterId, isDataNode, clock, signals } = options;
  const done = new AbortController();
  const end = (): void => done.abort();
  for (const signal of signals) signal.addEventListener("abort", end, { once: true });
  if (signals.some((signal) => signal.aborted)) end();
  try {
    let sentRevision: number | undefined;
    let dueMs = Infinity;
    let sentDay: number | undefined;
    while (!done.signal.aborted) {
      // After a step of the clock, the day keys that were sent may be for the wrong days.
      const isOtherDay = isDataNode && dayOf(clock.wallMs()) !== sentDay;
      if (keys.revision === sentRevision && !isOtherDay && clock.nowMs() < dueMs) {
        await waitForChangeOrDeadline(keys, { clock, dueMs, signal: done.signal });
        continue;
      }
      sentRevision = keys.revision;
      const currentKeys = keys.withSecrets();
      if (isDataNode) {
        sentDay = dayOf(clock.wallMs());
        dueMs = clock.nowMs() + dayKeysEveryMs;
        const withoutSecrets = currentKeys.map(({ key }) => ({ key, secrets: new Map<string, string>() }));
        yield {
          clusterId,
          revision: sentRevision,
          keys: withoutSecrets,
          dayKeys: dayKeysOf(currentKeys, clock),
          machinesAccessKey: keys.machinesAccessKey,
        };
      } else {
        yield { clusterId, revision: sentRevision, keys: currentKeys, dayKeys: [] };
      }
    }
  } finally {
    for (const signal of signals) signal.removeEventListener("abort", end);
  }
}

async function waitForChangeOrDeadline(
  keys: AccessKeys,
  { clock, dueMs, signal }: { readonly clock: Clock; readonly dueMs: number; readonly signal: AbortSignal },
): Promise<void> {
  if (dueMs === Infinity) return keys.changed.next(signal);
  const wake = new AbortController();
  const end = (): void => wake.abort();
  signal.addEventListener("abort", end, { once: true });
  await Promise.race([keys.changed.next(wake.signal), watchForStep(clock)(dueMs - clock.nowMs(), wake.signal)]);
  signal.removeEventListener("abort", end);
  end();
}

/** The daily signing keys that DataNodes get instead of secrets. If stolen, they expire within days. */
function dayKeysOf(keys: readonly StoredKey[], clock: Clock): DayKeys[] {
  const firstDay = dayOf(clock.wallMs()) - daysBefore;
  const days = Array.from({ length: daysBefore + 1 + daysAhead }, (_, index) => firstDay + index);
  return keys.flatMap(({ secrets }) =>
    [...secrets].map(([accessKey, secretKey]) => ({
      accessKey,
      firstDay,
      keys: Buffer.concat(days.map((day) => dayKeyOf(secretKey, day))),
    })),
  );
}
