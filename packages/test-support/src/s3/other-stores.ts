/** Starts real third-party S3 stores, each on loopback with an empty bucket, and without update checks or telemetry. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  ListBucketsCommand,
  PutObjectCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import { freePorts, temporaryDirectory } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { waitUntil } from "../wait-until.js";

const host = "127.0.0.1";
const bucket = "copy";
const startMsMax = 90_000;
// Garage accepts only keys of this shape.
const credentials = { accessKeyId: `GK${"01".repeat(12)}`, secretAccessKey: "23".repeat(32) };
const cephId = "67676767-6767-4767-8767-676767676767";

export type StoreName = keyof typeof recipes;

export interface OtherStore extends AsyncDisposable {
  readonly url: string;
  readonly bucket: string;
  readonly s3: S3Client;
  /** The environment that `quorumfs` needs to reach the store. */
  readonly environment: Readonly<Record<string, string>>;
  /** Stops the store, lets `change` work on its directory, and starts it again at the same address. */
  restart(change: (directory: string) => Promise<unknown>): Promise<void>;
}

interface Recipe {
  readonly args: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
  /** Starts the servers on which this one depends. */
  readonly prepare?: (programs: Programs) => Promise<void>;
  /** Sets the store up once its server is running. */
  readonly setUp?: (programs: Programs) => Promise<void>;
}

/** They run in the store's directory. A line is split at its spaces. */
interface Programs {
  readonly directory: string;
  readonly run: (line: string) => Promise<string>;
  readonly start: (line: string) => void;
}

/** How to start each store, keyed by program name. A store serves S3 on `port`, and may use the next seven ports. */
const recipes = {
  minio: (port: number): Recipe => ({ args: ["server", "data", "--quiet", "--address", `${host}:${port}`] }),
  weed: (port: number): Recipe => ({
    args: [
      ...["server", "-dir=.", `-ip=${host}`, `-ip.bind=${host}`, "-master.telemetry=false", "-master.raftHashicorp"],
      ...["-master.volumeSizeLimitMB=64", "-volume.max=99", "-volume.minFreeSpace=0", "-s3", "-s3.port.iceberg=0"],
      ...["-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"],
      ...["s3", "master", "volume", "filer"].flatMap((part, index) => [
        `-${part}.port=${port + index}`,
        `-${part}.port.grpc=${port + 4 + index}`,
      ]),
    ],
  }),
  garage: (port: number): Recipe => ({
    args: ["server"],
    files: {
      "garage.toml": `metadata_dir = "meta"
        data_dir = "data"
        db_engine = "sqlite"
        replication_factor = 1
        rpc_bind_addr = "${host}:${port + 1}"
        rpc_public_addr = "${host}:${port + 1}"
        rpc_secret = "${"45".repeat(32)}"
        [s3_api]
        s3_region = "us-east-1"
        api_bind_addr = "${host}:${port}"`,
    },
    async setUp({ run }) {
      const [node = ""] = (await run("garage node id --quiet")).split("@");
      await run(`garage layout assign --zone here --capacity 1G ${node}`);
      await run("garage layout apply --version 1");
      await run(`garage key import --yes ${credentials.accessKeyId} ${credentials.secretAccessKey}`);
      await run(`garage key allow --create-bucket ${credentials.accessKeyId}`);
    },
  }),
  // It ignores the subresources that it does not know, and so takes `PUT ?tagging` for an upload.
  "rclone@serve": (port: number): Recipe => ({
    args: [
      ...["serve", "s3", ".", `--addr=${host}:${port}`],
      `--auth-key=${credentials.accessKeyId},${credentials.secretAccessKey}`,
    ],
  }),
  // One monitor, and one disk in memory. The manager, which has the telemetry, is not needed.
  radosgw: (port: number): Recipe => ({
    args: ["-f"],
    files: {
      "ceph.conf": [
        "[global]",
        `fsid = ${cephId}`,
        `mon_host = [v2:${host}:${port + 1}]`,
        "ms_mon_client_mode = crc",
        ...["ms_bind_msgr1 = false", `ms_bind_port_min = ${port + 2}`, `ms_bind_port_max = ${port + 7}`],
        ...["cluster", "service", "client"].map((part) => `auth_${part}_required = none`),
        ...["run_dir = .", "crash_dir = .", "admin_socket =", "log_to_file = false", "mon_cluster_log_to_file = false"],
        ...["mon_data = mon", "mon_data_avail_crit = 0", "osd_data = osd", "rgw_data = ."],
        ...["osd_objectstore = memstore", "osd_crush_chooseleaf_type = 0", "osd_pool_default_size = 1"],
        ...["osd_pool_default_pg_num = 1", "osd_pool_default_pgp_num = 1", "paxos_propose_interval = 0.05"],
        `rgw_frontends = beast endpoint=${host}:${port}`,
        `rgw_dns_name = ${host}`,
        "rgw_resolve_cname = false\n",
      ].join("\n"),
    },
    async prepare({ directory, run, start }) {
      await mkdir(join(directory, "osd"));
      await run(`monmaptool --create --fsid ${cephId} --addv a [v2:${host}:${port + 1}] monmap`);
      await run("ceph-mon -i a --mkfs --monmap monmap");
      start("ceph-mon -i a -f");
      await run("ceph osd create");
      await run("ceph-osd -i 0 --mkfs");
      start(`ceph-osd -i 0 -f --public-addr ${host} --cluster-addr ${host}`);
    },
    async setUp({ run }) {
      const key = `--access-key ${credentials.accessKeyId} --secret ${credentials.secretAccessKey}`;
      await run(`radosgw-admin user create --uid owner --display-name owner ${key}`);
    },
  }),
};

export async function startOtherStore(name: StoreName, variables = {}): Promise<OtherStore> {
  const directory = await temporaryDirectory(`quorumfs-${name}-`);
  const port = await freePorts({ host, count: 8, random: systemRandom() });
  const url = `http://${host}:${port}`;
  const { args, files = {}, prepare, setUp } = recipes[name](port);
  for (const [file, text] of Object.entries(files)) await writeFile(join(directory.path, file), text);
  const environment = {
    AWS_ENDPOINT_URL_S3: url,
    AWS_REGION: "us-east-1",
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_SESSION_TOKEN: "",
  };
  const env = {
    ...environment,
    PATH: process.env["PATH"],
    HOME: directory.path,
    CEPH_CONF: "ceph.conf",
    GARAGE_CONFIG_FILE: "garage.toml",
    MINIO_ROOT_USER: credentials.accessKeyId,
    MINIO_ROOT_PASSWORD: credentials.secretAccessKey,
    MINIO_UPDATE: "off",
    MINIO_CALLHOME_ENABLE: "off",
    MINIO_BROWSER: "off",
    ...variables,
  };
  const options = { cwd: directory.path, env };
  const stops: (() => Promise<unknown>)[] = [];
  const start = ([program = "", ...rest]: readonly string[]): void => {
    const server = spawn(program, rest, { ...options, stdio: "ignore" });
    const ended = once(server, "exit");
    stops.push(() => (server.kill("SIGKILL"), ended));
  };
  const programs: Programs = {
    directory: directory.path,
    start: (line) => start(line.split(" ")),
    async run(line) {
      const [program = "", ...rest] = line.split(" ");
      return (await promisify(execFile)(program, rest, { ...options, timeout: startMsMax })).stdout;
    },
  };
  const s3 = new S3Client({
    endpoint: url,
    region: "us-east-1",
    forcePathStyle: true,
    credentials,
    maxAttempts: 1,
    requestChecksumCalculation: "WHEN_REQUIRED",
  });
  const close = async (): Promise<void> => {
    s3.destroy();
    await Promise.all(stops.map((stop) => stop()));
    await directory.remove();
  };
  const until = (what: string, step: () => Promise<unknown>) =>
    waitUntil(`${name} ${what}`, () => step().then(() => true), startMsMax);
  try {
    await prepare?.(programs);
    start([name, ...args]);
    await until("answered", async () => (await fetch(url)).arrayBuffer());
    await setUp?.(programs);
    await until("the bucket is created", () => s3.send(new CreateBucketCommand({ Bucket: bucket })));
    await until("the store accepts an object", () =>
      s3.send(new PutObjectCommand({ Bucket: bucket, Key: "up", Body: "up" })),
    );
    await s3.send(new DeleteObjectCommand({ Bucket: bucket, Key: "up" }));
  } catch (error) {
    await close();
    throw error;
  }
  const restart: OtherStore["restart"] = async (change) => {
    await stops.pop()?.();
    await change(directory.path);
    start([name, ...args]);
    await until("is back", () => s3.send(new ListBucketsCommand()));
  };
  return { url, bucket, s3, environment, restart, [Symbol.asyncDispose]: close };
}
