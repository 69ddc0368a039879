/** One server on a volume that outlives it. It runs in the benchmark's network namespace, so its ports can be fixed. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join, resolve } from "node:path";
import { commandScript } from "@quorumfs/platform";
import { sleep } from "../load.js";
import { treeOf } from "../proc.js";
import { type Endpoint, HttpConnection } from "../s3/http-connection.js";
import { namespaceHosts } from "../s3/namespace.js";
import type { Store } from "../s3/quorumfs.js";

export const storeNames = ["quorumfs", "encrypted", "baseline", "minio"] as const;
export type StoreName = (typeof storeNames)[number];

export const credentials = { accessKey: "bench", secretKey: "bench-password" };

export const keyFileIn = (volume: string): string => join(volume, "node.key");
export const secretIn = (volume: string): string => join(volume, "data/_quorumfs/secret");
/** The flags of `quorumfs login`. It reads the key only if the secret is encrypted. */
export const loginFlagsIn = (volume: string) => [
  "--secret-file",
  secretIn(volume),
  "--encrypt-with",
  keyFileIn(volume),
];

export interface Server extends Store {
  /** Those that it has logged about its store. */
  readonly events: ReadonlySet<string>;
}

interface ServerOptions {
  readonly volume: string;
  /** The built clone that `baseline` runs from. */
  readonly baseline?: string | undefined;
  readonly launcher?: readonly string[];
  /** For S3. */
  readonly address?: string;
  readonly flags?: readonly string[];
  readonly startTimeoutMs?: number;
}

export interface Launch {
  readonly command: readonly string[];
  /** Default: MinIO's, with the credentials. */
  readonly variables?: Readonly<Record<string, string>>;
  /** May throw until the server is ready. */
  readonly endpoint: () => Endpoint;
  readonly readyPath?: string;
}

const minioVariables = {
  MINIO_ROOT_USER: credentials.accessKey,
  MINIO_ROOT_PASSWORD: credentials.secretKey,
  MINIO_UPDATE: "off",
};

export function startServer(name: StoreName, options: ServerOptions): Promise<Server> {
  const { volume, baseline = "", flags = [], address = "127.0.0.1:9400" } = options;
  const own = commandScript("quorumfs-server");
  const program = {
    quorumfs: [own, "server"],
    encrypted: [own, "server", "--encrypt-with", keyFileIn(volume)],
    baseline: [resolve(baseline, "packages/server/bin/quorumfs-server.js"), "server"],
    minio: ["minio", "server"],
  }[name];
  const command = [...program, ...flags, "--address", address, join(volume, "data")];
  return launch({ command, endpoint: () => ({ address }) }, options);
}

/** Resolves when it is ready. Disposing of it stops it cleanly, so that the next start has nothing to recover. */
export async function launch(server: Launch, options: ServerOptions): Promise<Server> {
  const { command, variables = minioVariables, endpoint } = server;
  const { volume, launcher = [], startTimeoutMs = 600_000 } = options;
  const child = spawn("env", [...launcher, ...command], {
    env: { ...process.env, HOME: volume, ...variables },
    stdio: ["ignore", "ignore", "pipe"],
  });
  let said = "";
  const events = new Set<string>();
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    for (const [event] of (said + text).matchAll(/store\.[a-z-]+/g)) events.add(event);
    said = (said + text).slice(-2_000);
  });
  const closed = once(child, "close");
  const end = (): void => void child.kill("SIGTERM");
  process.once("exit", end);
  const stop = async (): Promise<void> => {
    process.off("exit", end);
    end();
    await closed;
  };
  for (const deadline = Date.now() + startTimeoutMs; !(await isReady(server)); await sleep(200)) {
    if (child.exitCode === null && child.signalCode === null && Date.now() < deadline) continue;
    await stop();
    throw new Error(`${command[0]} did not start:\n${said}`);
  }
  return { endpoints: [endpoint()], credentials, events, pids: treeOf(child.pid ?? 0), [Symbol.asyncDispose]: stop };
}

async function isReady({ endpoint, readyPath = "/minio/health/cluster" }: Launch): Promise<boolean> {
  try {
    const connection = new HttpConnection(endpoint());
    const head = `GET ${readyPath} HTTP/1.1\r\nhost:${endpoint().address}\r\n\r\n`;
    await connection.request(head, Buffer.alloc(0), () => undefined).finally(() => connection.close());
    return true;
  } catch {
    return false;
  }
}

/** How many reads have kept all requests waiting. NaN for a server that does not count them. */
export function blockingReads(): Promise<number> {
  return counter(/^quorumfs_datanode_store_reads_total\{.*"blocking".*\} (\d+)/m);
}

/** Waits while the server collects tombstones, so that no turn pays for the deletes of earlier ones. */
export async function untilCollected(): Promise<void> {
  for (let before = 0; ; await sleep(1000)) {
    const collected = await counter(/^quorumfs_datanode_tombstones_collected_total\S* (\d+)/m);
    if (!(collected > before)) return;
    before = collected;
  }
}

async function counter(line: RegExp): Promise<number> {
  // With peers, the server listens on its own address.
  const pages = ["127.0.0.1", namespaceHosts[0]].map(async (host) =>
    (await fetch(`http://${host}:7101/metrics`)).text(),
  );
  const page = await Promise.any(pages).catch(() => "");
  return Number(line.exec(page)?.[1]);
}
