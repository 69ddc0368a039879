import { spawnSync } from "node:child_process";
import { expect, test } from "@jest/globals";

/** Budgets are set when their modules load, so this takes a process of its own. */
const program = `
  process.constrainedMemory = () => 256 * 2 ** 20;
  const { FanOuts } = await import(${JSON.stringify(new URL("../../dist/operations/fan-outs.js", import.meta.url))});
  const fanOuts = new FanOuts();
  for (let batch = 0; batch < 17; batch += 1) fanOuts.admit({ user: "app", isOperator: () => false }, 1000);
`;

test("with 256 MiB of memory, a gateway admits fewer batch deletes", () => {
  const { stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], { encoding: "utf8" });
  expect(stderr).toContain("at its limit of 16000 keys");
});
