import { BenchCluster } from "../bench-cluster.js";
import type { Store } from "./store.js";

export async function startQuorumFs(): Promise<Store> {
  const cluster = await BenchCluster.start({});
  const client = await cluster.connect();
  return {
    pids: cluster.servers.map(({ pid }) => pid),
    put: (key, value) => client.put(`files/${key}`, value),
    get: async (key) => (await client.get(`files/${key}`)).content,
    [Symbol.asyncDispose]: async () => {
      await client.close();
      await cluster[Symbol.asyncDispose]();
    },
  };
}
