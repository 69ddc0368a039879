/** The leader's management of the group: it lets SuperNodes in, removes them, and reports which of them are up. */
import {
  alignedMs,
  CancelScope,
  type Clock,
  type EventKind,
  graceMsMax,
  listenedMs,
  type Log,
  pause,
  QuorumError,
  type Random,
  type Semaphore,
} from "@quorumfs/core";
import type { ChangeSuperNodesRequest, Group, SuperNodeStatus } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { EventLog } from "../events/event-log.js";
import { addressesOf, changedGroup, groupOfOne, memberOf, type Newcomer, nextGroup, withMember } from "./group.js";
import type { Term } from "./term.js";
import { beatEveryMs, isolationMs } from "./timing.js";
import { newMemberId } from "./voter-record.js";

/** How long a join waits for the newcomer's copy of the state. If that takes longer, the newcomer asks again. */
const copyTimeoutMs = 3000;

export interface RosterOptions {
  readonly term: Term;
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  /** The address under which the others reach this SuperNode. */
  readonly address: () => string;
  /** Called when this SuperNode has removed itself. */
  readonly onRemoved: () => Promise<void>;
  readonly stopping: AbortSignal;
  readonly events: Pick<EventLog, "notice" | "settled">;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export class Roster {
  readonly #options: RosterOptions;
  /** For each member that is not up: since when, and whether an event has reported it. */
  readonly #absences = new Map<number, { readonly sinceMs: number; isReported: boolean }>();

  constructor(options: RosterOptions) {
    this.#options = options;
  }

  start(): void {
    if (!this.#options.term.group) return;
    this.#publish();
    void this.#watch();
  }

  list(): SuperNodeStatus[] {
    const { term } = this.#options;
    const { members, voters } = this.#group;
    return members.map(({ id, address, spare }) => ({
      address,
      leader: id === term.leaderId,
      voter: voters.includes(id),
      spare,
      up: term.isUp(id),
    }));
  }

  /** Resolves once the new member has a copy of the state, and a vote if it should have one. */
  async admit(newcomer: Newcomer): Promise<void> {
    const { term, changes, clock } = this.#options;
    await this.#change(async () => {
      if (!term.group) await this.#foundGroup();
      await this.#write(withMember(this.#group, newcomer));
    });
    using deadline = new CancelScope().abortAfter(clock, copyTimeoutMs);
    while (!term.isUp(newcomer.id) && !term.isOver && !deadline.aborted) await term.progress.next(deadline);
    if (!term.isUp(newcomer.id)) {
      const message = `the SuperNode at ${newcomer.address} has no copy of the control state yet`;
      throw new QuorumError({ code: "unavailable", message });
    }
    await changes.run(() => this.#applyAutomaticChanges());
  }

  /** @throws QuorumError as {@link changedGroup} */
  change(request: ChangeSuperNodesRequest, by: string): Promise<void> {
    const { term } = this.#options;
    return this.#change(async () => {
      const group = changedGroup(this.#group, request, term.isUp);
      if (term.group) await this.#write(group, by);
    });
  }

  /** A SuperNode that has always been alone counts as a group of one. */
  get #group(): Group {
    const { term, state, address } = this.#options;
    return term.group ?? groupOfOne({ clusterId: state.clusterId, generation: 0, id: 0, address: address() });
  }

  /** Runs a change of the group under the lock, after completing any that a former leader has left half done. */
  #change(begin: () => Promise<void>): Promise<void> {
    return this.#options.changes.run(async () => {
      await this.#applyAutomaticChanges();
      await begin();
      await this.#applyAutomaticChanges();
    });
  }

  async #foundGroup(): Promise<void> {
    const { term, state, address, random } = this.#options;
    // This counts as a change, so that the DataNodes notice a copy of the store from before the group.
    await state.apply({});
    const id = newMemberId(random);
    await term.found(id, groupOfOne({ clusterId: state.clusterId, generation: 1, id, address: address() }));
    this.start();
  }

  /** Takes the steps that need no operator: completes a change of voters, and gives new members a vote. */
  async #applyAutomaticChanges(): Promise<void> {
    const { term } = this.#options;
    for (let next = nextGroup(this.#group, term.isUp); next; next = nextGroup(this.#group, term.isUp)) {
      await this.#write(next);
    }
  }

  async #write(group: Group, by = "the SuperNode"): Promise<void> {
    const { term, events, onRemoved, clock } = this.#options;
    const before = this.#group;
    await term.setGroup(group);
    this.#publish();
    for (const { id, address, leaving } of group.members) {
      if (!memberOf(before, id)) {
        this.#report("supernode.joined", address, "has joined the cluster");
        // Its machine is still starting, and it cannot ask for time.
        this.#absences.set(id, { sinceMs: clock.nowMs() + graceMsMax, isReported: false });
      }
      if (leaving) this.#report("supernode.removed", address, `was removed from the cluster by ${by}`, { by });
    }
    // Store the events now: a leader that removes itself could not do so later.
    await events.settled();
    if (!memberOf(group, term.leaderId)) await onRemoved();
  }

  #publish(): void {
    this.#options.state.setSuperNodes({ generation: this.#group.generation, addresses: addressesOf(this.#group) });
  }

  async #watch(): Promise<void> {
    const { term, changes, stopping, clock, log } = this.#options;
    while (!stopping.aborted && !term.isOver) {
      this.#reportHealth();
      await changes
        .run(() => this.#applyAutomaticChanges())
        .catch((thrown: unknown) => log.warn("supernode.change-failed", { reason: QuorumError.from(thrown).message }));
      await pause(clock, alignedMs(clock, beatEveryMs(clock)), stopping);
    }
  }

  #reportHealth(): void {
    const { term, clock } = this.#options;
    for (const { id, address } of this.#group.members) {
      const absence = this.#absences.get(id);
      if (term.isUp(id)) {
        if (absence?.isReported) this.#report("supernode.back", address, "is back");
        this.#absences.delete(id);
      } else if (!absence) {
        this.#absences.set(id, { sinceMs: clock.nowMs(), isReported: false });
      } else if (!absence.isReported && listenedMs(clock, absence.sinceMs) >= isolationMs) {
        absence.isReported = true;
        this.#report("supernode.down", address, "is down");
      }
    }
  }

  #report(kind: EventKind, address: string, what: string, fields: { readonly by?: string } = {}): void {
    this.#options.log.info(kind, { address });
    this.#options.events.notice(kind, `the SuperNode at ${address} ${what}`, { fields: { address, ...fields } });
  }
}
