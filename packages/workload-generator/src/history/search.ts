/**
 * Searches for a linearization of one file's operations. This is the algorithm of Wing and Gong (1993) with the
 * memoization of Lowe (2017), plus optimizations that are specific to registers:
 *
 * - An observation that fits the state and adds no information is linearized at once, since delaying it never helps. So
 *   the only choices are changes, and observations that reveal an unknown version.
 * - The needs of the remaining pieces rule out most choices (demands.ts). With versions or unique values there is rarely
 *   more than one left, and the search does not backtrack.
 * - Unobserved changes of unknown outcome are interchangeable within their kind: only the number used matters, fewer is
 *   better, and the earliest is best. Plain writes are interchangeable too; there, the one that ends first is best.
 * - Only dead ends are cached, keyed by the pieces that were skipped rather than those taken. That is a few numbers,
 *   however long the history is.
 */
import { assert } from "@quorumfs/core";
import { DeadEnds } from "./dead-ends.js";
import { Demands } from "./demands.js";
import { EventList } from "./event-list.js";
import type { Piece, Puzzle } from "./puzzle.js";
import { type RegisterState, change, initialState, look } from "./register-state.js";

interface Choice {
  readonly state: RegisterState;
  /** Undefined for a change of unknown outcome. */
  readonly piece: number | undefined;
  readonly maybe: number | undefined;
  /** Lower ranks are tried first. */
  readonly rank: number;
}

interface Frame {
  readonly state: RegisterState;
  readonly choices: readonly Choice[];
  tried: number;
  /** The state to restore when backtracking. */
  readonly takenBefore: number;
  readonly lastBefore: number;
  readonly maybe: number | undefined;
}

/**
 * @param memoryMax the size of the dead-end cache, in characters, at which the search gives up
 * @throws QuorumError `resource_exhausted` if it gave up
 */
export function isSolvable(puzzle: Puzzle, memoryMax: number): boolean {
  return new Search(puzzle, memoryMax).run();
}

class Search {
  readonly #puzzle: Puzzle;
  readonly #events: EventList;
  readonly #demands: Demands;
  /** The pieces linearized so far, in order. */
  readonly #taken: number[] = [];
  /** The linearized piece that started last. */
  #last = -1;
  /** How many of each group of maybes were used. */
  readonly #used: number[];
  readonly #deadEnds: DeadEnds;

  constructor(puzzle: Puzzle, memoryMax: number) {
    this.#puzzle = puzzle;
    this.#deadEnds = new DeadEnds(memoryMax);
    this.#events = new EventList(puzzle.pieces);
    this.#demands = new Demands(puzzle);
    this.#used = puzzle.maybes.map(() => 0);
  }

  run(): boolean {
    const frames = [this.#enter({ state: initialState, piece: undefined, maybe: undefined, rank: 0 })];
    for (let frame = frames.at(-1); frame !== undefined; frame = frames.at(-1)) {
      if (this.#events.isEmpty) return true;
      const choice = frame.choices[frame.tried];
      if (choice !== undefined && !(frame.tried === 0 && this.#isDeadEnd(frame.state))) {
        frame.tried += 1;
        frames.push(this.#enter(choice));
      } else {
        // A state without choices is as quick to recompute as to look up, so it is not cached.
        if (frame.choices.length > 0) this.#deadEnds.add(this.#situation(frame.state), this.#used);
        this.#leave(frame);
        frames.pop();
      }
    }
    return false;
  }

  #enter({ state, piece, maybe }: Choice): Frame {
    const takenBefore = this.#taken.length;
    const lastBefore = this.#last;
    if (piece !== undefined) this.#take(piece);
    if (maybe !== undefined) this.#used[maybe] = (this.#used[maybe] ?? 0) + 1;
    return {
      state,
      choices: this.#choices(state, maybe === undefined ? undefined : takenBefore),
      tried: 0,
      takenBefore,
      lastBefore,
      maybe,
    };
  }

  #leave({ takenBefore, lastBefore, maybe }: Frame): void {
    while (this.#taken.length > takenBefore) {
      const piece = this.#taken.pop();
      assert(piece !== undefined, "more pieces put back than taken");
      this.#events.putBack(piece);
      this.#demands.putBack(piece);
    }
    this.#last = lastBefore;
    if (maybe !== undefined) this.#used[maybe] = (this.#used[maybe] ?? 0) - 1;
  }

  #take(piece: number): void {
    this.#events.take(piece);
    this.#demands.take(piece);
    this.#taken.push(piece);
    this.#last = Math.max(this.#last, piece);
  }

  /**
   * Linearizes the observations that fit, then returns the possible next moves.
   *
   * @param unusedSince if the state came from a change of unknown outcome, the number of pieces taken at that point
   */
  #choices(state: RegisterState, unusedSince: number | undefined): readonly Choice[] {
    const choices: Choice[] = [];
    const changes: number[] = [];
    const firstEnd = this.#events.eachEligible((index) => {
      const piece = this.#piece(index);
      if (piece.kind === "change") {
        changes.push(index);
        return;
      }
      const seen = look(state, piece.sight);
      if (seen === state) this.#take(index);
      else if (seen) choices.push({ state: seen, piece: index, maybe: undefined, rank: piece.endedAt });
    });
    for (const index of this.#withoutWorsePlain(changes)) {
      const piece = this.#piece(index);
      if (piece.kind !== "change" || this.#demands.forbidsLeaving(state, index)) continue;
      const next = change(state, piece.change);
      if (next) choices.push({ state: next, piece: index, maybe: undefined, rank: piece.endedAt });
    }
    if (!this.#demands.forbidsLeaving(state, undefined)) {
      const inVain = this.#taken.length === unusedSince;
      this.#addUncertainChanges({ state, firstEnd, inVain }, choices);
    }
    const possible = choices.filter((choice) => !this.#demands.forbidsEntering(choice.state, choice.piece));
    return possible.length < 2 ? possible : possible.sort((a, b) => a.rank - b.rank);
  }

  /**
   * Of the plain writes, keeps only the one that ends first, since an order that puts another before it could swap the
   * two.
   */
  #withoutWorsePlain(changes: readonly number[]): readonly number[] {
    let best: number | undefined;
    const rest = changes.filter((index) => {
      const piece = this.#piece(index);
      if (piece.kind !== "change" || !piece.plain) return true;
      if (best === undefined || piece.endedAt < this.#piece(best).endedAt) best = index;
      return false;
    });
    return best === undefined ? rest : [...rest, best];
  }

  /**
   * @param from `inVain`: a change of unknown outcome produced the state and no piece has observed it, so only
   *   changes that depend on that state may follow.
   */
  #addUncertainChanges(from: { state: RegisterState; firstEnd: number; inVain: boolean }, choices: Choice[]): void {
    const { state, firstEnd, inVain } = from;
    this.#puzzle.maybes.forEach((group, maybe) => {
      const { kind } = group.change.test;
      if (inVain && (kind === "none" || kind === "exists")) return;
      const startsAt = group.startsAt[this.#used[maybe] ?? 0];
      if (startsAt === undefined || startsAt > firstEnd) return;
      const next = change(state, group.change);
      // Try these last, since most of them never happened.
      if (next) choices.push({ state: next, piece: undefined, maybe, rank: Infinity });
    });
  }

  #piece(index: number): Piece {
    const piece = this.#puzzle.pieces[index];
    assert(piece !== undefined, "the list knows only pieces of this puzzle");
    return piece;
  }

  #isDeadEnd(state: RegisterState): boolean {
    return !this.#deadEnds.isEmpty && this.#deadEnds.has(this.#situation(state), this.#used);
  }

  #situation({ content, version, exact, excluded }: RegisterState): string {
    const missing = this.#events.remainingUpTo(this.#last).join();
    return `${this.#last} ${missing} ${content} ${version} ${exact ? "" : `+${excluded.join()}`}`;
  }
}
