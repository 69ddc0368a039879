import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, test } from "@jest/globals";
import { carrierOf } from "../../src/process/index.js";

const library = new URL("../../../service/dist/process/index.js", import.meta.url).href;

/** A service that receives a signal in the same event loop turn in which it finishes starting. */
const service = `
  const { runBinary } = await import(${JSON.stringify(library)});
  await runBinary({
    name: "service", description: "", version: "1", settings: {}, examples: [],
    configOf: () => ({}),
    start: async () => {
      process.kill(process.pid, "SIGTERM");
      return { ready: "now", close: async () => console.log("closed") };
    },
  });
`;

test("a signal that arrives just as a service finishes starting is not lost", async () => {
  const child = spawn(process.execPath, ["--input-type=module", "--eval", service], {
    timeout: 10_000,
    killSignal: "SIGKILL",
  });
  const said: string[] = [];
  child.stdout.on("data", (data) => said.push(String(data)));
  const [code] = (await once(child, "close")) as [number | null];
  expect({ code, said: said.join("") }).toEqual({ code: 0, said: "ready now\nclosed\n" });
});

test("killing a role's process also kills its workers", async () => {
  const child = spawn("sh", ["-c", "sleep 600 & echo started; wait"], { detached: true });
  await once(child.stdout, "data");
  const carrier = carrierOf(child);
  carrier.kill();
  // The worker holds the pipes open for as long as it lives.
  expect((await carrier.exited).message).toContain("SIGKILL");
});
