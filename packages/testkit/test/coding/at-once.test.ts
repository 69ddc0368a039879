/** Tests PROTOCOL.md, "Writing shards at once". The mutants of its rules are in `system/mutants`. */
import { expect, test } from "@jest/globals";
import { expectations } from "./at-once-expectations.js";
import { scenarios } from "./at-once-scenarios.js";

test.each(Object.entries(expectations).map(([scenario, [title, expected]]) => ({ scenario, title, expected })))(
  "$title",
  async ({ scenario, expected }) => {
    expect(await scenarios[scenario]()).toEqual(expected);
  },
);
