import { invalidArgument, parseEndpoint } from "@quorumfs/core";
import { SuperNodeServiceService, type SuperNodeStatus, TrustServiceService } from "@quorumfs/proto";
import { wallDate } from "../adapters/wall-date.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";
import type { JoinToken, ValidityOptions } from "./security.js";

/** The SuperNode waits for silent DataNodes in several rounds. */
const reseedTimeoutMs = 60_000;

export interface SuperNodeInfo {
  /** `host:port`. */
  readonly address: string;
  readonly leader: boolean;
  /**
   * All keep a copy of the control state, but only a `voter` counts towards a majority and can lead. A `standby` is
   * promoted as soon as that makes three or more voters; a `spare` only by `add` or `replace`.
   */
  readonly role: "voter" | "standby" | "spare";
  /** As the leader sees it. */
  readonly state: "up" | "down";
}

/**
 * The SuperNodes of the cluster. A new one is started with `quorumfs-supernode --join`.
 *
 * Changes throw QuorumError `not_found` for an unknown address, `precondition_failed` if they would leave no working
 * majority, and `unknown_outcome` if the leader fails meanwhile. With TLS they need the `operate` right.
 */
export interface SuperNodes {
  list(options?: OperationOptions): Promise<readonly SuperNodeInfo[]>;
  /** The configured and discovered SuperNode addresses. Makes no request. */
  known(): readonly string[];
  /** Promotes a spare to a voter. Does nothing for a SuperNode that is not a spare. */
  add(address: string, options?: OperationOptions): Promise<void>;
  /** Removes `old` and promotes `by` to a voter, in one step. */
  replace(addresses: { readonly old: string; readonly by: string }, options?: OperationOptions): Promise<void>;
  /** The SuperNode exits if it is running, and its data directory cannot be used again. It may be the leader. */
  remove(address: string, options?: OperationOptions): Promise<void>;
  /**
   * Brings an old copy of the SuperNodes' store up to date from what the DataNodes know, while all keep running. It
   * leaves a current store as it is, so it is safe to repeat. `warnings` say what has to be checked or set again.
   *
   * @param options.from `host:port` of DataNodes that the SuperNode cannot find by itself
   * @param options.lost the ids of DataNodes that are gone for good; they can never join again
   * @throws QuorumError `precondition_failed` if too few DataNodes answer
   */
  reseed(
    options?: OperationOptions & { readonly from?: readonly string[]; readonly lost?: readonly number[] },
  ): Promise<{ readonly rebuilt: boolean; readonly warnings: readonly string[] }>;
  /**
   * Creates a token with which SuperNodes join a cluster with TLS and receive the key of its certificate authority.
   * Valid for an hour by default.
   */
  createJoinToken(options?: ValidityOptions): Promise<JoinToken>;
}

export function superNodesOf(control: ControlPlane): SuperNodes {
  const change = async (request: { add: string; remove: string }, options: OperationOptions = {}): Promise<void> => {
    const title = "the change of SuperNodes";
    await control.command(SuperNodeServiceService.changeSuperNodes, request, { ...options, title });
  };
  return {
    async list(options = {}) {
      const { superNodes } = await control.ask(SuperNodeServiceService.listSuperNodes, {}, options);
      return superNodes.map(toSuperNodeInfo);
    },
    known: () => control.channel.addresses,
    add: async (address, options) => change({ add: parseEndpoint(address), remove: "" }, options),
    replace: async ({ old, by }, options) => change({ add: parseEndpoint(by), remove: parseEndpoint(old) }, options),
    remove: async (address, options) => change({ add: "", remove: parseEndpoint(address) }, options),
    async reseed({ from = [], lost = [], ...options } = {}) {
      if (!lost.every((id) => Number.isInteger(id) && id >= 1 && id < 2 ** 32)) {
        throw invalidArgument("lost DataNodes must be given by their ids, which are whole numbers from 1");
      }
      const request = { addresses: from.map(parseEndpoint), lostNodes: [...lost] };
      const call = { title: "the reseed", ...toCallOptions({ timeoutMs: reseedTimeoutMs, ...options }) };
      const { rebuilt, warnings } = await control.command(SuperNodeServiceService.reseed, request, call);
      return { rebuilt, warnings };
    },
    async createJoinToken(options = {}) {
      // On the wire, 0 means the default.
      const request = { validMs: options.validMs ?? 0, superNode: true };
      const answer = await control.ask(TrustServiceService.createJoinToken, request, options);
      return { token: answer.joinToken, expiresAt: wallDate(answer.expiresAtMs) };
    },
  };
}

function toSuperNodeInfo({ address, leader, voter, spare, up }: SuperNodeStatus): SuperNodeInfo {
  const nonVoterRole = spare ? "spare" : "standby";
  return { address, leader, role: voter ? "voter" : nonVoterRole, state: up ? "up" : "down" };
}
