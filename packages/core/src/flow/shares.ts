import { QuorumError, type QuorumErrorOptions } from "../errors.js";
import { TransientMap } from "./transient-map.js";

/** Whom a unit of a shared limit counts for. */
export interface Sharer {
  /** The same for a user, its service accounts and its sessions. Those that a policy limits share a second one. */
  readonly user: string;
  /** Asked only when the limit has been reached. */
  readonly isOperator: () => boolean;
}

/**
 * A limit that no user can use up for the others. A fixed share would waste most of it where one application does all
 * the work, so anybody may take all `unitsMax`. Beyond that, an eighth more is kept for users who hold less than a 32nd,
 * and another eighth for operators.
 */
export class Shares {
  readonly #unitsMax: number;
  readonly #refusal: Pick<QuorumErrorOptions, "message" | "details">;
  readonly #heldByUser = new TransientMap<string, number>();
  #taken = 0;

  /** @param refusal of the `resource_exhausted` error that {@link run} throws */
  constructor(unitsMax: number, refusal: Pick<QuorumErrorOptions, "message" | "details"> = { message: "too busy" }) {
    this.#unitsMax = unitsMax;
    this.#refusal = refusal;
  }

  /** @returns the function that gives the units back, to be called once; undefined if this user gets none now */
  tryTake({ user, isOperator }: Sharer, units = 1): (() => void) | undefined {
    const held = this.#heldByUser.get(user) ?? 0;
    const excess = this.#taken - this.#unitsMax;
    if (excess >= 0) {
      const reserve = Math.ceil(this.#unitsMax / 8);
      const isWithinShare = excess < reserve && held < this.#unitsMax / 32;
      if (!isWithinShare && !(excess < 2 * reserve && held < this.#unitsMax && isOperator())) return undefined;
    }
    this.#count(user, units);
    return () => this.#count(user, -units);
  }

  /** Runs a task with one unit. @throws QuorumError `resource_exhausted`; what the task throws */
  async run<Result>(sharer: Sharer, task: () => Promise<Result>): Promise<Result> {
    const release = this.tryTake(sharer);
    if (!release) throw new QuorumError({ code: "resource_exhausted", ...this.#refusal });
    try {
      return await task();
    } finally {
      release();
    }
  }

  #count(user: string, units: number): void {
    const held = (this.#heldByUser.get(user) ?? 0) + units;
    if (held === 0) this.#heldByUser.delete(user);
    else this.#heldByUser.set(user, held);
    this.#taken += units;
  }
}

/** For a caller that has not shown who it is. */
export function strangerAt(host = ""): Sharer {
  return { user: `address/${host}`, isOperator: () => false };
}
