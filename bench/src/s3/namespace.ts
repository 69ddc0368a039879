/**
 * The peers run in a network namespace that has only a loopback interface. MinIO and `quorumfs-server` need addresses
 * outside 127.0.0.0/8. The namespace also guarantees that all ports are free and that no server can reach the internet.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";

/** From a range that is reserved for documentation. */
export const namespaceHosts = ["192.0.2.1", "192.0.2.2", "192.0.2.3"] as const;

export const isInNamespace = process.env["BENCH_IN_NAMESPACE"] === "1";

/** Runs this program again in a new namespace, and returns its exit code. @param more further flags for `unshare` */
export async function rerunInNamespace(more: readonly string[] = []): Promise<number> {
  const addAddresses = namespaceHosts.map((host) => `ip address add ${host}/32 dev lo`);
  const script = ["ip link set lo up", ...addAddresses, 'exec "$@"'].join(" && ");
  const unshare = process.getuid?.() === 0 ? ["--net"] : ["--net", "--map-root-user"];
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const child = spawn("unshare", [...unshare, ...more, "sh", "-c", script, "sh", ...program], {
    stdio: "inherit",
    env: { ...process.env, BENCH_IN_NAMESPACE: "1", PATH: `${process.env["PATH"]}:/usr/sbin:/sbin` },
  });
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal));
  await once(child, "exit");
  return child.exitCode ?? 1;
}
