import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { expect, test } from "@jest/globals";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { carrierOf } from "../../src/process/index.js";

const library = new URL("../../../service/dist/process/index.js", import.meta.url).href;

/** A service that receives signals in the same event loop turn in which it finishes starting. */
const serviceThatGets = (...signals: string[]) => `
  const { runBinary } = await import(${JSON.stringify(library)});
  await runBinary({
    name: "service", description: "", version: "1", settings: {}, examples: [],
    configOf: () => ({}),
    start: async () => {
      for (const signal of ${JSON.stringify(signals)}) process.kill(process.pid, signal);
      const log = { info: (event, { reason }) => console.log(event, reason) };
      return { ready: "now", log, close: async () => console.log("closed") };
    },
  });
`;
const options = { encoding: "utf8", timeout: 120_000, killSignal: "SIGKILL" } as const;
const run = (program: string) => spawnSync(process.execPath, ["--input-type=module", "--eval", program], options);

test("without a terminal, a service ignores SIGHUP, and logs the SIGTERM that arrives just as it has started", () => {
  expect(run(serviceThatGets("SIGHUP", "SIGTERM"))).toMatchObject({
    status: 0,
    stdout: "ready now\nprocess.stopping it got SIGTERM\nclosed\n",
  });
});

testOnLinux("on a terminal, SIGHUP stops a service in good order, even if it comes twice", () => {
  const env = { ...process.env, NODE: process.execPath, PROGRAM: serviceThatGets("SIGHUP", "SIGHUP") };
  const command = '"$NODE" --input-type=module --eval "$PROGRAM"';
  expect(spawnSync("script", ["-qec", command, "/dev/null"], { ...options, env })).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/process.stopping it got SIGHUP.*nohup\s+closed/),
  });
});

test.each([
  ["start", 0],
  ["", 130],
])("with the npm script %j, two SIGINTs at once end a service with code %d", (npm_lifecycle_event, status) => {
  // The clock stands still, and the service closes only once the second signal has arrived.
  const close = `new Promise((resolve) => {
    process.once("SIGINT", resolve).kill(process.pid, "SIGINT");
    setInterval(() => undefined, 1000);
  }).then(() => process.exit(0))`;
  const program = `performance.now = () => 0; ${serviceThatGets("SIGINT").replace('console.log("closed")', close)}`;
  const args = ["--input-type=module", "--eval", program];
  const env = { ...process.env, npm_lifecycle_event };
  expect(spawnSync(process.execPath, args, { ...options, env })).toMatchObject({ status });
});

test("a service does not start on a 32-bit system", () => {
  const program = `await import(${JSON.stringify(library)}); Object.defineProperty(process, "arch", { value: "arm" });`;
  expect(run(program + serviceThatGets("SIGTERM"))).toMatchObject({
    status: 2,
    stderr: expect.stringContaining("use a 64-bit system"),
  });
});

test("killing a role's process also kills its workers", async () => {
  const child = spawn("sh", ["-c", "sleep 600 & echo started; wait"], { detached: true });
  await once(child.stdout, "data");
  const carrier = carrierOf(child);
  carrier.kill();
  // The worker holds the pipes open for as long as it lives.
  expect((await carrier.exited).message).toContain("SIGKILL");
});
