import type { Prng } from "../../simulation/prng.js";
import type { Machine } from "../world/machine.js";
import type { World } from "../world/world.js";

/** Called with the latency once the link lets a packet through. */
type OnTransmit = (latencyMs: number) => void;

// TCP's retransmission delay after a link is unblocked.
const resendMs = 200;

/**
 * One direction between two machines. A blocked link holds packets, since TCP retransmits until it clears or times out.
 */
class Link {
  blocked = false;
  /** Counts how often the link has been blocked, to tell one outage from the next. */
  blockCount = 0;
  delayMs = 0;
  readonly held: OnTransmit[] = [];
}

/** The reachability and speed of the links between machines. */
export class Links {
  readonly #world: World;
  readonly #random: Prng;
  readonly #links = new Map<string, Link>();
  readonly #baseMs: number;
  readonly #jitterMs: number;
  readonly #onBlocked: ((from: Machine, to: Machine, isStillBlocked: () => boolean) => void)[] = [];

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random.fork();
    this.#baseMs = this.#random.between(0.02, 0.5);
    this.#jitterMs = this.#random.between(0.02, 1);
  }

  onBlocked(listener: (from: Machine, to: Machine, isStillBlocked: () => boolean) => void): void {
    this.#onBlocked.push(listener);
  }

  transmit(from: Machine, to: Machine, onTransmit: OnTransmit): void {
    const link = this.#linkBetween(from, to);
    if (link.blocked) link.held.push(onTransmit);
    else onTransmit(this.#latencyMs(link, from, to));
  }

  block(from: Machine, to: Machine): void {
    const link = this.#linkBetween(from, to);
    if (link.blocked) return;
    link.blocked = true;
    link.blockCount += 1;
    const { blockCount } = link;
    for (const listener of this.#onBlocked) listener(from, to, () => link.blocked && link.blockCount === blockCount);
  }

  heal(from: Machine, to: Machine): void {
    const link = this.#linkBetween(from, to);
    if (!link.blocked) return;
    link.blocked = false;
    const resendDelayMs = this.#random.between(0, resendMs);
    for (const onTransmit of link.held.splice(0)) onTransmit(resendDelayMs + this.#latencyMs(link, from, to));
  }

  /** Adds latency from one machine to another. */
  delay(from: Machine, to: Machine, delayMs: number): void {
    this.#linkBetween(from, to).delayMs = delayMs;
  }

  #latencyMs(link: Link, from: Machine, to: Machine): number {
    const normalMs = this.#baseMs + this.#random.fraction() * this.#jitterMs;
    const slowMs = link.delayMs + from.slowMs + to.slowMs;
    return slowMs === 0 ? normalMs : normalMs + slowMs * this.#random.between(0.5, 1);
  }

  #linkBetween(from: Machine, to: Machine): Link {
    const name = `${from.name}>${to.name}`;
    return this.#links.getOrInsertComputed(name, () => new Link());
  }

  get world(): World {
    return this.#world;
  }
}
