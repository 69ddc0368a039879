/** `npm run bench -- import`: `quorumfs import` beside `rclone copy`, from one MinIO into a new cluster. */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { commandScript } from "@quorumfs/platform";
import { BenchCluster } from "./bench-cluster.js";
import { describeMachine } from "./machine.js";
import { PeerProcesses, retry, versionOf } from "./peer-processes.js";
import { freePorts } from "./peers/peer-servers.js";
import { peakMemoryBytes } from "./proc.js";
import { writeResults } from "./results-file.js";
import { bucket, type Credentials, S3Client } from "./s3/client.js";
import { ServerProcess } from "./server-process.js";

const usage = `npm run bench -- import [options]

Fills a MinIO, and copies it into a new cluster with quorumfs import and with rclone copy. Needs minio and rclone.

  --objects N          objects of 4 KiB (default 2,000); both also run with ten times as many
  --large N            objects of 32 MiB (default 16)
  --name NAME          write bench/results/NAME.json (default: import)
`;

/** The default of `quorumfs`. rclone's own is 4. */
const parallel = 16;
const mib = 2 ** 20;
const minioKey = { accessKey: "bench", secretKey: randomBytes(16).toString("hex") };

const tools = ["quorumfs import", "rclone copy"] as const;
type Tool = (typeof tools)[number];

interface Load {
  readonly objects: number;
  readonly kib: number;
}

export async function benchImport(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      objects: { type: "string", default: "2000" },
      large: { type: "string", default: "16" },
      name: { type: "string", default: "import" },
      help: { type: "boolean", default: false },
    },
  });
  const [objects, large] = [Number(values.objects), Number(values.large)];
  const versions = { minio: versionOf("minio"), rclone: versionOf("rclone") };
  if (values.help || !(objects >= 1 && large >= 1 && versions.minio && versions.rclone)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  const about = { benchmark: "import", startedAt: new Date().toISOString(), machine: describeMachine(), versions };
  const loads: readonly Load[] = [
    { objects, kib: 4 },
    { objects: 10 * objects, kib: 4 },
    { objects: large, kib: 32 * 1024 },
  ];
  const rows = [];
  for (const load of loads) {
    await using minio = await startMinio(load);
    for (const tool of tools) rows.push(await measure(tool, load, minio.address));
  }
  console.table(rows);
  await writeResults(values.name, { ...about, rows });
}

async function startMinio({ objects, kib }: Load) {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  return PeerProcesses.start("minio", tmpdir(), async (minio) => {
    minio.spawn(["server", "--quiet", "--certs-dir", "certs", "--address", address, "data"], {
      MINIO_ROOT_USER: minioKey.accessKey,
      MINIO_ROOT_PASSWORD: minioKey.secretKey,
      MINIO_BROWSER: "off",
      MINIO_UPDATE: "off",
    });
    using first = new S3Client({ address }, minioKey);
    await retry(() => first.createBucket());
    const content = randomBytes(kib * 1024);
    let next = 0;
    const fill = async (): Promise<void> => {
      using client = new S3Client({ address }, minioKey);
      for (let number = next++; number < objects; number = next++)
        await client.put(`${Math.floor(number / 500)}/${number}`, content);
    };
    await Promise.all(Array.from({ length: parallel }, fill));
    return { address };
  });
}

async function measure(tool: Tool, { objects, kib }: Load, minio: string) {
  await using cluster = await BenchCluster.start({});
  await using client = await cluster.connect();
  const endpoint = ["--endpoint", cluster.superNode.address];
  const home = { HOME: cluster.directory, XDG_CONFIG_HOME: cluster.directory, XDG_STATE_HOME: cluster.directory };
  let result;
  if (tool === "quorumfs import") {
    const args = [commandScript("quorumfs"), "import", `http://${minio}`, bucket, ...endpoint];
    const key = { AWS_ACCESS_KEY_ID: minioKey.accessKey, AWS_SECRET_ACCESS_KEY: minioKey.secretKey };
    result = await timed(process.execPath, args, { ...home, ...key });
  } else {
    const key = await client.keys.create("bench", { allow: ["all:*"] });
    const gateway = await ServerProcess.start("s3-gateway", "s3", [
      ...[...endpoint, "--port", "0", "--metrics-port", "off", "--log-format", "none"],
      ...["--data-dir", join(cluster.directory, "gateway"), "--log-dir", join(cluster.directory, "logs")],
    ]);
    const args = ["copy", "--metadata", "--quiet", `--transfers=${parallel}`, `--checkers=${parallel}`];
    const remotes = { ...remote("FROM", minio, minioKey), ...remote("TO", gateway.address, key) };
    try {
      result = await timed("rclone", [...args, `from:${bucket}`, `to:${bucket}`], { ...home, ...remotes });
    } finally {
      await gateway.stop();
    }
  }
  let copied = 0;
  for await (const _ of client.list(bucket)) copied += 1;
  if (copied !== objects) throw new Error(`${tool} has copied ${copied} of ${objects} objects`);
  const perSecond = objects / result.seconds;
  const rates = { objectsPerSecond: Math.round(perSecond), mibPerSecond: Math.round((perSecond * kib) / 1024) };
  return { tool, objects, kib, ...result, ...rates };
}

function remote(name: string, address: string, { accessKey, secretKey }: Credentials): Record<string, string> {
  const settings = {
    TYPE: "s3",
    PROVIDER: "Minio",
    ENDPOINT: `http://${address}`,
    ACCESS_KEY_ID: accessKey,
    SECRET_ACCESS_KEY: secretKey,
  };
  return Object.fromEntries(Object.entries(settings).map(([key, value]) => [`RCLONE_CONFIG_${name}_${key}`, value]));
}

/** From the start of the process to its end. */
async function timed(program: string, args: readonly string[], env: NodeJS.ProcessEnv) {
  const startedAtMs = performance.now();
  const child = spawn(program, args, {
    env: { PATH: process.env["PATH"], ...env },
    stdio: ["ignore", "ignore", "inherit"],
  });
  let peakBytes = 0;
  const sampler = setInterval(() => (peakBytes = peakMemoryBytes(child.pid ?? 0) ?? peakBytes), 50);
  await once(child, "exit").finally(() => clearInterval(sampler));
  if (child.exitCode !== 0) throw new Error(`${program} ended with ${child.exitCode ?? child.signalCode}`);
  return { seconds: Math.round((performance.now() - startedAtMs) / 100) / 10, peakMib: Math.round(peakBytes / mib) };
}
