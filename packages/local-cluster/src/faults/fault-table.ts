/**
 * The network faults of a cluster, shared by all its members. Rules are directional, so one-way failures, the hardest
 * kind to handle, are as easy to inject as any other.
 */
import { assert, type Random } from "@quorumfs/core";
import type { Party } from "./party.js";

/** Which messages a fault applies to. An omitted side matches every party. */
export interface Direction {
  readonly from?: Party | readonly Party[];
  readonly to?: Party | readonly Party[];
}

/** How many messages to drop: a fraction of all (0 to 1), or the next `count`. */
export type DropOptions = Direction & ({ readonly fraction: number } | { readonly count: number });

export interface DelayOptions extends Direction {
  readonly delayMs: number;
  /** Maximum extra delay, chosen at random per message. Order within a stream is still preserved. */
  readonly jitterMs?: number;
}

/** A handle to an injected fault. */
export interface Fault {
  /** How many messages the fault has affected so far. */
  readonly hits: number;
  /** Removes the fault. Idempotent; `heal()` removes all faults. */
  end(): void;
}

/** What happens to one message. */
export type Verdict =
  | { readonly kind: "pass" }
  /** Only this message is lost. */
  | { readonly kind: "lose" }
  /** The link is down: nothing arrives until the fault ends, and the connection breaks. */
  | { readonly kind: "cut" }
  | { readonly kind: "delay"; readonly delayMs: number };

interface Rule {
  readonly from: ReadonlySet<Party> | undefined;
  readonly to: ReadonlySet<Party> | undefined;
  /** Returns undefined if the rule does not affect this message. */
  judge(): Verdict | undefined;
  hits: number;
}

const pass: Verdict = Object.freeze({ kind: "pass" });
const lose: Verdict = Object.freeze({ kind: "lose" });
const cut: Verdict = Object.freeze({ kind: "cut" });
const cutAll = (): Verdict => cut;

export class FaultTable {
  readonly #random: Random;
  readonly #rules = new Set<Rule>();
  readonly #listeners = new Set<() => void>();

  constructor(random: Random) {
    this.#random = random;
  }

  /** Blocks all traffic from `from` to `to`. */
  cut(direction: Direction): Fault {
    return this.#add(direction, cutAll);
  }

  drop(options: DropOptions): Fault {
    if ("fraction" in options) {
      const { fraction } = options;
      assert(fraction >= 0 && fraction <= 1, "the fraction of messages must be between 0 and 1");
      return this.#add(options, () => (this.#random.fraction() < fraction ? lose : undefined));
    }
    let dropsLeft = options.count;
    return this.#add(options, () => (dropsLeft-- > 0 ? lose : undefined));
  }

  delay(options: DelayOptions): Fault {
    const { delayMs, jitterMs = 0 } = options;
    return this.#add(options, () => ({ kind: "delay", delayMs: delayMs + jitterMs * this.#random.fraction() }));
  }

  /** Removes every fault. */
  heal(): void {
    if (this.#rules.size === 0) return;
    this.#rules.clear();
    this.#notifyListeners();
  }

  /** Decides what happens to a message. If several rules match, the most severe verdict wins. */
  judge(from: Party, to: Party): Verdict {
    let verdict = pass;
    for (const rule of this.#rules) {
      if (!applies(rule, from, to)) continue;
      const next = rule.judge();
      if (!next) continue;
      rule.hits += 1;
      verdict = moreSevere(verdict, next);
    }
    return verdict;
  }

  isCut(from: Party, to: Party): boolean {
    // Recognizes a cut by its function: calling `judge` could use up a drop or a random number.
    for (const rule of this.#rules) if (applies(rule, from, to) && rule.judge === cutAll) return true;
    return false;
  }

  /** Calls `listener` after every change. Returns a function that unsubscribes. */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #add(direction: Direction, judge: () => Verdict | undefined): Fault {
    const rule: Rule = { from: partiesOf(direction.from), to: partiesOf(direction.to), judge, hits: 0 };
    this.#rules.add(rule);
    this.#notifyListeners();
    return {
      get hits() {
        return rule.hits;
      },
      end: () => {
        if (this.#rules.delete(rule)) this.#notifyListeners();
      },
    };
  }

  #notifyListeners(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}

function partiesOf(side: Party | readonly Party[] | undefined): ReadonlySet<Party> | undefined {
  if (side === undefined) return undefined;
  return new Set(typeof side === "object" ? side : [side]);
}

function applies(rule: Rule, from: Party, to: Party): boolean {
  return (rule.from?.has(from) ?? true) && (rule.to?.has(to) ?? true);
}

function moreSevere(a: Verdict, b: Verdict): Verdict {
  if (a.kind === "delay" && b.kind === "delay") return { kind: "delay", delayMs: a.delayMs + b.delayMs };
  return severityOf(a) >= severityOf(b) ? a : b;
}

function severityOf(verdict: Verdict): number {
  return ["pass", "delay", "lose", "cut"].indexOf(verdict.kind);
}
