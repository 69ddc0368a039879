import {
  type CallContext,
  type Clock,
  type Disk,
  duplexRoute,
  notAllowed,
  QuorumError,
  type Route,
  unaryRoute,
} from "@quorumfs/core";
import { ControlServiceService, type FindLeaderResponse } from "@quorumfs/proto";
import { Callers, type KeyLookup } from "@quorumfs/security";
import type { TlsSetting } from "../authority/tls-setting.js";
import { ControlStore } from "../cluster/control-store.js";
import { serveForwarded } from "../forwarding/serve-forwarded.js";
import type { NodeChannels } from "../state/node-channels.js";
import { addressesOf } from "./group.js";
import type { LeaderGate } from "./leader-gate.js";
import type { Participant } from "./participant.js";
import type { Voter } from "./voter.js";

export interface ControlRoutesOptions {
  readonly voter: Voter;
  readonly participant: Participant;
  readonly gate: LeaderGate;
  readonly dataNodes: NodeChannels;
  readonly disk: Disk;
  /** Undefined if the cluster has never had TLS. */
  readonly tlsMode: TlsSetting | undefined;
  readonly clock: Clock;
}

const noKeys: KeyLookup = { isKnown: true, find: () => undefined, named: () => undefined, anonymousRules: [] };

/**
 * The routes of ControlService. They check callers themselves, because the guard needs the access keys, which only the
 * leader has in memory.
 */
export function controlRoutes(options: ControlRoutesOptions): readonly Route[] {
  const { voter, participant, gate, dataNodes, disk, tlsMode, clock } = options;
  const callers = new Callers({
    clusterId: () => voter.clusterId || undefined,
    tlsMode: () => tlsMode ?? "off",
    server: () => "supernode",
    nodeOf: () => undefined,
    keys: noKeys,
    clock,
  });
  // Throws `permission_denied` for an untrusted certificate, and for plaintext if TLS is required.
  const identify = ({ peer, proved, signal }: CallContext) =>
    callers.identify({ peer, proved, signal, identity: new Map() })();
  const requireSuperNode = (call: CallContext): void => {
    const principal = identify(call);
    if (tlsMode !== undefined && principal.kind !== "supernode") throw notAllowed(principal, "to do what nodes do");
  };
  return [
    unaryRoute(ControlServiceService.findLeader, async (_request, call): Promise<FindLeaderResponse> => {
      // Callers that have yet to log in or join may make this call, but not in plaintext if TLS is required.
      // `proved` is the result of the TLS handshake: undefined for plaintext, with a `fault` for a bad certificate.
      // The leader judges its dates, since it may renew it.
      if (!call.proved || (call.proved.fault !== undefined && !call.proved.untimely)) identify(call);
      const { group } = voter.state;
      return {
        clusterId: voter.clusterId,
        superNodes: { generation: group?.generation ?? 0, addresses: addressesOf(group) },
        leads: gate.term?.isFollowed ?? false,
        term: gate.term?.number ?? 0,
        ...(voter.isRejoining && { rejoining: true }),
        relayedTerm: participant.forwardingLink?.term,
      };
    }),
    unaryRoute(ControlServiceService.controlVote, async (request, call) => {
      requireSuperNode(call);
      return participant.vote(request, call.streamEnded);
    }),
    duplexRoute(ControlServiceService.relay, (stream, call) => {
      requireSuperNode(call);
      serveForwarded(stream, call, gate.routes);
    }),
    unaryRoute(ControlServiceService.relayToDataNode, async (request, call) => {
      requireSuperNode(call);
      const member = ControlStore.memberOn(disk, request.node);
      if (member) return { message: await dataNodes.passOn(member, request, { signal: call.signal }) };
      throw new QuorumError({ code: "unavailable", message: `this SuperNode does not know DataNode ${request.node}` });
    }),
  ];
}
