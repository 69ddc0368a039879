import type { PartitionAssignment } from "@quorumfs/core";
import type { EventQueue } from "./event-queue.js";
import type { Prng } from "./prng.js";

/** The rules by which a node adopts layouts. A mutation test disables one. */
export interface LayoutRules {
  /** A layout takes effect only once it is on disk; otherwise a crash could bring back an older one. */
  readonly followsWhenDurable: boolean;
}

export const layoutRules: LayoutRules = { followsWhenDurable: true };

export interface FollowedLayoutOptions {
  readonly first: PartitionAssignment;
  readonly rules: LayoutRules;
  readonly queue: EventQueue;
  readonly prng: Prng;
  readonly syncMs: number;
  /** Requests the newest layout from the SuperNode. The caller passes the reply to `offer`. */
  readonly requestLayout: () => void;
}

/** A node's layout for the single simulated partition: the newest one that it has received and stored on disk. */
export class FollowedLayout {
  readonly #options: FollowedLayoutOptions;
  #view: PartitionAssignment;
  #durableView: PartitionAssignment;
  /** The highest layout number that is on disk or being written. */
  #newestNumber: number;
  readonly #listeners: (() => void)[] = [];
  #waiters: { readonly layout: number; readonly then: () => void }[] = [];
  /** Counts crashes, so that callbacks from before a crash are ignored. */
  #crashes = 0;

  constructor(options: FollowedLayoutOptions) {
    this.#options = options;
    this.#view = options.first;
    this.#durableView = options.first;
    this.#newestNumber = options.first.layout;
  }

  get view(): PartitionAssignment {
    return this.#view;
  }

  onFollowed(listener: () => void): void {
    this.#listeners.push(listener);
  }

  offer(view: PartitionAssignment): void {
    if (view.layout <= this.#newestNumber) return;
    this.#newestNumber = view.layout;
    const { rules, queue, prng, syncMs } = this.#options;
    const crashes = this.#crashes;
    if (!rules.followsWhenDurable) this.#follow(view);
    queue.after(syncMs * prng.fraction(), () => {
      if (crashes !== this.#crashes) return;
      if (view.layout > this.#durableView.layout) this.#durableView = view;
      this.#follow(view);
    });
  }

  #follow(view: PartitionAssignment): void {
    if (view.layout <= this.#view.layout) return;
    this.#view = view;
    for (const listener of this.#listeners) listener();
    const readyWaiters = this.#waiters.filter(({ layout }) => layout <= view.layout);
    this.#waiters = this.#waiters.filter(({ layout }) => layout > view.layout);
    for (const { then } of readyWaiters) then();
  }

  /** Waits for a layout with at least this number. Calls exactly one of `then` and `onTimeout`. */
  await(layout: number, waitMs: number, then: () => void, onTimeout: () => void): void {
    if (this.#view.layout >= layout) {
      then();
      return;
    }
    const waiter = { layout, then };
    this.#waiters.push(waiter);
    this.#options.queue.after(waitMs, () => {
      const index = this.#waiters.indexOf(waiter);
      if (index < 0) return;
      this.#waiters.splice(index, 1);
      onTimeout();
    });
    this.#options.requestLayout();
  }

  crash(): void {
    this.#crashes += 1;
    this.#view = this.#durableView;
    this.#newestNumber = this.#durableView.layout;
  }
}
