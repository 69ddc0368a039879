import { QuorumError, type QuorumErrorOptions } from "../errors.js";
import { TransientMap } from "./transient-map.js";

/** Whom a unit of a shared limit counts for. */
export interface Sharer {
  /** The same for a user, its service accounts and its sessions. Those that a policy limits share a second one. */
  readonly user: string;
  /** Asked only when the limit has been reached. */
  readonly isOperator: () => boolean;
}

/** The units that are taken. */
export interface ShareCounts {
  total(): number;
  heldBy(user: string): number;
  add(user: string, units: number): void;
}

/**
 * A limit that no user can use up for the others. A fixed share would waste most of it where one application does all
 * the work, so anybody may take all `unitsMax`. Beyond that, an eighth more is kept for users who hold less than a 32nd,
 * and another eighth for operators.
 */
export class Shares {
  readonly #unitsMax: number;
  readonly #refusal: Pick<QuorumErrorOptions, "message" | "details">;
  readonly #counts: ShareCounts;

  /**
   * @param refusal of the `resource_exhausted` error that {@link run} throws
   * @param counts for a limit that several threads share. Each of them may take the last unit
   */
  constructor(
    unitsMax: number,
    refusal: Pick<QuorumErrorOptions, "message" | "details"> = { message: "too busy" },
    counts = ownCounts(),
  ) {
    this.#counts = counts;
    this.#unitsMax = unitsMax;
    this.#refusal = refusal;
  }

  /** @returns the function that gives the units back, to be called once; undefined if this user gets none now */
  tryTake({ user, isOperator }: Sharer, units = 1): (() => void) | undefined {
    const excess = this.#counts.total() - this.#unitsMax;
    if (excess >= 0) {
      const held = this.#counts.heldBy(user);
      const reserve = Math.ceil(this.#unitsMax / 8);
      const isWithinShare = excess < reserve && held < this.#unitsMax / 32;
      if (!isWithinShare && !(excess < 2 * reserve && held < this.#unitsMax && isOperator())) return undefined;
    }
    this.#counts.add(user, units);
    return () => this.#counts.add(user, -units);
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
}

function ownCounts(): ShareCounts {
  const heldByUser = new TransientMap<string, number>();
  const heldBy = (user: string) => heldByUser.get(user) ?? 0;
  let total = 0;
  return {
    total: () => total,
    heldBy,
    add: (user, units) => {
      const held = heldBy(user) + units;
      if (held === 0) heldByUser.delete(user);
      else heldByUser.set(user, held);
      total += units;
    },
  };
}

/** For a caller that has not shown who it is. */
export function strangerAt(host = ""): Sharer {
  return { user: `address/${host}`, isOperator: () => false };
}
