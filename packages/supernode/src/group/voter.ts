/**
 * One SuperNode's replica of the control register. See PROTOCOL.md, "The control register".
 *
 * The register's value is the SuperNode's tables. Core's `answer` decides on promises and votes, as it does for files.
 * This class adds what a value of several megabytes needs: it is sent as a diff where possible, and never to a
 * candidate. Instead, a candidate that lacks the newest value gets no promise.
 */
import {
  answer,
  type Ballot,
  compareBallots,
  type Disk,
  isZeroBallot,
  type Log,
  type Random,
  type Register,
  type ReplicaRequest,
  sameBallot,
  Semaphore,
  type Value,
  zeroBallot,
} from "@quorumfs/core";
import type { ControlAccept, ControlPrepare, ControlRow, ControlVoteRequest, Group } from "@quorumfs/proto";
import { ControlStore } from "../cluster/control-store.js";
import { addressesOf, memberOf } from "./group.js";
import { allRows, bytesOf, difference, RecentWrites, toWrites } from "./rows.js";
import { newMemberId, readVoter, type VoterState, voterState, voterWrite } from "./voter-record.js";

/**
 * The size limit of a value that arrives in pages. Audit heads are its largest part, at about 1 MiB per DataNode and
 * year.
 */
const stagedBytesMax = 1024 * 1024 * 1024;
/** Each peer has one message in flight, so only a hung disk lets more than this pile up. */
const waitingMax = 100;

/** A placeholder for the tables: `answer` looks only at ballots. */
const tables: Value = {
  kind: "live",
  version: zeroBallot,
  size: 0,
  etag: new Uint8Array(0),
  modifiedAtMs: 0,
  content: { kind: "omitted" },
  attributes: new Map(),
  ring: [],
};

export interface VoterOptions {
  readonly disk: Disk;
  readonly random: Random;
  readonly log: Log;
  /** Called once this store has been durably marked as never to be used again. */
  readonly onRetired: (reason: string) => void;
}

/** The rows that bring another SuperNode up to date: a diff from `base`, or the whole value if that is undefined. */
export interface Update extends Pick<ControlAccept, "base" | "rows"> {
  readonly state: VoterState;
}

export class Voter {
  readonly #options: VoterOptions;
  readonly #lock = new Semaphore({ unitsMax: 1, waitingMax });
  #recent = new RecentWrites();
  /** The pages received so far of a value whose last page is still to come. */
  #staged: { readonly ballot: Ballot; readonly base: Ballot; pages: ControlRow[][]; bytes: number } | undefined;
  #state: VoterState;

  constructor(options: VoterOptions) {
    this.#options = options;
    this.#state = readVoter(options.disk);
  }

  /** The voter's state, as far as it is durable. */
  get state(): VoterState {
    return this.#state;
  }

  /** Empty while this SuperNode is still joining. */
  get clusterId(): string {
    return this.#state.group?.clusterId ?? ControlStore.identityOn(this.#options.disk)?.clusterId ?? "";
  }

  /** Whether it has given up its id because its store is an old copy, and no leader has admitted it since. */
  get isRejoining(): boolean {
    return this.#state.group !== undefined && isZeroBallot(this.#state.accepted);
  }

  /** Stores the first record. */
  begin(state: VoterState): Promise<void> {
    return this.#lock.run(() => this.#store(state));
  }

  /** @returns whether the promise or vote was given; it is durable by then */
  vote({ to, ballot = zeroBallot, group, step }: ControlVoteRequest): Promise<boolean> {
    return this.#lock.run(async () => {
      if (!group || !step) return false;
      await this.#checkAgainst(group);
      const { id, retired } = this.#state;
      if (id === 0 || to !== id || retired !== "") return false;
      return step.$case === "prepare" ? this.#prepare(ballot, step.value) : this.#accept(ballot, group, step.value);
    });
  }

  /** Finds out from another SuperNode's group whether this store is outdated. */
  checkAgainst(group: Group): Promise<void> {
    return this.#lock.run(() => this.#checkAgainst(group));
  }

  retire(reason: string): Promise<void> {
    return this.#lock.run(() => this.#retire(reason));
  }

  /** @param held the ballot of the value that the other SuperNode has */
  async updateFrom(held: Ballot): Promise<Update> {
    const state = this.#state;
    const rows = sameBallot(held, state.accepted) ? [] : this.#recent.since(held);
    if (rows) return { state, base: held, rows };
    // Queue behind pending writes, because the tables may already show one that is not durable yet.
    return this.#lock.run(async () => ({ state: this.#state, base: undefined, rows: this.#allRows() }));
  }

  settled(): Promise<void> {
    return this.#lock.settled();
  }

  async #prepare(ballot: Ballot, { accepted = zeroBallot, dryRun }: ControlPrepare): Promise<boolean> {
    if (compareBallots(accepted, this.#state.accepted) < 0) return false;
    if (dryRun) return true;
    const register = this.#decide({ kind: "prepare", ballot });
    if (register) await this.#store({ ...this.#state, promised: register.promised });
    return register !== undefined;
  }

  async #accept(ballot: Ballot, group: Group, accept: ControlAccept): Promise<boolean> {
    const { promised, accepted } = this.#state;
    // The leader's heartbeat repeats the accepted ballot. It is granted unless a later one has been promised.
    if (sameBallot(ballot, accepted)) return sameBallot(ballot, promised);
    const register = this.#decide({ kind: "accept", ballot, value: tables });
    if (!register) return false;
    if (accept.base && !sameBallot(accept.base, accepted)) return false;
    const pages = this.#stage(ballot, accept);
    if (!pages || accept.more) return pages !== undefined;
    // Without a base, the pages hold the whole value, not a diff.
    const rows = accept.base ? pages.flat() : difference({ present: this.#allRows(), wanted: pages.flat() });
    const state = { ...this.#state, promised: register.promised, accepted: register.accepted, group };
    await this.#store(state, rows);
    return true;
  }

  /** @returns what to store; undefined if the request is refused */
  #decide(request: ReplicaRequest): Register | undefined {
    const { promised, accepted } = this.#state;
    return answer({ register: { promised, accepted, value: tables }, floor: 0, committed: zeroBallot }, request).store;
  }

  /** @returns the pages so far; undefined if one is missing */
  #stage(ballot: Ballot, { base = zeroBallot, rows, page, more }: ControlAccept): ControlRow[][] | undefined {
    const staged = page === 0 ? { ballot, base, pages: [], bytes: 0 } : this.#staged;
    this.#staged = undefined;
    if (staged?.pages.length !== page || staged.bytes > stagedBytesMax) return undefined;
    if (!sameBallot(staged.ballot, ballot) || !sameBallot(staged.base, base)) return undefined;
    const pages = [...staged.pages, rows];
    if (more) this.#staged = { ballot, base, pages, bytes: staged.bytes + bytesOf(rows) };
    return pages;
  }

  async #checkAgainst(theirs: Group): Promise<void> {
    const { random, log } = this.#options;
    const { id, accepted, group, retired } = this.#state;
    if (retired !== "") return;
    if (theirs.clusterId === this.clusterId && theirs.generation > (group?.generation ?? 0)) {
      // It has no part in the old group, so it may join the new one.
      if (this.isRejoining) return;
      await this.#retire(`the SuperNodes at ${addressesOf(theirs).join(", ")} have taken over this cluster`);
    } else if (id === 0 && ControlStore.isUnused(this.#options.disk)) {
      // A member lost its disk and was restarted without --join. Clients must not mistake its empty cluster for theirs.
      await this.#retire(`this address belongs to the group of SuperNodes at ${addressesOf(theirs).join(", ")}`);
    } else if (compareBallots(accepted, memberOf(theirs, id)?.held ?? zeroBallot) < 0) {
      // This SuperNode has forgotten votes, so it must never vote under this id again.
      log.error("supernode.rolled-back", { reason: "this store is an old copy; joining again as a new member" });
      await this.#store(voterState({ id: newMemberId(random), group: theirs }));
    }
  }

  async #retire(reason: string): Promise<void> {
    if (this.#state.retired !== "") return;
    await this.#store({ ...this.#state, retired: reason });
    this.#options.onRetired(reason);
  }

  #allRows(): ControlRow[] {
    return allRows(this.#options.disk, this.#state.group?.tables ?? []);
  }

  async #store(state: VoterState, rows?: readonly ControlRow[]): Promise<void> {
    const { disk } = this.#options;
    const base = this.#state.accepted;
    await disk.commit([...toWrites(disk, rows ?? []), voterWrite(disk, state)]);
    // The zero ballot does not identify a value, so the tables may hold anything.
    if (isZeroBallot(base)) this.#recent = new RecentWrites();
    else if (rows) this.#recent.add(base, rows);
    this.#state = state;
  }
}
