import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatBytes, invalidArgument, noop, QuorumError } from "@quorumfs/core";
import { closeDataDirectory, lockDirectory, volumeSpace } from "@quorumfs/platform";

/** Enough for an empty cluster's stores, its logs and some sample data. */
const defaultFreeBytesMin = 256 * 2 ** 20;

const superNodeDirectory = "supernode";
export const gatewayDirectory = "s3";
const dataNodeDirectory = /^datanode-(\d+)$/;
const manifestFile = "cluster.json";

/** Records the settings that a data directory was created with. */
interface Manifest {
  readonly replicas: number;
}

/**
 * Locks the data directory of a local cluster, and creates it or checks that it matches these settings.
 *
 * @returns a function that releases the lock
 * @throws QuorumError `invalid_argument`, `resource_exhausted` or `unavailable`, saying what to do
 */
export function prepareDataDirectory(options: {
  path: string;
  nodes: number;
  replicas: number;
  freeBytesMin?: number;
}): () => void {
  const { path, nodes, replicas, freeBytesMin = defaultFreeBytesMin } = options;
  let unlock = noop;
  try {
    mkdirSync(path, { recursive: true });
    unlock = lockDirectory(path);
    checkContents({ path, nodes, replicas });
    checkSpace(path, freeBytesMin);
    closeDataDirectory(path);
    const manifest: Manifest = { replicas };
    writeFileSync(join(path, manifestFile), `${JSON.stringify(manifest)}\n`);
    return unlock;
  } catch (cause) {
    unlock();
    if (cause instanceof QuorumError) throw cause;
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new QuorumError({ code: "unavailable", message: `cannot use the data directory ${path}: ${reason}`, cause });
  }
}

/**
 * Returns the processes' key file if it exists or `create` is set. An existing key is always used, because encrypted
 * data cannot be opened without it.
 */
export function encryptionKeyFile(path: string, { create }: { readonly create: boolean }): string | undefined {
  const file = join(path, "encryption.key");
  if (create && !existsSync(file)) writeFileSync(file, randomBytes(32).toString("hex"), { mode: 0o600, flush: true });
  return existsSync(file) ? file : undefined;
}

function checkContents({ path, nodes, replicas }: { path: string; nodes: number; replicas: number }): void {
  const entries = readdirSync(path).filter((name) => name !== "logs" && name !== "LOCK");
  if (entries.length === 0) return;
  // 0 stands for an entry that is not a DataNode's directory.
  const ids = entries.map((name) => Number(dataNodeDirectory.exec(name)?.[1] ?? 0));
  const highestId = Math.max(0, ...ids);
  const otherDirAdvice = "choose another --data-dir";
  if (!entries.includes(manifestFile) && !entries.includes(superNodeDirectory)) {
    throw invalidArgument(
      highestId === 0
        ? `${path} has other files in it, but no cluster; ${otherDirAdvice}`
        : `${path} holds DataNodes without their SuperNode; restore ${superNodeDirectory} or ${otherDirAdvice}`,
    );
  }
  if (highestId > nodes) {
    throw invalidArgument(
      `${path} holds a cluster of ${highestId} DataNodes; start it with --nodes ${highestId} or ${otherDirAdvice}`,
    );
  }
  const storedReplicas = readManifest(join(path, manifestFile))?.replicas;
  if (storedReplicas !== undefined && storedReplicas !== replicas) {
    throw invalidArgument(
      `${path} holds a cluster with ${storedReplicas} replicas of each file, which cannot be changed; ` +
        `start it with --replicas ${storedReplicas} or ${otherDirAdvice}`,
    );
  }
}

function readManifest(path: string): Manifest | undefined {
  if (!existsSync(path)) return undefined;
  const content: unknown = JSON.parse(readFileSync(path, "utf8"));
  if (typeof content !== "object" || content === null || !("replicas" in content)) return undefined;
  return typeof content.replicas === "number" ? { replicas: content.replicas } : undefined;
}

function checkSpace(path: string, freeBytesMin: number): void {
  const { freeBytes } = volumeSpace(path);
  if (freeBytes >= freeBytesMin) return;
  throw new QuorumError({
    code: "resource_exhausted",
    message:
      `only ${formatBytes(freeBytes)} are free on the disk of ${path}, but a cluster needs ${formatBytes(freeBytesMin)}; ` +
      "free some space or choose another --data-dir",
  });
}
