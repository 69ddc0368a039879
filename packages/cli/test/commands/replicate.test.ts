import { readFileSync } from "node:fs";
import { expect, it } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { bench, run, useFreshBench } from "../fakes/each-bench.js";

useFreshBench();

it("--status computes the lag from the oldest pending work in the state file", async () => {
  await bench.write({ state: readFileSync(new URL("../samples/replication.json", import.meta.url)) });
  const clock = new VirtualClock({ wallMs: 0 });
  await clock.advance(10_000);
  const { out } = await run("replicate files copy --state-file ~/state --status -o json", { clock });
  expect(JSON.parse(out)).toEqual({ lagSeconds: 6, pending: 1, comparing: true });
});

it.each([
  ["./directory", "the target must be"],
  ["127.0.0.1:1/files", "the target must be"],
  ["nowhere:files", "context nowhere does not exist"],
  ["s3://copy", "set --s3-endpoint"],
  ["s3://copy --s3-endpoint http://127.0.0.1:1", "needs AWS_ACCESS_KEY_ID"],
  ["copy --s3-region x", "need a target that starts with s3://"],
  ["copy --interval 0s", "at least 100ms"],
  ["copy --resync", "needs --once"],
  ["copy --status", "has not run yet"],
])("replicate files %s is refused", async (line, message) => {
  const { code, err } = await run(`replicate files ${line} --state-file ~/state`);
  expect(err).toContain(message);
  expect(code).not.toBe(0);
});

it("does not overwrite a file that is not a state file", async () => {
  await bench.write({ "d/notes": "{}" });
  expect(await run("replicate files copy --state-file ~/d/notes")).toMatchObject({ code: 2 });
  expect(await bench.read("d")).toEqual({ notes: "{}" });
});
