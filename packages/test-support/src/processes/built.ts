import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

export const clone = fileURLToPath(new URL("../../../../", import.meta.url));

// Under scripts/test.mjs, the commands are already built.
let isBuilt = process.env["QUORUMFS_TEST_SUITE"] !== undefined;

/** Builds the commands that the tests start, unless they are up to date. */
export function buildOnce(): void {
  if (isBuilt) return;
  const { status, stderr } = spawnSync(process.execPath, [`${clone}scripts/setup.mjs`], {
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`the build failed:\n${stderr}`);
  isBuilt = true;
}

/** For a process that does not inherit the test's environment: lets our commands start from cached bytecode there too. */
export const fastStart = { NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] };

export const buildTimeoutMs = 180_000;

export function binary(name: "local" | "workload" | "datanode" | "supernode" | "server" | "client"): string {
  switch (name) {
    case "local":
      return `${clone}packages/local-cluster/bin/quorumfs-local.js`;
    case "workload":
      return `${clone}packages/workload-generator/bin/quorumfs-workload.js`;
    case "client":
      return `${clone}packages/cli/bin/quorumfs.js`;
    case "datanode":
      return `${clone}packages/datanode/bin/quorumfs-datanode.js`;
    case "supernode":
    case "server":
      return `${clone}packages/server/bin/quorumfs-${name}.js`;
  }
}
