import { describe, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { type Operation, checkLinearizable } from "../../src/index.js";
import { anyHistory, perturbedHistory, possibleHistory } from "./arbitrary.js";
import { isLinearizableByBruteForce } from "./oracle.js";

// fast-check prints the seed and the shrunken counterexample of a failure.
const runs = { numRuns: 1_500 };

describe("the checker, compared with brute force", () => {
  test("agrees on histories of random operations", async () => {
    await fc.assert(
      fc.property(anyHistory, (history) => {
        expect(checkLinearizable(history).ok).toBe(isLinearizableByBruteForce(history));
      }),
      runs,
    );
  });

  test("agrees on valid histories with one operation changed", async () => {
    await fc.assert(
      fc.property(perturbedHistory, (history) => {
        expect(checkLinearizable(history).ok).toBe(isLinearizableByBruteForce(history));
      }),
      runs,
    );
  });

  test("accepts long valid histories, with shared or unique values", async () => {
    const validHistories = fc.oneof(
      possibleHistory({ maxLength: 40 }),
      possibleHistory({ maxLength: 200, unique: true }),
    );
    await fc.assert(
      fc.property(validHistories, (history) => {
        expect(checkLinearizable(history)).toEqual({ ok: true });
      }),
      { numRuns: 250 },
    );
  });

  test("returns a counterexample that is non-linearizable and drawn from the input", async () => {
    await fc.assert(
      fc.property(fc.oneof(anyHistory, perturbedHistory), (history) => {
        const verdict = checkLinearizable(history);
        if (verdict.ok) return;
        expect(isLinearizableByBruteForce(verdict.minimal)).toBe(false);
        for (const operation of verdict.minimal) expect(occursIn(operation, history)).toBe(true);
      }),
      runs,
    );
  });
});

/** Whether the history has this operation, ignoring its outcome, which truncation may have changed. */
function occursIn(operation: Operation, history: readonly Operation[]): boolean {
  const { outcome: _, ...request } = operation;
  return history.some(({ outcome: __, ...other }) => JSON.stringify(other) === JSON.stringify(request));
}
