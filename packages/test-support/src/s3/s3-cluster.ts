/** A cluster of real processes behind S3 gateways, with preconfigured clients. */
import { join } from "node:path";
import { S3Client, type S3ClientConfig } from "@aws-sdk/client-s3";
import { connect, type QuorumFs } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import {
  binaryScript,
  freePorts,
  type ProcessMember,
  temporaryDirectory,
  type TemporaryDirectory,
} from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { waitUntil } from "../wait-until.js";
import { type ProcessCluster, startProcesses } from "../clusters/process-cluster.js";
import { buildOnce, buildTimeoutMs } from "../processes/built.js";
import { Program } from "../processes/program.js";

const host = "127.0.0.1";

export const startTimeoutMs = buildTimeoutMs;

export class S3Cluster implements AsyncDisposable {
  readonly processes: ProcessCluster;
  /** A native client of the cluster, which bypasses S3. */
  readonly fs: QuorumFs;
  readonly #directory: TemporaryDirectory;
  readonly #clients: S3Client[] = [];
  readonly #gateways: Program[] = [];

  private constructor(parts: { processes: ProcessCluster; fs: QuorumFs; directory: TemporaryDirectory }) {
    this.processes = parts.processes;
    this.fs = parts.fs;
    this.#directory = parts.directory;
  }

  /** One DataNode is enough for a test that concerns only the gateway, and costs much less than three. */
  static async start({ nodes = 3, superNodes = 1 } = {}): Promise<S3Cluster> {
    buildOnce();
    const directory = await temporaryDirectory("quorumfs-test-");
    const port = await freePorts({
      host,
      count: superNodes === 1 ? nodes + 2 : 60 + superNodes,
      random: systemRandom(),
    });
    const dataDir = join(directory.path, "data");
    const s3Port = port + nodes + 1;
    const timeoutMs = 60_000;
    const processes = await startProcesses({
      nodes,
      superNodes,
      port,
      dataDir,
      s3Port,
      timeoutMs,
    });
    return new S3Cluster({ processes, fs: await connect({ endpoints: processes.endpoints }), directory });
  }

  /** A scratch directory for the test. */
  get directory(): string {
    return this.#directory.path;
  }

  /** A key with full access. */
  get key(): KeyPair {
    if (!this.processes.s3Key) throw new Error("the cluster has no gateway");
    return this.processes.s3Key;
  }

  get gateway(): ProcessMember {
    if (!this.processes.gateway) throw new Error("the cluster has no gateway");
    return this.processes.gateway;
  }

  /** The URL of the cluster's own gateway: `http://127.0.0.1:23004`. */
  get url(): string {
    return `http://${this.gateway.address}`;
  }

  dataNode(id: number): ProcessMember {
    const member = this.processes.dataNodes.find(({ party }) => party === id);
    if (!member) throw new Error(`no DataNode ${id}`);
    return member;
  }

  /** An S3 client of the cluster's own gateway, with full access unless `options` override the key. */
  client(options: Partial<S3ClientConfig> = {}): S3Client {
    const { accessKey: accessKeyId, secretKey: secretAccessKey } = this.key;
    const client = new S3Client({
      endpoint: this.url,
      region: "us-east-1",
      forcePathStyle: true,
      credentials: { accessKeyId, secretAccessKey },
      ...options,
    });
    this.#clients.push(client);
    return client;
  }

  /** Creates a client with a new access key, and resolves once the gateway accepts the key. */
  async clientThatMay(name: string, ...allow: readonly string[]): Promise<S3Client> {
    const { accessKey: accessKeyId, secretKey: secretAccessKey } = await this.fs.keys.create(name, { allow });
    return this.client({ credentials: { accessKeyId, secretAccessKey } });
  }

  /**
   * Starts an additional gateway.
   *
   * @param name its directory's name; reusing a name reuses the data
   *
   * @returns its URL and process
   */
  async startGateway(name: string, ...args: readonly string[]): Promise<{ url: string; program: Program }> {
    const directory = join(this.directory, name);
    const program = new Program(binaryScript("s3"), [
      ...["--endpoint", ...this.processes.endpoints, "--host", host, "--port", "0", "--metrics-port", "off"],
      ...["--data-dir", directory, "--log-dir", join(directory, "logs"), ...args],
    ]);
    this.#gateways.push(program);
    await program.said(/^ready /m);
    return { url: `http://${/^ready (\S+)/m.exec(program.stdout)?.[1]}`, program };
  }

  until(what: string, condition: () => boolean | Promise<boolean>, timeoutMs = 15_000): Promise<void> {
    return waitUntil(what, condition, timeoutMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients) client.destroy();
    await Promise.all(this.#gateways.map((gateway) => gateway[Symbol.asyncDispose]()));
    await this.fs.close();
    await this.processes.close();
    await this.#directory.remove();
  }
}
