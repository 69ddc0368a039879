/** Decides from the peers' statements whether one of them has voted with an old store, or may have, and reports it. */
import type { NodeId } from "@quorumfs/core";
import type { WitnessStatement } from "@quorumfs/proto";
import type { EventOutbox } from "../../observe/event-outbox.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { Conflicts } from "../../store/records/conflicts.js";
import type { LocalState } from "../local-state.js";
import { groupsOf } from "./cover.js";

/** More would push other events out; `recover conflicts` lists all files. */
const fileEventsMax = 20;

export interface ForkWatchOptions {
  readonly local: Pick<LocalState, "self" | "store">;
  readonly conflicts: Conflicts;
  readonly events: Pick<EventOutbox, "notice">;
}

export class ForkWatch {
  readonly #options: ForkWatchOptions;
  /** The peers whose stores were checked, and whose connection has not broken since. */
  readonly #sound = new Set<number>();
  /** Includes lost nodes, because their forks are merged only when their partitions have moved. */
  #voters: readonly number[] = [];
  #fileEvents = 0;

  constructor(options: ForkWatchOptions) {
    this.#options = options;
    options.conflicts.onConflict((owner) => this.#report(owner));
    options.local.store.onInstalled(() => this.#followView());
    this.#followView();
  }

  /** @param statement undefined for a peer of an earlier release, about which nothing can be learned */
  hear(node: NodeId, statement: WitnessStatement | undefined): void {
    const { conflicts, events } = this.#options;
    if (statement?.wentBack && statement.unchecked && !conflicts.forkedNodes.includes(node)) {
      const message = `DataNode ${node} has voted with an old copy of its store; run quorumfs recover conflicts`;
      events.notice("node.forked", message, { forked_node: node });
      this.#fileEvents = 0;
      conflicts.beginFork(node);
    }
    if (!statement || (statement.position && !statement.unchecked)) this.#sound.add(node);
    else this.#sound.delete(node);
    this.#review();
  }

  /** Records that a peer may have restarted. */
  doubt(node: NodeId): void {
    this.#sound.delete(node);
    this.#review();
  }

  #followView(): void {
    const { self, store } = this.#options.local;
    if (!self.member) return;
    this.#voters = [...new Set(groupsOf(store.view, self.id).flat())].filter((node) => node !== self.id);
    this.#review();
  }

  #review(): void {
    const { conflicts } = this.#options;
    const doubted = this.#voters.filter((node) => !this.#sound.has(node));
    for (const node of conflicts.forkedNodes) if (!doubted.includes(node)) conflicts.endFork(node);
    conflicts.setForkPossible(doubted.length > 0);
  }

  #report({ bucket, path }: FileOwner): void {
    const { local, events } = this.#options;
    this.#fileEvents += 1;
    if (this.#fileEvents > fileEventsMax) return;
    const name = `${local.store.view.buckets.get(bucket)?.name ?? bucket}/${path}`;
    events.notice("file.conflict", `a version of ${JSON.stringify(name)} has lost to another, and is kept`, { name });
  }
}
