/** What keeps a server's start cheap. */
import { spawnSync } from "node:child_process";
import { statSync } from "node:fs";
import { expect, test } from "@jest/globals";
import { type CommandName, commandScript } from "@quorumfs/platform";
import { clone } from "@quorumfs/test-support";

/** @returns the compile cache's log, and the names of Node.js's own modules that were loaded */
function start(command: CommandName, uid = statSync(clone).uid): string {
  const preload = `process.getuid = () => ${uid}; process.on("exit", () => console.log(process.moduleLoadList.join()))`;
  const args = [`--import=data:text/javascript,${preload}`, commandScript(command), "--version"];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    encoding: "utf8",
    env: { NODE_DEBUG_NATIVE: "COMPILE_CACHE" },
  });
  expect(status).toBe(0);
  return stdout + stderr;
}

test("quorumfs-server starts again from cached bytecode, without fetch", () => {
  start("quorumfs-server");
  const output = start("quorumfs-server");
  expect(output).toContain("bundle/quorumfs-server.js was accepted");
  expect(output).toContain("NativeModule net");
  expect(output).not.toContain("deps/undici");
});

test("only the installation's owner uses its cache", () => {
  expect(start("quorumfs-server", statSync(clone).uid + 1)).not.toContain("quorumfs-bytecode");
});
