/** Runs the DataNode processes of one machine as one service: starts them, restarts those that die, and stops them. */
import { BackOff, type Clock, type ErrorCode, type Log, pause, type QuorumError, type Random } from "@quorumfs/core";

export interface NodeProcess {
  /** Resolves with its address once it serves; rejects if it exits first. */
  readonly ready: Promise<string>;
  /** `left`: its node was removed from the cluster. Never rejects. */
  readonly exited: Promise<"left" | QuorumError>;
  /** Resolves when it has exited. Idempotent. */
  stop(): Promise<void>;
}

export interface ProcessGroupOptions {
  readonly count: number;
  /** How many of the processes have a directory already; at least 1. */
  readonly stores: number;
  /** @param number from 1 */
  readonly spawn: (number: number) => NodeProcess;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

const restartDelay = { firstMs: 500, longestMs: 30_000 };

/** Invalid settings, a damaged store, or a cluster that refuses the node: a restart would not help. */
const permanent: readonly ErrorCode[] = ["invalid_argument", "corrupt", "permission_denied"];

export class ProcessGroup {
  readonly #options: ProcessGroupOptions;
  readonly #processes = new Map<number, NodeProcess>();
  readonly #watches: Promise<QuorumError | undefined>[] = [];
  readonly #closing = new AbortController();

  constructor(options: ProcessGroupOptions) {
    this.#options = options;
  }

  /**
   * Starts the existing processes before the new ones. That way the cluster learns that they share this machine before
   * it assigns replicas to the new ones, and a start that fails for all of them leaves no new stores behind.
   *
   * @returns the address of the first process, once all of them serve
   * @throws QuorumError if one cannot start; the others are stopped
   */
  async start(): Promise<string> {
    const { count, stores } = this.#options;
    const numbers = Array.from({ length: count }, (_, index) => index + 1);
    try {
      const [address = ""] = await Promise.all(numbers.slice(0, stores).map((number) => this.#start(number)));
      await Promise.all(numbers.slice(stores).map((number) => this.#start(number)));
      return address;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** After `start`: settles when no process is left, and rejects if one of them failed permanently. */
  async ended(): Promise<void> {
    const failure = (await Promise.all(this.#watches)).find((error) => error !== undefined);
    if (failure) throw failure;
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([...this.#processes.values()].map((child) => child.stop()));
  }

  async #start(number: number): Promise<string> {
    const child = this.#spawn(number);
    const address = await child.ready;
    this.#watches.push(this.#watch(number, child));
    return address;
  }

  #spawn(number: number): NodeProcess {
    const child = this.#options.spawn(number);
    this.#processes.set(number, child);
    return child;
  }

  async #watch(number: number, first: NodeProcess): Promise<QuorumError | undefined> {
    const { clock, random, log } = this.#options;
    const { signal } = this.#closing;
    const backOff = new BackOff(restartDelay, random);
    for (let child = first; ; child = this.#spawn(number)) {
      const startedAtMs = clock.nowMs();
      const exit = await child.exited;
      if (exit === "left" || signal.aborted) return undefined;
      const restarts = !permanent.includes(exit.code);
      log.error("machine.process-exited", { process: number, reason: exit.message, restarts });
      if (!restarts) return exit;
      if (clock.nowMs() - startedAtMs > restartDelay.longestMs) backOff.reset();
      await pause(clock, backOff.nextMs(), signal);
      if (signal.aborted) return undefined;
    }
  }
}
