/**
 * Runs a DataNode, and restarts it with an empty store if the cluster permanently refuses the current one, because it
 * was rolled back or its node has left. The store is set aside, and the process continues as a new node. If the
 * store was forgiven instead, the node restarts with it.
 */
import { type Log, noop, QuorumError } from "@quorumfs/core";
import type { EarlierEvent } from "./observe/event-outbox.js";
import { isStoreUseless } from "./cluster/identity.js";

/** One run of a DataNode on one store. */
export interface NodeRun {
  readonly address: string;
  /** Resolves when the run ends on its own. Never rejects. */
  readonly ended: Promise<RunEnd>;
  /** Idempotent. */
  close(): Promise<void>;
}

export interface EarlierRuns {
  /** The previous run's address; undefined if there was no previous run. */
  readonly address: string | undefined;
  readonly events: readonly EarlierEvent[];
}

export type RunEnd =
  /** The node has left its cluster as requested. */
  { readonly kind: "left" } | { readonly kind: "failed"; readonly error: QuorumError };

export interface SupervisorOptions {
  /**
   * Opens the stores and starts the node. Closes them again on failure.
   *
   * @param earlier the address of an earlier run, and its events to report
   */
  readonly begin: (earlier: EarlierRuns, signal: AbortSignal) => Promise<NodeRun>;
  /** Moves the closed store aside. @returns its new location */
  readonly setAside: () => string;
  /** Mends the closed store, if damage was found in it and that is enough. @returns whether it did */
  readonly mend?: () => Promise<boolean>;
  /** Rebuilds the closed store after a start has found it damaged. @returns the events to report */
  readonly rebuild?: (cause: QuorumError) => Promise<readonly EarlierEvent[]>;
  readonly log: Log;
}

export interface SupervisedNode {
  readonly address: string;
  /** Settles when the last run ends on its own, by leaving the cluster or with an error. */
  readonly ended: Promise<void>;
  /** Idempotent. */
  close(): Promise<void>;
}

// Setting a store aside once should be enough, since the cluster has no reason to refuse a new store. Repeats indicate
// a bug and would fill the disk.
const setAsideMax = 3;

/** @throws QuorumError what the first run failed with */
export async function superviseNode(options: SupervisorOptions): Promise<SupervisedNode> {
  const supervisor = new Supervisor(options);
  await supervisor.start();
  return supervisor;
}

class Supervisor implements SupervisedNode {
  readonly #options: SupervisorOptions;
  readonly #closing = new AbortController();
  #run: NodeRun | undefined;
  #address: string | undefined;
  #setAsideCount = 0;
  readonly #events: EarlierEvent[] = [];
  #ended: Promise<void> = Promise.resolve();

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  get address(): string {
    return this.#address ?? "";
  }

  get ended(): Promise<void> {
    return this.#ended;
  }

  async start(): Promise<void> {
    const run = await this.#startRun();
    this.#ended = this.#supervise(run);
    // Avoid an unhandled rejection if the caller never awaits `ended`.
    this.#ended.catch(noop);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#run?.close();
    await this.#ended.catch(noop);
  }

  async #supervise(first: NodeRun): Promise<void> {
    const closed = new Promise<"closed">((resolve) => {
      this.#closing.signal.addEventListener("abort", () => resolve("closed"), { once: true });
    });
    for (let run = first; ;) {
      const runEnd = await Promise.race([run.ended, closed]);
      await run.close();
      if (runEnd === "closed" || runEnd.kind === "left") return;
      // Only a store fault leads to a restart. `#startRun` then decides whether to set the store aside, before the node
      // votes again.
      if (runEnd.error.details.storeFault === undefined) throw runEnd.error;
      try {
        run = await this.#startRun();
      } catch (thrown) {
        if (this.#closing.signal.aborted) return;
        throw thrown;
      }
    }
  }

  async #startRun(): Promise<NodeRun> {
    const { begin, setAside, mend, rebuild, log } = this.#options;
    if (mend) await mend();
    for (let isRebuilt = false; ;) {
      try {
        const run = await begin({ address: this.#address, events: [...this.#events] }, this.#closing.signal);
        this.#events.length = 0;
        this.#run = run;
        this.#address = run.address;
        return run;
      } catch (thrown) {
        if (QuorumError.from(thrown).details.storeForgiven) continue;
        const isDamaged = thrown instanceof QuorumError && thrown.code === "corrupt";
        // Each mend removes a bad leaf, so this ends.
        if (isDamaged && (await mend?.())) continue;
        if (rebuild && !isRebuilt && isDamaged) {
          this.#events.push(...(await rebuild(thrown)));
          isRebuilt = true;
          continue;
        }
        if (!isStoreUseless(thrown) || this.#setAsideCount >= setAsideMax) throw thrown;
        this.#setAsideCount += 1;
        const { message, details } = QuorumError.from(thrown);
        const newLocation = setAside();
        log.error("datanode.store-set-aside", { fault: details.storeFault, reason: message, to: newLocation });
        this.#events.push({
          kind: "node.set-aside",
          message: `set an old store aside: ${message}`,
          fields: { to: newLocation },
        });
      }
    }
  }
}
