/**
 * Virtual time for a whole cluster in one thread. Timers, message deliveries and disk completions are all events in one
 * queue, each owned by a process or by the world. All microtasks of one event run before the next event, so a seed that
 * determines the events determines the run.
 */
import { EventQueue } from "../../simulation/event-queue.js";
import { Prng } from "../../simulation/prng.js";
import { afterPromiseJobs, afterTurn, onUnhandledRejection } from "../../adapters/promise-jobs.js";
import type { SimulatedProcess } from "./simulated-process.js";
import { Trace } from "./trace.js";

/** Cancels a pending event. */
export type CancelEvent = () => void;

// The event loop gets a turn after this many events, so that Node detects unhandled rejections.
const eventsPerTurn = 5000;

// A hundred times the events of a normal run: more indicates an endless loop.
const eventsMaxDefault = 1_000_000;

/** Several times the length of the longest run, including its healing phase. */
const virtualMsMaxDefault = 30 * 60_000;

export class World {
  virtualMsMax = virtualMsMaxDefault;
  eventsMax = eventsMaxDefault;
  readonly trace: Trace;
  readonly random: Prng;
  readonly #queue = new EventQueue();
  #events = 0;
  #failure: { readonly thrown: unknown } | undefined;

  constructor(options: { readonly seed: number; readonly readable?: boolean }) {
    this.random = new Prng(options.seed);
    this.trace = new Trace({ readable: options.readable ?? false });
  }

  get nowMs(): number {
    return this.#queue.nowMs;
  }

  get events(): number {
    return this.#events;
  }

  /** Schedules `action`. If it has an owner, it is deferred while that process is paused and dropped if it is dead. */
  after(delayMs: number, action: () => void, owner?: SimulatedProcess): CancelEvent {
    let cancelled = false;
    this.#queue.after(delayMs, () => {
      if (cancelled) return;
      if (owner) owner.perform(action, () => cancelled);
      else action();
    });
    return () => {
      cancelled = true;
    };
  }

  /** Resolves after `delayMs` of virtual time. For code outside the cluster. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.after(delayMs, resolve));
  }

  log(line: () => string): void {
    this.trace.log(this.nowMs, line);
  }

  /** Fails the run with an error that must not happen under any seed. */
  fail(thrown: unknown): void {
    this.#failure ??= { thrown };
  }

  /** Advances time until `scenario` settles. @throws its error, an event's error, or the one passed to {@link fail} */
  async run<T>(scenario: Promise<T>): Promise<T> {
    let hasSettled = false;
    const onSettled = (): void => {
      hasSettled = true;
    };
    scenario.then(onSettled, onSettled);
    const stopListening = onUnhandledRejection((reason) => this.fail(reason));
    try {
      await this.#runEventsUntil(() => hasSettled);
    } finally {
      stopListening();
    }
    if (this.#failure) throw this.#failure.thrown;
    return scenario;
  }

  #runEventsUntil(isOver: () => boolean): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      const step = (): void => {
        try {
          if (this.#failure) throw this.#failure.thrown;
          if (isOver()) return afterTurn(resolve);
          if (!this.#queue.step()) throw new Error("the scenario is still waiting, but no events are pending");
          this.#events += 1;
          if (this.#events > this.eventsMax)
            throw new Error(`more than ${this.eventsMax} events, and the run has not ended`);
          if (this.nowMs > this.virtualMsMax)
            throw new Error(`${this.virtualMsMax} virtual ms have passed, and the run has not ended`);
        } catch (thrown) {
          reject(thrown instanceof Error ? thrown : new Error(String(thrown)));
          return;
        }
        if (this.#events % eventsPerTurn === 0) afterTurn(() => afterPromiseJobs(step));
        else afterPromiseJobs(step);
      };
      afterPromiseJobs(step);
    });
  }
}
