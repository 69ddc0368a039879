/** One server on a volume that outlives it. It runs in the benchmark's network namespace, so its ports can be fixed. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join, resolve } from "node:path";
import { commandScript } from "@quorumfs/platform";
import { sleep } from "../load.js";
import { treeOf } from "../proc.js";
import type { Store } from "../s3/quorumfs.js";

export const storeNames = ["quorumfs", "encrypted", "baseline", "minio"] as const;
export type StoreName = (typeof storeNames)[number];

const address = "127.0.0.1:9400";
const credentials = { accessKey: "bench", secretKey: "bench-password" };
const startTimeoutMs = 600_000;

export const keyFileIn = (volume: string): string => join(volume, "node.key");

interface ServerOptions {
  readonly volume: string;
  /** The built clone that `baseline` runs from. */
  readonly baseline?: string | undefined;
  readonly launcher?: readonly string[];
}

/** Resolves when it is ready. Disposing of it stops it cleanly, so that the next start has nothing to recover. */
export async function startServer(name: StoreName, options: ServerOptions): Promise<Store> {
  const { volume, baseline = "", launcher = [] } = options;
  const own = commandScript("quorumfs-server");
  const command = {
    quorumfs: [own, "server"],
    encrypted: [own, "server", "--encrypt-with", keyFileIn(volume)],
    baseline: [resolve(baseline, "packages/server/bin/quorumfs-server.js"), "server"],
    minio: ["minio", "server"],
  }[name];
  const { accessKey: MINIO_ROOT_USER, secretKey: MINIO_ROOT_PASSWORD } = credentials;
  const child = spawn("env", [...launcher, ...command, "--address", address, join(volume, "data")], {
    env: { ...process.env, HOME: volume, MINIO_ROOT_USER, MINIO_ROOT_PASSWORD, MINIO_UPDATE: "off" },
    stdio: ["ignore", "ignore", "pipe"],
  });
  let said = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => (said = (said + text).slice(-2_000)));
  const closed = once(child, "close");
  const end = (): void => void child.kill("SIGTERM");
  process.once("exit", end);
  const stop = async (): Promise<void> => {
    process.off("exit", end);
    end();
    await closed;
  };
  for (const deadline = Date.now() + startTimeoutMs; !(await isReady()); await sleep(200)) {
    if (child.exitCode === null && child.signalCode === null && Date.now() < deadline) continue;
    await stop();
    throw new Error(`${name} did not start:\n${said}`);
  }
  return { endpoints: [{ address }], credentials, pids: treeOf(child.pid ?? 0), [Symbol.asyncDispose]: stop };
}

async function isReady(): Promise<boolean> {
  const response = await fetch(`http://${address}/minio/health/cluster`).catch(() => undefined);
  return response?.ok === true;
}

/** How many reads have kept all requests waiting. NaN for a server that does not count them. */
export async function blockingReads(): Promise<number> {
  const page = await fetch("http://127.0.0.1:7101/metrics").then(
    (response) => response.text(),
    () => "",
  );
  return Number(/^quorumfs_datanode_store_reads_total\{.*"blocking".*\} (\d+)/m.exec(page)?.[1]);
}
