/** Runs the client processes and collects their reports. A killed client is replaced. */
import { assert, type Clock, type Random } from "@quorumfs/core";
import type { ClientChild } from "../adapters/client-child.js";
import { History, operationsMax } from "./history.js";
import type { Samples } from "./samples.js";
import type { ClientTask, FileSet, FromClient, Target } from "./messages.js";

export interface ClientPoolOptions {
  /** One target for each client. */
  readonly targets: readonly Target[];
  readonly operationsPerSecond: number;
  readonly files: FileSet;
  readonly timeoutMs: number;
  readonly random: Random;
  readonly clock: Clock;
  readonly samples: Samples;
  readonly startChild: (task: ClientTask, onMessage: (message: FromClient) => void) => ClientChild;
  /** Called when a client fails. A new client then replaces it. */
  readonly onFailure: (message: string) => void;
  /** Called when the history has reached the maximum size that can be checked. */
  readonly onFull: () => void;
}

/** Delay before replacing a failed client, so that a transient cause can pass. */
const replaceAfterMs = 1_000;

/** A client that has not exited this long after its last operation's deadline is stuck. */
const stopSlackMs = 5_000;

export class ClientPool {
  readonly history = new History();
  readonly #options: ClientPoolOptions;
  readonly #children = new Map<number, ClientChild>();
  #clientsStarted = 0;
  #stopping = false;

  constructor(options: ClientPoolOptions) {
    this.#options = options;
  }

  get pids(): readonly number[] {
    return [...this.#children.values()].map(({ pid }) => pid);
  }

  start(): void {
    for (const slot of this.#options.targets.keys()) this.#startInSlot(slot);
  }

  /** Kills one client with SIGKILL, and resolves once all its messages have been received. */
  async kill(slot: number): Promise<void> {
    const child = this.#children.get(slot);
    child?.kill();
    await child?.exited;
    this.#children.delete(slot);
  }

  /** Starts a new client in the slot of one that was killed. */
  replace(slot: number): void {
    if (!this.#stopping && !this.#children.has(slot)) this.#startInSlot(slot);
  }

  /** Lets all clients finish their operations in flight, and kills those that take too long. */
  async stop(): Promise<void> {
    this.#stopping = true;
    const children = [...this.#children.values()];
    for (const child of children) child.stop();
    // Operations on big files have three times the deadline.
    const graceMs = 3 * this.#options.timeoutMs + stopSlackMs;
    const cancel = this.#options.clock.after(graceMs, () => children.forEach((child) => child.kill()));
    await Promise.all(children.map(({ exited }) => exited));
    cancel();
  }

  /** Kills all clients without waiting for their operations. */
  async killAll(): Promise<void> {
    this.#stopping = true;
    const children = [...this.#children.values()];
    for (const child of children) child.kill();
    await Promise.all(children.map(({ exited }) => exited));
  }

  #startInSlot(slot: number): void {
    const { targets, operationsPerSecond, files, timeoutMs, random, startChild } = this.#options;
    const target = targets[slot];
    assert(target !== undefined, "each client has a target");
    const name = `${target.api}-${(this.#clientsStarted++).toString(36)}`;
    const seed = Math.floor(random.fraction() * 2 ** 32);
    const task = { target, name, seed, operationsPerSecond: operationsPerSecond / targets.length, files, timeoutMs };
    this.#children.set(
      slot,
      startChild(task, (message) => this.#onMessage(name, slot, message)),
    );
  }

  #onMessage(client: string, slot: number, message: FromClient): void {
    const { samples, onFailure, onFull, clock } = this.#options;
    this.history.record(client, message);
    switch (message.kind) {
      case "began":
        if (this.history.size >= operationsMax) onFull();
        break;
      case "ended":
        samples.add(message.sample);
        break;
      case "failed":
        onFailure(`client ${client}: ${message.message}`);
        this.#children.delete(slot);
        if (!this.#stopping) clock.after(replaceAfterMs, () => this.replace(slot));
        break;
      case "stopped":
        break;
    }
  }
}
