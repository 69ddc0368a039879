import {
  type CallContext,
  type Clock,
  denied,
  describePrincipal,
  invalidArgument,
  type Network,
  parseEndpoint,
  type Route,
  tooOldError,
  unaryRoute,
  unavailable,
} from "@quorumfs/core";
import { type JoinGroupRequest, SuperNodeServiceService } from "@quorumfs/proto";
import { isLoopback } from "@quorumfs/service/http";
import { probe } from "./joining.js";
import type { Roster } from "./roster.js";

export interface RosterRoutesOptions {
  readonly roster: Roster;
  /** The address under which the others reach this SuperNode. */
  readonly address: () => string;
  readonly network: Network;
  readonly hasTls: boolean;
  readonly clock: Clock;
}

/** The routes of SuperNodeService. */
export function rosterRoutes(options: RosterRoutesOptions): readonly Route[] {
  const { roster } = options;
  const { joinGroup, listSuperNodes, changeSuperNodes } = SuperNodeServiceService;
  return [
    unaryRoute(joinGroup, async (request, call) => {
      await checkNewcomer(request, call, options);
      await roster.admit(request);
      return {};
    }),
    unaryRoute(listSuperNodes, async () => ({ superNodes: roster.list() })),
    unaryRoute(changeSuperNodes, async (request, call) => {
      if (request.add === request.remove) throw invalidArgument("a SuperNode cannot be replaced by itself");
      await roster.change(request, describePrincipal(call.principal));
      return {};
    }),
  ];
}

/** Runs before anything is stored, so that a mistake leaves the cluster as it was. */
async function checkNewcomer(newcomer: JoinGroupRequest, call: CallContext, options: RosterRoutesOptions) {
  const ownAddress = options.address();
  const address = parseEndpoint(newcomer.address);
  if (newcomer.id === 0) throw invalidArgument("the id of the new SuperNode is missing");
  if (options.hasTls && call.principal?.kind !== "supernode") {
    throw denied("this cluster has TLS; join it with a token from `quorumfs supernode token`");
  }
  if (address === ownAddress || isLocal(address) !== isLocal(ownAddress)) {
    throw invalidArgument(
      `SuperNodes at ${ownAddress} and ${address} cannot form a group; use --host or --advertise to give each an address ` +
        "of its own that all machines can reach",
    );
  }
  const answer = await probe(address, options);
  if (!answer) {
    throw unavailable(`the leader cannot reach the new SuperNode at ${address}; check its --host and --advertise`);
  }
  if (answer.storeFormat !== undefined) throw tooOldError(`the SuperNode at ${address}`, "precondition_failed");
}

function isLocal(address: string): boolean {
  return isLoopback(address.slice(0, address.lastIndexOf(":")));
}
