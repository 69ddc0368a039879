/**
 * The period during which one SuperNode leads. Its services write to {@link Term.disk} as they would to a local disk,
 * and a commit resolves once a majority has stored it. Any doubt ends the term. The services are then discarded with
 * all their in-memory state, so none of them has to undo a failed write.
 *
 * A SuperNode that has always been alone has no group. It writes straight to its disk until a second one joins.
 */
import {
  alignedMs,
  assert,
  type Ballot,
  type CancelTimer,
  type Clock,
  compareBallots,
  type Disk,
  listenedMs,
  type Log,
  Notifier,
  QuorumError,
  Semaphore,
  type TableWrite,
} from "@quorumfs/core";
import type { ControlRow, Group } from "@quorumfs/proto";
import type { ElectionBackOff } from "./election-back-off.js";
import { Follower } from "./follower.js";
import { hasQuorum, memberOf, withHeld } from "./group.js";
import type { Peers } from "./peers.js";
import { beatEveryMs, isolationMs, silenceMs, writeTimeoutMs } from "./timing.js";
import type { Voter } from "./voter.js";
import { founderState } from "./voter-record.js";

export interface TermOptions {
  /** The ballot that a majority has promised to this leader; undefined if there is no group. */
  readonly ballot: Ballot | undefined;
  readonly voter: Voter;
  readonly peers: Peers;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly backOff: ElectionBackOff;
}

/** The error of a SuperNode that is not the leader. The request had no effect. */
export function notLeader(): QuorumError {
  const message = "this SuperNode is not the leader";
  return new QuorumError({ code: "unavailable", message, details: { notLeader: true } });
}

export class Term {
  /** The control state. A commit throws `unknown_outcome` if the term ends before a majority has it. */
  readonly disk: Disk;
  /** Announces each reply from a follower, and the end of the term. */
  readonly progress = new Notifier();
  readonly #options: TermOptions;
  readonly #writes = new Semaphore({ unitsMax: 1 });
  readonly #followers = new Map<number, Follower>();
  /** The tables that the services have opened. The group lists them, so that a voter knows which make up its value. */
  readonly #tables = new Set<string>();
  /** Commits that wait for the current write, and then share the next one. */
  #batch: { readonly rows: ControlRow[][]; readonly written: Promise<void> } | undefined;
  #ballot: Ballot | undefined;
  #chosen: Group | undefined;
  /** Counts the calls of `confirm`. A follower's reply confirms the round in which its request was sent. */
  #round = 0;
  /** Infinity while no write is in progress. */
  #writingSinceMs = Infinity;
  #cancelCheck: CancelTimer | undefined;
  #isOver = false;

  constructor(options: TermOptions) {
    const { disk } = options;
    this.#options = options;
    this.#ballot = options.ballot;
    this.disk = {
      table: (name) => {
        this.#tables.add(name);
        return disk.table(name);
      },
      commit: (writes) => (this.#ballot ? this.#commit(writes) : disk.commit(writes)),
      get commits() {
        return disk.commits;
      },
      space: () => disk.space(),
      close: async () => undefined,
    };
    if (this.#ballot) this.#armCheck();
  }

  /** The term's number; 0 without a group. */
  get number(): number {
    return this.#ballot?.counter ?? 0;
  }

  /** Member id of this SuperNode; 0 without a group. */
  get leaderId(): number {
    return this.#ballot?.node ?? 0;
  }

  /** The group that a majority has last agreed to in this term. */
  get group(): Group | undefined {
    return this.#chosen;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /**
   * False once the others may have begun to elect a new leader. Only a hint that callers should try another SuperNode.
   */
  get isFollowed(): boolean {
    return this.#hasQuorum(({ silentMs }) => silentMs < this.#options.backOff.stretch(silenceMs));
  }

  readonly isUp = (id: number): boolean => id === this.leaderId || this.#followers.get(id)?.isUp === true;

  /** Turns a SuperNode that was alone into the only voter of a group. */
  found(id: number, group: Group): Promise<void> {
    const state = founderState(id, { ...group, tables: [...this.#tables] });
    this.#ballot = state.accepted;
    return this.#writes.run(async () => {
      await this.#options.voter.begin(state);
      this.#chosen = state.group;
      this.#armCheck();
    });
  }

  /** Commits a new group. The first write of a term must not change the voters. */
  setGroup(group: Group): Promise<void> {
    return this.#writes.run(() => this.#write([], group));
  }

  /**
   * Resolves if no later leader had been elected at the time of the call, which proves that this one's state is
   * current.
   *
   * @throws QuorumError `unavailable` with `notLeader`
   */
  async confirm(): Promise<void> {
    const round = (this.#round += 1);
    const confirms = (follower: Follower) => follower.confirmedRound >= round;
    if (!(await this.#awaitQuorum(confirms, () => this.isFollowed))) throw notLeader();
  }

  async ended(): Promise<void> {
    while (!this.#isOver) await this.progress.next();
  }

  /** Ends the term if this SuperNode's own voter has promised a ballot to another leader. */
  checkVoter(): void {
    if (this.#ballot && this.#chosen && !this.#isOwn(this.#options.voter.state.promised)) {
      this.end("another SuperNode has taken over");
    }
  }

  /** Idempotent. */
  end(reason: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cancelCheck?.();
    for (const follower of this.#followers.values()) follower.close();
    if (this.#ballot) this.#options.log.info("supernode.stepped-down", { term: this.number, reason });
    this.progress.announce();
  }

  #commit(writes: readonly TableWrite[]): Promise<void> {
    if (!this.#batch) {
      const rows: ControlRow[][] = [];
      const written = this.#writes.run(() => {
        this.#batch = undefined;
        return this.#write(rows.flat(), this.#chosen);
      });
      this.#batch = { rows, written };
    }
    this.#batch.rows.push(writes.map(({ table, key, value }) => ({ table: table.name, key, value })));
    return this.#batch.written;
  }

  async #write(rows: ControlRow[], nextGroup: Group | undefined): Promise<void> {
    const { voter, clock } = this.#options;
    if (this.#isOver) throw lostLeadership();
    assert(this.#ballot !== undefined && nextGroup !== undefined, "a term writes its group before anything else");
    // In the control register, a ballot's `incarnation` counts the writes of its term.
    const ballot = (this.#ballot = { ...this.#ballot, incarnation: this.#ballot.incarnation + 1 });
    const base = voter.state.accepted;
    // The group records the ballot that each member is known to hold, so that a store restored from an old copy can
    // tell that it has forgotten votes.
    const group = {
      ...withHeld(nextGroup, (id) => (id === ballot.node ? base : this.#followers.get(id)?.held)),
      tables: [...new Set([...nextGroup.tables, ...this.#tables])],
    };
    const step = { $case: "accept", value: { base, rows, page: 0, more: false } } as const;
    this.#writingSinceMs = clock.nowMs();
    const isStored = await voter.vote({ to: ballot.node, ballot, group, step }).catch(() => false);
    if (!isStored) this.end("its own store has refused a write");
    if (!this.#isOver) this.#follow(group);
    if (!(await this.#awaitQuorum(({ held }) => compareBallots(held, ballot) >= 0))) throw lostLeadership();
    this.#writingSinceMs = Infinity;
    this.#chosen = group;
  }

  /** @returns false if the term ends first, or if it is no longer worth waiting */
  async #awaitQuorum(agrees: (follower: Follower) => boolean, isWorthWaiting = () => true): Promise<boolean> {
    for (const follower of this.#followers.values()) follower.wake();
    while (!this.#isOver) {
      if (this.#hasQuorum(agrees)) return true;
      if (!isWorthWaiting()) break;
      await this.progress.next();
    }
    return false;
  }

  /** Uses the newest group that this leader has written, even if a majority has not accepted it yet. */
  #hasQuorum(agrees: (follower: Follower) => boolean): boolean {
    const { group, promised } = this.#options.voter.state;
    if (!group) return true;
    if (!this.#isOwn(promised)) return false;
    return hasQuorum(group, (id) => {
      const follower = this.#followers.get(id);
      return follower ? agrees(follower) : id === this.leaderId;
    });
  }

  #follow(group: Group): void {
    for (const [id, follower] of this.#followers) {
      if (memberOf(group, id)) continue;
      follower.close();
      this.#followers.delete(id);
    }
    for (const member of group.members) {
      if (member.id === this.leaderId || this.#followers.has(member.id)) continue;
      const follower = new Follower({
        ...this.#options,
        member,
        isOwn: (ballot) => this.#isOwn(ballot),
        round: () => this.#round,
        onProgress: () => this.progress.announce(),
        onDeposed: () => this.end("another SuperNode has taken over"),
      });
      this.#followers.set(member.id, follower);
      follower.run().catch((thrown: unknown) => this.end(QuorumError.from(thrown).message));
    }
  }

  #isOwn({ counter, node }: Ballot): boolean {
    return counter === this.number && node === this.leaderId;
  }

  #armCheck(): void {
    const { clock, backOff } = this.#options;
    if (this.#isOver) return;
    this.#cancelCheck = clock.after(alignedMs(clock, beatEveryMs(clock)), () => {
      const isIsolated =
        this.#followers.size > 0 && !this.#hasQuorum(({ silentMs }) => silentMs < backOff.stretch(isolationMs));
      if (isIsolated) this.end("no majority of the SuperNodes follows it");
      else if (listenedMs(clock, this.#writingSinceMs) > writeTimeoutMs) this.end("a write has taken too long");
      this.progress.announce();
      this.#armCheck();
    });
  }
}

function lostLeadership(): QuorumError {
  const message = "the SuperNode lost its leadership while storing the change, which may or may not have taken effect";
  return new QuorumError({ code: "unknown_outcome", message });
}
