import {
  type Ballot,
  type HeldState,
  type NodeId,
  type PartitionAssignment,
  type QuorumSettings,
  type ReplicaReply,
  type Value,
  type VoterGroup,
  compareBallots,
  hasContent,
  sameBallot,
  voterGroup,
} from "@quorumfs/core";
import type { Coverage } from "./coverage.js";
import type { EventQueue } from "./event-queue.js";
import type { FollowedLayout } from "./followed-layout.js";
import type { Network } from "./network.js";
import type { Protocol } from "./protocol.js";
import type { SimulatedCoordinator, Trace } from "./simulated-coordinator.js";
import type { SimulatedReplica, ReportedState } from "./simulated-replica.js";

/** The rules by which a node takes the file over, or catches up. A mutation test disables one. */
export interface TakeoverRules {
  /** A node that is in both the old and the new group also runs the takeover. */
  readonly staysAndTakesOver: boolean;
  /** A node that was in the old group counts its own record among the answers. */
  readonly countsOwnRecord: boolean;
  /** After a failed transfer round, a node is done if its replica has voted since the round began. */
  readonly isDoneAfterFailure: (hasVoted: boolean) => boolean;
  /** A node raises its floor to the highest one that the old group reported. */
  readonly carriesFloor: boolean;
  /** Missed votes are replayed only while the partition is not moving. */
  readonly catchesUpOnlyOutsideMoves: boolean;
}

export const takeoverRules: TakeoverRules = {
  staysAndTakesOver: true,
  countsOwnRecord: true,
  isDoneAfterFailure: (hasVoted) => hasVoted,
  carriesFloor: true,
  catchesUpOnlyOutsideMoves: true,
};

export interface SimulatedTakeoverOptions {
  readonly protocol: Protocol;
  readonly rules: TakeoverRules;
  readonly quorum: QuorumSettings;
  readonly coordinator: SimulatedCoordinator;
  readonly replica: SimulatedReplica;
  readonly followedLayout: FollowedLayout;
  readonly replicas: readonly SimulatedReplica[];
  readonly network: Network;
  readonly queue: EventQueue;
  readonly coverage: Coverage;
  readonly trace: Trace | undefined;
}

// How long to wait for stragglers of the old group.
const patienceMs = 15;
// The pause between two attempts.
const pauseMs = 10;
const roundMs = 100;

/** A node's background work: taking over the file when it joins, and catching up on missed votes. */
export class SimulatedTakeover {
  readonly #options: SimulatedTakeoverOptions;
  /** Counts attempts, so that callbacks from an earlier one are ignored. */
  #attempt = 0;
  #syncedLayout: number | undefined;

  constructor(options: SimulatedTakeoverOptions) {
    this.#options = options;
    options.followedLayout.onFollowed(() => this.begin());
  }

  /** The joint layout for which this node has finished its takeover; lost in a crash. */
  get synced(): number | undefined {
    return this.#syncedLayout;
  }

  /** Called on a crash: abandons the attempt in progress, and forgets a finished takeover. */
  forget(): void {
    this.#attempt += 1;
    this.#syncedLayout = undefined;
  }

  /** Starts or restarts the takeover if this node is joining. */
  begin(): void {
    const { followedLayout, replica, rules } = this.#options;
    const { view } = followedLayout;
    const { joining, nodes, layout } = view;
    this.#attempt += 1;
    if (!joining.includes(replica.node) || this.#syncedLayout === layout) return;
    if (nodes.includes(replica.node) && !rules.staysAndTakesOver) this.#syncedLayout = layout;
    else this.#queryOldGroup(view, this.#attempt);
  }

  #queryOldGroup(view: PartitionAssignment, attempt: number): void {
    const { coordinator, replica, queue } = this.#options;
    if (attempt !== this.#attempt) return;
    if (!coordinator.isUp || !replica.isUp || !replica.holdsFile) {
      this.#retry(view, attempt);
      return;
    }
    const answers = new Map<NodeId, ReportedState>();
    let decided = false;
    const decide = () => {
      if (decided || attempt !== this.#attempt) return;
      decided = true;
      this.#decide(view, attempt, answers);
    };
    for (const node of view.nodes) {
      this.#askForState(node, view.layout, (state) => {
        answers.set(node, state);
        if (answers.size === view.nodes.length) decide();
      });
    }
    queue.after(patienceMs, decide);
  }

  #retry(view: PartitionAssignment, attempt: number): void {
    this.#options.queue.after(pauseMs, () => this.#queryOldGroup(view, attempt));
  }

  #decide(view: PartitionAssignment, attempt: number, answers: ReadonlyMap<NodeId, ReportedState>): void {
    const { protocol, rules, replica, quorum, coverage, trace } = this.#options;
    const self = replica.node;
    const isInOldGroup = view.nodes.includes(self);
    if (isInOldGroup && !answers.has(self)) {
      this.#retry(view, attempt);
      return;
    }
    const heldStates = new Map<NodeId, HeldState>();
    for (const [node, state] of answers) heldStates.set(node, state.held);
    if (isInOldGroup && !rules.countsOwnRecord) heldStates.set(self, { kind: "none" });
    const from: VoterGroup = voterGroup(view.nodes, quorum);
    const takeover = protocol.takeoverOf({ self, from, answers: heldStates });
    const floor = Math.max(0, ...[...answers.values()].map((state) => state.floor));
    trace?.(() => `node ${self} takes over L${view.layout}: ${JSON.stringify(takeover)}`);
    coverage.count(`takeover: ${takeover.kind}`);
    const done = () => this.#finish(view, attempt, floor);
    // "short": too few of the old group have answered. "unsettled": the newest value may or may not be chosen.
    switch (takeover.kind) {
      case "short":
        this.#retry(view, attempt);
        break;
      case "nothing":
        done();
        break;
      case "unsettled":
        this.#transfer(view, attempt, done);
        break;
      case "chosen":
        if (compareBallots(replica.accepted, takeover.ballot) >= 0) done();
        else this.#copy(view, attempt, { ...takeover, done });
        break;
    }
  }

  /** Copies a value that is known to be chosen from a node that holds it. */
  #copy(
    view: PartitionAssignment,
    attempt: number,
    chosenValue: { readonly ballot: Ballot; readonly holders: readonly NodeId[]; readonly done: () => void },
  ): void {
    const { replica, coverage } = this.#options;
    const { ballot, holders, done } = chosenValue;
    const transfer = () => this.#transfer(view, attempt, done);
    this.#fetch(view, { holders, ballot, onFailure: () => this.#retry(view, attempt) }, (value) => {
      if (attempt !== this.#attempt) return;
      if (!value) {
        transfer();
        return;
      }
      replica.receive(view.layout, { kind: "accept", ballot, value }, (reply) => {
        if (attempt !== this.#attempt) return;
        coverage.count(`takeover: copy ${reply.kind}`);
        if (reply.kind === "ok") done();
        else transfer();
      });
    });
  }

  #transfer(view: PartitionAssignment, attempt: number, done: () => void): void {
    const { coordinator, replica, rules, queue, coverage } = this.#options;
    if (attempt !== this.#attempt) return;
    const before = replica.accepted;
    let isFinished = false;
    const end = (isDone: boolean) => {
      if (isFinished || attempt !== this.#attempt) return;
      isFinished = true;
      const hasVoted = compareBallots(replica.accepted, before) > 0;
      if (!isDone && hasVoted) coverage.count("takeover: a vote instead of a round");
      if (isDone || rules.isDoneAfterFailure(hasVoted)) done();
      else this.#retry(view, attempt);
    };
    coordinator.transfer(view.layout, queue.nowMs + roundMs, (outcome) => {
      // An identity round ends with "condition_failed" if there is no value, and so nothing to transfer.
      end(outcome.kind === "applied" || outcome.kind === "condition_failed");
    });
    // A round never completes if its coordinator crashes.
    queue.after(2 * roundMs, () => end(false));
  }

  #finish(view: PartitionAssignment, attempt: number, floor: number): void {
    const { replica, rules } = this.#options;
    if (rules.carriesFloor) replica.raiseFloor(floor, "any file");
    replica.afterSync(() => {
      if (attempt === this.#attempt) this.#syncedLayout = view.layout;
    });
  }

  /** Asks another replica for its state and, if that is newer, replays its vote with the original ballot. */
  catchUp(other: NodeId): void {
    const { followedLayout, replica, rules, coordinator, queue, coverage } = this.#options;
    const { view } = followedLayout;
    const isVoter = (node: NodeId) => view.nodes.includes(node) || view.joining.includes(node);
    if (!coordinator.isUp || !replica.isUp || !replica.holdsFile || !isVoter(other) || other === replica.node) return;
    if (view.joining.length > 0 && rules.catchesUpOnlyOutsideMoves) return;
    this.#askForState(other, view.layout, ({ held }) => {
      if (held.kind !== "record" || compareBallots(held.accepted, replica.accepted) <= 0) return;
      const { accepted: ballot } = held;
      this.#fetch(view, { holders: [other], ballot, onFailure: () => undefined }, (value) => {
        if (!value || !replica.isUp) return;
        replica.receive(view.layout, { kind: "accept", ballot, value }, (reply) => {
          coverage.count(`catch-up: vote replayed: ${reply.kind.replaceAll("_", " ")}`);
          if (reply.kind === "nack")
            coordinator.settle({ what: "catch-up", deadlineMs: queue.nowMs + roundMs }, () => undefined);
        });
      });
    });
  }

  #askForState(node: NodeId, layout: number, onResult: (state: ReportedState) => void): void {
    this.#query<ReportedState | undefined>(
      node,
      (replica, reply) => replica.reportState(layout, reply),
      (state) => {
        if (state) onResult(state);
      },
    );
  }

  /** Fetches the value at this ballot, or undefined if all its holders have since accepted another one. */
  #fetch(
    view: PartitionAssignment,
    from: { readonly holders: readonly NodeId[]; readonly ballot: Ballot; readonly onFailure: () => void },
    onResult: (value: Value | undefined) => void,
  ): void {
    const { holders, ballot, onFailure } = from;
    const [holder, ...others] = holders;
    if (holder === undefined) {
      onResult(undefined);
      return;
    }
    let isFinished = false;
    const tryNextHolder = () => {
      if (isFinished) return;
      isFinished = true;
      if (others.length === 0) onFailure();
      else this.#fetch(view, { ...from, holders: others }, onResult);
    };
    const sendRequest = (replica: SimulatedReplica, reply: (reply: ReplicaReply) => void) =>
      replica.receive(view.layout, { kind: "read", withContent: true }, reply);
    this.#query<ReplicaReply>(holder, sendRequest, (reply) => {
      if (isFinished) return;
      if (reply.kind !== "state") {
        tryNextHolder();
        return;
      }
      isFinished = true;
      const { value, accepted } = reply;
      if (value && hasContent(value) && sameBallot(accepted, ballot)) onResult(value);
      else this.#fetch(view, { ...from, holders: others }, onResult);
    });
    this.#options.queue.after(4 * patienceMs, tryNextHolder);
  }

  /** Queries a node, possibly this one, over the network. If a message is lost, `onResult` is never called. */
  #query<Reply>(
    node: NodeId,
    sendRequest: (replica: SimulatedReplica, reply: (reply: Reply) => void) => void,
    onResult: (reply: Reply) => void,
  ): void {
    const { network, replicas, coordinator } = this.#options;
    const replica = replicas[node - 1];
    const [ownIndex, peerIndex] = [coordinator.index, node - 1];
    if (!replica) return;
    let answered = false;
    const onLost = () => undefined;
    const deliver = () => {
      sendRequest(replica, (reply) => {
        network.send({
          from: peerIndex,
          to: ownIndex,
          onLost,
          deliver: () => {
            if (answered || !coordinator.isUp) return;
            answered = true;
            onResult(reply);
          },
        });
      });
    };
    network.send({ from: ownIndex, to: peerIndex, onLost, deliver });
  }
}
