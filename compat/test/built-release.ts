import { execFile } from "node:child_process";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { compatDirectory } from "./clone.js";
import { lastRelease } from "./recorded.js";

const run = promisify(execFile);

/** Builds the last release from the git history in `directory`, unless QUORUMFS_TEST_RELEASE names a built clone of it. */
export async function builtRelease(directory: string): Promise<string> {
  const given = process.env["QUORUMFS_TEST_RELEASE"];
  if (given) return resolve(given);
  const root = join(directory, "release");
  await run("git", ["clone", "--quiet", "--no-checkout", join(compatDirectory, ".."), root]);
  await run("git", ["checkout", "--quiet", lastRelease.commit], { cwd: root });
  await run(process.execPath, ["scripts/setup.mjs"], { cwd: root });
  return root;
}
