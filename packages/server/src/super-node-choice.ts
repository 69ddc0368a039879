/**
 * Which peers run a SuperNode. Pure.
 *
 * A machine knows only its own zone, and must know at every start whether it runs one, also while nobody answers. So the
 * founder notes the zones of all peers, and each machine keeps a copy of that charter, which it gets from any member.
 */
import type { PeerAnswer, PeerState } from "./founding.js";

/** What a cluster was founded with. Clusters of up to three machines, and those of earlier releases, have none. */
export interface Charter {
  /** In the order of `--peers`. */
  readonly peers: readonly { readonly address: string; readonly zone: string }[];
  /** How many SuperNodes it has, unless `--supernodes` is given. */
  readonly superNodes: number;
}

export const usualSuperNodes = 3;

/** @param others the answers of all other peers */
export function charterOf(self: PeerState, others: readonly PeerAnswer[], replicas: number): Charter | undefined {
  if (self.peers.length <= usualSuperNodes) return undefined;
  const states = [self, ...others.filter((answer) => "peers" in answer)];
  const zones = new Map(states.map(({ address, zone }) => [address, zone]));
  const peers = self.peers.map((address) => ({ address, zone: zones.get(address) ?? "" }));
  // Five replicas survive two machines, and so should the SuperNodes.
  return { peers, superNodes: replicas >= 5 ? 5 : usualSuperNodes };
}

/**
 * One machine of each zone in turn, beginning with the founder. Without a charter, or once an operator has reordered
 * `--peers`, they are the first peers.
 *
 * @param peers HOST:PORT of today's `--peers`
 * @param given `--supernodes`
 */
export function chooseSuperNodes(
  peers: readonly string[],
  charter: Charter | undefined,
  given: number | undefined,
): readonly string[] {
  const count = given ?? charter?.superNodes ?? usualSuperNodes;
  const founders = charter?.peers.map(({ address }) => address) ?? [];
  const isReordered =
    peers.filter((peer) => founders.includes(peer)).join() !== founders.filter((peer) => peers.includes(peer)).join();
  if (!charter || isReordered) return peers.slice(0, count);
  const zoneOf = (peer: string, position: number): string | undefined => {
    // A machine that is listed in the place of another one stands in for it.
    const founder = charter.peers[founders.includes(peer) ? founders.indexOf(peer) : position];
    return founder && (founder.address === peer || !peers.includes(founder.address)) ? founder.zone : undefined;
  };
  const zones = [...new Set(charter.peers.map(({ zone }) => zone))];
  const inTurns = zones
    .flatMap((zone) => peers.filter((peer, at) => zoneOf(peer, at) === zone).map((peer, turn) => ({ peer, turn })))
    .sort((a, b) => a.turn - b.turn);
  return [...new Set([...inTurns.map(({ peer }) => peer), ...peers])].slice(0, count);
}
