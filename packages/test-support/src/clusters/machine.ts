import { readFileSync } from "node:fs";
import { connect, logIn, type Login, type QuorumFs } from "@quorumfs/client";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { DiskKey } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { binary } from "../processes/built.js";
import { Program } from "../processes/program.js";
import { localPorts } from "./process-cluster.js";

/** One `quorumfs-server`, as users run it. */
export async function startMachine({ environment = {}, directory = undefined }) {
  const scratch = await temporaryDirectory("quorumfs-test-", directory);
  const port = await localPorts(182);
  const args = [`--port=${port}`, `--s3-port=${port + 181}`, `--data-dir=${scratch.path}/data`];
  const endpoint = `127.0.0.1:${port}`;
  const clients: QuorumFs[] = [];
  const machine = {
    directory: scratch.path,
    endpoints: [endpoint],
    s3Url: `http://127.0.0.1:${port + 181}`,
    server: new Program(binary("server"), args, environment),
    login: async (key = undefined) =>
      logIn(endpoint, key ?? (await adminKeyIn(`${scratch.path}/data/secret`, environment["QUORUMFS_ENCRYPT_WITH"]))),
    async client(login?: Login, options: { timeoutMs?: number } = {}): Promise<QuorumFs> {
      const client = await connect({ endpoints: [endpoint], login: login ?? (await machine.login()), ...options });
      clients.push(client);
      return client;
    },
    async restart(): Promise<void> {
      await machine.server.stop();
      machine.server = new Program(binary("server"), args, environment);
      await machine.server.said(/^ready /m);
    },
    async close(): Promise<void> {
      await Promise.all(clients.map((client) => client.close()));
      await machine.server.stop();
      await scratch.remove();
    },
    [Symbol.asyncDispose]: (): Promise<void> => machine.close(),
  };
  await machine.server.said(/^ready /m);
  return machine;
}

/** The key of the secret that a server has stored. @param keyFile its `--encrypt-with`, read only if it is needed */
export async function adminKeyIn(secretFile: string, keyFile?: string) {
  return ClusterSecret.read(secretFile, await DiskKey.forText(readFileSync(secretFile, "utf8"), {}, keyFile)).key;
}

/** Logs in to a cluster with TLS. The caller closes the client. */
export async function connectAs(endpoint: string, key: Parameters<typeof logIn>[1]): Promise<QuorumFs> {
  const login = await logIn(endpoint, key);
  return connect({ endpoints: login.endpoints, login });
}
