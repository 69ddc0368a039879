// `npm run bench`: runs a benchmark on the image's version of Node.js, because that is what most users get.
// QUORUMFS_BENCH_NODE is the path of another one.
import { spawn } from "node:child_process";
import { realpathSync } from "node:fs";
import { constants } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { root, setUp } from "./setup.mjs";
import { imageNode, installImageNode } from "./test-programs.mjs";

await setUp({ quiet: true });
const node =
  process.env.QUORUMFS_BENCH_NODE ??
  (process.version.startsWith(`v${imageNode}.`) ? process.execPath : await installImageNode());
if (node === undefined) {
  console.error(`warning: this measures Node.js ${process.version}; install ${imageNode} to get the image's figures`);
}
const program = realpathSync(node ?? process.execPath);
const args = ["--max-semi-space-size=32", join(root, "bench/dist/main.js"), ...process.argv.slice(2)];
// The servers' launchers look for Node.js on the PATH.
const env = { ...process.env, PATH: `${dirname(program)}${delimiter}${process.env.PATH}` };
const child = spawn(program, args, { env, stdio: "inherit" });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => child.kill(signal));
child.on("exit", (code, signal) => process.exit(code ?? 128 + constants.signals[signal]));
