/** Tells which servers may still go by earlier keys, or earlier settings of a bucket (PROTOCOL.md, "Changes of keys"). */
import {
  type CancelSignal,
  type Clock,
  type KeyRights,
  pause,
  QuorumError,
  type Route,
  unaryRoute,
} from "@quorumfs/core";
import { AccessServiceService, type AwaitAccessKeysResponse } from "@quorumfs/proto";
import { AccessKeyStream } from "@quorumfs/security";
import { packRights } from "@quorumfs/service/access";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { GatewayList } from "../gateways/gateway-list.js";
import type { AccessKeys } from "./access-keys.js";
import type { KeyConfirmations } from "./key-confirmations.js";
import { KeyFeed } from "./key-feed.js";

/** By then, a gateway that had died before the change counts as down. */
const waitMsMax = 10_000;
const checkEveryMs = 25;

export interface AwaitKeysOptions {
  readonly keys: AccessKeys;
  readonly state: ClusterState;
  readonly gatewayList: GatewayList;
  readonly confirmations: KeyConfirmations;
  readonly clock: Clock;
}

/** The servers that have not confirmed. The slow ones among them are up, so they may still serve by the old rules. */
export type Unconfirmed = Omit<AwaitAccessKeysResponse, "rights">;

export function awaitKeysRoute(options: AwaitKeysOptions): Route {
  const { keys } = options;
  return unaryRoute(AccessServiceService.awaitAccessKeys, async (_request, call) => {
    const behind = await awaitServers(options, { keys: keys.revision }, call.signal);
    return { ...behind, rights: behind.nodes.length + behind.gateways.length > 0 ? rightsOf(options) : undefined };
  });
}

/**
 * Waits for the servers that are up. Those that are down hold nothing up, or no right could be taken away while a
 * machine is off.
 *
 * @param revisions of the keys, for DataNodes and gateways; and of the view, for gateways
 */
export async function awaitServers(
  { state, gatewayList, confirmations, clock }: AwaitKeysOptions,
  { keys = 0, view = 0 }: { readonly keys?: number; readonly view?: number },
  signal?: CancelSignal,
): Promise<Unconfirmed> {
  const startedMs = clock.nowMs();
  const hasKeys = (caller: string | undefined) => keys === 0 || confirmations.hasConfirmed(caller, keys);
  const hasView = (address: string) => view === 0 || gatewayList.hasView(address, view);
  for (;;) {
    const waitedMs = clock.nowMs() - startedMs;
    // A DataNode without a certificate checks no keys.
    const nodes = state.members
      .filter(({ certificateId, role }) => certificateId !== "" && role !== "lost")
      .flatMap(({ id }) => ((state.observations.keysRevisionOf(id) ?? 0) < keys ? id : []));
    const gateways = gatewayList.unstopped.filter(
      ({ address, caller, isSilent }) => isSilent || !hasKeys(caller) || !hasView(address),
    );
    const slowNodes = nodes.filter(
      (id) => state.healthOf(id) === "up" && state.observations.keysRevisionOf(id) !== undefined,
    );
    const slowGateways = gateways.filter(({ isSilent }) => !isSilent).map(({ address }) => address);
    if (slowNodes.length + slowGateways.length === 0 || waitedMs >= waitMsMax || signal?.aborted)
      return { nodes, gateways: gateways.map(({ address }) => address).sort(), slowNodes, slowGateways };
    await pause(clock, checkEveryMs);
  }
}

/** @throws QuorumError with this code, if a server that is up has not confirmed */
export function requireEnforced({ slowNodes, slowGateways }: Unconfirmed, code: QuorumError["code"]): void {
  const names = [...slowNodes.map((id) => `node ${id}`), ...slowGateways.map((address) => `the gateway at ${address}`)];
  if (names.length === 0) return;
  const message = `the change is stored, but not confirmed by ${names.join(", ")}, which may still go by the earlier rights; see \`quorumfs status\``;
  throw new QuorumError({ code, message });
}

function rightsOf({ keys, state: { clusterId }, clock }: AwaitKeysOptions): KeyRights | undefined {
  const stream = new AccessKeyStream();
  const pages = new KeyFeed({ keys, clusterId, isDataNode: false, clock }).next();
  const set = pages.map((page) => stream.add(page)).at(-1);
  return set && packRights(set);
}
