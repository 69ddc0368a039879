import { expect } from "@jest/globals";
import { waitUntil } from "../wait-until.js";
import { binary } from "./built.js";
import { Program } from "./program.js";

/**
 * A workload generator that reads and writes until it is stopped, so that it spans a fault however slow the machine is.
 */
export class VerifiedWorkload extends Program {
  constructor(endpoint: string, flags: readonly string[], environment: Readonly<Record<string, string>> = {}) {
    const endless = ["--mode", "balanced", "--duration", "10m", "--verify", "--progress", "json", "-o", "json"];
    // Longer than an operation's own limit, so that the stop cuts off nothing, and one that hangs fails.
    const grace = ["--stop-grace", "1m"];
    super(binary("workload"), ["--endpoint", endpoint, ...endless, ...grace, ...flags], environment);
  }

  /** Resolves when this many more operations have ended. */
  async performed(operations: number): Promise<void> {
    await this.said('"phase":"running"');
    const goal = this.#done() + operations;
    const what = `the workload has performed ${goal} operations`;
    await waitUntil(what, () => this.#done() >= goal);
  }

  /** Stops the workload, and checks that no operation failed and that nothing was lost or stale. */
  async expectNoFailure(): Promise<void> {
    this.signal("SIGINT");
    const { code } = await this.ended;
    expect({ code, stderr: this.stderr }).toEqual({
      code: 130,
      stderr: expect.stringContaining("stopped by a signal"),
    });
    const { errors, verification } = JSON.parse(this.stdout);
    expect(errors).toEqual({});
    expect(verification).toMatchObject({ linearizable: true });
  }

  #done(): number {
    return Number([...this.stderr.matchAll(/"phase":"running".*?"done":(\d+),/g)].at(-1)?.[1] ?? 0);
  }
}
