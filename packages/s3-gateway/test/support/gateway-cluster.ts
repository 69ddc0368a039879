/** A cluster with one S3 gateway, for tests that stop no process and start no second gateway. */
import { S3Client, type S3ClientConfig } from "@aws-sdk/client-s3";
import { startCluster } from "@quorumfs/test-support";

export type GatewayCluster = Awaited<ReturnType<typeof startInProcess>>;

/** @param hasProcesses if false, all members run in the test's process, where their code is already compiled */
export function startGatewayCluster({ hasProcesses, nodes = 1 }: { hasProcesses: boolean; nodes?: number }) {
  return hasProcesses ? startCluster({ kind: "processes", s3: true, nodes }) : startInProcess(nodes);
}

/** Has the members of a cluster of processes that these tests use. */
async function startInProcess(nodes: number) {
  const cluster = await startCluster({ s3: true, nodes, superNode: { partitions: 16 } });
  const admin = await cluster.client();
  const { endpoint, credentials } = cluster.s3;
  const s3Clients: S3Client[] = [];

  function s3Client(config: Partial<S3ClientConfig> = {}): S3Client {
    const client = new S3Client({ ...cluster.s3, credentials: { ...credentials }, ...config });
    s3Clients.push(client);
    return client;
  }

  return {
    endpoints: cluster.endpoints,
    directory: cluster.dataDir,
    admin,
    adminKey: { accessKey: credentials.accessKeyId, secretKey: credentials.secretAccessKey },
    s3Url: endpoint,
    client: () => cluster.client(),
    s3Client,
    async s3ClientThatMay(name: string, ...allow: readonly string[]): Promise<S3Client> {
      const { accessKey: accessKeyId, secretKey: secretAccessKey } = await admin.keys.create(name, { allow });
      return s3Client({ credentials: { accessKeyId, secretAccessKey } });
    },
    async [Symbol.asyncDispose](): Promise<void> {
      for (const client of s3Clients) client.destroy();
      await cluster.close();
    },
  };
}
