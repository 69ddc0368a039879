/** Runs the DataNode processes of one machine as one service: starts them, restarts those that die, and stops them. */
import {
  BackOff,
  type Clock,
  type ErrorCode,
  type Log,
  type LogFields,
  noop,
  pause,
  QuorumError,
  type Random,
} from "@quorumfs/core";

export interface NodeProcess {
  /** Identifies it in the log. */
  readonly fields: LogFields;
  /** Resolves with its address once it serves; rejects if it exits first. */
  readonly ready: Promise<string>;
  /** `left`: its node was removed from the cluster. Never rejects. */
  readonly exited: Promise<"left" | QuorumError>;
  /** Resolves when it has exited, or when even killing it has failed. Idempotent. */
  stop(): Promise<void>;
}

type Spawner = () => NodeProcess;

export interface ProcessGroupOptions {
  /** Each starts one of the processes. */
  readonly spawners: readonly Spawner[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

const restartDelay = { firstMs: 500, longestMs: 30_000 };

/** How long `startAny` waits for the other processes once one serves. */
const othersWaitMs = 10_000;

/** Invalid settings, a damaged store, or a cluster that refuses the node: a restart would not help. */
const permanent: readonly ErrorCode[] = ["invalid_argument", "corrupt", "permission_denied"];

export class ProcessGroup {
  readonly #options: ProcessGroupOptions;
  readonly #processes = new Map<Spawner, NodeProcess>();
  readonly #watches: Promise<QuorumError | undefined>[] = [];
  readonly #closing = new AbortController();
  #onServing: (address: string) => void = noop;

  constructor(options: ProcessGroupOptions) {
    this.#options = options;
  }

  /**
   * Starts the existing processes before the new ones. That way the cluster learns that they share this machine before
   * it assigns replicas to the new ones, and a start that fails for all of them leaves no new stores behind.
   *
   * @param stores how many of the processes have a directory already; at least 1
   * @returns the address of the first process, once all of them serve
   * @throws QuorumError if one cannot start; the others are stopped
   */
  async startAll(stores: number): Promise<string> {
    const { spawners } = this.#options;
    try {
      const [address = ""] = await Promise.all(spawners.slice(0, stores).map((spawner) => this.#start(spawner)));
      await Promise.all(spawners.slice(stores).map((spawner) => this.#start(spawner)));
      return address;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /**
   * Starts processes that do not depend on each other. One that fails is restarted whatever the cause, because its disk
   * may be mounted or replaced at any time.
   *
   * @returns the address of one that serves
   * @throws QuorumError if all of them fail at the first attempt
   */
  async startAny(): Promise<string> {
    const { spawners, clock } = this.#options;
    const serving = new Promise<string>((resolve) => (this.#onServing = resolve));
    const attempts = Promise.allSettled(
      spawners.map((spawner) => {
        const child = this.#spawn(spawner);
        this.#watches.push(this.#watch(spawner, child, []));
        return child.ready;
      }),
    );
    const address = await Promise.race([serving, attempts]);
    if (typeof address === "string") {
      await Promise.race([attempts, pause(clock, othersWaitMs, this.#closing.signal)]);
      return address;
    }
    await this.close();
    const errors = address.flatMap((one) => (one.status === "rejected" ? [QuorumError.from(one.reason)] : []));
    // A service manager should try again if that may help any of them.
    throw errors.find(({ code }) => !permanent.includes(code)) ?? QuorumError.from(errors[0]);
  }

  /** After the start: settles when no process is left, and rejects if one of them failed permanently. */
  async ended(): Promise<void> {
    const failure = (await Promise.all(this.#watches)).find((error) => error !== undefined);
    if (failure) throw failure;
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([...this.#processes.values()].map((child) => child.stop()));
  }

  async #start(spawner: Spawner): Promise<string> {
    const child = this.#spawn(spawner);
    const address = await child.ready;
    this.#watches.push(this.#watch(spawner, child, permanent));
    return address;
  }

  #spawn(spawner: Spawner): NodeProcess {
    const child = spawner();
    this.#processes.set(spawner, child);
    child.ready.then(this.#onServing, noop);
    return child;
  }

  /** @param fatal the errors after which the process is not restarted */
  async #watch(spawner: Spawner, first: NodeProcess, fatal: readonly ErrorCode[]): Promise<QuorumError | undefined> {
    const { clock, random, log } = this.#options;
    const { signal } = this.#closing;
    const backOff = new BackOff(restartDelay, random);
    for (let child = first; ; child = this.#spawn(spawner)) {
      const startedAtMs = clock.nowMs();
      const exit = await child.exited;
      if (exit === "left" || signal.aborted) return undefined;
      const restarts = !fatal.includes(exit.code);
      log.error("machine.process-exited", { ...child.fields, reason: exit.message, restarts });
      if (!restarts) return exit;
      if (clock.nowMs() - startedAtMs > restartDelay.longestMs) backOff.reset();
      await pause(clock, backOff.nextMs(), signal);
      if (signal.aborted) return undefined;
    }
  }
}
