import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { beforeAll, expect, test } from "@jest/globals";
import { buildOnce, buildTimeoutMs } from "@quorumfs/test-support";

beforeAll(buildOnce, buildTimeoutMs);

const processLog = pathToFileURL(join(import.meta.dirname, "../../dist/log/adapters/process-log.js"));

/** The numbers in the lines that a second thread logs. */
function loggedBy(body) {
  const thread = `
    import("${processLog.href}").then(async ({ createLog }) => {
      const log = createLog({ component: "datanode", level: "info", console: "json" });
      await new Promise(setImmediate);
      ${body}
    });`;
  const main = `new (require("node:worker_threads").Worker)(process.argv[1], { eval: true })`;
  const { stderr } = spawnSync(process.execPath, ["-e", main, thread], { encoding: "utf8" });
  return stderr.match(/.+/g).map((line) => JSON.parse(line).number);
}

test("the lines of a thread that stays busy reach standard error", () => {
  const body = `
    for (const number of [1, 2, 3]) log.info("progress", { number });
    process.kill(process.pid, "SIGKILL");`;
  expect(loggedBy(body)).toEqual([1, 2, 3]);
});

test("short lines do not overtake long ones", () => {
  const body = `for (const number of [1, 2, 3, 4]) log.info("text", { number, text: "x".repeat(number % 2 ? 9000 : 9) });`;
  expect(loggedBy(body)).toEqual([1, 2, 3, 4]);
});
