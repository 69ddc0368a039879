/** Starts real third-party S3 stores, each on loopback with an empty bucket. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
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
// Garage accepts only keys of this shape.
const credentials = { accessKeyId: `GK${"01".repeat(12)}`, secretAccessKey: "23".repeat(32) };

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
  /** Sets the store up once its server is running. `run` runs the program with other arguments. */
  readonly setUp?: (run: (...args: string[]) => Promise<string>) => Promise<void>;
}

/** How to start each store, keyed by program name. A store serves S3 on `port`, and may use the next seven ports. */
const recipes = {
  minio: (port: number): Recipe => ({ args: ["server", "data", "--quiet", "--address", `${host}:${port}`] }),
  weed: (port: number): Recipe => ({
    args: [
      ...["server", "-dir=.", `-ip=${host}`, `-ip.bind=${host}`, "-master.telemetry=false", "-master.raftHashicorp"],
      ...["-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.minFreeSpace=0", "-s3", "-s3.port.iceberg=0"],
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
    async setUp(garage) {
      const [node = ""] = (await garage("node", "id", "--quiet")).split("@");
      await garage("layout", "assign", "--zone", "here", "--capacity", "1G", node);
      await garage("layout", "apply", "--version", "1");
      await garage("key", "import", "--yes", credentials.accessKeyId, credentials.secretAccessKey);
      await garage("key", "allow", "--create-bucket", credentials.accessKeyId);
    },
  }),
};

export async function startOtherStore(name: StoreName, variables = {}): Promise<OtherStore> {
  const directory = await temporaryDirectory(`quorumfs-${name}-`);
  const port = await freePorts({ host, count: 8, random: systemRandom() });
  const url = `http://${host}:${port}`;
  const { args, files = {}, setUp } = recipes[name](port);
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
    GARAGE_CONFIG_FILE: "garage.toml",
    MINIO_ROOT_USER: credentials.accessKeyId,
    MINIO_ROOT_PASSWORD: credentials.secretAccessKey,
    MINIO_UPDATE: "off",
    MINIO_BROWSER: "off",
    ...variables,
  };
  const options = { cwd: directory.path, env };
  let server = spawn(name, args, { ...options, stdio: "ignore" });
  let ended = once(server, "exit");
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
    server.kill("SIGKILL");
    await ended;
    await directory.remove();
  };
  const until = (what: string, step: () => Promise<unknown>) =>
    waitUntil(`${name} ${what}`, () => step().then(() => true), 90_000);
  try {
    await until("answered", async () => (await fetch(url)).arrayBuffer());
    await setUp?.(async (...command) => (await promisify(execFile)(name, command, options)).stdout);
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
    server.kill("SIGKILL");
    await ended;
    await change(directory.path);
    server = spawn(name, args, { ...options, stdio: "ignore" });
    ended = once(server, "exit");
    await until("is back", () => s3.send(new ListBucketsCommand()));
  };
  return { url, bucket, s3, environment, restart, [Symbol.asyncDispose]: close };
}
