/**
 * Starts the stores that are compared. Each has three storage servers, survives the loss of one, and syncs a write to
 * disk before it acknowledges it. The peers run in the benchmark's network namespace, so their ports can be fixed.
 */
import { randomBytes } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { BenchCluster } from "../bench-cluster.js";
import { PeerProcesses, retry, type Servers } from "../peer-processes.js";
import { ServerProcess } from "../server-process.js";
import { bucket, type Credentials, region, S3Client } from "./client.js";
import type { Endpoint } from "./http-connection.js";
import { namespaceHost } from "./namespace.js";

interface Access {
  readonly endpoints: readonly Endpoint[];
  readonly credentials: Credentials;
}

/** A running store with an empty bucket. */
export type Store = Access & Servers;

export const peers = {
  MinIO: { program: "minio", versionArgument: "--version", setUp: setUpMinio },
  Garage: { program: "garage", versionArgument: "--version", setUp: setUpGarage },
  SeaweedFS: { program: "weed", versionArgument: "version", setUp: setUpSeaweedFs },
};

export type PeerName = keyof typeof peers;

export const storeNames = ["QuorumFS", "QuorumFS-TLS", "MinIO", "Garage", "SeaweedFS"] as const;
export type StoreName = (typeof storeNames)[number];

export function isPeer(name: StoreName): name is PeerName {
  return name in peers;
}

export interface StartOptions {
  readonly directory: string;
  /** Where our servers write CPU profiles. */
  readonly profile: string | undefined;
}

export function startStore(name: StoreName, options: StartOptions): Promise<Store> {
  if (!isPeer(name)) return startQuorumFs(name, options);
  return PeerProcesses.start(peers[name].program, options.directory, async (processes) => {
    const access = { endpoints: await peers[name].setUp(processes), credentials: peerCredentials };
    await untilWritable(access);
    return access;
  });
}

async function untilWritable({ endpoints, credentials }: Access): Promise<void> {
  for (const endpoint of endpoints) {
    using client = new S3Client(endpoint, credentials);
    await retry(() => client.put("probe", Buffer.from("probe")));
  }
}

async function startQuorumFs(name: StoreName, options: StartOptions): Promise<Store> {
  const tls = name === "QuorumFS-TLS";
  const profile = options.profile && join(options.profile, name);
  const cluster = await BenchCluster.start({ parent: options.directory, profile, tls });
  let gateway: ServerProcess | undefined;
  const stop = async (): Promise<void> => {
    await gateway?.stop();
    await cluster[Symbol.asyncDispose]();
  };
  try {
    await using client = await cluster.connect();
    await client.buckets.create(bucket);
    const credentials = await client.keys.create("bench", { allow: ["all:*"] });
    const { address } = cluster.superNode;
    const dataDir = join(cluster.directory, "s3");
    const args = [
      ...(tls ? ["--join", `${(await client.security.createJoinToken()).token}@${address}`] : ["--endpoint", address]),
      ...["--port", "0", "--metrics-port", "off", "--data-dir", dataDir],
      ...["--log-dir", join(cluster.directory, "logs"), "--log-format", "none"],
    ];
    gateway = await ServerProcess.start("s3-gateway", "s3", args, profile);
    const authority = tls ? await readFile(join(dataDir, "tls/authority.pem"), "utf8") : undefined;
    const access = { endpoints: [{ address: gateway.address, authority }], credentials };
    await untilWritable(access);
    return { ...access, pids: [gateway, ...cluster.servers].map(({ pid }) => pid), [Symbol.asyncDispose]: stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

const servers = [1, 2, 3];
/** In the format that Garage demands. */
const peerCredentials = {
  accessKey: `GK${randomBytes(12).toString("hex")}`,
  secretKey: randomBytes(32).toString("hex"),
};

async function createBucket(address: string): Promise<void> {
  using client = new S3Client({ address }, peerCredentials);
  await retry(() => client.createBucket());
}

/** Erasure coding with two data shards and one parity shard, which is MinIO's default for three drives. */
async function setUpMinio(minio: PeerProcesses): Promise<readonly Endpoint[]> {
  const addressOf = (server: number) => `${namespaceHost}:${9100 + server}`;
  const drives = servers.map((server) => `http://${addressOf(server)}${minio.directory}/${server}`);
  for (const server of servers) {
    minio.spawn(["server", "--quiet", "--certs-dir", "certs", "--address", addressOf(server), ...drives], {
      MINIO_ROOT_USER: peerCredentials.accessKey,
      MINIO_ROOT_PASSWORD: peerCredentials.secretKey,
      // Allows drives on the root file system.
      MINIO_CI_CD: "1",
      MINIO_BROWSER: "off",
      MINIO_UPDATE: "off",
      MINIO_CALLHOME_ENABLE: "off",
    });
  }
  // The maintenance check passes only once a server sees both others. From then on it writes all three shards.
  for (const server of servers) {
    await retry(async () => {
      const { status } = await fetch(`http://${addressOf(server)}/minio/health/cluster?maintenance=true`);
      if (status !== 200) throw new Error(`the health check of server ${server} answers ${status}`);
    });
  }
  await createBucket(addressOf(1));
  return servers.map((server) => ({ address: addressOf(server) }));
}

/** Three copies. Garage does not sync by default, and would try to compress the random content. */
async function setUpGarage(garage: PeerProcesses): Promise<readonly Endpoint[]> {
  const addressOf = (server: number) => `127.0.0.1:${9200 + server}`;
  for (const server of servers) {
    const rpcAddress = `127.0.0.1:${9210 + server}`;
    const settings = {
      replication_factor: 3,
      data_fsync: true,
      metadata_fsync: true,
      compression_level: "none",
      data_dir: join(garage.directory, `data-${server}`),
      metadata_dir: join(garage.directory, `metadata-${server}`),
      rpc_bind_addr: rpcAddress,
      rpc_public_addr: rpcAddress,
      rpc_secret: peerCredentials.secretKey,
      "s3_api.api_bind_addr": addressOf(server),
      "s3_api.s3_region": region,
    };
    const toml = Object.entries(settings).map(([name, value]) => `${name} = ${JSON.stringify(value)}\n`);
    await writeFile(join(garage.directory, `${server}.toml`), toml);
    garage.spawn(["--config", `${server}.toml`, "server"], { RUST_LOG: "warn" });
  }
  const command = (line: string, server = 1) =>
    retry(() => garage.run(["--config", `${server}.toml`, ...line.split(" ")]));
  for (const server of servers) {
    const node = await command("node id --quiet", server);
    if (server > 1) await command(`node connect ${node}`);
    await command(`layout assign --zone zone-${server} --capacity 1T ${node.split("@")[0]}`);
  }
  await command("layout apply --version 1");
  await command(`bucket create ${bucket}`);
  await command(`key import --yes ${peerCredentials.accessKey} ${peerCredentials.secretKey}`);
  await command(`bucket allow ${bucket} --read --write --key ${peerCredentials.accessKey}`);
  return servers.map((server) => ({ address: addressOf(server) }));
}

/** Three copies, a master, and one filer that serves S3. SeaweedFS does not sync by default. */
async function setUpSeaweedFs(weed: PeerProcesses): Promise<readonly Endpoint[]> {
  const [master, address] = ["127.0.0.1:9300", "127.0.0.1:9311"];
  const start = async (directory: string, line: string) => {
    await mkdir(join(weed.directory, directory));
    weed.spawn(`${line} -ip=127.0.0.1 -ip.bind=127.0.0.1`.split(" "), {
      // Makes the filer check signatures, as the other stores do.
      AWS_ACCESS_KEY_ID: peerCredentials.accessKey,
      AWS_SECRET_ACCESS_KEY: peerCredentials.secretKey,
    });
  };
  await start("master", "master -port=9300 -mdir=master -peers=none -defaultReplication=002 -telemetry=false");
  for (const server of servers) {
    await start(`volume-${server}`, `volume -port=${9300 + server} -dir=volume-${server} -max=50 -master=${master}`);
  }
  await start(
    "filer",
    `filer -port=9310 -defaultStoreDir=filer -localSocket=filer.sock -master=${master} ` +
      "-s3 -s3.port=9311 -s3.ip.bind=127.0.0.1 -s3.localSocket=s3.sock -s3.port.iceberg=0",
  );
  await createBucket(address);
  const configure = `fs.configure -locationPrefix=/buckets/${bucket}/ -fsync -apply\n`;
  const rules = await weed.run(["shell", `-master=${master}`], configure);
  if (!/"fsync":\s*true/.test(rules)) throw new Error(`fsync could not be switched on: ${rules}`);
  return [{ address }];
}
