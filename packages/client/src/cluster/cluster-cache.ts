/**
 * Caches the latest cluster view in a file, so that a program can start while no SuperNode answers. The cache is tied
 * to the endpoints it came from; used with another cluster's, it would lead a program to the wrong files.
 */
import { type Log, noop, QuorumError } from "@quorumfs/core";
import { crc32c, type PrivateFile } from "@quorumfs/platform";
import { Cluster } from "@quorumfs/proto";

const formatName = "quorumfs-cluster-1";

export interface ClusterCacheOptions {
  readonly file: PrivateFile;
  readonly endpoints: readonly string[];
  readonly isWriteOnly?: boolean;
  readonly log: Log;
}

export class ClusterCache {
  readonly #options: ClusterCacheOptions;
  /** The view to write once the current write has finished. */
  #pendingCluster: Cluster | undefined;
  #writing: Promise<void> | undefined;

  constructor(options: ClusterCacheOptions) {
    this.#options = options;
  }

  /** @returns undefined if there is no usable cache; the reason is logged */
  async load(): Promise<Cluster | undefined> {
    const { file, endpoints, isWriteOnly, log } = this.#options;
    if (isWriteOnly) return undefined;
    const ignoreCache = (reason: string): undefined =>
      void log.warn("cluster.cache-ignored", { file: file.path, reason });
    try {
      const text = await file.read();
      if (text === undefined) return undefined;
      const stored = parse(text);
      if (!stored) return ignoreCache("it is damaged, or was written by another release");
      if (stored.endpoints.some((endpoint) => endpoints.includes(endpoint))) return stored.cluster;
      return ignoreCache(`it was written for the SuperNode at ${stored.endpoints.join(", ")}`);
    } catch (thrown) {
      return ignoreCache(QuorumError.from(thrown).message);
    }
  }

  /** Writes in the background. If several views are waiting, only the latest is written. */
  save(cluster: Cluster): void {
    this.#pendingCluster = cluster;
    this.#writing ??= this.#write();
  }

  async #write(): Promise<void> {
    const { file, endpoints, log } = this.#options;
    while (this.#pendingCluster) {
      const cluster = this.#pendingCluster;
      this.#pendingCluster = undefined;
      try {
        const text = textOf({ endpoints, cluster });
        // Spares each short command an fsync.
        if (text !== (await file.read().catch(noop))) await file.write(text);
      } catch (thrown) {
        log.warn("cluster.cache-not-written", { file: file.path, reason: QuorumError.from(thrown).message });
      }
    }
    this.#writing = undefined;
  }

  /** Resolves when all pending writes have finished. */
  async settled(): Promise<void> {
    await this.#writing;
  }
}

interface StoredCluster {
  readonly endpoints: readonly string[];
  readonly cluster: Cluster;
}

function textOf({ endpoints, cluster }: StoredCluster): string {
  const content = `${endpoints.join(" ")}\n${Buffer.from(Cluster.encode(cluster).finish()).toString("base64")}\n`;
  return `${formatName} ${checksumOf(content)}\n${content}`;
}

/** @returns undefined if the text was not written by {@link textOf} */
function parse(text: string): StoredCluster | undefined {
  const header = text.slice(0, text.indexOf("\n") + 1);
  const content = text.slice(header.length);
  if (header !== `${formatName} ${checksumOf(content)}\n`) return undefined;
  const [endpoints = "", cluster = ""] = content.split("\n");
  return { endpoints: endpoints.split(" "), cluster: Cluster.decode(Buffer.from(cluster, "base64")) };
}

function checksumOf(content: string): string {
  return crc32c(Buffer.from(content)).toString(16).padStart(8, "0");
}
