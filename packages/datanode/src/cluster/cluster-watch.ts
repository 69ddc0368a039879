import { BackOff, type Clock, type Log, noop, pause, QuorumError, type Random } from "@quorumfs/core";
import type { Loads } from "@quorumfs/proto";
import type { ClusterStore } from "./cluster-store.js";
import { type SuperNode, superNodeRetry } from "./super-node.js";

export interface ClusterWatchOptions {
  readonly superNode: Pick<SuperNode, "watch" | "cluster">;
  readonly store: ClusterStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Called every one to three seconds with the nodes that are full, and those that are in sync. */
  readonly onLoads: (loads: Loads) => void;
}

/** Keeps the cluster view current: watches the SuperNode for changes, and fetches the latest view on demand. */
export class ClusterWatch {
  readonly #options: ClusterWatchOptions;
  #currentRefresh: Promise<void> | undefined;
  #nextRefresh: Promise<void> | undefined;

  constructor(options: ClusterWatchOptions) {
    this.#options = options;
  }

  /** Installs every change until `signal` is aborted, reconnecting whenever the SuperNode is lost. */
  async run(signal: AbortSignal): Promise<void> {
    const { superNode, store, clock, random, log, onLoads } = this.#options;
    const backOff = new BackOff(superNodeRetry, random);
    while (!signal.aborted) {
      try {
        for await (const update of superNode.watch(store.view.revision, signal)) {
          if (update.$case === "cluster") await store.install(update.value);
          else onLoads(update.value);
          backOff.reset();
        }
      } catch (thrown) {
        if (signal.aborted) return;
        log.debug("membership.watch-lost", { reason: QuorumError.from(thrown).message });
      }
      await pause(clock, backOff.nextMs(), signal);
    }
  }

  /**
   * Fetches the latest view, which includes every change that the caller saw before the call.
   *
   * @throws QuorumError `unavailable` when no SuperNode answers
   */
  refresh(signal: AbortSignal): Promise<void> {
    if (!this.#currentRefresh) {
      this.#currentRefresh = this.#refreshOnce(signal).finally(() => (this.#currentRefresh = undefined));
      return this.#currentRefresh;
    }
    // The answer in flight may predate what the caller knows, so callers that arrive now share the next request.
    this.#nextRefresh ??= this.#currentRefresh.catch(noop).then(() => {
      this.#nextRefresh = undefined;
      return this.refresh(signal);
    });
    return this.#nextRefresh;
  }

  async #refreshOnce(signal: AbortSignal): Promise<void> {
    const { superNode, store } = this.#options;
    try {
      await store.install(await superNode.cluster(signal));
    } catch (cause) {
      const reason = QuorumError.from(cause).message;
      throw new QuorumError({ code: "unavailable", message: `could not reach the SuperNode: ${reason}`, cause });
    }
  }
}
