/**
 * Decides whether a machine founds a cluster, that is, creates a new one. Pure.
 *
 * A machine that has lost its disk looks exactly like a new one, so it has to ask. Only the first of the peers founds,
 * and only when every other peer has answered that it is empty and has the same list. A majority would not do: when one
 * machine grows to three, the two new ones are a majority, and the first has all the data. Unanimity costs nothing,
 * since a new cluster waits for all its machines anyway. Every other machine joins, and so needs only a SuperNode.
 */
import type { Charter } from "./super-node-choice.js";

/** What a machine reports about itself in the handshake. */
export interface PeerState {
  /** HOST:PORT, as in `peers`. */
  readonly address: string;
  readonly peers: readonly string[];
  /** It has never been part of a cluster. */
  readonly isEmpty: boolean;
  /** Empty if it has never contacted a cluster. */
  readonly clusterId: string;
  /** Empty without `--zone`. */
  readonly zone: string;
  readonly charter?: Charter | undefined;
}

/** The outcome of asking a peer. `failure` completes a sentence that begins with its address. */
export type PeerAnswer = PeerState | { readonly address: string; readonly failure: string };

/** @returns a phrase that completes "waiting for ..."; undefined if this empty machine should found the cluster */
export function foundingObstacle(self: PeerState, others: readonly PeerAnswer[]): string | undefined {
  const isListed = self.peers.includes(self.address);
  if (!isListed) return `a running cluster: this machine, ${self.address}, is not one of --peers`;
  const states = others.filter((answer) => "peers" in answer);
  const member = states.find(({ isEmpty }) => !isEmpty);
  if (member) return `a SuperNode of the existing cluster: ${member.address} belongs to it`;
  const problems = others.flatMap((answer) => {
    if ("failure" in answer) return [`${answer.address} ${answer.failure}`];
    const peers = answer.peers.join(",");
    return peers === self.peers.join(",") ? [] : [`${answer.address} has other --peers: ${peers}`];
  });
  if (problems.length > 0) return `a running cluster, or all peers to found a new one: ${problems.join("; ")}`;
  return self.peers[0] === self.address ? undefined : `the first peer to found the cluster: ${self.peers[0]}`;
}
