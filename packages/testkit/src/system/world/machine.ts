import type { World } from "./world.js";

/** The wall clock of all machines when a run begins: 14 November 2023. */
const wallStartMs = 1_700_000_000_000;

/** The state that outlives a machine's processes: its host name, wall clock and speed. */
export class Machine {
  readonly name: string;
  readonly world: World;
  /** The duration of one turn of the event loop. Events that arrive within one turn are handled together. */
  readonly turnMs: number;
  /** Whether the machine has power. Without it, connections are not even refused. */
  isOn = true;
  /** Extra latency for messages to and from this machine. */
  slowMs = 0;
  #wallSkewMs = 0;

  constructor(options: { readonly name: string; readonly world: World; readonly turnMs: number }) {
    this.name = options.name;
    this.world = options.world;
    this.turnMs = options.turnMs;
  }

  wallMs(): number {
    return wallStartMs + Math.floor(this.world.nowMs) + this.#wallSkewMs;
  }

  /** Undoes all jumps of the wall clock. */
  correctClock(): void {
    this.#wallSkewMs = 0;
  }

  /** Moves the wall clock forwards or backwards. */
  jump(byMs: number): void {
    this.#wallSkewMs += byMs;
  }
}
