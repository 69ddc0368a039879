import { join } from "node:path";
import type { S3ClientConfig } from "@aws-sdk/client-s3";
import { connect } from "@quorumfs/client";
import { binaryScript, freePorts, temporaryDirectory } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import {
  type ProcessClusterOptions,
  startProcessCluster,
} from "../../../local-cluster/src/processes/process-cluster.js";
import { Program } from "../processes/program.js";
import { patienceMs, patientWaitsOf } from "../wait-until.js";

const host = "127.0.0.1";

/** The first of `count` consecutive free ports on loopback. */
export const localPorts = (count: number): Promise<number> => freePorts({ host, count, random: systemRandom() });

/**
 * The processes of `npm start`; `s3` adds a gateway. By default, each DataNode holds every file. One is enough for a
 * test that concerns only the gateway, and costs much less than three.
 */
export async function startProcesses({ s3, ...options }: Partial<ProcessClusterOptions> & { s3?: boolean }) {
  const { nodes = 3, superNodes = 1 } = options;
  // It is slow to load.
  const aws = s3 ? await import("@aws-sdk/client-s3") : undefined;
  const scratch = await temporaryDirectory("quorumfs-test-");
  const port = options.port ?? (await localPorts(superNodes === 1 ? nodes + 2 : 60 + superNodes));
  const defaults = { host, nodes, replicas: nodes, dataDir: join(scratch.path, "data"), timeoutMs: patienceMs };
  const cluster = await startProcessCluster({ ...defaults, ...(s3 && { s3Port: port + nodes + 1 }), ...options, port });
  const closers: (() => unknown)[] = [() => scratch.remove(), cluster.close.bind(cluster)];
  const s3Url = `http://${cluster.gateway?.address}`;

  async function client() {
    const connected = await connect({ endpoints: cluster.endpoints });
    closers.push(() => connected.close());
    return connected;
  }

  /** Has full access, unless `config` overrides the key. */
  function s3Client(config: Partial<S3ClientConfig> = {}) {
    if (!aws || !cluster.s3Key) throw new Error("the cluster has no gateway; start it with `s3: true`");
    const credentials = { accessKeyId: cluster.s3Key.accessKey, secretAccessKey: cluster.s3Key.secretKey };
    const made = new aws.S3Client({
      endpoint: s3Url,
      region: "us-east-1",
      forcePathStyle: true,
      credentials,
      ...config,
    });
    closers.push(() => made.destroy());
    return made;
  }

  const admin = await client();
  return Object.assign(cluster, {
    ...patientWaitsOf(cluster),
    directory: scratch.path,
    admin,
    adminKey: cluster.s3Key ?? { accessKey: "", secretKey: "" },
    s3Url,
    client,
    s3Client,
    async s3ClientThatMay(name: string, ...allow: readonly string[]) {
      const { accessKey: accessKeyId, secretKey: secretAccessKey } = await admin.keys.create(name, { allow });
      await admin.keys.confirm();
      return s3Client({ credentials: { accessKeyId, secretAccessKey } });
    },
    dataNode(id: number) {
      const member = cluster.dataNodes.find(({ party }) => party === id);
      if (!member) throw new Error(`no DataNode ${id}`);
      return member;
    },
    /** Starts a further gateway. Reusing a name reuses the data. */
    async startGateway(name: string, ...args: readonly string[]) {
      const directory = join(scratch.path, name);
      const program = new Program(binaryScript("s3"), [
        ...["--endpoint", ...cluster.endpoints, "--host", host, "--port", "0", "--metrics-port", "off"],
        ...["--data-dir", directory, "--log-dir", join(directory, "logs"), ...args],
      ]);
      closers.push(() => program.stop());
      await program.said(/^ready .*\n/m);
      return { url: `http://${program.address}`, program };
    },
    async close() {
      for (const close of closers.splice(0).reverse()) await close();
    },
  });
}
