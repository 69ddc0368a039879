/**
 * DataNodes that vote together are each other's witnesses (PROTOCOL.md, "A DataNode that went back"). After a start and
 * after votes, they exchange statements: "my store is here, and I last saw yours there". Each judges its own store,
 * since a position that it had sent for others to judge could be overtaken by a later one.
 *
 * Positions do not ride on the votes, because two voters of a third coordinator exchange no votes.
 */
import { setMaxListeners } from "node:events";
import {
  type CallContext,
  type CancelTimer,
  type Clock,
  type Disk,
  type Log,
  type NodeId,
  QuorumError,
  rollbackEvidence,
  type Route,
  unaryRoute,
} from "@quorumfs/core";
import { ReplicaServiceService, type StorePosition, type WitnessStatement } from "@quorumfs/proto";
import type { LocalState } from "../local-state.js";
import type { Peers } from "../peers.js";
import type { Contacts } from "./contacts.js";
import { fellowVoters, isOnOneMachine } from "./cover.js";
import type { ForkWatch } from "./fork-watch.js";
import { Sightings } from "./sightings.js";

/** The pause between two rounds of statements. It grows beyond ten peers, so that a node makes 20 calls a second. */
const roundMinMs = 500;
const roundMsPerPeer = 50;
/** Without votes, a store still advances once in this many pauses. Otherwise an old copy would equal it. */
const roundsPerAdvance = 20;

/** As long as a lane waits for a silent peer. */
const callTimeoutMs = 3000;

export interface WitnessesOptions {
  readonly local: Pick<LocalState, "identity" | "self" | "store">;
  readonly peers: Pick<Peers, "find">;
  readonly forks: Pick<ForkWatch, "hear" | "doubt" | "uncheckedPeers">;
  readonly contacts: Contacts;
  /** This store is accepted even if it is old. */
  readonly isForgiven: boolean;
  /** What this node says about itself. */
  readonly standing: () => { readonly isVoting: boolean; readonly wentBack: boolean; readonly isUnchecked: boolean };
  /** Called when a peer's statement proves that this store went back. */
  readonly onEvidence: (evidence: string) => void;
  /** Called when a peer has answered, after `onEvidence`. */
  readonly onAnswer: () => void;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
}

export class Witnesses {
  readonly route: Route = unaryRoute(ReplicaServiceService.witness, async ({ statement }, call) => ({
    statement: this.#answer(statement, call),
  }));
  /** The peers that have told this run that their stores went back. */
  readonly goneBack = new Set<number>();
  readonly #options: WitnessesOptions;
  readonly #sightings: Sightings;
  readonly #stop = new AbortController();
  readonly #unsubscribe: () => void;
  #fellows: ReadonlySet<NodeId> = new Set();
  /** What peers have told this run that they have seen of this store. */
  readonly #answered = new Map<NodeId, StorePosition | undefined>();
  /** The peers that this node could not reach at the end of its last run, as each of the others reports. */
  readonly #excusedBy = new Map<NodeId, readonly number[]>();
  /** The peers whose last call failed. */
  readonly #unreachable = new Set<NodeId>();
  /** Whom each peer could not reach when it last voted. Not stored, because it is outdated after a time away. */
  readonly #unreachableOf = new Map<NodeId, number[]>();
  readonly #due = new Set<NodeId>();
  readonly #calls = new Map<NodeId, Promise<void>>();
  #hasNews = false;
  /** This node's own; undefined until it has started. */
  #address: string | undefined;
  #cancelPause: CancelTimer | undefined;
  #cancelAdvance: CancelTimer | undefined;

  constructor(options: WitnessesOptions) {
    this.#options = options;
    // Each peer's call listens.
    setMaxListeners(0, this.#stop.signal);
    this.#sightings = new Sightings(options);
    this.#unsubscribe = options.local.store.onInstalled(() => this.#followView());
  }

  /** Asks all peers, and from then on keeps them informed. Resolves when each has answered or failed once. */
  async start(address: string): Promise<void> {
    this.#address = address;
    this.#followView();
    await Promise.all(this.#calls.values());
  }

  hasAnswered(node: NodeId): boolean {
    return this.#answered.has(node);
  }

  /** Whether a running peer knows that this node could not reach that one at the end of its last run. */
  isExcused(node: NodeId): boolean {
    const { contacts } = this.#options;
    return [...this.#excusedBy].some(([peer, excused]) => excused.includes(node) && contacts.wasKept(peer) !== false);
  }

  /** Whether a peer has answered that followed this store until its last moments. */
  get hasLastWitness(): boolean {
    const { contacts, local } = this.#options;
    const machineOf = (node: NodeId) => local.store.view.nodes.get(node)?.machine ?? node;
    return [...this.#answered].some(([peer, seen]) => {
      // The stores of one machine are restored together.
      const isIndependent = machineOf(peer) !== machineOf(local.self.id) && !this.goneBack.has(peer);
      return seen !== undefined && isIndependent && contacts.wasKept(peer) === true;
    });
  }

  /** Call when this node begins to vote. */
  beginVoting(): void {
    this.#options.contacts.start();
    this.announce();
    this.#advanceLater();
  }

  /** Sends all peers a statement soon. Cheap enough to call for every commit. */
  announce(): void {
    this.#hasNews = true;
    this.#runRound();
  }

  /** Sends a peer a statement soon, because its connection has come up or gone down. */
  recheck(node: NodeId): void {
    this.#options.forks.doubt(node);
    this.#due.add(node);
    this.#runRound();
  }

  /** Sends the reachable peers a statement now, and waits for their answers. */
  async flush(timeoutMs: number): Promise<void> {
    const reachable = [...this.#fellows].filter((node) => !this.#unreachable.has(node));
    await Promise.all(reachable.map((node) => this.#call(node, timeoutMs)));
  }

  /** Idempotent. */
  close(): void {
    this.#stop.abort();
    this.#unsubscribe();
    this.#cancelPause?.();
    this.#cancelAdvance?.();
  }

  get #roundMs(): number {
    return Math.max(roundMinMs, roundMsPerPeer * this.#fellows.size);
  }

  #advanceLater(): void {
    const { clock, contacts, local } = this.#options;
    this.#cancelAdvance = clock.after(roundsPerAdvance * this.#roundMs, () => {
      this.#advanceLater();
      if (!isOnOneMachine(local.store.view)) void contacts.store().then(() => this.announce());
    });
  }

  #followView(): void {
    const { self, store } = this.#options.local;
    if (!self.member) return;
    const before = this.#fellows;
    this.#fellows = fellowVoters(store.view, self.id);
    for (const node of before) if (!this.#fellows.has(node)) this.#options.contacts.doubt(node);
    for (const node of this.#fellows) if (!this.#answered.has(node)) this.#due.add(node);
    for (const node of this.#unreachable) if (!this.#fellows.has(node)) this.#unreachable.delete(node);
    this.#runRound();
  }

  #runRound(): void {
    if (this.#cancelPause || this.#address === undefined || this.#stop.signal.aborted) return;
    if (this.#hasNews) for (const node of this.#fellows) this.#due.add(node);
    this.#hasNews = false;
    if (this.#due.size === 0) return;
    this.#cancelPause = this.#options.clock.after(this.#roundMs, () => {
      this.#cancelPause = undefined;
      this.#runRound();
    });
    for (const node of this.#due) {
      if (this.#calls.has(node)) continue;
      this.#due.delete(node);
      if (!this.#fellows.has(node)) continue;
      const call = this.#call(node, callTimeoutMs).finally(() => this.#calls.delete(node));
      this.#calls.set(node, call);
    }
  }

  async #call(node: NodeId, timeoutMs: number): Promise<void> {
    const { signal } = this.#stop;
    const channel = this.#options.peers.find(node)?.votesChannel;
    if (!channel) return;
    let statement: WitnessStatement | undefined;
    try {
      const request = { statement: this.#statementFor(node) };
      ({ statement } = await channel.unary(ReplicaServiceService.witness, request, { timeoutMs, signal }));
    } catch (thrown) {
      const { code, message: reason } = QuorumError.from(thrown);
      if (!signal.aborted && !this.#unreachable.has(node))
        this.#options.log[code === "unavailable" ? "debug" : "warn"]("witness.peer-failed", {
          peer: node,
          code,
          reason,
        });
    }
    if (!statement) {
      this.#setReachable(node, false);
      return this.recheck(node);
    }
    if (signal.aborted) return;
    // The peer has checked its store against our sighting, and would have sent no position if it had gone back.
    this.#believe(node, statement);
    this.#hear(node, statement);
  }

  #answer(statement: WitnessStatement | undefined, { identity }: CallContext): WitnessStatement {
    const { self, store } = this.#options.local;
    const node = [...store.view.nodes.keys()].find((id) => String(id) === identity.get("quorumfs-node"));
    // Addresses change hands, and a statement about another store must not condemn this one.
    if (identity.get("quorumfs-cluster") !== self.clusterId || node === undefined || statement?.to !== self.id) {
      const message = `this is DataNode ${self.id} of cluster ${self.clusterId}; it accepts only statements that its peers address to it`;
      throw new QuorumError({ code: "permission_denied", message });
    }
    if (this.#stop.signal.aborted) throw new QuorumError({ code: "unavailable", message: "the node is stopping" });
    // The sender may be a copy of the node, and its position would make the original's store look old. A node that has
    // really moved is called as soon as the view has its new address.
    const isElsewhere = statement.address !== undefined && statement.address !== store.view.nodes.get(node)?.address;
    if (isElsewhere) return this.#statementFor(node);
    this.#hear(node, statement);
    const { position, checked } = statement;
    if (!position || this.#sightings.isSameRun(node, position) || this.#sightings.isLatest(node, checked)) {
      this.#believe(node, statement);
    } else {
      // A new run must first check itself against the sighting that its position would replace.
      this.#options.forks.doubt(node);
      void this.#call(node, callTimeoutMs);
    }
    return this.#statementFor(node);
  }

  /** Takes in what a peer says about its own store. */
  #believe(node: NodeId, statement: WitnessStatement): void {
    if (statement.position) this.#sightings.note(node, statement.position);
    this.#options.forks.hear(node, statement);
  }

  /** Takes in what a peer says about this node's store. */
  #hear(node: NodeId, statement: WitnessStatement): void {
    const { local, isForgiven, onEvidence, onAnswer } = this.#options;
    const history = { starts: local.identity.starts, now: this.#position() };
    // A store that was refused earlier has not begun a run that could be judged.
    const evidence = !local.identity.fault && statement.seen && rollbackEvidence(history, statement.seen);
    if (evidence && !isForgiven) onEvidence(`DataNode ${node} knows that node ${local.self.id} ${evidence}`);
    if (statement.wentBack) this.goneBack.add(node);
    if (statement.position) this.#unreachableOf.set(node, statement.unreachable);
    if (statement.seenUnreachable.length) this.#excusedBy.set(node, statement.seenUnreachable);
    this.#answered.set(node, statement.seen);
    this.#setReachable(node, true);
    onAnswer();
  }

  #setReachable(node: NodeId, isReachable: boolean): void {
    const { contacts } = this.#options;
    if (isReachable && this.#fellows.has(node)) contacts.confirm(node);
    else contacts.doubt(node);
    if (isReachable !== this.#unreachable.has(node)) return;
    if (isReachable) this.#unreachable.delete(node);
    else this.#unreachable.add(node);
    this.announce();
  }

  #statementFor(node: NodeId): WitnessStatement {
    const { isVoting, wentBack, isUnchecked } = this.#options.standing();
    return {
      to: node,
      address: this.#address,
      position: isVoting ? this.#position() : undefined,
      unreachable: [...this.#unreachable],
      wentBack,
      unchecked: isUnchecked,
      seen: this.#sightings.of(node),
      checked: this.#answered.get(node),
      seenUnreachable: this.#unreachableOf.get(node) ?? [],
      uncheckedPeers: this.#options.forks.uncheckedPeers,
    };
  }

  #position(): StorePosition {
    const { local, disk } = this.#options;
    return { incarnation: local.identity.incarnation, runId: local.identity.runId, commits: disk.commits };
  }
}
