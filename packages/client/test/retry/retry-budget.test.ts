import { describe, expect, it } from "@jest/globals";
import { RetryBudget } from "../../src/retry/retry-budget.js";

describe("retry budget", () => {
  it("allows a burst of 512 retries, as when a node hangs with many requests in flight", () => {
    const budget = new RetryBudget(0);
    const granted = Array.from({ length: 512 }, () => budget.withdraw(0));
    expect(granted.every(Boolean)).toBe(true);
  });

  it("limits retries to a fraction of the traffic under sustained overload", () => {
    const budget = new RetryBudget(0);
    while (budget.withdraw(0));
    let granted = 0;
    for (let operation = 0; operation < 10_000; operation += 1) {
      budget.deposit();
      if (budget.withdraw(0)) granted += 1;
    }
    expect(granted).toBeLessThanOrEqual(2000);
    expect(granted).toBeGreaterThan(1900);
  });

  it("refills over time, so that a mostly idle client can soon retry again", () => {
    const budget = new RetryBudget(0);
    while (budget.withdraw(0));
    expect(budget.withdraw(100)).toBe(true);
  });
});
