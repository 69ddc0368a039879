import {
  type CancelSignal,
  type Clock,
  type Disk,
  isZeroBallot,
  type Log,
  type Network,
  pause,
  QuorumError,
  type Random,
} from "@quorumfs/core";
import type { ControlVoteRequest, ControlVoteResponse, Group } from "@quorumfs/proto";
import { LeaderLink } from "../forwarding/leader-link.js";
import { ElectionBackOff } from "./election-back-off.js";
import { campaign } from "./election.js";
import { memberOf } from "./group.js";
import { LeaderWatch } from "./leader-watch.js";
import { type Peers, removedReason } from "./peers.js";
import { Term } from "./term.js";
import { beatMs } from "./timing.js";
import type { Voter } from "./voter.js";

export interface ParticipantOptions {
  readonly voter: Voter;
  readonly peers: Peers;
  readonly network: Network;
  readonly hasTls: boolean;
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
 * Runs a SuperNode's role in its group: it follows a leader, takes over when the leader falls silent or cannot be
 * called, and follows again when deposed.
 */
export class Participant {
  readonly #options: ParticipantOptions;
  readonly #stop = new AbortController();
  readonly #backOff: ElectionBackOff;
  readonly #watch: LeaderWatch;
  #term: Term | undefined;
  #link: LeaderLink | undefined;
  /** The number of campaigns since a leader was last heard from. */
  #attempts = 0;

  constructor(options: ParticipantOptions) {
    this.#options = options;
    this.#backOff = new ElectionBackOff(options.clock);
    this.#watch = new LeaderWatch({ ...options, backOff: this.#backOff });
  }

  /** Undefined unless this SuperNode hears from a leader, and can pass calls on to it. */
  get forwardingLink(): LeaderLink | undefined {
    return this.#watch.hasLeader && this.#link?.canForward ? this.#link : undefined;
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
    if (isGranted && !isDryRun) this.#followPromise();
    // A leader that cannot be called still gets votes, but counts as silent. So it leads until a majority finds a better one.
    if (isGranted && !isDryRun && !this.#link?.isBroken) {
      this.#backOff.observe(voter.state.promised.counter);
      this.#watch.resetTimeout(streamEnded, request.graceMs);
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
    this.#closeLink();
  }

  /** Keeps the link pointed at the SuperNode that has this one's promise. */
  #followPromise(): void {
    const { group, promised } = this.#options.voter.state;
    const address = memberOf(group, promised.node)?.address;
    if (this.#link?.term !== promised.counter || this.#link.address !== address) this.#closeLink();
    if (address === undefined || this.#stop.signal.aborted) return;
    this.#link ??= new LeaderLink({ ...this.#options, address, term: promised.counter });
    this.#link.checkIfDue();
  }

  #closeLink(): void {
    this.#link?.close();
    this.#link = undefined;
  }

  async #tryToLead(address: string): Promise<void> {
    const { voter, peers, serve } = this.#options;
    const { id, group } = voter.state;
    const ballot = await campaign(voter, peers, (this.#attempts += 1));
    this.#backOff.observe(voter.state.promised.counter);
    if (!ballot || !group || this.#stop.signal.aborted) return;
    this.#closeLink();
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
