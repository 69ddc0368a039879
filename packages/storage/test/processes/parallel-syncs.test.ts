import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { commandScript, threadPool } from "@quorumfs/platform";

const adapters = new URL("../../dist/adapters/", import.meta.url).href;

/** No sync ever ends, so the process runs out of work when all that may start have started. */
const program = `
  import { openContentFiles } from "${adapters}content-files.js";
  import { nodeFileSystem } from "${adapters}node-file-system.js";
  let syncing = 0;
  const sync = () => new Promise(() => (syncing += 1));
  const create = async (path) => Object.assign(await nodeFileSystem.create(path), { sync });
  const files = openContentFiles({ directory: process.argv[1], fileSystem: { ...nodeFileSystem, create } });
  for (let index = 0; index < 30; index += 1) files.create(String(index)).publish();
  process.once("beforeExit", () => console.log(String(syncing)));
`;

test("the thread pool of quorumfs-server lets 16 chunk files sync at once", async () => {
  const directory = await temporaryDirectory("quorumfs-");
  try {
    const env = { ...process.env, ...threadPool.environmentOf(commandScript("quorumfs-server")) };
    const args = ["--input-type=module", "--eval", program, directory.path];
    expect((await promisify(execFile)(process.execPath, args, { env })).stdout).toBe("16\n");
  } finally {
    await directory.remove();
  }
});
