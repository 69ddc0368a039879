import { setMaxListeners } from "node:events";
import { type Channel, type Clock, type ConnectOptions, graceMs, type Network } from "@quorumfs/core";
import { ControlServiceService, type ControlVoteRequest, type GroupMember } from "@quorumfs/proto";
import { addressesOf } from "./group.js";
import type { Voter } from "./voter.js";
import { type VoterState, voterState } from "./voter-record.js";

export const removedReason = "this SuperNode was removed from its cluster";

export interface PeersOptions {
  readonly voter: Voter;
  readonly network: Network;
  readonly hasTls: boolean;
  readonly clock: Clock;
}

export interface PeerReply extends VoterState {
  readonly granted: boolean;
}

/** How one SuperNode connects to another. */
export function peerConnection(hasTls: boolean): Omit<ConnectOptions, "address"> {
  return { purpose: "control", identity: new Map(), server: hasTls ? { role: "supernode" } : undefined };
}

/** Sends prepare and accept requests to the other SuperNodes. */
export class Peers {
  readonly #options: PeersOptions;
  readonly #channels = new Map<string, Channel>();
  readonly #stop = new AbortController();

  constructor(options: PeersOptions) {
    this.#options = options;
    // Each call in flight adds a listener.
    setMaxListeners(0, this.#stop.signal);
  }

  /** @returns undefined if that member did not answer, or its answer shows that our own store is no longer valid */
  async ask(
    member: GroupMember,
    request: Omit<ControlVoteRequest, "to">,
    timeoutMs: number,
  ): Promise<PeerReply | undefined> {
    const { voter, clock } = this.#options;
    const { signal } = this.#stop;
    if (signal.aborted) return undefined;
    const extraMs = graceMs(clock);
    const message = { ...request, to: member.id, graceMs: extraMs || undefined };
    const response = await this.#channelTo(member.address)
      .unary(ControlServiceService.controlVote, message, { timeoutMs: timeoutMs + extraMs, signal })
      .catch(() => undefined);
    if (!response || signal.aborted) return undefined;
    const theirs = voterState(response.voter);
    // False once this SuperNode has retired or taken a new id, which may happen during any of the awaits here.
    const isSender = () => voter.state.id === request.ballot?.node && voter.state.retired === "";
    if (response.senderRemoved && isSender()) await voter.retire(removedReason);
    if (theirs.group) await voter.checkAgainst(theirs.group);
    const isValid = theirs.id === member.id && theirs.retired === "" && isSender();
    return isValid ? { ...theirs, granted: response.granted } : undefined;
  }

  /** Idempotent. */
  close(): void {
    this.#stop.abort();
    this.#closeChannelsExcept([]);
  }

  #channelTo(address: string): Channel {
    const { voter, network, hasTls } = this.#options;
    const existing = this.#channels.get(address);
    if (existing) return existing;
    this.#closeChannelsExcept(addressesOf(voter.state.group));
    const channel = network.connect({ ...peerConnection(hasTls), address });
    this.#channels.set(address, channel);
    return channel;
  }

  #closeChannelsExcept(addresses: readonly string[]): void {
    for (const [address, channel] of this.#channels) {
      if (addresses.includes(address)) continue;
      channel.close();
      this.#channels.delete(address);
    }
  }
}
