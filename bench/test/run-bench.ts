import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { readFile, rm } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { testIf } from "@quorumfs/test-support/needs";
import { canModelHardDisk } from "../src/s3/hard-disk.js";

/** The timeout for one benchmark, including the build if needed. */
export const timeoutMs = 600_000;

export const testOnHardDisk = testIf(canModelHardDisk(), "root, FUSE, loop devices, gcc, pkg-config and libfuse3-dev");

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));

/** Runs a benchmark as `npm run bench` does, and removes its results file afterwards. */
export async function runBench<Results>(args: readonly string[]): Promise<{ output: string; results: Results }> {
  const name = `test-${randomUUID()}`;
  const file = pathOf(`../results/${name}.json`);
  const command = ["run", "--silent", "bench", "--", ...args, "--name", name];
  const env = { ...process.env, OVERWRITE_RETURNED_QUORUMFS_BUFFERS: undefined };
  try {
    const { stdout } = await promisify(execFile)("npm", command, { cwd: pathOf("../.."), env, timeout: timeoutMs });
    return { output: stdout, results: JSON.parse(await readFile(file, "utf8")) as Results };
  } finally {
    await rm(file, { force: true });
  }
}
