/** Tells an operator which servers may still go by earlier keys (PROTOCOL.md, "Changes of keys"). */
import { type Clock, type KeyRights, pause, type Route, unaryRoute } from "@quorumfs/core";
import { AccessServiceService } from "@quorumfs/proto";
import { AccessKeyStream } from "@quorumfs/security";
import { packRights } from "@quorumfs/service/access";
import { checkCallersCluster } from "../caller.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { GatewayList } from "../gateways/gateway-list.js";
import type { AccessKeys } from "./access-keys.js";
import type { KeyConfirmations } from "./key-confirmations.js";
import { KeyFeed } from "./key-feed.js";

/** A new leader knows a gateway only from its next report, which comes within three seconds. */
const waitMsMax = 4000;
const checkEveryMs = 25;

export interface AwaitKeysOptions {
  readonly keys: AccessKeys;
  readonly state: ClusterState;
  readonly gatewayList: GatewayList;
  readonly confirmations: KeyConfirmations;
  readonly clock: Clock;
}

export function awaitKeysRoute(options: AwaitKeysOptions): Route {
  const { keys, state, gatewayList, confirmations, clock } = options;
  return unaryRoute(AccessServiceService.awaitAccessKeys, async (_request, call) => {
    checkCallersCluster(call, state.clusterId);
    const { revision } = keys;
    // A DataNode without a certificate checks no keys.
    const nodesBehind = () =>
      state.members
        .filter(({ certificateId, role }) => certificateId !== "" && role !== "lost")
        .flatMap(({ id }) => ((state.keysRevisionOf(id) ?? 0) < revision ? id : []));
    const gatewaysBehind = () =>
      gatewayList.unstopped.filter(({ caller, isSilent }) => isSilent || !confirmations.hasConfirmed(caller, revision));
    const isWorthWaiting = () =>
      nodesBehind().some((id) => state.healthOf(id) === "up" && state.keysRevisionOf(id) !== undefined) ||
      gatewaysBehind().some(({ isSilent }) => !isSilent);
    const untilMs = clock.nowMs() + waitMsMax;
    while (isWorthWaiting() && clock.nowMs() < untilMs && !call.signal.aborted) await pause(clock, checkEveryMs);
    const [nodes, gateways] = [nodesBehind(), gatewaysBehind().map(({ address }) => address)];
    return {
      nodes,
      gateways: gateways.sort(),
      rights: nodes.length + gateways.length > 0 ? rightsOf(options) : undefined,
    };
  });
}

function rightsOf({ keys, state: { clusterId }, clock }: AwaitKeysOptions): KeyRights | undefined {
  const stream = new AccessKeyStream();
  const pages = new KeyFeed({ keys, clusterId, isDataNode: false, takesChanges: true, clock }).next();
  const set = pages.map((page) => stream.add(page)).at(-1);
  return set && packRights(set);
}
