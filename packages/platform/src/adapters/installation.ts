/** What lies beside this code: packages/ has the same shape in a clone and in the package that people install. */
import { fileURLToPath } from "node:url";
import { versionOf } from "./version-of.js";

const folder = new URL("../../../../", import.meta.url);

/** Which of our packages has which command. */
const commands = {
  quorumfs: "cli",
  "quorumfs-catalog": "catalog",
  "quorumfs-datanode": "datanode",
  "quorumfs-local": "local-cluster",
  "quorumfs-s3": "s3-gateway",
  "quorumfs-supernode": "supernode",
  "quorumfs-workload": "workload-generator",
} as const;

export type CommandName = keyof typeof commands;

/** The version of QuorumFS that this process runs. */
export function installedVersion(): string {
  return versionOf(new URL("package.json", folder));
}

/** The script behind one of our commands, to be run with Node.js. */
export function commandScript(command: CommandName): string {
  return fileURLToPath(new URL(`packages/${commands[command]}/bin/${command}.js`, folder));
}

/** The directory with the console's built page. */
export function consolePageDirectory(): string {
  return fileURLToPath(new URL("packages/console/web/dist", folder));
}
