import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { expect, test } from "@jest/globals";

/** Budgets are set when their modules load, so this takes a process of its own. */
const programFor = (mebibytes: number) => `
  process.constrainedMemory = () => ${mebibytes} * 2 ** 20;
  const { FanOuts } = await import(${JSON.stringify(new URL("../../dist/operations/fan-outs.js", import.meta.url))});
  const fanOuts = new FanOuts();
  for (let batch = 0; batch < 99; batch += 1) fanOuts.admit({ user: "app", isOperator: () => false }, 1000);
`;

test("with 256 MiB of memory, a gateway admits fewer batch deletes", () => {
  const program = programFor(256);
  const { stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], { encoding: "utf8" });
  expect(stderr).toContain("at its limit of 16000 keys");
});

test("a further thread goes by the whole limit, since all threads count their keys together", async () => {
  const script = new URL(`data:text/javascript,${encodeURIComponent(programFor(1024))}`);
  const [error] = await once(new Worker(script, { workerData: { isOneOfSeveral: true } }), "error");
  expect(error.message).toContain("at its limit of 64000 keys");
});

test("the budget of transfers follows the memory limit", () => {
  const program = `
    process.constrainedMemory = () => 512 * 2 ** 20;
    const { transferBudgetBytes } = await import(${JSON.stringify(new URL("../../dist/operations/transfer-memory.js", import.meta.url))});
    console.log(String(transferBudgetBytes() / 2 ** 20));
  `;
  const { stdout } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], { encoding: "utf8" });
  expect(stdout).toBe("176\n");
});
