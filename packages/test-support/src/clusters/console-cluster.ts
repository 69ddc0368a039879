import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { QuorumFs } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import type { Program } from "../processes/program.js";
import { waitUntil } from "../wait-until.js";
import { SecureCluster } from "./secure-cluster.js";

/** A {@link SecureCluster} of one machine, with its console and metrics. */
export interface ConsoleCluster extends AsyncDisposable {
  /** `http://127.0.0.1:PORT` of the console, which serves `https` there, too. */
  readonly url: string;
  /** `host:port` of the SuperNode. */
  readonly endpoint: string;
  readonly metricsUrl: string;
  /** PEM */
  readonly authority: string;
  readonly directory: string;
  readonly superNode: Program;
  readonly admin: QuorumFs;
  readonly adminKey: KeyPair;
  keyFor(name: string, ...allow: string[]): Promise<KeyPair>;
  /** The gateway is closed with the cluster. */
  startGateway(): Promise<Program>;
}

/**
 * @param disks the names of the disks of the one machine. Default: it has only its data directory.
 * @param variables for the SuperNode
 */
export async function startSecureCluster(
  superNodeArgs: readonly string[] = [],
  disks: readonly string[] = [],
  variables: Readonly<Record<string, string>> = {},
): Promise<ConsoleCluster> {
  const cluster = await SecureCluster.create();
  const close = () => cluster[Symbol.asyncDispose]();
  try {
    const ports = superNodeArgs.includes("--port") ? [] : ["--port", "0", "--console-port", "0"];
    const flags = [...ports, "--tls", "required", "--replicas", "1", ...superNodeArgs];
    const superNode = await cluster.launch("supernode", flags, variables);
    const { directory, endpoint, joinToken } = cluster;
    const paths = disks.map((name) => join(directory, name));
    // The file `join` lets a DataNode use a directory that is not a mount point.
    await Promise.all(paths.map((path) => mkdir(path).then(() => writeFile(join(path, "join"), ""))));
    const dataNode = await cluster.launch(1, [
      ...["--join", joinToken, "--supernode", endpoint, "--port", "0", "--metrics-port", "0"],
      ...(paths.length > 0 ? ["--disks", paths.join(), "--machine", "rack-1"] : []),
    ]);
    const login = await cluster.login();
    const admin = await cluster.client(login, { timeoutMs: 60_000 });
    const condition = async () => (await admin.status()).ready;
    await waitUntil("the cluster was ready", condition);
    const { accessKey = "", secretKey = "" } = login.key ?? {};
    return {
      url: /^console +(\S+)$/m.exec(superNode.stdout)?.[1] ?? "",
      endpoint,
      metricsUrl: /url=(\S+)\/metrics/.exec(dataNode.stderr)?.[1] ?? "",
      authority: login.authority,
      directory,
      superNode,
      admin,
      adminKey: { accessKey, secretKey },
      keyFor: async (name, ...allow) => {
        const created = await admin.keys.create(name, { allow });
        return { accessKey: created.accessKey, secretKey: created.secretKey };
      },
      startGateway: () => cluster.launch("gateway", ["--join", joinToken, "--port", "0", "--metrics-port", "off"]),
      [Symbol.asyncDispose]: close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}
