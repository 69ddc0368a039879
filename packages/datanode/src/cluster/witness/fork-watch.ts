/** Decides from the peers' statements whether one of them has voted with an old store, or may have, and reports it. */
import { type Disk, type NodeId, noop } from "@quorumfs/core";
import type { WitnessStatement } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import type { EventOutbox } from "../../observe/event-outbox.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { Conflicts } from "../../store/records/conflicts.js";
import type { LocalState } from "../local-state.js";
import { groupsOf } from "./cover.js";

/** More would push other events out; `recover conflicts` lists all files. */
const fileEventsMax = 20;

const uncheckedKey = Buffer.from("unchecked-peers");

export interface ForkWatchOptions {
  readonly local: Pick<LocalState, "self" | "store" | "localPartitions">;
  readonly conflicts: Conflicts;
  readonly events: Pick<EventOutbox, "notice">;
  readonly disk: Disk;
}

export class ForkWatch {
  readonly #options: ForkWatchOptions;
  /** The peers whose stores were checked, and whose connection has not broken since. */
  readonly #sound = new Set<number>();
  readonly #table: SealedTable;
  /** The peers that were voting unchecked when this node last heard from them. Durable. */
  readonly #unchecked: Set<number>;
  /** The same, as each peer has reported it. */
  readonly #uncheckedOf = new Map<NodeId, readonly number[]>();
  /** Includes lost nodes, because their forks are merged only when their partitions have moved. */
  #voters: readonly NodeId[] = [];
  #fileEvents = 0;

  constructor(options: ForkWatchOptions) {
    this.#options = options;
    this.#table = new SealedTable(options.disk.table("node"));
    const stored = new TextDecoder().decode(this.#table.get(uncheckedKey));
    this.#unchecked = new Set(stored.match(/\d+/g)?.map(Number));
    options.conflicts.onConflict((owner) => this.#report(owner));
    options.local.store.onInstalled(() => this.#followView());
    options.local.localPartitions.onChange(() => this.#review());
    this.#followView();
  }

  get uncheckedPeers(): number[] {
    return [...this.#unchecked];
  }

  hear(node: NodeId, statement: WitnessStatement): void {
    const { local, conflicts, events } = this.#options;
    if (statement.wentBack && statement.unchecked && !conflicts.forkedNodes.includes(node)) {
      const message = `${local.store.view.nameOf(node)} has voted with an old copy of its store; run quorumfs recover conflicts`;
      events.notice("node.forked", message, { forked_node: node });
      this.#beginFork(node);
    }
    this.#setUnchecked(node, statement.unchecked);
    this.#uncheckedOf.set(node, statement.uncheckedPeers);
    if (statement.position && !statement.unchecked) this.#sound.add(node);
    else this.#sound.delete(node);
    this.#review();
  }

  /** Records that a peer may have restarted. */
  doubt(node: NodeId): void {
    this.#sound.delete(node);
    this.#review();
  }

  #setUnchecked(node: NodeId, isUnchecked: boolean): void {
    if (isUnchecked === this.#unchecked.has(node)) return;
    if (isUnchecked) this.#unchecked.add(node);
    else this.#unchecked.delete(node);
    const write = this.#table.write(uncheckedKey, Buffer.from(this.uncheckedPeers.join(" ")));
    // A disk failure stops this node anyway.
    this.#options.disk.commit([write]).catch(noop);
  }

  /** If a node that is gone has voted unchecked, a fork can never be ruled out. */
  #giveUpOn(node: NodeId): void {
    if (this.#sound.has(node) || this.#options.conflicts.forkedNodes.includes(node)) return;
    const isReported = this.#voters.some((peer) => this.#uncheckedOf.get(peer)?.includes(node));
    if (this.#unchecked.has(node) || isReported) this.#beginFork(node);
  }

  #followView(): void {
    const { self, store } = this.#options.local;
    if (!self.member) return;
    const voters = [...new Set(groupsOf(store.view, self.id).flat())].filter((node) => node !== self.id);
    for (const node of this.#voters) if (!voters.includes(node)) this.#giveUpOn(node);
    this.#voters = voters;
    this.#review();
  }

  #review(): void {
    const { conflicts, local } = this.#options;
    const { view } = local.store;
    const doubted = this.#voters.filter((node) => !this.#sound.has(node));
    // The records of partitions that have moved away are checked for conflicts before they are dropped.
    const forkedNodes = local.localPartitions.dropping.length > 0 ? [] : conflicts.forkedNodes;
    for (const node of forkedNodes) if (!doubted.some((other) => other === node)) conflicts.endFork(node);
    for (const node of doubted) if (view.nodes.get(node)?.isLost) this.#giveUpOn(node);
    conflicts.setForkPossible(doubted.length > 0);
  }

  #beginFork(node: NodeId): void {
    this.#fileEvents = 0;
    this.#options.conflicts.beginFork(node);
  }

  #report({ bucket, path }: FileOwner): void {
    const { local, events } = this.#options;
    this.#fileEvents += 1;
    if (this.#fileEvents > fileEventsMax) return;
    const name = `${local.store.view.buckets.get(bucket)?.name ?? bucket}/${path}`;
    events.notice("file.conflict", `a version of ${JSON.stringify(name)} has lost to another, and is kept`, { name });
  }
}
