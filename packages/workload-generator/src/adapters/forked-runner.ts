import { type ChildProcess, fork } from "node:child_process";
import { errorCodes, QuorumError } from "@quorumfs/core";
import type { Operation } from "../history/operation.js";
import type { LiveSnapshot } from "../measure/live-counts.js";
import type { FromWorker, ToWorker } from "../processes/messages.js";
import type { Runner, RunnerProgress, RunnerResult } from "../run/runner.js";
import type { Share } from "../run/share.js";

/** A runner in a child process. */
export class ForkedRunner implements Runner {
  readonly #share: Share;
  readonly #child: ChildProcess;
  readonly #history: Operation[] = [];
  /** The pending request; there is at most one. */
  #pendingRequest: { resolve: (message: FromWorker) => void; reject: (error: QuorumError) => void } | undefined;
  #failure: QuorumError | undefined;
  progress: RunnerProgress = { phase: "preparing", done: 0, failed: 0 };
  live: LiveSnapshot = { kinds: [], bytes: 0, inFlight: 0 };

  constructor(share: Share) {
    this.#share = share;
    // A worker prints only its own errors. "advanced" serialization preserves numbers such as Infinity.
    this.#child = fork(new URL("worker.js", import.meta.url), {
      serialization: "advanced",
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    this.#child.on("message", (message: FromWorker) => this.#onMessage(message));
    this.#child.on("error", (cause) => this.#fail(`could not be started: ${cause.message}`, cause));
    this.#child.on("exit", (code, signal) => this.#fail(`exited early (${signal ?? `code ${code}`})`));
  }

  async prepare(): Promise<void> {
    await this.#request({ kind: "prepare", share: this.#share });
  }

  async run(): Promise<RunnerResult> {
    const answer = await this.#request({ kind: "run" });
    if (answer.kind === "done") return { ...answer.result, history: this.#history };
    throw new QuorumError({ code: "internal", message: `a worker process answered run with ${answer.kind}` });
  }

  #request(message: ToWorker): Promise<FromWorker> {
    return new Promise((resolve, reject) => {
      if (this.#failure) {
        reject(this.#failure);
        return;
      }
      this.#pendingRequest = { resolve, reject };
      this.#child.send(message);
    });
  }

  #onMessage(message: FromWorker): void {
    switch (message.kind) {
      case "progress":
        this.progress = message.progress;
        this.live = message.live;
        break;
      case "history":
        for (const operation of message.operations) this.#history.push(operation);
        break;
      case "failed": {
        const code = errorCodes.find((known) => known === message.code) ?? "internal";
        this.#reject(new QuorumError({ code, message: message.message }));
        break;
      }
      case "prepared":
      case "done":
        this.#pendingRequest?.resolve(message);
        this.#pendingRequest = undefined;
        break;
    }
  }

  #fail(reason: string, cause?: unknown): void {
    this.#reject(
      new QuorumError({ code: "internal", message: `worker process ${this.#share.process + 1} ${reason}`, cause }),
    );
  }

  #reject(error: QuorumError): void {
    this.#failure ??= error;
    this.#pendingRequest?.reject(this.#failure);
    this.#pendingRequest = undefined;
  }

  stop(): void {
    if (this.#child.connected) this.#child.send({ kind: "stop" } satisfies ToWorker);
  }

  /** The worker exits when its IPC channel closes. */
  async close(): Promise<void> {
    if (this.#child.connected) this.#child.disconnect();
    if (this.#child.exitCode !== null || this.#child.signalCode !== null || this.#child.pid === undefined) return;
    await new Promise<void>((resolve) => this.#child.once("exit", () => resolve()));
  }
}
