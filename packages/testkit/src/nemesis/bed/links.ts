/** The table of network faults between the cluster's processes, per direction. All proxies consult it. */
import type { Party } from "@quorumfs/local-cluster";

/** The state of one direction of a link between two parties. */
export interface LinkState {
  /**
   * `held`: bytes are buffered, as if a cable were unplugged, and flow again afterwards.
   * `broken`: existing connections are closed, and new ones are closed at once.
   */
  readonly passage: "open" | "held" | "broken";
  readonly delayMs: number;
  readonly bytesPerSecond: number;
}

export interface LinkRule extends Partial<LinkState> {
  readonly from: readonly Party[];
  readonly to: readonly Party[];
}

const passagesBySeverity = ["open", "held", "broken"] as const;

export class Links {
  readonly #rules = new Set<LinkRule>();
  readonly #listeners = new Set<() => void>();

  /** Applies the rules until the returned function, which is idempotent, is called. */
  apply(...rules: readonly LinkRule[]): () => void {
    for (const rule of rules) this.#rules.add(rule);
    this.#notifyListeners();
    return () => {
      const removedRules = rules.filter((rule) => this.#rules.delete(rule));
      if (removedRules.length > 0) this.#notifyListeners();
    };
  }

  /** Whether any link to or from this party has a rule. */
  affects(party: Party): boolean {
    return [...this.#rules].some(({ from, to }) => from.includes(party) || to.includes(party));
  }

  /** The combined effect of all rules for this direction. */
  state(from: Party, to: Party): LinkState {
    const rules = [...this.#rules].filter((rule) => rule.from.includes(from) && rule.to.includes(to));
    const worst = Math.max(0, ...rules.map(({ passage = "open" }) => passagesBySeverity.indexOf(passage)));
    return {
      passage: passagesBySeverity[worst] ?? "open",
      delayMs: rules.reduce((sum, { delayMs = 0 }) => sum + delayMs, 0),
      bytesPerSecond: Math.min(Infinity, ...rules.map(({ bytesPerSecond = Infinity }) => bytesPerSecond)),
    };
  }

  /** Calls `listener` after every change. Returns a function that unsubscribes. */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #notifyListeners(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}
