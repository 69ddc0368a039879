import { type CancelSignal, type CancelTimer, type Clock, QuorumError } from "@quorumfs/core";

/** A caller that takes no message for this long has stopped reading, and loses its slot. */
const readTimeoutMs = 30_000;

/**
 * A state query's slot among the running queries, and its open calls to the DataNodes. Both are released when the
 * caller disconnects or stops reading, even though the query itself is then suspended, waiting for the caller.
 */
export class QuerySlot {
  readonly #clock: Clock;
  readonly #caller: CancelSignal;
  readonly #release: () => void;
  readonly #abort = new AbortController();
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
  get signal(): AbortSignal {
    return this.#abort.signal;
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
