/**
 * Schedules the background scans of `owner-walks.ts`. The `lapsed` walk runs every minute. The `owners` walk runs after
 * startup, after this node was considered down, and after a scrub. The `holders` walk runs for a node that has
 * returned, and for all nodes after a scrub. The `sweep` walk runs shortly after a version was removed from a file.
 *
 * Walks run one at a time in rotation, so a long or failing one cannot starve the others. A walk that is incomplete for
 * lack of a quorum is retried later.
 */
import { type CancelTimer, type Clock, isRecovering, type Log, type NodeId, QuorumError } from "@quorumfs/core";
import type { FileOwner } from "../../../store/chunks/chunk-key.js";
import type { ClusterStore } from "../../../cluster/cluster-store.js";
import type { ClusterView } from "../../../cluster/cluster-view.js";
import type { Recipients, OwnerWalks, WalkResult } from "./owner-walks.js";

/** Each file takes a read or an identity round, so this rate uses a few percent of one core. */
export const ownersPerSecondDefault = 20;
/** How often the `lapsed` walk looks for uploads with expired leases, unless the lease itself is shorter. */
export const sweepEveryMsDefault = 60_000;
// Delay the first walk, because it needs other nodes, which usually start at the same time.
const startDelayMs = 5_000;
// A sweep reads all versions of its file, so it is delayed in order to cover several removals at once.
const sweepDelayMs = 1_000;
// Bounds the queue to about 20 MiB. Files beyond that keep their unneeded chunks until the next scrub.
const filesToSweepMax = 65_536;
const retryFirstMs = 30_000;
const retryLongestMs = 3_600_000;

export interface OwnerChecksOptions {
  readonly walks: Pick<OwnerWalks, "lapsed" | "owners" | "holders" | "sweep">;
  readonly store: Pick<ClusterStore, "onInstalled">;
  readonly isLocal: (node: NodeId) => boolean;
  readonly clock: Clock;
  readonly log: Log;
  /** How often the `lapsed` walk runs. Unrelated to the `sweep` walk. */
  readonly sweepEveryMs: number;
}

const noRecipients: Recipients = new Set<NodeId>();

export class OwnerChecks {
  readonly #options: OwnerChecksOptions;
  readonly #stop = new AbortController();
  readonly #timers = new Set<CancelTimer>();
  readonly #unsubscribe: () => void;
  #lapsedDue = false;
  #ownersDue = false;
  #recipients: Recipients = noRecipients;
  /** Files that have lost a version since they were last swept. */
  readonly #filesToSweep = new Map<string, FileOwner>();
  #isSweepDue = false;
  #retryMs = retryFirstMs;
  #runningWalks: Promise<void> | undefined;

  constructor(options: OwnerChecksOptions) {
    this.#options = options;
    this.#unsubscribe = options.store.onInstalled((view, before) => this.#onViewChange(view, before));
  }

  /** Catches up on what this node missed while it was down, then checks regularly for lapsed uploads. */
  start(): void {
    this.#after(startDelayMs, () => {
      this.#ownersDue = true;
      this.#scheduleLapsedWalks();
    });
  }

  /** Runs the `owners` walk, and the `holders` walk for all nodes. Called at the end of a scrub. */
  checkAll(): void {
    this.#ownersDue = true;
    this.#recipients = "all";
    this.#startDueWalks();
  }

  /** Checks the owners of local chunks. Called when chunks have arrived from somewhere other than their writer. */
  checkHere(): void {
    this.#ownersDue = true;
    this.#startDueWalks();
  }

  /** Called when a version that may have had chunks has been removed from a file. */
  sweep(owner: FileOwner): void {
    if (this.#filesToSweep.size >= filesToSweepMax) return;
    if (this.#filesToSweep.size === 0) {
      this.#after(sweepDelayMs, () => {
        this.#isSweepDue = true;
        this.#startDueWalks();
      });
    }
    this.#filesToSweep.set(`${owner.bucket}/${owner.path}`, owner);
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#unsubscribe();
    this.#stop.abort();
    for (const cancel of this.#timers) cancel();
    this.#timers.clear();
    await this.#runningWalks;
  }

  #scheduleLapsedWalks(): void {
    this.#lapsedDue = true;
    this.#startDueWalks();
    this.#after(this.#options.sweepEveryMs, () => this.#scheduleLapsedWalks());
  }

  #after(delayMs: number, action: () => void): void {
    if (this.#stop.signal.aborted) return;
    const cancel = this.#options.clock.after(delayMs, () => {
      this.#timers.delete(cancel);
      action();
    });
    this.#timers.add(cancel);
  }

  /** A node that was down, or has restarted, may have missed a KEEP. */
  #onViewChange(view: ClusterView, before: ClusterView): void {
    // The walks retire nothing of the files at risk until a recovery is finished.
    if (isRecovering(before.layout) && !isRecovering(view.layout)) this.#ownersDue = true;
    for (const { id, state, incarnation } of view.nodes.values()) {
      const previous = before.nodes.get(id);
      if (!previous || state !== "up" || (previous.state === "up" && previous.incarnation === incarnation)) continue;
      if (this.#options.isLocal(id)) this.#ownersDue = true;
      else this.#recipients = union(this.#recipients, new Set([id]));
    }
    this.#startDueWalks();
  }

  get #isDue(): boolean {
    return (
      this.#isSweepDue || this.#lapsedDue || this.#ownersDue || this.#recipients === "all" || this.#recipients.size > 0
    );
  }

  #startDueWalks(): void {
    if (this.#runningWalks || !this.#isDue || this.#stop.signal.aborted) return;
    this.#runningWalks = this.#runDueWalks().finally(() => (this.#runningWalks = undefined));
  }

  async #runDueWalks(): Promise<void> {
    while (this.#isDue && !this.#stop.signal.aborted) {
      await this.#walkFilesToSweep();
      await this.#walkLapsed();
      await this.#walkOwners();
      await this.#walkHolders();
    }
  }

  async #walkFilesToSweep(): Promise<void> {
    if (!this.#isSweepDue) return;
    this.#isSweepDue = false;
    const owners = [...this.#filesToSweep.values()];
    this.#filesToSweep.clear();
    const isComplete = await this.#runWalk("sweep", (signal) => this.#options.walks.sweep(owners, signal));
    this.#retryUnless(isComplete, () => {
      for (const owner of owners) this.sweep(owner);
    });
  }

  async #walkLapsed(): Promise<void> {
    if (!this.#lapsedDue) return;
    this.#lapsedDue = false;
    // No retry is needed: the next `lapsed` walk finds the failed uploads again.
    await this.#runWalk("lapsed", (signal) => this.#options.walks.lapsed(signal));
  }

  async #walkOwners(): Promise<void> {
    if (!this.#ownersDue) return;
    this.#ownersDue = false;
    const isComplete = await this.#runWalk("owners", (signal) => this.#options.walks.owners(signal));
    this.#retryUnless(isComplete, () => (this.#ownersDue = true));
  }

  async #walkHolders(): Promise<void> {
    const recipients = this.#recipients;
    if (recipients !== "all" && recipients.size === 0) return;
    this.#recipients = noRecipients;
    const isComplete = await this.#runWalk("holders", (signal) => this.#options.walks.holders(recipients, signal));
    this.#retryUnless(isComplete, () => (this.#recipients = union(this.#recipients, recipients)));
  }

  #retryUnless(isComplete: boolean, makeDue: () => void): void {
    if (isComplete) {
      this.#retryMs = retryFirstMs;
      return;
    }
    this.#after(this.#retryMs, () => {
      makeDue();
      this.#startDueWalks();
    });
    this.#retryMs = Math.min(retryLongestMs, this.#retryMs * 2);
  }

  async #runWalk(kind: string, walk: (signal: AbortSignal) => Promise<WalkResult>): Promise<boolean> {
    const { log } = this.#options;
    try {
      const { checked, failed } = await walk(this.#stop.signal);
      if (checked > 0) log.debug("owners.checked", { kind, checked, failed });
      return failed === 0;
    } catch (thrown) {
      if (!this.#stop.signal.aborted)
        log.warn("owners.check-failed", { kind, reason: QuorumError.from(thrown).message });
      return false;
    }
  }
}

function union(one: Recipients, other: Recipients): Recipients {
  return one === "all" || other === "all" ? "all" : new Set([...one, ...other]);
}
