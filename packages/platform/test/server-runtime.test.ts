import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "@jest/globals";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { commandScript, serverRuntime, threadPool } from "../src/index.js";

const { nodeOptions, environment } = serverRuntime;

// This `node` prints the variables and the arguments that it was given.
const path = mkdtempSync(join(tmpdir(), "quorumfs-runtime-"));
const variables = Object.keys(environment).map((name) => `"$${name}"`);
writeFileSync(join(path, "node"), `#!/bin/sh\nprintf '%s\\n' ${variables.join(" ")} "$@"\n`, { mode: 0o700 });
afterAll(() => rmSync(path, { recursive: true }));

describe.each(["quorumfs-datanode", "quorumfs-supernode", "quorumfs-s3", "quorumfs-server"] as const)(
  "%s",
  (command) => {
    const script = commandScript(command);
    const run = (env = {}) =>
      execFileSync(script, ["--data-dir", "a b"], { env: { ...env, PATH: path }, encoding: "utf8" })
        .trim()
        .split("\n");

    test("starts Node.js with the settings for servers", () => {
      const own = threadPool.environmentOf(script);
      expect(run()).toEqual([
        ...Object.values({ ...environment, ...own }),
        ...nodeOptions,
        script,
        "--data-dir",
        "a b",
      ]);
    });

    test("keeps the variables that the user has set", () => {
      expect(run({ UV_THREADPOOL_SIZE: "16", MALLOC_ARENA_MAX: "4" }).slice(0, 2)).toEqual(["16", "4"]);
    });
  },
);

testOnLinux("a server can have many WebAssembly memories under ulimit -v", () => {
  const program = "Array.from({ length: 100 }, () => new WebAssembly.Memory({ initial: 2, maximum: 2 })).length";
  const command = ["-c", 'ulimit -v 4194304; exec "$0" "$@"', process.execPath, ...nodeOptions, "-p", program];
  expect(execFileSync("/bin/sh", command, { env: environment, encoding: "utf8" }).trim()).toBe("100");
});
