/** The main thread's handle of one further thread. `bin.ts` is what runs there. */
import type { Socket } from "node:net";
import { Worker } from "node:worker_threads";
import { noop, QuorumError } from "@quorumfs/core";
import { commandScript } from "@quorumfs/platform";
import type { InProgress } from "../../request-counts.js";
import type { PortKind } from "../../http/adapters/s3-server.js";
import type { Load } from "../scaling.js";
import type { MainApi, News, Secrets, ThreadApi, ThreadStart } from "./contract.js";
import { Remote } from "./remote.js";

/** Samples, unlike a clock, do not run on while the whole process is paused. */
const missedSamplesMax = 30;
/** While one thread has not taken a change of keys, the next change reaches none. */
const missedSamplesWithOldKeysMax = 5;
/** Above the grace period of requests. Together with the next, it is below the time that a role has for closing. */
const closeTimeoutMs = 8000;
/** A thread that has not exited so long after the order is stuck in a system call. */
const exitTimeoutMs = 3000;

export class Thread {
  /** A thread that is `leaving` gets no new connections, and closes after its last one. */
  state: "starting" | "serving" | "leaving" | "closing" = "starting";
  load: Load = { busy: 0, activeConnections: 0 };
  inProgress: InProgress = { requests: 0, bodiesReceived: 0, bodiesSent: 0 };
  connections = 0;
  readonly remote: Remote<MainApi, ThreadApi>;
  /** Resolves when the thread runs no more of our code: with the reason, unless it was closed. */
  readonly ended: Promise<QuorumError | undefined>;
  /** Resolves only after its last system call, which a disk may hold up for good. */
  readonly exited: Promise<void>;
  readonly #worker: Worker;
  readonly #onNews: (news: News) => void;
  #giveUp: () => void = noop;
  #idleConnections = 0;
  #missedSamples = 0;
  #awaitedInstalls = 0;
  #failure: QuorumError | undefined;

  constructor(start: ThreadStart, { api, onNews }: { readonly api: MainApi; readonly onNews: (news: News) => void }) {
    this.#onNews = onNews;
    this.#worker = new Worker(commandScript("quorumfs-s3-thread"), {
      name: `s3-${start.number}`,
      workerData: { ...start, isOneOfSeveral: true },
      transferList: [...start.links],
    });
    this.remote = new Remote(this.#worker, api);
    this.#worker.on("error", (thrown) => (this.#failure ??= QuorumError.from(thrown)));
    this.exited = new Promise((resolve) => this.#worker.once("exit", () => resolve()));
    this.ended = new Promise((resolve) => {
      this.#giveUp = () => resolve(this.#failure);
      this.#worker.once("exit", (code) => {
        const error = this.#failure ?? new QuorumError({ code: "internal", message: `it exited with code ${code}` });
        this.remote.close(error);
        resolve(this.state === "closing" ? this.#failure : error);
      });
    });
    this.remote.call("ready").then(
      () => this.state === "starting" && (this.state = "serving"),
      (thrown: unknown) => this.state === "starting" && this.#kill(thrown),
    );
  }

  /** Those that were active at the last sample, and those that have come since. */
  get busyConnections(): number {
    return this.connections - this.#idleConnections;
  }

  /** Whether a sample was still unanswered when the next was due. */
  get isStalled(): boolean {
    return this.#missedSamples > 1;
  }

  /** Resolves when the thread can begin no request with earlier secrets. Never rejects. */
  async install(secrets: Secrets): Promise<void> {
    const installed = this.remote.call("install", secrets).catch((thrown: unknown) => this.#kill(thrown));
    // Messages keep their order, so it gets this one before its first connection.
    if (this.state === "starting") return;
    this.#awaitedInstalls += 1;
    await installed;
    this.#awaitedInstalls -= 1;
  }

  /** Resolves when the connection has closed, or the thread has ended. */
  async serve(socket: Socket, port: PortKind): Promise<void> {
    this.connections += 1;
    await this.remote.call("serve", socket, port).catch(() => socket.destroy());
    this.connections -= 1;
    this.#idleConnections = Math.min(this.#idleConnections, this.connections);
  }

  /** Updates {@link load}, and ends a thread that no longer answers. Never rejects. */
  async sample(): Promise<void> {
    this.#missedSamples += 1;
    if (this.#missedSamples > missedSamplesMax) return this.#kill(noAnswer());
    if (this.#awaitedInstalls > 0 && this.#missedSamples > missedSamplesWithOldKeysMax)
      return this.#kill(new QuorumError({ code: "unavailable", message: "it does not take the new keys" }));
    const [load] = await Promise.all([this.remote.call("sampleLoad").catch(noop), this.collect()]);
    if (!load) return;
    this.#missedSamples = 0;
    this.load = load;
    this.#idleConnections = Math.max(0, this.connections - load.activeConnections);
  }

  /** Passes the thread's news on. Never rejects. */
  async collect(): Promise<void> {
    const news = this.state === "starting" ? undefined : await this.remote.call("takeNews").catch(noop);
    if (!news) return;
    this.inProgress = news.inProgress;
    this.#onNews(news);
  }

  /** Idempotent. */
  async close(): Promise<void> {
    const { state } = this;
    this.state = "closing";
    if (state === "serving" || state === "leaving") {
      const timer = setTimeout(() => this.#kill(noAnswer()), closeTimeoutMs);
      await this.remote.call("close").then(() => this.collect(), noop);
      clearTimeout(timer);
    }
    if (state !== "closing") this.#terminate();
    await this.ended;
  }

  #kill(reason: unknown): void {
    this.#failure ??= QuorumError.from(reason);
    this.state = "closing";
    this.#terminate();
    this.remote.close(this.#failure);
  }

  #terminate(): void {
    const timer = setTimeout(this.#giveUp, exitTimeoutMs);
    void this.#worker.terminate().then(() => clearTimeout(timer));
  }
}

function noAnswer(): QuorumError {
  return new QuorumError({ code: "unavailable", message: "it does not answer" });
}
