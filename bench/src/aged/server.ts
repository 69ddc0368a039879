/** One server on a volume that outlives it. It runs in the benchmark's network namespace, so its ports can be fixed. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join, resolve } from "node:path";
import { commandScript } from "@quorumfs/platform";
import { sleep } from "../load.js";
import { treeOf } from "../proc.js";
import { namespaceHosts } from "../s3/namespace.js";
import type { Store } from "../s3/quorumfs.js";

export const storeNames = ["quorumfs", "encrypted", "baseline", "minio"] as const;
export type StoreName = (typeof storeNames)[number];

const credentials = { accessKey: "bench", secretKey: "bench-password" };

export const keyFileIn = (volume: string): string => join(volume, "node.key");
export const secretIn = (volume: string): string => join(volume, "data/_quorumfs/secret");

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

/** Resolves when it is ready. Disposing of it stops it cleanly, so that the next start has nothing to recover. */
export async function startServer(name: StoreName, options: ServerOptions): Promise<Server> {
  const { volume, baseline = "", launcher = [], flags = [] } = options;
  const { address = "127.0.0.1:9400", startTimeoutMs = 600_000 } = options;
  const own = commandScript("quorumfs-server");
  const command = {
    quorumfs: [own, "server"],
    encrypted: [own, "server", "--encrypt-with", keyFileIn(volume)],
    baseline: [resolve(baseline, "packages/server/bin/quorumfs-server.js"), "server"],
    minio: ["minio", "server"],
  }[name];
  const { accessKey: MINIO_ROOT_USER, secretKey: MINIO_ROOT_PASSWORD } = credentials;
  const child = spawn("env", [...launcher, ...command, ...flags, "--address", address, join(volume, "data")], {
    env: { ...process.env, HOME: volume, MINIO_ROOT_USER, MINIO_ROOT_PASSWORD, MINIO_UPDATE: "off" },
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
  for (const deadline = Date.now() + startTimeoutMs; !(await isReady(address)); await sleep(200)) {
    if (child.exitCode === null && child.signalCode === null && Date.now() < deadline) continue;
    await stop();
    throw new Error(`${name} did not start:\n${said}`);
  }
  return { endpoints: [{ address }], credentials, events, pids: treeOf(child.pid ?? 0), [Symbol.asyncDispose]: stop };
}

async function isReady(address: string): Promise<boolean> {
  const response = await fetch(`http://${address}/minio/health/cluster`).catch(() => undefined);
  return response?.ok === true;
}

/** How many reads have kept all requests waiting. NaN for a server that does not count them. */
export async function blockingReads(): Promise<number> {
  // With peers, the server listens on its own address.
  const pages = ["127.0.0.1", namespaceHosts[0]].map(async (host) =>
    (await fetch(`http://${host}:7101/metrics`)).text(),
  );
  const page = await Promise.any(pages).catch(() => "");
  return Number(/^quorumfs_datanode_store_reads_total\{.*"blocking".*\} (\d+)/m.exec(page)?.[1]);
}
