import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { beforeAll, expect, test } from "@jest/globals";
import { commandScript } from "@quorumfs/platform";
import { buildOnce, buildTimeoutMs } from "@quorumfs/test-support";

beforeAll(() => buildOnce(), buildTimeoutMs);

test.each([
  ["a failed start", "throw error"],
  ["a crash", "process.nextTick(() => { throw error })"],
])("the stack trace of %s names the line in the source", (_, fail) => {
  const fault = `process.stdout.write = () => { const error = new TypeError("a bug"); ${fail} }`;
  const args = [`--import=data:text/javascript,${fault}`, commandScript("quorumfs-s3"), "--version"];
  // Without the variables that make tests start from cached bytecode.
  const { stderr } = spawnSync(process.execPath, args, { encoding: "utf8", env: {} });
  const frame = /\((packages\/service\/src\/\S+\.ts):(\d+)\)/;
  expect(stderr).toMatch(frame);
  const [, path, line] = frame.exec(stderr);
  const source = readFileSync(new URL(`../../../../${path}`, import.meta.url), "utf8");
  expect(source.split("\n")[line - 1]).toContain("process.stdout.write(");
});
