/**
 * Starts the stores that are compared. Each syncs a write to disk before it acknowledges it. Unless it is alone, it has
 * three storage servers, and survives the loss of one.
 *
 * The peers run in the benchmark's network namespace, so their ports can be fixed.
 */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { commandScript } from "@quorumfs/platform";
import { PeerProcesses, retry } from "../peer-processes.js";
import { treeOf } from "../proc.js";
import { bucket, region, S3Client } from "./client.js";
import { type Endpoint, HttpConnection } from "./http-connection.js";
import { namespaceHosts } from "./namespace.js";
import { type Access, startPlaintext, startWithTls, type Store } from "./quorumfs.js";

export const peers = {
  MinIO: { program: "minio", versionArgument: "--version", setUp: setUpMinio },
  "MinIO-TLS": { program: "minio", versionArgument: "--version", setUp: setUpMinioWithTls },
  "MinIO-alone": { program: "minio", versionArgument: "--version", setUp: setUpAlone },
  Garage: { program: "garage", versionArgument: "--version", setUp: setUpGarage },
  SeaweedFS: { program: "weed", versionArgument: "version", setUp: setUpSeaweedFs },
};

export type PeerName = keyof typeof peers;

export const storeNames = [
  ...["QuorumFS", "QuorumFS-2+1", "QuorumFS-KMS", "Baseline", "MinIO", "Garage", "SeaweedFS"],
  ...["QuorumFS-TLS", "QuorumFS-2+1-TLS", "One-process-TLS", "Baseline-TLS", "MinIO-TLS"],
  ...["QuorumFS-alone", "Four-threads-alone", "Baseline-alone", "MinIO-alone"],
] as const;
export type StoreName = (typeof storeNames)[number];

export function isPeer(name: StoreName): name is PeerName {
  return name in peers;
}

export function hasTls(name: StoreName): boolean {
  return name.endsWith("-TLS");
}

export function isAlone(name: StoreName): boolean {
  return name.endsWith("-alone");
}

/** Too large for any store to keep it with its metadata. */
const probeBytes = 512 * 1024;
const probesPerEndpoint = 8;

export interface StartOptions {
  readonly directory: string;
  /** Where our plaintext servers write CPU profiles. */
  readonly profile: string | undefined;
  /** How many gateways QuorumFS has in plaintext. Default: 1. */
  readonly gateways?: number;
  /** The built clone that `Baseline` runs from. */
  readonly baseline?: string | undefined;
  /** Gives SeaweedFS a fourth volume server. It writes all copies or none, so it needs one to write after a failure. */
  readonly hasSpare?: boolean;
}

export async function startStore(name: StoreName, options: StartOptions): Promise<Store> {
  const store = await (isPeer(name) ? startPeer(name, options) : startQuorumFs(name, options));
  try {
    await untilReady(store);
    return store;
  } catch (cause) {
    await store[Symbol.asyncDispose]();
    throw new Error(`${name} did not become ready`, { cause });
  }
}

function startPeer(name: PeerName, { directory, hasSpare }: StartOptions): Promise<Store> {
  return PeerProcesses.start(peers[name].program, directory, async (processes) => ({
    endpoints: await (name === "SeaweedFS" ? setUpSeaweedFs(processes, hasSpare) : peers[name].setUp(processes)),
    credentials: peerCredentials,
  }));
}

function startQuorumFs(name: StoreName, { directory, profile, gateways = 1, baseline }: StartOptions): Promise<Store> {
  const scheme = name.includes("2+1") ? "2+1" : undefined;
  const clone = name.startsWith("Baseline") ? baseline : undefined;
  if (hasTls(name)) return startWithTls({ directory, scheme, clone, isOneProcess: name === "One-process-TLS" });
  if (name === "Four-threads-alone") return startAlone({ directory, flags: ["--s3-threads", "4"] });
  if (isAlone(name)) return startAlone({ directory, clone });
  return startPlaintext({
    encrypts: name === "QuorumFS-KMS",
    directory,
    scheme,
    gateways,
    clone,
    profile: profile && join(profile, name),
  });
}

/** `quorumfs-server` on one machine, started by MinIO's command. */
export async function startAlone(options: {
  readonly directory: string;
  readonly clone?: string | undefined;
  readonly flags?: readonly string[];
}): Promise<Store> {
  const { directory, clone, flags } = options;
  const program = clone ? resolve(clone, "packages/server/bin/quorumfs-server.js") : commandScript("quorumfs-server");
  const store = await PeerProcesses.start(program, directory, async (server) => ({
    endpoints: await setUpAlone(server, flags),
  }));
  return { ...store, credentials: peerCredentials, pids: store.pids.flatMap(treeOf) };
}

/**
 * One successful request does not show that a store is ready. SeaweedFS creates its volumes at the first uploads of
 * some size, and fails those that wait too long for them. A MinIO server answers before it has reached all drives, and
 * then misses what the others have written. So a whole burst must succeed, and be readable through every endpoint.
 */
async function untilReady({ endpoints, credentials }: Access): Promise<void> {
  const content = randomBytes(probeBytes);
  let probes = 0;
  const probe = async (writer: Endpoint): Promise<void> => {
    const key = `probe/${probes++}`;
    using client = new S3Client(writer, credentials);
    await client.put(key, content);
    for (const endpoint of endpoints) {
      using reader = new S3Client(endpoint, credentials);
      await reader.verify(key, content);
    }
  };
  const burst = endpoints.flatMap((endpoint) => Array.from({ length: probesPerEndpoint }, () => endpoint));
  await retry(() => Promise.all(burst.map(probe)));
}

const servers = [1, 2, 3];
/** In the format that Garage demands. */
const peerCredentials = {
  accessKey: `GK${randomBytes(12).toString("hex")}`,
  secretKey: randomBytes(32).toString("hex"),
};

async function createBucket(endpoint: Endpoint): Promise<void> {
  using client = new S3Client(endpoint, peerCredentials);
  await retry(() => client.createBucket());
}

async function setUpAlone(server: PeerProcesses, flags: readonly string[] = []): Promise<readonly Endpoint[]> {
  const address = "127.0.0.1:9400";
  server.spawn(["server", "data", "--address", address, ...flags], {
    MINIO_ROOT_USER: peerCredentials.accessKey,
    MINIO_ROOT_PASSWORD: peerCredentials.secretKey,
    MINIO_UPDATE: "off",
  });
  await createBucket({ address });
  return [{ address }];
}

/** Erasure coding with two data shards and one parity shard, which is MinIO's default for three drives. */
async function setUpMinio(minio: PeerProcesses, authority?: string): Promise<readonly Endpoint[]> {
  const addressOf = (server: number) => `${namespaceHosts[0]}:${9100 + server}`;
  const endpointOf = (server: number) => ({ address: addressOf(server), authority });
  const drives = servers.map(
    (server) => `${authority ? "https" : "http"}://${addressOf(server)}${minio.directory}/${server}`,
  );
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
      const connection = new HttpConnection(endpointOf(server));
      const head = `GET /minio/health/cluster?maintenance=true HTTP/1.1\r\nhost:${addressOf(server)}\r\n\r\n`;
      await connection.request(head, Buffer.alloc(0), () => undefined).finally(() => connection.close());
    });
  }
  await createBucket(endpointOf(1));
  return servers.map(endpointOf);
}

/** With a certificate in place, MinIO uses TLS for its clients and between its servers. The key is of our kind. */
async function setUpMinioWithTls(minio: PeerProcesses): Promise<readonly Endpoint[]> {
  return setUpMinio(minio, await createMinioCertificate(join(minio.directory, "certs")));
}

/** @returns the authority that clients must trust */
export async function createMinioCertificate(certs: string): Promise<string> {
  await mkdir(join(certs, "CAs"), { recursive: true });
  const request =
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout private.key -out public.crt " +
    `-subj /CN=minio -addext subjectAltName=IP:${namespaceHosts[0]}`;
  await promisify(execFile)("openssl", request.split(" "), { cwd: certs });
  await copyFile(join(certs, "public.crt"), join(certs, "CAs/public.crt"));
  return readFile(join(certs, "public.crt"), "utf8");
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
async function setUpSeaweedFs(weed: PeerProcesses, hasSpare = false): Promise<readonly Endpoint[]> {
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
  for (const server of hasSpare ? [...servers, 4] : servers) {
    await start(`volume-${server}`, `volume -port=${9300 + server} -dir=volume-${server} -max=50 -master=${master}`);
  }
  await start(
    "filer",
    `filer -port=9310 -defaultStoreDir=filer -localSocket=filer.sock -master=${master} ` +
      "-s3 -s3.port=9311 -s3.ip.bind=127.0.0.1 -s3.localSocket=s3.sock -s3.port.iceberg=0",
  );
  await createBucket({ address });
  const configure = `fs.configure -locationPrefix=/buckets/${bucket}/ -fsync -apply\n`;
  const rules = await weed.run(["shell", `-master=${master}`], configure);
  if (!/"fsync":\s*true/.test(rules)) throw new Error(`fsync could not be switched on: ${rules}`);
  return [{ address }];
}
