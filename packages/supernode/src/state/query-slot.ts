import {
  type CancelSignal,
  CancelSource,
  type CancelTimer,
  type Clock,
  QuorumError,
  Semaphore,
  type Sharer,
} from "@quorumfs/core";

// Each query occupies every DataNode's disk; more at a time would only make all of them slower.
const queriesMax = 4;
const waitingMax = 256;

/** A caller that takes no message for this long has stopped reading, and loses its slot. */
const readTimeoutMs = 30_000;

/** A slow reader keeps its slot for long, so one user gets only half of them, and the last is kept for operators. */
export class QuerySlots {
  readonly #all = queueOf(queriesMax);
  readonly #ofNonOperators = queueOf(queriesMax - 1);
  readonly #byUser = new Map<string, Semaphore>();

  /** @returns the function that releases the slot. @throws QuorumError `resource_exhausted`, `cancelled` */
  async acquire({ user, isOperator }: Sharer, signal: CancelSignal): Promise<() => void> {
    if (isOperator()) return this.#all.acquire(1, signal);
    const own = this.#byUser.getOrInsertComputed(user, () => queueOf(queriesMax / 2));
    const releases: (() => void)[] = [];
    const release = () => {
      for (const one of releases) one();
      if (own.taken === 0 && this.#byUser.get(user) === own) this.#byUser.delete(user);
    };
    try {
      for (const queue of [own, this.#ofNonOperators, this.#all]) releases.push(await queue.acquire(1, signal));
      return release;
    } catch (thrown) {
      release();
      throw thrown;
    }
  }
}

function queueOf(unitsMax: number): Semaphore {
  const message = `${waitingMax} requests are already waiting; try again later`;
  return new Semaphore({ unitsMax, waitingMax, refusal: { message, details: { retryAfterMs: 1000 } } });
}

/**
 * A state query's slot among the running queries, and its open calls to the DataNodes. Both are released when the
 * caller disconnects or stops reading, even though the query itself is then suspended, waiting for the caller.
 */
export class QuerySlot {
  readonly #clock: Clock;
  readonly #caller: CancelSignal;
  readonly #release: () => void;
  /** The call to each DataNode listens to it, and an AbortSignal warns of a leak at the eleventh listener. */
  readonly #abort = new CancelSource();
  readonly #onDisconnect = (): void => this.#giveUp();
  #cancelTimer: CancelTimer | undefined;
  #isOver = false;

  /** @param options.release releases the slot */
  constructor(options: { readonly clock: Clock; readonly caller: CancelSignal; readonly release: () => void }) {
    this.#clock = options.clock;
    this.#caller = options.caller;
    this.#release = options.release;
    if (this.#caller.aborted) this.#giveUp();
    else this.#caller.addEventListener("abort", this.#onDisconnect, { once: true });
  }

  /** Aborted if the query loses its slot before it has finished. */
  get signal(): CancelSignal {
    return this.#abort;
  }

  /** Starts the time limit for the caller to take a message. */
  startReadTimeout(): void {
    this.#cancelTimer = this.#clock.after(readTimeoutMs, () => this.#giveUp());
  }

  /** Ends that time limit. @throws QuorumError `cancelled` if it had already passed */
  endReadTimeout(): void {
    this.#cancelTimer?.();
    if (this.#isOver)
      throw new QuorumError({ code: "cancelled", message: "the caller did not read the answer in time" });
  }

  end(): void {
    this.#cancelTimer?.();
    this.#caller.removeEventListener("abort", this.#onDisconnect);
    if (this.#isOver) return;
    this.#isOver = true;
    this.#release();
  }

  #giveUp(): void {
    this.#abort.abort();
    this.end();
  }
}
