/** What keeps a start cheap on the image's Node.js. Version 20 has no compile cache, and no fetch in node:http. */
import { spawnSync } from "node:child_process";
import { statSync } from "node:fs";
import { expect } from "@jest/globals";
import { type CommandName, commandScript } from "@quorumfs/platform";
import { clone, imageNode, pathOf } from "@quorumfs/test-support";
import { testWith } from "@quorumfs/test-support/needs";

const node = pathOf(`node@${imageNode}`);
const testOnImageNode = testWith(`node@${imageNode}`);

/** @returns the compile cache's log, and the names of Node.js's own modules that were loaded */
function start(command: CommandName, uid = statSync(clone).uid): string {
  const preload = `process.getuid = () => ${uid}; process.on("exit", () => console.log(process.moduleLoadList.join()))`;
  const args = [`--import=data:text/javascript,${preload}`, commandScript(command), "--version"];
  const { status, stdout, stderr } = spawnSync(node, args, {
    encoding: "utf8",
    env: { NODE_DEBUG_NATIVE: "COMPILE_CACHE" },
  });
  expect(status).toBe(0);
  return stdout + stderr;
}

testOnImageNode("quorumfs-server starts again from cached bytecode, without fetch", () => {
  start("quorumfs-server");
  const output = start("quorumfs-server");
  expect(output).toContain("bundle/quorumfs-server.js was accepted");
  expect(output).toContain("NativeModule net");
  expect(output).not.toContain("deps/undici");
});

testOnImageNode("only the installation's owner uses its cache", () => {
  expect(start("quorumfs-server", statSync(clone).uid + 1)).not.toContain("quorumfs-bytecode");
});
