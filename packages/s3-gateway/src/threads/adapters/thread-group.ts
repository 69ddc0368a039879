/**
 * Starts and ends a gateway's further threads as `scaling.ts` decides, and hands them their connections. While none
 * serves, for whatever reason, the main thread does.
 *
 * A connection that has been read from cannot move. So a thread that has too many answers with `Connection: close`, and
 * the client's next connection goes to another. Idle ones are left to their timeout, since closing one could cut a
 * request that is on its way.
 */
import type { Socket } from "node:net";
import { alignedMs, BackOff, type Clock, type Log, pause, QuorumError, type Random, routineOf } from "@quorumfs/core";
import { linksForNewThread } from "@quorumfs/rpc";
import { type BucketChange, propagationMsMax } from "../../buckets/bucket-names.js";
import type { InProgress } from "../../request-counts.js";
import type { PortKind, S3Server } from "../../http/adapters/s3-server.js";
import { connectionsToShed, nextScale, sampleEveryMs, scaleOf, type ThreadRange } from "../scaling.js";
import { LimitTable } from "../limit-table.js";
import type { MainApi, News, Secrets, ThreadSettings } from "./contract.js";
import { Thread } from "./thread.js";

export interface ThreadGroupOptions {
  readonly range: ThreadRange;
  readonly settings: () => ThreadSettings;
  readonly secrets: () => Secrets;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** What the gateway on the main thread does for the others. */
export interface MainThread {
  readonly server: S3Server;
  readonly api: MainApi;
  readonly defaultKeyName: string | undefined;
  readonly onNews: (news: News) => void;
}

const restartDelay = { firstMs: 500, longestMs: 30_000 };
/** Neither a scrape nor the next decision waits longer for a busy thread. */
const answerTimeoutMs = 1000;

export class ThreadGroup {
  /** Row 0 is the main thread's. */
  readonly limits: LimitTable;
  readonly #options: ThreadGroupOptions;
  /** By number. Those with the highest leave first. */
  readonly #threads = new Map<number, Thread>();
  readonly #closing = new AbortController();
  readonly #backOff: BackOff;
  #mayStartAtMs = -Infinity;
  /** Includes those that have been given up, but are stuck in a system call. */
  #unexited = 0;

  constructor(options: ThreadGroupOptions) {
    this.#options = options;
    this.#backOff = new BackOff(restartDelay, options.random);
    this.limits = LimitTable.withRows(1 + options.range.max);
  }

  /** How many threads take connections. */
  get count(): number {
    return Math.max(1, this.#serving.length);
  }

  /** Whether there is no further thread, not even one that starts or leaves. */
  get isEmpty(): boolean {
    return this.#threads.size === 0;
  }

  get inProgress(): readonly InProgress[] {
    return Array.from(this.#threads.values(), (thread) => thread.inProgress);
  }

  get #serving(): readonly Thread[] {
    return [...this.#threads.values()].filter(({ state }) => state === "serving");
  }

  /** Follows the load until {@link close}. */
  async run(main: MainThread): Promise<void> {
    const { range, clock, log } = this.#options;
    const { signal } = this.#closing;
    for (let scale = scaleOf(range.min); !signal.aborted;) {
      this.#resize(scale.count > 1 ? scale.count : 0, main);
      this.#balance(main.server);
      await pause(routineOf(clock), alignedMs(clock, sampleEveryMs), signal);
      await this.#askAll((thread) => thread.sample());
      const { count } = scale;
      scale = nextScale(
        scale,
        { main: main.server.sampleLoad(), others: this.#serving.map(({ load }) => load) },
        range,
      );
      if (scale.count !== count) log.info("s3.threads-changed", { from: count, to: scale.count });
    }
  }

  /** @returns a promise of the connection's end; undefined if the main thread has to serve it */
  serve(socket: Socket, port: PortKind): Promise<void> | undefined {
    const answering = this.#serving.filter(({ isStalled }) => !isStalled);
    return answering.toSorted((a, b) => a.busyConnections - b.busyConnections)[0]?.serve(socket, port);
  }

  /** Resolves when each thread goes by the present keys and certificates, or has ended. */
  async shareSecrets(): Promise<void> {
    await this.#onAll((thread) => thread.install(this.#options.secrets()));
  }

  /** @returns whether each thread goes by the change, or has ended */
  async catchUp(change: BucketChange): Promise<boolean> {
    const behind = new Set(this.#threads.values());
    await this.#askAll(async (thread) => {
      if (await thread.remote.call("catchUp", change).catch(() => true)) behind.delete(thread);
    }, propagationMsMax);
    return behind.size === 0;
  }

  /** Brings the metrics up to date. */
  collect(): Promise<void> {
    return this.#askAll((thread) => thread.collect());
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#onAll((thread) => thread.close());
    // `process.exit` would wait for a stuck thread. By then, all stores are closed.
    if (this.#unexited > 0) process.once("exit", () => this.#unexited > 0 && process.kill(process.pid, "SIGKILL"));
  }

  #onAll(action: (thread: Thread) => Promise<void>): Promise<unknown> {
    return Promise.allSettled(Array.from(this.#threads.values(), action));
  }

  async #askAll(ask: (thread: Thread) => Promise<void>, timeoutMs = answerTimeoutMs): Promise<void> {
    if (this.isEmpty) return;
    const answered = new AbortController();
    void this.#onAll(ask).then(() => answered.abort());
    await pause(this.#options.clock, timeoutMs, answered.signal);
  }

  #resize(count: number, main: MainThread): void {
    for (const [number, thread] of this.#threads) {
      if (thread.state === "starting" || thread.state === "closing") continue;
      thread.state = number <= count ? "serving" : "leaving";
      if (thread.state === "leaving" && thread.connections === 0) void thread.close();
    }
    for (let number = 1; number <= count && this.#mayStart(); number += 1) {
      if (!this.#threads.has(number)) void this.#runThread(number, main);
    }
  }

  /** A stuck thread keeps its memory, and its successor may get stuck on the same disk. */
  #mayStart(): boolean {
    const { clock, range } = this.#options;
    return clock.nowMs() >= this.#mayStartAtMs && this.#unexited < 2 * range.max;
  }

  #balance(main: S3Server): void {
    const loads = this.#serving.map(({ load }) => load);
    main.shed(loads.length > 0 ? Infinity : 0);
    for (const { state, load, remote } of this.#threads.values()) {
      if (state === "serving") remote.tell("shed", connectionsToShed(load, loads));
      if (state === "leaving") remote.tell("shed", Infinity);
    }
  }

  async #runThread(number: number, main: MainThread): Promise<void> {
    const { settings, secrets, clock, log } = this.#options;
    const startedAtMs = clock.nowMs();
    const own = { number, limitCells: this.limits.cells, links: linksForNewThread() };
    let error: QuorumError | undefined;
    try {
      const thread = new Thread(
        { ...settings(), ...own, secrets: secrets(), defaultKeyName: main.defaultKeyName },
        main,
      );
      this.#threads.set(number, thread);
      this.#unexited += 1;
      void thread.exited.then(() => (this.#unexited -= 1));
      error = await thread.ended;
    } catch (thrown) {
      // For example at the system's limit on threads.
      error = QuorumError.from(thrown);
      for (const link of own.links) link.close();
    }
    this.#threads.delete(number);
    this.limits.clear(number);
    if (!error) return;
    log.error("s3.thread-failed", { thread: number, error });
    if (clock.nowMs() - startedAtMs > restartDelay.longestMs) this.#backOff.reset();
    this.#mayStartAtMs = clock.nowMs() + this.#backOff.nextMs();
  }
}
