import {
  type Ballot,
  type HeldState,
  type KnownMarks,
  type NodeId,
  type Register,
  type ReplicaReply,
  type ReplicaRequest,
  type ReplicaStep,
  type ReplicaView,
  type answer,
  MarkHistory,
  isZeroBallot,
  ringSizeMax,
  sameBallot,
  zeroBallot,
} from "@quorumfs/core";
import type { Coverage } from "./coverage.js";
import type { EventQueue } from "./event-queue.js";
import type { FollowedLayout } from "./followed-layout.js";
import type { Prng } from "./prng.js";
import type { VoteLedger } from "./vote-ledger.js";

/** The rules that a DataNode applies around `answer`. Each mutation test disables one. */
export interface ReplicaRules {
  /** A reply waits until all earlier writes are durable. */
  readonly replyAfterSync: boolean;
  /** A replica that has lost its record abstains, instead of answering as if it had never had one. */
  readonly abstainWhenCorrupt: boolean;
  /** Every promise raises the ceiling, in the same write. If false, only votes raise it. */
  readonly ceilingCoversPromises: boolean;
  /** Requests sent under an older layout are refused. */
  readonly refusesOlderLayouts: boolean;
  /** Requests sent under a newer layout wait until the replica has adopted it. */
  readonly waitsForNewerLayouts: boolean;
  /**
   * A replica hands over its state only after it has adopted the joint layout, and so refuses votes under the previous
   * one.
   */
  readonly reportsOnlyWhenFenced: boolean;
  /** A joining node drops what it held of the partition. */
  readonly dropsStateOnJoin: boolean;
}

export const replicaRules: ReplicaRules = {
  replyAfterSync: true,
  abstainWhenCorrupt: true,
  ceilingCoversPromises: true,
  refusesOlderLayouts: true,
  waitsForNewerLayouts: true,
  reportsOnlyWhenFenced: true,
  dropsStateOnJoin: true,
};

/** The state that a replica reports for a takeover or a resync. */
export interface ReportedState {
  readonly held: HeldState;
  readonly floor: number;
}

/** The state on disk, which is all that survives a crash. */
interface StoredState {
  readonly register: Register | undefined;
  readonly floor: number;
  /**
   * The ceiling on promised ballots. Unlike the real one, it has no safety margin, because a margin could hide a bug.
   */
  readonly ceiling: number;
  readonly damage: Damage | undefined;
  /** The joint layout in which the replica joined: 0 for an initial member, undefined if it does not hold the file. */
  readonly heldSince: number | undefined;
  /** The layout under which the value was voted for. */
  readonly votedIn: number;
}

/** `record`: the whole record is unreadable, and `register` is gone. `content`: only the content is unreadable. */
export type Damage = "record" | "content";

const emptyState: StoredState = {
  register: undefined,
  floor: 0,
  ceiling: 0,
  damage: undefined,
  heldSince: undefined,
  votedIn: 0,
};

// How long a request waits for the replica to adopt a newer layout.
const layoutWaitMs = 60;

export interface SimulatedReplicaOptions {
  readonly node: NodeId;
  readonly answer: typeof answer;
  readonly rules: ReplicaRules;
  readonly queue: EventQueue;
  readonly prng: Prng;
  readonly syncMs: number;
  readonly ledger: VoteLedger;
  readonly followedLayout: FollowedLayout;
  readonly coverage: Coverage;
}

/** A replica of the one file, on a disk with latency. Unsynced writes may or may not survive a crash. */
export class SimulatedReplica {
  readonly node: NodeId;
  readonly #options: SimulatedReplicaOptions;
  /** Includes writes that are not durable yet. */
  #state: StoredState;
  #durableState: StoredState;
  /** Writes being synced, oldest first. */
  #pendingWrites: StoredState[] = [];
  #syncedAtMs = 0;
  #committed: Ballot = zeroBallot;
  /**
   * The protocol's `erased`: an upper bound on the counters of this file's erased records. A restart resets it to the
   * floor.
   */
  #erased = 0;
  #markHistory = new MarkHistory();
  /** Whether a repair has given up on the damaged content, so that the whole record is treated as lost. */
  #abandoned = false;
  #up = true;
  /** Counts crashes, so that callbacks from before a crash are ignored. */
  #crashes = 0;

  constructor(options: SimulatedReplicaOptions) {
    this.#options = options;
    this.node = options.node;
    const isMember = options.followedLayout.view.nodes.includes(options.node);
    this.#state = { ...emptyState, heldSince: isMember ? 0 : undefined };
    this.#durableState = this.#state;
    options.followedLayout.onFollowed(() => this.#followLayout());
  }

  /** Whether the replica votes: it is a member of either group, and has durably recorded that it holds the file. */
  get holdsFile(): boolean {
    const { nodes, joining, layout } = this.#options.followedLayout.view;
    if (nodes.includes(this.node)) return this.#durableState.heldSince !== undefined;
    return joining.includes(this.node) && this.#durableState.heldSince === layout;
  }

  /** The highest ballot that the replica remembers voting for. */
  get accepted(): Ballot {
    return this.#isRecordLost ? zeroBallot : (this.#state.register?.accepted ?? zeroBallot);
  }

  /**
   * Starts to hold the file if this node is joining. A node in neither group drops the file only some of the time, so
   * that histories also have nodes with leftover state.
   */
  #followLayout(): void {
    const { nodes, joining, layout } = this.#options.followedLayout.view;
    const { heldSince } = this.#state;
    if (nodes.includes(this.node)) return;
    if (joining.includes(this.node)) {
      if (heldSince !== layout) this.#setHeldSince(layout);
    } else if (heldSince !== undefined && this.#options.prng.chance(0.3)) this.#setHeldSince(undefined);
  }

  /** Starts to hold the file under this joint layout, or drops the file if `heldSince` is undefined. */
  #setHeldSince(heldSince: number | undefined): void {
    const { rules, coverage } = this.#options;
    coverage.count(heldSince === undefined ? "replica dropped a file that had moved away" : "replica joined");
    this.#committed = zeroBallot;
    this.#abandoned = false;
    const retainedState = rules.dropsStateOnJoin ? { ...emptyState, ceiling: this.#state.ceiling } : this.#state;
    this.#sync({ ...retainedState, heldSince });
  }

  get isUp(): boolean {
    return this.#up;
  }

  get floor(): number {
    return this.#durableState.floor;
  }

  /** The file's earlier mutations that the replica remembers, beyond those in the request ring. */
  get earlierMarks(): KnownMarks {
    return this.#markHistory;
  }

  get promisedCounter(): number {
    const { register, floor, ceiling } = this.#state;
    if (this.#isRecordLost) return ceiling;
    return register?.promised.counter ?? floor;
  }

  /** Includes damage that would reappear after a crash now. */
  get damage(): Damage | undefined {
    return this.#durableState.damage ?? this.#state.damage;
  }

  get #isRecordLost(): boolean {
    return this.#state.damage === "record" || this.#abandoned;
  }

  /** Answers a vote only under the layout that it was sent for. */
  receive(layout: number, request: ReplicaRequest, reply: (reply: ReplicaReply) => void): void {
    if (!this.#up) return;
    const { followedLayout, rules } = this.#options;
    if (layout > followedLayout.view.layout && rules.waitsForNewerLayouts && request.kind !== "commit") {
      this.#awaitLayout(
        layout,
        () => this.receive(layout, request, reply),
        () => reply(notHeldReply),
      );
    } else if (layout < followedLayout.view.layout && rules.refusesOlderLayouts) {
      reply({ kind: "stale_layout", layout: followedLayout.view.layout });
    } else if (!this.holdsFile) reply(notHeldReply);
    else this.#vote(request, reply);
  }

  #awaitLayout(layout: number, onReady: () => void, onTimeout: () => void): void {
    this.#options.coverage.count("request under a newer layout");
    this.#options.followedLayout.await(layout, layoutWaitMs, onReady, onTimeout);
  }

  /**
   * Reports the replica's state to a node that asks under `layout`. Replies with undefined if the layouts differ or the
   * replica does not hold the file.
   */
  reportState(layout: number, reply: (state: ReportedState | undefined) => void): void {
    if (!this.#up) return;
    const { followedLayout, rules } = this.#options;
    if (layout > followedLayout.view.layout && rules.reportsOnlyWhenFenced) {
      this.#awaitLayout(
        layout,
        () => this.reportState(layout, reply),
        () => reply(undefined),
      );
    } else if ((layout < followedLayout.view.layout && rules.reportsOnlyWhenFenced) || !this.holdsFile)
      reply(undefined);
    else this.#whenSynced(() => reply({ held: this.#heldState, floor: this.#state.floor }));
  }

  get #heldState(): HeldState {
    const { register } = this.#state;
    if (this.#isRecordLost) return { kind: "corrupt" };
    if (!register || isZeroBallot(register.accepted)) return { kind: "none" };
    return { kind: "record", accepted: register.accepted, committed: this.#committed };
  }

  #vote(request: ReplicaRequest, reply: (reply: ReplicaReply) => void): void {
    const { register, floor, ceiling, damage } = this.#state;
    if (request.kind === "read" && request.withContent && damage === "content" && register?.value?.kind === "live") {
      reply({ kind: "corrupt" });
      return;
    }
    const { abstainWhenCorrupt } = this.#options.rules;
    const view: ReplicaView = {
      register: this.#isRecordLost ? undefined : register,
      forgotten: this.#isRecordLost && abstainWhenCorrupt ? { ceiling } : undefined,
      floor,
      erased: this.#erased,
      committed: this.#committed,
    };
    const step = this.#options.answer(view, request);
    // If the previous value was chosen, so were all marks in the ring but the newest. Only those are remembered.
    if (step.store && request.kind === "accept" && request.followsChosen) {
      const { ring } = request.value;
      this.#markHistory.note({ marks: ring.slice(0, -1), fromStart: ring.length < ringSizeMax });
    }
    this.#perform(step, reply);
  }

  #perform(step: ReplicaStep, reply: (reply: ReplicaReply) => void): void {
    if (step.committed) this.#committed = step.committed;
    if (step.store) this.#store(step.store);
    if (step.erase) this.#erased = Math.max(this.#erased, step.erase.floor);
    if (step.erase) this.#sync({ ...this.#state, register: undefined, floor: step.erase.floor, damage: undefined });
    if (this.#options.rules.replyAfterSync) this.#whenSynced(() => reply(step.reply));
    else reply(step.reply);
  }

  /** Delays a reply until all pending writes are durable, so that it never reveals state that a crash could undo. */
  #whenSynced(reply: () => void): void {
    const { queue } = this.#options;
    if (this.#syncedAtMs <= queue.nowMs) {
      reply();
      return;
    }
    const crashes = this.#crashes;
    queue.after(this.#syncedAtMs - queue.nowMs, () => {
      if (crashes === this.#crashes) reply();
    });
  }

  #store(register: Register): void {
    const { floor, ceiling, damage, register: previousRegister, heldSince, votedIn } = this.#state;
    const { rules, followedLayout } = this.#options;
    const isNewVote = !previousRegister || !sameBallot(previousRegister.accepted, register.accepted);
    const ballotToCover = rules.ceilingCoversPromises ? register.promised : register.accepted;
    // A new value replaces the damaged one; a promise does not.
    const isReplaced = this.#isRecordLost || register.value !== previousRegister?.value;
    this.#abandoned = false;
    this.#sync({
      register,
      floor,
      ceiling: Math.max(ceiling, ballotToCover.counter),
      damage: isReplaced ? undefined : damage,
      heldSince,
      votedIn: isNewVote ? followedLayout.view.layout : votedIn,
    });
  }

  #sync(state: StoredState): void {
    const { queue, prng, syncMs } = this.#options;
    this.#state = state;
    this.#pendingWrites.push(state);
    this.#syncedAtMs = Math.max(this.#syncedAtMs, queue.nowMs) + syncMs * prng.fraction();
    const crashes = this.#crashes;
    queue.after(this.#syncedAtMs - queue.nowMs, () => {
      if (crashes !== this.#crashes) return;
      this.#pendingWrites.shift();
      this.#persist(state);
    });
  }

  #persist(state: StoredState): void {
    const { ledger, followedLayout, rules } = this.#options;
    const { register, votedIn, heldSince } = state;
    if (heldSince !== this.#durableState.heldSince && rules.dropsStateOnJoin) {
      ledger.onDropped(this.node, heldSince ?? followedLayout.view.layout);
    }
    this.#durableState = state;
    if (register?.value) {
      ledger.onVote({ node: this.node, ballot: register.accepted, value: register.value, layout: votedIn });
    }
  }

  crash(): void {
    // Any prefix of the pending writes may have reached the disk.
    const survivingWrites = this.#options.prng.below(this.#pendingWrites.length + 1);
    for (const state of this.#pendingWrites.slice(0, survivingWrites)) this.#persist(state);
    this.#crashes += 1;
    this.#up = false;
    this.#pendingWrites = [];
    this.#syncedAtMs = 0;
    this.#committed = zeroBallot;
    this.#abandoned = false;
    this.#state = this.#durableState;
    this.#erased = this.#durableState.floor;
    this.#markHistory = new MarkHistory();
    this.#options.followedLayout.crash();
  }

  restart(): void {
    if (this.#up) return;
    this.#up = true;
    this.#followLayout();
  }

  /** Flips a bit on disk. @returns false, and does nothing, if there is nothing to damage or writes are pending */
  corrupt(damage: Damage): boolean {
    const { register } = this.#state;
    if (!register || this.damage || this.#pendingWrites.length > 0) return false;
    if (damage === "content" && register.value?.kind !== "live") return false;
    this.#state = { ...this.#state, register: damage === "record" ? undefined : register, damage };
    this.#durableState = this.#state;
    return true;
  }

  /**
   * Treats a record with damaged content as lost. A repair does this if an identity round could not bring the content
   * back, so that the next round can succeed without this replica's value.
   * @returns false if the content is intact, the record is already abandoned, or the replica is down
   */
  abandon(): boolean {
    if (!this.#up || this.#abandoned || this.#state.damage !== "content") return false;
    this.#abandoned = true;
    return true;
  }

  /** Trusts an abandoned record again. */
  undoAbandon(): void {
    this.#abandoned = false;
  }

  /**
   * @param erasedFile whose erased record the floor comes from. "any file" means that this is unknown, as in a
   * takeover; it may then be the simulated file, so `erased` rises too.
   */
  raiseFloor(floor: number, erasedFile: "another file" | "any file"): void {
    if (!this.#up) return;
    if (erasedFile === "any file") this.#erased = Math.max(this.#erased, floor);
    if (floor <= this.#state.floor) return;
    // A floor this high implies that the replica promised an equally high ballot for another file.
    const ceiling = Math.max(this.#state.ceiling, floor);
    this.#sync({ ...this.#state, floor, ceiling });
  }

  /** Calls `onReady` once everything received so far is on disk, unless the replica crashes first. */
  afterSync(onReady: () => void): void {
    if (this.#up) this.#whenSynced(onReady);
  }
}

const notHeldReply: ReplicaReply = { kind: "refused", code: "unavailable", reason: "does not hold the file" };
