/** Joins this SuperNode to an existing group. */
import { type CancelSignal, type Clock, graceMs, type Log, type Network, pause, QuorumError } from "@quorumfs/core";
import { ControlServiceService, type FindLeaderResponse, SuperNodeServiceService } from "@quorumfs/proto";
import { LeaderChannel } from "@quorumfs/rpc";
import type { Newcomer } from "./group.js";
import { peerConnection } from "./peers.js";

const probeTimeoutMs = 3000;
const callTimeoutMs = 10_000;
const retryMs = 300;
/** Long enough for SuperNodes that are started at the same time, short enough for a person who mistyped the address. */
const joinTimeoutMs = 30_000;
/** On a slow machine, each attempt takes several round trips, and the first few may time out. */
const gracesPerJoin = 20;

interface ConnectionOptions {
  readonly network: Network;
  readonly hasTls: boolean;
}

export interface JoinOptions extends ConnectionOptions {
  /** The addresses of the cluster's SuperNodes. */
  readonly addresses: readonly string[];
  /** If empty, it joins whichever cluster those SuperNodes belong to. */
  readonly clusterId: string;
  readonly signal: CancelSignal;
  readonly clock: Clock;
  readonly log: Log;
}

/** Resolves once this SuperNode is a member and has a copy of the control state. @throws QuorumError */
export async function joinGroup(newcomer: Newcomer, options: JoinOptions): Promise<void> {
  const { addresses, clusterId, hasTls, signal, clock, log } = options;
  const channel = new LeaderChannel({ ...options, connection: peerConnection(hasTls) });
  channel.learn({ clusterId });
  const deadlineMs = clock.nowMs() + joinTimeoutMs;
  try {
    for (let attempt = 1; ; attempt += 1) {
      try {
        await channel.unary(SuperNodeServiceService.joinGroup, newcomer, {
          timeoutMs: callTimeoutMs + graceMs(clock),
          signal,
        });
        return;
      } catch (cause) {
        const { code, message: reason } = QuorumError.from(cause);
        const isTemporary = code === "unavailable" || code === "unknown_outcome";
        if (!isTemporary || signal.aborted || clock.nowMs() >= deadlineMs + gracesPerJoin * graceMs(clock)) {
          throw new QuorumError({ code, message: `cannot join ${addresses.join(",")}: ${reason}`, cause });
        }
        if (attempt === 1) log.warn("supernode.join-delayed", { reason });
      }
      await pause(clock, retryMs, signal);
    }
  } finally {
    channel.close();
  }
}

/** What the SuperNode at this address reports about itself; undefined if none answers. */
export async function probe(
  address: string,
  { network, hasTls, clock }: ConnectionOptions & { readonly clock?: Clock },
): Promise<FindLeaderResponse | undefined> {
  const channel = network.connect({ ...peerConnection(hasTls), address });
  return channel
    .unary(ControlServiceService.findLeader, {}, { timeoutMs: probeTimeoutMs + (clock ? graceMs(clock) : 0) })
    .catch(() => undefined)
    .finally(() => channel.close());
}
