import { createHash } from "node:crypto";
import { comparePaths, conditionFailed, parseFileName, QuorumError } from "@quorumfs/core";
import type { BucketInfo, FileInfo, ListEntry, PutOptions, QuorumFs } from "@quorumfs/client";

interface Stored {
  readonly content: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly version: number;
  readonly atMs: number;
}

/** A minimal fake cluster for upload records: small files and their modification times. */
export class MemoryFiles {
  readonly files = new Map<string, Stored>();
  /** Bucket names by id. */
  readonly buckets = new Map<number, string>();
  /** The object names of the uploads that were aborted, and of those that were renewed. */
  readonly aborted: string[] = [];
  readonly renewed: string[] = [];
  /** A test can make this throw to fail a renewal. */
  onRenew: (name: string) => void = () => undefined;
  nowMs = 0;
  readonly time = { now: async () => new Date(this.nowMs) };
  #version = 0;

  /** The client interface that the gateway uses. */
  get fs(): QuorumFs {
    const vote = { acknowledged: [1, 2], replicas: [1, 2, 3], durability: "fsync" as const };
    const known = (): readonly BucketInfo[] =>
      [...this.buckets].map(([id, name]) => ({ id, name })) as unknown as readonly BucketInfo[];
    const fs = {
      put: async (name: string, content: string, { attributes = {}, ifMatch }: PutOptions = {}) => {
        if (ifMatch !== undefined)
          throw conditionFailed({ file: name, condition: { kind: "absent" }, currentVersion: 1 });
        this.#version += 1;
        this.files.set(name, {
          content,
          attributes: typeof attributes === "function" ? {} : attributes,
          version: this.#version,
          atMs: this.nowMs,
        });
        return { file: this.#info(name), ...vote };
      },
      get: async (name: string) => ({ file: this.#info(name), content: Buffer.from(this.#found(name).content) }),
      stat: async (name: string) => ({ file: this.#info(name), ...vote }),
      delete: async (name: string) => void (this.#found(name) && this.files.delete(name)),
      list: (bucket: string, options: { readonly prefix?: string; readonly after?: string }) =>
        this.#list(bucket, options),
      buckets: { known, create: async (name: string) => void this.buckets.set(this.buckets.size + 100, name) },
      time: this.time,
      uploads: {
        abort: async (name: string) => void this.aborted.push(name),
        renew: async (name: string) => {
          this.onRenew(name);
          this.renewed.push(name);
        },
      },
    };
    return fs as unknown as QuorumFs;
  }

  async *#list(
    bucket: string,
    { prefix = "", after = "" }: { readonly prefix?: string; readonly after?: string },
  ): AsyncGenerator<ListEntry> {
    const paths = [...this.files.keys()]
      .map((name) => parseFileName(name))
      .filter((file) => file.bucket === bucket && file.path.startsWith(prefix) && comparePaths(file.path, after) > 0);
    for (const { path } of paths.sort((a, b) => comparePaths(a.path, b.path))) {
      yield { kind: "file", ...this.#info(`${bucket}/${path}`) };
    }
  }

  #found(name: string): Stored {
    const stored = this.files.get(name);
    if (stored) return stored;
    throw new QuorumError({ code: "not_found", message: `${name} does not exist` });
  }

  #info(name: string): FileInfo {
    const { content, attributes, version, atMs } = this.#found(name);
    const etag = createHash("sha256").update(content).digest("hex");
    const { bucket, path } = parseFileName(name);
    return { name, bucket, path, version, size: content.length, etag, modifiedAt: new Date(atMs), attributes };
  }
}
