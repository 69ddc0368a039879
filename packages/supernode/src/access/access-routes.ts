import {
  type CallContext,
  type CancelSignal,
  type Clock,
  describePrincipal,
  mayInCluster,
  notAllowed,
  pause,
  type Route,
  serverStreamRoute,
  unaryRoute,
} from "@quorumfs/core";
import { AccessServiceService, type RevokeAccessKeyRequest, type WatchAccessKeysResponse } from "@quorumfs/proto";
import { checkCallersCluster } from "../caller.js";
import { Watchers } from "../watchers.js";
import type { AccessKeys } from "./access-keys.js";
import { dayKeysOf } from "./day-keys.js";
import type { GatewayKeys } from "./gateway-keys.js";

/** How often day keys are refreshed. A DataNode can do without the SuperNode for a week minus this interval. */
const dayKeysEveryMs = 12 * 60 * 60 * 1000;

export interface AccessRoutesOptions {
  readonly keys: AccessKeys;
  readonly gateways: GatewayKeys;
  readonly clusterId: string;
  readonly clock: Clock;
  /** Aborted when the SuperNode stops. */
  readonly stopping: CancelSignal;
}

/** The routes of AccessService. */
export function accessRoutes({ keys, gateways, clusterId, clock, stopping }: AccessRoutesOptions): readonly Route[] {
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
  const admit = (call: CallContext): void => checkCallersCluster(call, clusterId);
  const admitted =
    <Request, Response>(handle: (request: Request, by: string) => Response | Promise<Response>) =>
    async (request: Request, call: CallContext): Promise<Response> => {
      admit(call);
      return handle(request, describePrincipal(call.principal));
    };
  return [
    unaryRoute(
      createAccessKey,
      admitted((request, by) => keys.create(request, by)),
    ),
    unaryRoute(
      listAccessKeys,
      admitted(() => ({ keys: keys.list() })),
    ),
    unaryRoute(
      AccessServiceService.setAccessKey,
      admitted((request, by) => keys.set(request, by)),
    ),
    unaryRoute(
      setAccessKeyEnabled,
      admitted(async (request, by) => ({ key: await keys.setEnabled(request, by) })),
    ),
    unaryRoute(
      deleteAccessKey,
      admitted(async ({ name }, by) => {
        await keys.delete(name, by);
        return {};
      }),
    ),
    unaryRoute(
      rotateAccessKey,
      admitted((request, by) => keys.rotate(request, by)),
    ),
    unaryRoute(
      AccessServiceService.exportAccessKeys,
      admitted((_request, by) => ({ keys: keys.export(by) })),
    ),
    unaryRoute(
      AccessServiceService.importAccessKey,
      admitted(async ({ key }, by) => {
        await keys.import(key, by);
        return {};
      }),
    ),
    unaryRoute(revokeAccessKey, async (request: RevokeAccessKeyRequest, call) => {
      admit(call);
      const { principal } = call;
      // DataNodes forward the revocations that they received while no SuperNode was up.
      if (principal?.kind !== "datanode" && !mayInCluster(principal, "operate")) {
        throw notAllowed(principal, "to revoke access keys");
      }
      const atMs = request.revokedAtMs === 0 ? clock.wallMs() : request.revokedAtMs;
      await keys.revoke(request.name, atMs, describePrincipal(principal));
      return {};
    }),
    serverStreamRoute(watchAccessKeys, ({ knowsBucketSettings = false }, call) => {
      admit(call);
      const isDataNode = call.principal?.kind === "datanode";
      if (call.principal?.kind === "gateway") gateways.connected(call.principal.certificateId, call.signal);
      if (!isDataNode && !knowsBucketSettings) gateways.connectedEarlier(call);
      return watchers.counted(watchKeys({ keys, clusterId, isDataNode, clock, signals: [call.signal, stopping] }));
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
  /** Any of them ends the watch. */
  readonly signals: readonly CancelSignal[];
}): AsyncGenerator<WatchAccessKeysResponse> {
  const { keys, clusterId, isDataNode, clock, signals } = options;
  const over = new AbortController();
  const end = (): void => over.abort();
  for (const signal of signals) signal.addEventListener("abort", end, { once: true });
  if (signals.some((signal) => signal.aborted)) end();
  try {
    let told: number | undefined;
    let dueMs = Infinity;
    while (!over.signal.aborted) {
      if (keys.revision === told && clock.nowMs() < dueMs) {
        await newsOrDue(keys, { clock, dueMs, signal: over.signal });
        continue;
      }
      told = keys.revision;
      const known = keys.withSecrets();
      if (isDataNode) {
        dueMs = clock.nowMs() + dayKeysEveryMs;
        const withoutSecrets = known.map(({ key }) => ({ key, secrets: new Map<string, string>() }));
        yield { clusterId, revision: told, keys: withoutSecrets, dayKeys: dayKeysOf(known, clock) };
      } else {
        yield { clusterId, revision: told, keys: known, dayKeys: [] };
      }
    }
  } finally {
    for (const signal of signals) signal.removeEventListener("abort", end);
  }
}

async function newsOrDue(
  keys: AccessKeys,
  { clock, dueMs, signal }: { readonly clock: Clock; readonly dueMs: number; readonly signal: AbortSignal },
): Promise<void> {
  if (dueMs === Infinity) return keys.changed.next(signal);
  const wake = new AbortController();
  const end = (): void => wake.abort();
  signal.addEventListener("abort", end, { once: true });
  await Promise.race([keys.changed.next(wake.signal), pause(clock, dueMs - clock.nowMs(), wake.signal)]);
  signal.removeEventListener("abort", end);
  end();
}
