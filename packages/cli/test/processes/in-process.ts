import { connect, type ConnectOptions, type QuorumFs } from "@quorumfs/client";
import { systemClock } from "@quorumfs/platform";
import { CliBench } from "@quorumfs/test-support/cli";

/**
 * Runs a command in the test's process, which saves the start of another one. It connects as the real command does, so
 * the arguments or the environment must name the cluster.
 */
export async function runInProcess(args: readonly string[], environment: Readonly<Record<string, string>> = {}) {
  const bench = new CliBench(undefined);
  const clients: QuorumFs[] = [];
  const connectTo = async (options: ConnectOptions) => {
    const client = await connect(options);
    clients.push(client);
    return client;
  };
  try {
    const { code, out, err } = await bench.run(args, { environment, clock: systemClock(), connectTo });
    return { code, stdout: out, stderr: err };
  } finally {
    await Promise.all(clients.map((client) => client.close()));
    bench.close();
  }
}
