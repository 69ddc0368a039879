/**
 * Starts child processes, restarts those that die, and stops them. The caller decides how a process is spawned. Used by
 * `quorumfs-server`, `quorumfs-local`, and DataNodes with several processes.
 */
import { BackOff, type Clock, type ErrorCode, noop, pause, QuorumError, type Random } from "@quorumfs/core";

export interface Supervised {
  /** Resolves with the process's address once it is serving; rejects if it exits first. */
  readonly ready: Promise<string>;
  /** Resolves with `left` if the process was removed from the cluster and must not be restarted. Never rejects. */
  readonly exited: Promise<"left" | QuorumError>;
  /** Resolves when the process has exited, or when even killing it has failed. Idempotent. */
  stop(): Promise<void>;
}

/** A process or its log file may be refused at once. That is a failure like any other, and must not end its siblings. */
export function startOrFail(start: () => Supervised): Supervised {
  try {
    return start();
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    return { ready: Promise.reject(error), exited: Promise.resolve(error), stop: () => Promise.resolve() };
  }
}

export interface SupervisorOptions<Child> {
  /** Called when a process has failed. `restartInMs` is undefined if it will not be restarted. */
  readonly onExit: (child: Child, error: QuorumError, restartInMs: number | undefined) => void;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * A process that keeps failing is restarted with growing delays. The delay is reset once it has run for `longestMs`.
 */
const restartDelay = { firstMs: 500, longestMs: 30_000 };

/** How long `startAny` waits for the other processes once one serves. */
const othersWaitMs = 10_000;

/** Invalid settings, a damaged store, or a cluster that refuses the process: a restart would not help. */
const permanentCodes: readonly ErrorCode[] = [
  "invalid_argument",
  "corrupt",
  "permission_denied",
  "precondition_failed",
];

export class Supervisor<Child extends Supervised> {
  readonly #options: SupervisorOptions<Child>;
  /** The latest process of each spawner. */
  readonly #children = new Map<() => Child, Child>();
  /** One for each spawner. It resolves when restarts end, with the error if a permanent failure ended them. */
  readonly #watches: Promise<QuorumError | undefined>[] = [];
  readonly #closing = new AbortController();
  /** Tells {@link startAny} that a process serves, whether at its first attempt or after a restart. */
  #onServing: (address: string) => void = noop;

  constructor(options: SupervisorOptions<Child>) {
    this.#options = options;
  }

  /**
   * Starts processes that must all start. Later, each is restarted unless its failure is permanent.
   *
   * @returns their addresses, once all of them serve
   * @throws QuorumError if one cannot start; all others are stopped
   */
  async startAll(spawners: readonly (() => Child)[]): Promise<readonly string[]> {
    const start = async (spawner: () => Child): Promise<string> => {
      const child = this.#spawn(spawner);
      const address = await child.ready;
      this.#watches.push(this.#watch(spawner, child, permanentCodes));
      return address;
    };
    try {
      return await Promise.all(spawners.map(start));
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /**
   * Starts processes that do not depend on each other, each as {@link keepRunning} does.
   *
   * @returns the address of one that serves
   * @throws QuorumError if all of them fail at the first attempt
   */
  async startAny(spawners: readonly (() => Child)[]): Promise<string> {
    const serving = new Promise<string>((resolve) => (this.#onServing = resolve));
    const attempts = Promise.allSettled(spawners.map((spawner) => this.keepRunning(spawner).ready));
    const addressOrFailures = await Promise.race([serving, attempts]);
    if (typeof addressOrFailures === "string") {
      await Promise.race([attempts, pause(this.#options.clock, othersWaitMs, this.#closing.signal)]);
      return addressOrFailures;
    }
    await this.close();
    const errors = addressOrFailures.flatMap((attempt) =>
      attempt.status === "rejected" ? [QuorumError.from(attempt.reason)] : [],
    );
    // Prefer a temporary error, so that a service manager retries if that could help any of the processes.
    throw errors.find(({ code }) => !permanentCodes.includes(code)) ?? QuorumError.from(errors[0]);
  }

  /**
   * Starts a process, and restarts it after any failure, even a permanent one, since its disk may be mounted or
   * replaced at any time.
   *
   * @returns the first attempt
   */
  keepRunning(spawner: () => Child): Child {
    const child = this.#spawn(spawner);
    this.#watches.push(this.#watch(spawner, child, []));
    return child;
  }

  /** Call after starting. Resolves when no process is left; rejects if one of them failed permanently. */
  async ended(): Promise<void> {
    const failure = (await Promise.all(this.#watches)).find((error) => error !== undefined);
    if (failure) throw failure;
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([...this.#children.values()].map((child) => child.stop()));
  }

  #spawn(spawner: () => Child): Child {
    this.#closing.signal.throwIfAborted();
    const child = spawner();
    this.#children.set(spawner, child);
    child.ready.then(this.#onServing, noop);
    return child;
  }

  /** @param fatalCodes the errors after which the process is not restarted */
  async #watch(spawner: () => Child, first: Child, fatalCodes: readonly ErrorCode[]): Promise<QuorumError | undefined> {
    const { clock, random, onExit } = this.#options;
    const { signal } = this.#closing;
    const backOff = new BackOff(restartDelay, random);
    for (let child = first; ; child = this.#spawn(spawner)) {
      const startedAtMs = clock.nowMs();
      const exit = await child.exited;
      if (exit === "left" || signal.aborted) return undefined;
      if (clock.nowMs() - startedAtMs > restartDelay.longestMs) backOff.reset();
      const restartInMs = fatalCodes.includes(exit.code) ? undefined : backOff.nextMs();
      onExit(child, exit, restartInMs);
      if (restartInMs === undefined) return exit;
      await pause(clock, restartInMs, signal);
      if (signal.aborted) return undefined;
    }
  }
}
