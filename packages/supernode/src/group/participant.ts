import {
  type CancelSignal,
  type Clock,
  type Disk,
  isZeroBallot,
  type Log,
  pause,
  QuorumError,
  type Random,
} from "@quorumfs/core";
import type { ControlVoteRequest, ControlVoteResponse, Group } from "@quorumfs/proto";
import { ElectionBackOff } from "./election-back-off.js";
import { campaign } from "./election.js";
import { LeaderWatch } from "./leader-watch.js";
import { type Peers, removedReason } from "./peers.js";
import { Term } from "./term.js";
import { beatMs } from "./timing.js";
import type { Voter } from "./voter.js";

export interface ParticipantOptions {
  readonly voter: Voter;
  readonly peers: Peers;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Runs the leader's services, and resolves when they have been closed after the end of the term. */
  readonly serve: (term: Term) => Promise<void>;
  /** Asks the leader to admit this SuperNode as a new member. */
  readonly rejoin: () => Promise<void>;
}

/**
 * Runs a SuperNode's role in its group: it follows a leader, takes over when the leader falls silent, and follows again
 * when deposed.
 */
export class Participant {
  readonly #options: ParticipantOptions;
  readonly #stop = new AbortController();
  readonly #backOff: ElectionBackOff;
  readonly #watch: LeaderWatch;
  #term: Term | undefined;
  /** The number of campaigns since a leader was last heard from. */
  #attempts = 0;

  constructor(options: ParticipantOptions) {
    this.#options = options;
    this.#backOff = new ElectionBackOff(options.clock);
    this.#watch = new LeaderWatch({ ...options, backOff: this.#backOff });
  }

  /** The term of a SuperNode that has no group. */
  leadAlone(): Term {
    return (this.#term = new Term({ ...this.#options, backOff: this.#backOff, ballot: undefined }));
  }

  /** Runs until {@link close}. @param address this SuperNode's advertised address */
  async run(address: string): Promise<void> {
    const { voter, clock, random, log, rejoin } = this.#options;
    const { signal } = this.#stop;
    // `retired` is the reason why this store must not be used again; it is empty while the store is usable.
    while ((await this.#watch.awaitTurn(signal)) && voter.state.retired === "") {
      try {
        // A SuperNode that has accepted nothing has no copy of the state, so it cannot lead.
        if (isZeroBallot(voter.state.accepted)) await rejoin();
        else await this.#tryToLead(address);
      } catch (thrown) {
        if (!signal.aborted) log.warn("supernode.no-leader", { reason: QuorumError.from(thrown).message });
      }
      await pause(clock, beatMs * (0.5 + random.fraction()), signal);
    }
  }

  /** Answers another SuperNode. */
  async vote(request: ControlVoteRequest, streamEnded?: CancelSignal): Promise<ControlVoteResponse> {
    const { voter } = this.#options;
    // A dry run only asks whether the promise would be given. It is refused while there is a live leader.
    const isDryRun = request.step?.$case === "prepare" && request.step.value.dryRun;
    const isGranted = await voter.vote(request);
    if (isGranted && !isDryRun) {
      this.#backOff.observe(voter.state.promised.counter);
      this.#watch.resetTimeout(streamEnded);
      this.#attempts = 0;
    }
    this.#term?.checkVoter();
    const hasLeader = this.#term?.isOver === false || this.#watch.hasLeader;
    return {
      granted: isGranted && !(isDryRun && hasLeader),
      voter: voter.state,
      senderRemoved: this.#term?.group?.removed.includes(request.ballot?.node ?? 0) ?? false,
    };
  }

  /** Idempotent. */
  close(): void {
    this.#stop.abort();
    this.#term?.end("it is stopping");
    this.#options.peers.close();
  }

  async #tryToLead(address: string): Promise<void> {
    const { voter, peers, serve } = this.#options;
    const { id, group } = voter.state;
    const ballot = await campaign(voter, peers, (this.#attempts += 1));
    this.#backOff.observe(voter.state.promised.counter);
    if (!ballot || !group || this.#stop.signal.aborted) return;
    const term = (this.#term = new Term({ ...this.#options, backOff: this.#backOff, ballot }));
    try {
      await term.setGroup(withAddress(group, id, address));
      // A leader that crashed while removing itself may be elected again, but only to pass on its newest value.
      if (group.removed.includes(id)) await voter.retire(removedReason);
      else await serve(term);
    } finally {
      // Does nothing if the term has already ended, as it has when `serve` resolves.
      term.end("it could not take over");
    }
  }
}

/** The only member of a group may come back under another address. */
function withAddress(group: Group, id: number, address: string): Group {
  return { ...group, members: group.members.map((member) => (member.id === id ? { ...member, address } : member)) };
}
