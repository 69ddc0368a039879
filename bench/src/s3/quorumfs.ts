/** Starts QuorumFS for the comparison: as separate processes in plaintext, or as three `quorumfs-server` with TLS. */
import { randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect, logIn, type QuorumFs } from "@quorumfs/client";
import { ClusterSecret } from "@quorumfs/security";
import { BenchCluster } from "../bench-cluster.js";
import type { Servers } from "../peer-processes.js";
import { childrenOf } from "../proc.js";
import { type ServerOptions, ServerProcess } from "../server-process.js";
import { bucket, type Credentials } from "./client.js";
import type { Endpoint } from "./http-connection.js";
import { namespaceHosts } from "./namespace.js";

export interface Access {
  readonly endpoints: readonly Endpoint[];
  readonly credentials: Credentials;
}

/** A running store with an empty bucket. */
export type Store = Access & Servers;

export interface QuorumFsOptions {
  readonly directory: string;
  /** The bucket's erasure code, which applies from the first byte. Default: three copies. */
  readonly scheme?: string | undefined;
}

export interface PlaintextOptions extends QuorumFsOptions, ServerOptions {
  readonly gateways: number;
  readonly gatewayArgs?: readonly string[];
  /** The number of DataNodes. Default: 3. */
  readonly replicas?: number;
  /** Whether the bucket's default is SSE-KMS. */
  readonly encrypts?: boolean;
  /** Creates the key for the load. Default: one that may do everything. */
  readonly keyFor?: (client: QuorumFs) => Promise<Credentials>;
}

interface TlsOptions extends QuorumFsOptions, Pick<ServerOptions, "clone"> {
  readonly isOneProcess?: boolean;
}

/** One SuperNode, the DataNodes and the gateways, on loopback. The gateways come first in `pids`. */
export async function startPlaintext(options: PlaintextOptions): Promise<Store & Pick<BenchCluster, "connect">> {
  const { directory, profile, clone, scheme, replicas = 3, gatewayArgs = [] } = options;
  const cluster = await BenchCluster.start({ parent: directory, profile, clone, replicas });
  const gateways: ServerProcess[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(gateways.map((gateway) => gateway.stop()));
    await cluster[Symbol.asyncDispose]();
  };
  try {
    await using client = await cluster.connect();
    const credentials = await createBucket(client, scheme, options.keyFor);
    const keyFile = join(cluster.directory, "kms.keys");
    if (options.encrypts) {
      await writeFile(keyFile, `bench:${randomBytes(32).toString("base64")}`, { mode: 0o600 });
      await client.buckets.setSettings(bucket, { encryption: "aws:kms" });
    }
    while (gateways.length < options.gateways) {
      const name = `s3-gateway-${gateways.length + 1}`;
      const args = [
        ...["--endpoint", cluster.superNode.address, "--port", "0", "--metrics-port", "off"],
        ...["--data-dir", join(cluster.directory, name)],
        ...["--log-dir", join(cluster.directory, "logs"), "--log-format", "none"],
        ...(options.encrypts ? ["--kms-key-file", keyFile] : []),
        ...gatewayArgs,
      ];
      gateways.push(await ServerProcess.start(name, "s3", args, { profile, clone }));
    }
    const pids = [...gateways, ...cluster.servers].map(({ pid }) => pid);
    const endpoints = gateways.map(({ address }) => ({ address }));
    return { endpoints, credentials, pids, connect: () => cluster.connect(), [Symbol.asyncDispose]: stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Three machines as the manual sets them up, each with an address of its own in the benchmark's namespace. */
export async function startWithTls(options: TlsOptions): Promise<Store> {
  const { directory: parent, scheme, clone, isOneProcess } = options;
  const directory = await mkdtemp(join(parent, "quorumfs-bench-"));
  const secretFile = join(directory, "secret");
  await writeFile(secretFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  const started = await Promise.allSettled(
    namespaceHosts.map((host) => {
      const args = [
        ...["--peers", namespaceHosts.join(), "--host", host, "--secret-file", secretFile],
        ...["--data-dir", join(directory, host), "--log-format", "none"],
        ...(isOneProcess ? ["--one-process"] : []),
      ];
      return ServerProcess.start(host, "server", args, { clone });
    }),
  );
  const servers = started.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  const stop = async (): Promise<void> => {
    await Promise.all(servers.map((server) => server.stop()));
    await rm(directory, { recursive: true, force: true });
  };
  try {
    for (const result of started) if (result.status === "rejected") throw result.reason;
    const addresses = servers.map(({ address }) => address);
    const login = await logIn(`${namespaceHosts[0]}:7000`, ClusterSecret.read(secretFile).key);
    await using client = await connect({ endpoints: addresses, login });
    const credentials = await createBucket(client, scheme);
    const endpoints = namespaceHosts.map((host) => ({ address: `${host}:9000`, authority: login.authority }));
    const pids = servers.flatMap(({ pid }) => [pid, ...childrenOf(pid)]);
    return { endpoints, credentials, pids, [Symbol.asyncDispose]: stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** @returns a key for it */
async function createBucket(
  client: QuorumFs,
  scheme: string | undefined,
  keyFor?: PlaintextOptions["keyFor"],
): Promise<Credentials> {
  await client.buckets.create(bucket, scheme === undefined ? {} : { store: { scheme, afterMs: 0 } });
  return keyFor ? keyFor(client) : client.keys.create("bench", { allow: ["all:*"] });
}
