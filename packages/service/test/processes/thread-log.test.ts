import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { beforeAll, expect, test } from "@jest/globals";
import { buildOnce, buildTimeoutMs } from "@quorumfs/test-support";

beforeAll(buildOnce, buildTimeoutMs);

const processLog = pathToFileURL(join(import.meta.dirname, "../../dist/log/adapters/process-log.js"));

/** Logs, and ends the process before its event loop has had another turn. */
const thread = `
  import("${processLog}").then(async ({ createLog }) => {
    const log = createLog({ component: "datanode", level: "info", console: "human" });
    await new Promise(setImmediate);
    for (const percent of [10, 20, 30]) log.info("progress", { percent });
    process.kill(process.pid, "SIGKILL");
  });`;

test("the lines of a thread that stays busy reach standard error", () => {
  const main = `new (require("node:worker_threads").Worker)(process.argv[1], { eval: true })`;
  const { stderr } = spawnSync(process.execPath, ["-e", main, thread], { encoding: "utf8" });
  expect(stderr.match(/percent=\d+/g)).toEqual(["percent=10", "percent=20", "percent=30"]);
});
