import type { Machine } from "../world/machine.js";
import type { SimulatedProcess } from "../world/simulated-process.js";
import type { World } from "../world/world.js";
import type { Links } from "./links.js";

/** One end of a connection, with all calls that use it. */
export interface Side {
  readonly machine: Machine;
  /** On the server side, undefined until the connection is accepted. */
  process: SimulatedProcess | undefined;
  broken: boolean;
  /** Notified when the connection breaks. */
  readonly calls: Set<{ onConnectionLost(reason: string): void }>;
}

/** @param path the path of the RPC method */
export type Observer = (path: string, message: unknown) => void;

/**
 * Keeps one stream's frames in order: nothing arrives before what was sent earlier. A send with a fresh
 * `{ lastDueMs: 0 }` belongs to no stream, and may overtake anything.
 */
export interface Order {
  lastDueMs: number;
}

/**
 * A TCP connection. Each stream on it stays in order. Data is lost only if the connection breaks, which each end
 * notices at a different time.
 */
export class Connection {
  readonly client: Side;
  readonly server: Side;
  /** The maximum number of unconsumed bytes per stream. Further data waits at the sender. */
  readonly windowBytes: number;
  /** Called for every message that is received. */
  readonly observe: Observer;
  /** Set once a firewall lets none of its packets through. */
  isFiltered = false;
  readonly #links: Links;
  #open = false;
  readonly #sendsBeforeOpen: (() => void)[] = [];

  constructor(options: {
    readonly links: Links;
    readonly from: SimulatedProcess;
    readonly to: Machine;
    readonly windowBytes: number;
    readonly observe: Observer;
  }) {
    const { links, from, to, windowBytes, observe } = options;
    this.#links = links;
    this.observe = observe;
    this.windowBytes = windowBytes;
    this.client = { machine: from.machine, process: from, broken: false, calls: new Set() };
    this.server = { machine: to, process: undefined, broken: false, calls: new Set() };
  }

  get world(): World {
    return this.#links.world;
  }

  /** Whether the server has accepted, as far as the client knows. */
  get isOpen(): boolean {
    return this.#open;
  }

  open(): void {
    if (this.client.broken) return;
    this.#open = true;
    for (const send of this.#sendsBeforeOpen.splice(0)) send();
  }

  /** Runs `arrive` at the other side, in order. */
  send(from: Side, order: Order, arrive: () => void): void {
    if (from.broken || this.isFiltered) return;
    const to = this.other(from);
    const send = (): void => {
      this.#links.transmit(from.machine, to.machine, (latencyMs) => {
        const { world } = this.#links;
        const dueMs = Math.max(order.lastDueMs, world.nowMs + latencyMs);
        order.lastDueMs = dueMs;
        // The OS receives the data, and the process handles it when it runs. An unknown connection gets a reset.
        world.after(dueMs - world.nowMs, () => {
          const isCancelled = () => to.broken;
          if (!to.broken && to.process && !to.process.isDead) to.process.perform(arrive, isCancelled);
          else if (to.machine.isOn) this.#replyWithReset(to, from);
        });
      });
    };
    if (this.#open || from === this.server) send();
    else this.#sendsBeforeOpen.push(send);
  }

  /** One side or its OS resets the connection. The other side finds out if the link is not blocked. */
  reset(from: Side, reason: string): void {
    if (from.broken) return;
    this.notifyClosed(from, reason);
    this.breakAt(from, reason);
  }

  /** One side's OS tells the other side that the connection is closed. */
  notifyClosed(from: Side, reason: string): void {
    this.send(from, { lastDueMs: 0 }, () => this.breakAt(this.other(from), reason));
  }

  #replyWithReset(from: Side, to: Side): void {
    if (to.broken) return;
    this.#links.transmit(from.machine, to.machine, (latencyMs) => {
      this.world.after(latencyMs, () => this.breakAt(to, "the connection was reset"), to.process);
    });
  }

  /** Marks the connection as broken on one side, and fails that side's calls. */
  breakAt(side: Side, reason: string): void {
    if (side.broken) return;
    side.broken = true;
    for (const call of [...side.calls]) call.onConnectionLost(reason);
    side.calls.clear();
  }

  /** Closes the side of a process that has died, without notifying its calls. */
  closeSilently(side: Side): void {
    side.broken = true;
    side.calls.clear();
  }

  other(side: Side): Side {
    return side === this.client ? this.server : this.client;
  }
}
