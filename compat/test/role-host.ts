/**
 * Hosts today's servers in the test's process, in the way that `quorumfs-server` hosts its roles. In other processes, most
 * of the CPU time would go into loading and warming up code that this one has already.
 */
import { join } from "node:path";
import { systemClock } from "@quorumfs/platform";
import { hostHere } from "@quorumfs/service/process";
import { parseSettings } from "@quorumfs/service/settings";
import { roles } from "./roles.mjs";

export interface Server {
  readonly address: string;
  stop(): Promise<void>;
}

/**
 * Resolves when the server is ready.
 *
 * @param name of its subdirectory, which begins with its role: `supernode`, `datanode-1` or `s3`
 */
export async function hostRole(directory: string, name: string, flags: readonly string[]): Promise<Server> {
  const binary = roles[name.split("-")[0]];
  const args = ["--data-dir", join(directory, name), "--log-dir", join(directory, "logs"), ...flags];
  const { values } = await parseSettings(binary, args, {});
  const launch = { values: Promise.resolve({ ...values, QUORUMFS_LOG_FORMAT: "none" }) };
  const server = hostHere(Promise.resolve(binary), launch, systemClock());
  return { address: await server.ready, stop: () => server.stop() };
}
