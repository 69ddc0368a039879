import { type CallContext, type Clock, notAllowed, type Route, unaryRoute } from "@quorumfs/core";
import { ControlServiceService, type FindLeaderResponse } from "@quorumfs/proto";
import { Callers, type KeyLookup } from "@quorumfs/security";
import type { TlsSetting } from "../authority/tls-setting.js";
import { snapshotsFormat } from "../cluster/identity.js";
import { addressesOf } from "./group.js";
import type { LeaderGate } from "./leader-gate.js";
import type { Participant } from "./participant.js";
import type { Voter } from "./voter.js";

export interface ControlRoutesOptions {
  readonly voter: Voter;
  readonly participant: Participant;
  readonly gate: LeaderGate;
  /** Undefined if the cluster has never had TLS. */
  readonly tlsMode: TlsSetting | undefined;
  readonly clock: Clock;
}

/** The newest format that this release can open, not the format of this store. */
const storeFormat = snapshotsFormat;

const noKeys: KeyLookup = { isKnown: true, find: () => undefined, named: () => undefined, anonymousRules: [] };

/**
 * The routes of ControlService. They check callers themselves, because the guard needs the access keys, which only the
 * leader has in memory.
 */
export function controlRoutes({ voter, participant, gate, tlsMode, clock }: ControlRoutesOptions): readonly Route[] {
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
        storeFormat,
      };
    }),
    unaryRoute(ControlServiceService.controlVote, async (request, call) => {
      const principal = identify(call);
      if (tlsMode !== undefined && principal.kind !== "supernode") throw notAllowed(principal, "to do what nodes do");
      return { ...(await participant.vote(request, call.streamEnded)), storeFormat };
    }),
  ];
}
