/**
 * Finds out which names and headers an S3 store preserves, by writing empty objects to a scratch directory. Stores
 * often accept a request and then store something different, so the lack of an error proves nothing, and testing with
 * real files could damage other copies.
 *
 * Each probe runs only when a file needs it, and at most once. Most replications therefore never write a probe.
 */
import { QuorumError, type Random } from "@quorumfs/core";
import type { S3Client, S3Headers, S3Object } from "../s3/s3-client.js";
import { alteredHeaders, metaPrefix } from "./s3-headers.js";

/** How the names of all scratch objects begin. */
const probePrefix = ".quorumfs-probe-";
/** What follows: the process's id, and the number of the probe. */
const probeDirectory = /^[0-9a-f]{8}-\d+\//;

const probeHeaders = { [`${metaPrefix}probe`]: "1" };

export class S3Probe {
  /** How the keys of all processes' probes begin. */
  readonly #prefix: string;
  readonly #root: string;
  readonly #s3: S3Client;
  readonly #results = new Map<string, Promise<boolean>>();
  #directoryCount = 0;

  constructor(s3: S3Client, prefix: string, random: Random) {
    this.#s3 = s3;
    this.#prefix = prefix + probePrefix;
    this.#root = `${this.#prefix}${random.bytes(4).toHex()}-`;
  }

  /** Whether this process or an earlier one has written the object for a probe. */
  isScratch({ key, size }: S3Object): boolean {
    return size === 0 && key.startsWith(this.#prefix) && probeDirectory.test(key.slice(this.#prefix.length));
  }

  /** Call it before the first probe. It ignores failures: the access key may lack the right to delete. */
  async removeLeftovers(): Promise<void> {
    const objects = await Array.fromAsync(this.#s3.list({ prefix: this.#prefix })).catch(() => []);
    for (const { key } of objects.filter((one) => this.isScratch(one)).toReversed())
      await this.#s3.delete(key).catch(() => undefined);
  }

  /** Whether objects of these names can exist together, each listed as it was named. @param names in byte order */
  keepsNames(names: readonly string[]): Promise<boolean> {
    return this.#probeOnce(names, probeHeaders);
  }

  /** Whether this header comes back as it was sent. */
  keepsHeader(name: string, value: string): Promise<boolean> {
    return this.#probeOnce(["a"], { [name]: value });
  }

  #probeOnce(names: readonly string[], headers: S3Headers): Promise<boolean> {
    const cacheKey = JSON.stringify([names, headers]);
    return this.#results.getOrInsertComputed(cacheKey, () =>
      this.#runProbe(names, headers).catch((error: unknown) => {
        this.#results.delete(cacheKey);
        throw error;
      }),
    );
  }

  async #runProbe(names: readonly string[], headers: S3Headers): Promise<boolean> {
    const directory = `${this.#root}${(this.#directoryCount += 1)}/`;
    const keys = names.map((name) => directory + name);
    try {
      for (const key of keys) await this.#s3.put(key, Buffer.alloc(0), headers);
      if ((await this.#keysIn(directory)).join() !== keys.join()) return false;
      for (const key of keys) if (!(await this.#hasHeaders(key, headers))) return false;
      return true;
    } catch (thrown) {
      if (QuorumError.from(thrown).retryable) throw thrown;
      // Check that the store accepts an ordinary object. Otherwise the refusal says nothing about the probe, and this
      // throws.
      await this.#s3.put(`${directory}ordinary`, Buffer.alloc(0));
      return false;
    } finally {
      // Ignore failures: the access key may lack the right to delete.
      await this.#clear(directory, keys).catch(() => undefined);
    }
  }

  async #hasHeaders(key: string, headers: S3Headers): Promise<boolean> {
    const head = await this.#s3.head(key);
    return head !== undefined && alteredHeaders(headers, head).length === 0;
  }

  /**
   * Deletes the written keys and then the listed ones, because the store may hide keys or list them under other names.
   */
  async #clear(directory: string, writtenKeys: readonly string[]): Promise<void> {
    for (const key of writtenKeys.toReversed()) await this.#s3.delete(key).catch(() => undefined);
    for (const key of (await this.#keysIn(directory)).toReversed()) await this.#s3.delete(key);
  }

  async #keysIn(prefix: string): Promise<readonly string[]> {
    return Array.fromAsync(this.#s3.list({ prefix }), ({ key }) => key);
  }
}
