/** A cluster with one S3 gateway, for tests of the gateway. */
import { join } from "node:path";
import { S3Client, type S3ClientConfig } from "@aws-sdk/client-s3";
import { binaryScript } from "@quorumfs/local-cluster";
import { Program, startCluster } from "@quorumfs/test-support";

export type GatewayCluster = Awaited<ReturnType<typeof startInProcess>>;

/** @param hasProcesses if false, all members run in the test's process, where their code is already compiled */
export function startGatewayCluster({ hasProcesses = false, nodes = 1, superNodes = 1 } = {}) {
  const size = { nodes, superNodes };
  return hasProcesses ? startCluster({ kind: "processes", s3: true, ...size }) : startInProcess(size);
}

/** Adds the members of a cluster of processes that these tests use. */
async function startInProcess(size: { nodes: number; superNodes: number }) {
  const cluster = await startCluster({ s3: true, ...size, superNode: { partitions: 4 } });
  const admin = await cluster.client();
  const { endpoint, credentials } = cluster.s3;
  const closers: (() => unknown)[] = [cluster.close.bind(cluster)];

  function s3Client(config: Partial<S3ClientConfig> = {}): S3Client {
    const client = new S3Client({ ...cluster.s3, credentials: { ...credentials }, ...config });
    closers.push(() => client.destroy());
    return client;
  }

  return Object.assign(cluster, {
    directory: cluster.dataDir,
    admin,
    adminKey: { accessKey: credentials.accessKeyId, secretKey: credentials.secretAccessKey },
    s3Url: endpoint,
    s3Client,
    async s3ClientThatMay(name: string, ...allow: readonly string[]): Promise<S3Client> {
      const { accessKey: accessKeyId, secretKey: secretAccessKey } = await admin.keys.create(name, { allow });
      await admin.keys.confirm();
      return s3Client({ credentials: { accessKeyId, secretAccessKey } });
    },
    /** Starts a further gateway, as a process. Reusing a name reuses the data. */
    async startGateway(name: string, ...args: readonly string[]) {
      const directory = join(cluster.dataDir, name);
      const program = new Program(binaryScript("s3"), [
        ...["--endpoint", ...cluster.endpoints, "--host", "127.0.0.1", "--port", "0", "--metrics-port", "off"],
        ...["--data-dir", directory, "--log-dir", join(directory, "logs"), ...args],
      ]);
      closers.push(() => program.stop());
      await program.said(/^ready .*\n/m);
      return { url: `http://${program.address}`, program };
    },
    async close(): Promise<void> {
      for (const close of closers.splice(0).reverse()) await close();
    },
  });
}
