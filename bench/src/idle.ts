/** What an empty server costs a CI job, beside MinIO: the time until it is usable, and its work while nobody uses it. */
import { randomBytes } from "node:crypto";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { commandScript } from "@quorumfs/platform";
import { median } from "./comparison.js";
import { sleep } from "./load.js";
import { describeMachine } from "./machine.js";
import { MemoryLimit } from "./memory-limit.js";
import { mixedLoad } from "./mixed-load.js";
import { PeerProcesses, retry, versionOf } from "./peer-processes.js";
import { childrenOf, proportionalMemoryBytes, threadMicroseconds, treeOf, writtenBytes } from "./proc.js";
import { writeResults } from "./results-file.js";
import { S3Client } from "./s3/client.js";
import { isInNamespace, rerunInNamespace } from "./s3/namespace.js";
import { startWithTls } from "./s3/quorumfs.js";

const usage = `npm run bench -- idle [options]

Starts \`quorumfs-server server DIR\` and \`minio server DIR\` in turns, on empty directories, and times each until it has
created a bucket, stored an object and returned it. Then leaves them alone. Needs Linux, unshare and ip.

  --drives N       give each server N directories, as DIR{1...N} (default 1)
  --limit MIB      run each within this much memory, and end with a load of mixed sizes for --seconds; needs root
  --three          instead, leave three machines of QuorumFS alone after a load
  --uploads N      that load, in objects of 256 KiB (default 2000)
  --rounds N       starts of each (default 5)
  --settle N       seconds between the last start and the idle measurement (default 60)
  --seconds N      how long that lasts (default 40)
  --baseline DIR   also measure the built clone there
  --directory DIR  where the data goes meanwhile (default: the system's temporary directory)
  --name NAME      write bench/results/NAME.json (default: idle, idle-N-drives or idle-three; with --limit, -limited follows)
`;

const credentials = { accessKey: "benchmark", secretKey: randomBytes(16).toString("hex") };
const content = randomBytes(1024);
const pollMs = 20;

interface Contender {
  readonly name: string;
  readonly program: string;
  /** The first of a thousand. */
  readonly port: number;
  readonly limit: MemoryLimit | undefined;
}

export async function benchIdle(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      drives: { type: "string", default: "1" },
      limit: { type: "string" },
      three: { type: "boolean", default: false },
      uploads: { type: "string", default: "2000" },
      rounds: { type: "string", default: "5" },
      settle: { type: "string", default: "60" },
      seconds: { type: "string", default: "40" },
      baseline: { type: "string" },
      directory: { type: "string", default: tmpdir() },
      name: { type: "string" },
      help: { type: "boolean", default: false },
    },
  });
  const plan = {
    drives: Number(values.drives),
    rounds: Number(values.rounds),
    settle: Number(values.settle),
    seconds: Number(values.seconds),
    ...(values.limit !== undefined && { limitMib: Number(values.limit) }),
  };
  const uploads = Number(values.uploads);
  if (values.help || ![uploads, ...Object.values(plan)].every((value) => Number.isInteger(value) && value > 0)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  if (!isInNamespace) {
    process.exitCode = await rerunInNamespace();
    return;
  }
  if (values.three) {
    const { settle, seconds } = plan;
    const load = { directory: values.directory, uploads, settle, seconds };
    const rows = await idleAfterLoad("QuorumFS", load);
    if (values.baseline) rows.push(...(await idleAfterLoad("Baseline", { ...load, clone: resolve(values.baseline) })));
    for (const row of rows) process.stdout.write(`${row.name}: ${idleText(row)}\n`);
    await writeResults(values.name ?? "idle-three", { machine: describeMachine(), uploads, settle, seconds, rows });
    return;
  }
  const minio = versionOf("minio");
  const contenders = Object.entries({
    QuorumFS: commandScript("quorumfs-server"),
    ...(values.baseline && { Baseline: resolve(values.baseline, "packages/server/bin/quorumfs-server.js") }),
    ...(minio && { MinIO: "minio" }),
  }).map(([name, program], index) => ({
    name,
    program,
    port: 20_000 + 1000 * index,
    limit: plan.limitMib === undefined ? undefined : new MemoryLimit(plan.limitMib * 2 ** 20),
  }));

  const starts: Start[] = [];
  for (let round = 1; round < plan.rounds; round++) {
    for (const contender of contenders) {
      await using server = await start(contender, values.directory, plan.drives);
      starts.push(server.start);
    }
  }
  // The servers of the last round stay, and idle side by side.
  const servers: Awaited<ReturnType<typeof start>>[] = [];
  try {
    for (const contender of contenders) servers.push(await start(contender, values.directory, plan.drives));
    starts.push(...servers.map((server) => server.start));
    await sleep(plan.settle * 1000);
    const rows = await Promise.all(
      servers.map(async ({ start: { name }, tree }) => {
        const own = starts.filter((one) => one.name === name);
        const usableMs = median(own.map((one) => one.usableMs));
        return { name, usableMs, cpuMs: median(own.map((one) => one.cpuMs)), ...(await idle(tree, plan.seconds)) };
      }),
    );
    for (const row of rows) {
      process.stdout.write(
        `${row.name}: usable after ${row.usableMs.toFixed(0)} ms and ${row.cpuMs.toFixed(0)} ms of CPU time; ` +
          `idle: ${idleText(row)}\n`,
      );
    }
    const loads = [];
    for (const contender of contenders)
      if (contender.limit) loads.push(await load(contender, contender.limit, plan.seconds));
    const name = ["idle", ...(plan.drives === 1 ? [] : [plan.drives, "drives"]), ...(plan.limitMib ? ["limited"] : [])];
    await writeResults(values.name ?? name.join("-"), {
      machine: describeMachine(),
      minio,
      ...plan,
      rows,
      starts,
      loads,
    });
  } finally {
    for (const server of servers) await server[Symbol.asyncDispose]();
    // Killed children may take a moment to leave their group.
    for (const { limit } of contenders) await retry(async () => limit?.[Symbol.dispose]());
  }
}

async function load({ name, port }: Contender, limit: MemoryLimit, seconds: number) {
  const connect = () => new S3Client({ address: s3Address(port) }, credentials);
  const row = { name, ...(await mixedLoad(connect, () => limit.pids, seconds)), kills: limit.kills };
  process.stdout.write(
    `${name} under load: ${row.objects} objects stored and read, ${row.failures} failures, ` +
      `${row.kills} processes killed, at most ${(row.peakMemoryBytes / 2 ** 20).toFixed(0)} MiB\n`,
  );
  return row;
}

function s3Address(firstPort: number): string {
  return `127.0.0.1:${firstPort + 900}`;
}

interface Start {
  readonly name: string;
  readonly usableMs: number;
  readonly cpuMs: number;
}

function start({ name, program, port, limit }: Contender, parent: string, drives: number) {
  const address = s3Address(port);
  const data = drives === 1 ? "data" : `data{1...${drives}}`;
  const args = ["server", data, "--address", address, "--console-address", `127.0.0.1:${port + 901}`];
  return PeerProcesses.start(program, parent, async (processes) => {
    const sinceMs = performance.now();
    const pid = processes.spawn(
      program === "minio" ? args : [...args, `--port=${port}`],
      {
        MINIO_ROOT_USER: credentials.accessKey,
        MINIO_ROOT_PASSWORD: credentials.secretKey,
        MINIO_UPDATE: "off",
        // With several drives, QuorumFS has its working directory there.
        HOME: processes.directory,
        // MinIO would refuse several drives on the system's disk.
        ...(drives > 1 && program === "minio" && { MINIO_CI_CD: "on" }),
        // With this, each Node.js process would first parse all the certificates that it trusts.
        NODE_EXTRA_CA_CERTS: undefined,
      },
      limit?.launcher,
    );
    using client = new S3Client({ address }, credentials);
    await retry(() => client.createBucket(), pollMs);
    await retry(() => client.put("first", content), pollMs);
    await client.verify("first", content);
    const usableMs = performance.now() - sinceMs;
    const tree = treeOf(pid);
    return { tree, start: { name, usableMs, cpuMs: threadMicroseconds(tree) / 1000 } };
  });
}

async function idleAfterLoad(
  name: string,
  options: Readonly<{ directory: string; clone?: string; uploads: number; settle: number; seconds: number }>,
) {
  await using store = await startWithTls(options);
  const body = randomBytes(256 * 1024);
  let begun = 0;
  await Promise.all(
    store.endpoints.map(async (endpoint) => {
      using client = new S3Client(endpoint, store.credentials);
      // The key may not have reached this gateway yet.
      await retry(() => client.put("first", content));
      while (begun < options.uploads) await client.put(String(begun++), body);
    }),
  );
  await sleep(options.settle * 1000);
  const machines = childrenOf(process.pid).filter((pid) => store.pids.includes(pid));
  return await Promise.all(
    machines.map(async (pid, index) => ({
      name: `${name}, machine ${index + 1}`,
      ...(await idle(treeOf(pid), options.seconds)),
    })),
  );
}

function idleText(row: Awaited<ReturnType<typeof idle>>): string {
  const written = `${(row.writtenBytesPerSecond / 1024).toFixed(1)} KiB/s written`;
  return `${row.idlePercent.toFixed(2)} % of a core, ${written}, ${(row.memoryBytes / 2 ** 20).toFixed(0)} MiB`;
}

async function idle(pids: readonly number[], seconds: number) {
  const before = { microseconds: threadMicroseconds(pids), bytes: writtenBytes(pids) };
  await sleep(seconds * 1000);
  return {
    idlePercent: (threadMicroseconds(pids) - before.microseconds) / seconds / 10_000,
    writtenBytesPerSecond: (writtenBytes(pids) - before.bytes) / seconds,
    memoryBytes: proportionalMemoryBytes(pids),
  };
}
