import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { ownEnvironment } from "@quorumfs/test-support";

export const compatDirectory = fileURLToPath(new URL("..", import.meta.url));
export const clone = join(compatDirectory, "..");

/** A test's timeout. It is generous, because the machine may be busy and the build alone may take a minute. */
export const patienceMs = 900_000;

/** The package of each binary. */
const folders = {
  quorumfs: "cli",
  "quorumfs-local": "local-cluster",
  "quorumfs-supernode": "server",
  "quorumfs-datanode": "datanode",
  "quorumfs-server": "server",
  "quorumfs-s3": "s3-gateway",
  "quorumfs-catalog": "catalog",
  "quorumfs-workload": "workload-generator",
};

export type BinaryName = keyof typeof folders;

export const binaries = Object.keys(folders) as readonly BinaryName[];

export function binaryScript(name: BinaryName, root = clone): string {
  return join(root, "packages", folders[name], "bin", `${name}.js`);
}

/** Runs Node.js, by default in this folder, where it finds the built packages by name. @returns the JSON that it prints */
export function runNode(args: readonly string[], cwd = compatDirectory): unknown {
  const options = { cwd, env: ownEnvironment(), encoding: "utf8", maxBuffer: 2 ** 26 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, args, options);
  if (status !== 0) throw new Error(`it ended with code ${status}:\n${stderr}`);
  return JSON.parse(stdout);
}

/** For a server that ends with the test's process, and logs only to its files. */
export const background = { QUORUMFS_EXIT_WITH_PARENT: "1", QUORUMFS_LOG_FORMAT: "none" };
