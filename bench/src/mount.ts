/** `npm run bench -- mount`: the mount beside the SDK, and beside s3fs and rclone on our S3 gateway. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdir, open, readFile, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { parseArgs, promisify } from "node:util";
import type { QuorumFs } from "@quorumfs/client";
import { commandScript } from "@quorumfs/platform";
import { BenchCluster } from "./bench-cluster.js";
import { median } from "./comparison.js";
import { describeMachine } from "./machine.js";
import { retry } from "./peer-processes.js";
import { writeResults } from "./results-file.js";
import { isInNamespace, rerunInNamespace } from "./s3/namespace.js";
import { ServerProcess } from "./server-process.js";

const usage = `npm run bench -- mount [options]

Writes and reads files through the SDK, quorumfs mount, s3fs and rclone, in turns. Needs root and /dev/fuse.

  --files N            files of 1 KiB in each round (default 100)
  --mebibytes N        size of the large file (default 192)
  --rounds N           (default 3)
  --name NAME          write bench/results/NAME.json (default: mount)
`;

const MiB = 1024 * 1024;
const small = randomBytes(1024);
const fragment = randomBytes(MiB);

interface Sizes {
  readonly files: number;
  readonly mebibytes: number;
}

/** One way to the bucket. */
interface Access extends AsyncDisposable {
  mkdir(path: string): Promise<unknown>;
  write(path: string, content: Uint8Array | Iterable<Uint8Array>): Promise<unknown>;
  /** @returns the number of bytes */
  readSmall(path: string): Promise<number>;
  readLarge(path: string): Promise<number>;
}

export async function benchMount(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      files: { type: "string", default: "100" },
      mebibytes: { type: "string", default: "192" },
      rounds: { type: "string", default: "3" },
      name: { type: "string", default: "mount" },
      help: { type: "boolean", default: false },
    },
  });
  const sizes = { files: Number(values.files), mebibytes: Number(values.mebibytes) };
  const rounds = Number(values.rounds);
  if (values.help || ![rounds, sizes.files, sizes.mebibytes].every((count) => Number.isInteger(count) && count > 0)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  if (!isInNamespace) {
    // No mount can outlive a mount namespace.
    process.exitCode = await rerunInNamespace(["--mount"]);
    return;
  }
  const about = { benchmark: "mount", startedAt: new Date().toISOString(), machine: describeMachine(), ...sizes };
  await using cluster = await BenchCluster.start({});
  await using client = await cluster.connect();
  const gateway = await startGateway(cluster);
  try {
    const figures = await compare(await waysOf(cluster, client, gateway.address), sizes, rounds);
    console.table(figures);
    await writeResults(values.name, { ...about, figures });
  } finally {
    await gateway.stop();
  }
}

function startGateway({ superNode, directory }: BenchCluster): Promise<ServerProcess> {
  const args = ["--endpoint", superNode.address, "--port", "0", "--metrics-port", "off", "--log-format", "none"];
  const folders = ["--data-dir", join(directory, "s3"), "--log-dir", join(directory, "logs")];
  return ServerProcess.start("s3-gateway", "s3", [...args, ...folders]);
}

type Way = () => Promise<Access>;

async function waysOf(cluster: BenchCluster, client: QuorumFs, gateway: string): Promise<Map<string, Way>> {
  const { accessKey, secretKey } = await client.keys.create("bench", { allow: ["all:*"] });
  const env = {
    PATH: process.env["PATH"],
    HOME: cluster.directory,
    AWS_ACCESS_KEY_ID: accessKey,
    AWS_SECRET_ACCESS_KEY: secretKey,
  };
  await writeFile(join(cluster.directory, ".passwd-s3fs"), `${accessKey}:${secretKey}`, { mode: 0o600 });
  const url = `http://${gateway}`;
  const commands: Record<string, (directory: string) => readonly [string, ...string[]]> = {
    mount: (at) => [
      process.execPath,
      commandScript("quorumfs"),
      "mount",
      "files",
      at,
      "-q",
      "-e",
      cluster.superNode.address,
    ],
    s3fs: (at) => ["s3fs", "files", at, "-f", "-o", `url=${url},use_path_request_style,dbglevel=crit`],
    rclone: (at) => ["rclone", "mount", "-q", `:s3,provider=Other,env_auth,endpoint='${url}':files`, at],
  };
  const ways = new Map<string, Way>([["SDK", async () => sdkAccess(client)]]);
  let mounts = 0;
  for (const [name, command] of Object.entries(commands)) {
    if (spawnSync(command("")[0], ["--version"]).error) process.stderr.write(`${name} is not installed\n`);
    else ways.set(name, () => mounted(join(cluster.directory, `mount-${mounts++}`), command, env));
  }
  return ways;
}

function sdkAccess(client: QuorumFs): Access {
  return {
    mkdir: async () => undefined,
    write: (path, content) => client.put(`files/${path}`, content),
    readSmall: async (path) => (await client.get(`files/${path}`)).content.length,
    async readLarge(path) {
      let bytes = 0;
      await (await client.read(`files/${path}`)).writeTo(({ length }) => void (bytes += length));
      return bytes;
    },
    [Symbol.asyncDispose]: async () => undefined,
  };
}

async function mounted(
  directory: string,
  command: (directory: string) => readonly [string, ...string[]],
  env: NodeJS.ProcessEnv,
): Promise<Access> {
  await mkdir(directory);
  const [program, ...args] = command(directory);
  const child = spawn(program, args, { env, stdio: ["ignore", "ignore", "inherit"] });
  const exited = once(child, "exit");
  await retry(async () => {
    const [own, parent] = await Promise.all([stat(directory), stat(dirname(directory))]);
    if (own.dev === parent.dev) throw new Error(`${program} has not mounted ${directory}`);
  });
  return {
    mkdir: (path) => mkdir(join(directory, path)),
    write: (path, content) => writeFile(join(directory, path), content),
    readSmall: async (path) => (await readFile(join(directory, path))).length,
    async readLarge(path) {
      await using file = await open(join(directory, path));
      const buffer = Buffer.allocUnsafe(MiB);
      let bytes = 0;
      for (let count; (count = (await file.read(buffer)).bytesRead) > 0;) bytes += count;
      return bytes;
    },
    async [Symbol.asyncDispose]() {
      await promisify(execFile)("umount", ["-l", directory]);
      await exited;
    },
  };
}

/**
 * The ways take turns, since the machine's speed drifts. Each reads through a second mount, which has cached nothing.
 */
async function compare(ways: ReadonlyMap<string, Way>, sizes: Sizes, rounds: number): Promise<object[]> {
  const results = new Map([...ways.keys()].map((name) => [name, [] as Figures[]]));
  for (let round = 0; round < rounds; round += 1) {
    for (const [name, way] of ways) results.get(name)?.push(await measure(way, `${name}-${round}`, sizes));
  }
  return [...results].map(([way, all]) => {
    const middle = (figure: keyof Figures): number => Number(median(all.map((one) => one[figure])).toPrecision(3));
    const figures = ["createMs", "readMs", "writeMiBPerSecond", "readMiBPerSecond"] as const;
    return { way, ...Object.fromEntries(figures.map((figure) => [figure, middle(figure)])) };
  });
}

type Figures = Record<"createMs" | "readMs" | "writeMiBPerSecond" | "readMiBPerSecond", number>;

/** Each load runs twice, and the first run warms the processes up. */
async function measure(way: Way, folder: string, { files, mebibytes }: Sizes): Promise<Figures> {
  const warmUpMebibytes = Math.ceil(mebibytes / 8);
  const eachMs = async (prefix: string, act: (path: string) => Promise<unknown>): Promise<number> => {
    const times = [];
    for (let index = 0; index < 2 * files; index += 1) times.push(await timed(() => act(`${prefix}${index}`)));
    return median(times.slice(files));
  };
  const rate = async (act: (path: string, mebibytes: number) => Promise<unknown>): Promise<number> => {
    await act(`${folder}/warm-up`, warmUpMebibytes);
    return (1000 * mebibytes) / (await timed(() => act(`${folder}/large`, mebibytes)));
  };
  const write = async () => {
    await using access = await way();
    await access.mkdir(folder);
    return {
      createMs: await eachMs(`${folder}/`, (path) => access.write(path, small)),
      writeMiBPerSecond: await rate((path, count) => access.write(path, Array<Uint8Array>(count).fill(fragment))),
    };
  };
  const written = await write();
  await using access = await way();
  return {
    ...written,
    readMs: await eachMs(`${folder}/`, async (path) => checkSize(await access.readSmall(path), small.length)),
    readMiBPerSecond: await rate(async (path, count) => checkSize(await access.readLarge(path), count * MiB)),
  };
}

function checkSize(bytes: number, expected: number): void {
  if (bytes !== expected) throw new Error(`read ${bytes} of ${expected} bytes`);
}

async function timed(act: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await act();
  return performance.now() - startedMs;
}
