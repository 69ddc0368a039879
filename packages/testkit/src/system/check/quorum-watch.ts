/**
 * Says whether a request may fail: only if the machines that run lack a quorum, or the pieces of the file's content.
 * A partition counts by the group that holds it, whatever nodes are joining, so a move is never an excuse.
 */
import { Buffer } from "node:buffer";
import {
  assert,
  assignmentAt,
  assignmentsOf,
  bucketId,
  filePartition,
  firstQuorumsOf,
  quorumsFor,
} from "@quorumfs/core";
import type { Partition } from "@quorumfs/proto";
import { decodeManifest } from "@quorumfs/rpc";
import type { Volume } from "../storage/volume.js";
import { acceptsIn } from "./ballot-watch.js";
import type { LayoutWatch } from "./layout-watch.js";

/** A `list` and a `large put` may need any partition. */
export interface Need {
  readonly kind: "get" | "put" | "large put" | "list";
  readonly bucket: string;
  readonly path: string;
}

export class QuorumWatch {
  readonly #layouts: LayoutWatch;
  readonly #running: () => ReadonlyMap<number, Volume>;
  /** By bucket id and path, the uploads that were ever voted on. Each has one chunk. */
  readonly #uploads = new Map<string, Set<string>>();

  /** @param running the disks of the DataNodes that run, by id */
  constructor(layouts: LayoutWatch, running: () => ReadonlyMap<number, Volume>) {
    this.#layouts = layouts;
    this.#running = running;
  }

  /** Takes every message on the network. */
  observe(route: string, message: unknown): void {
    for (const { bucket, path, value } of acceptsIn(route, message)) {
      if (value.content.kind !== "manifest") continue;
      const uploads = this.#uploads.get(`${bucket}/${path}`) ?? new Set();
      for (const { upload } of decodeManifest(value.content.bytes).extents)
        uploads.add(Buffer.from(upload).toString("latin1"));
      this.#uploads.set(`${bucket}/${path}`, uploads);
    }
  }

  mayFail({ kind, bucket: name, path }: Need): boolean {
    const { cluster } = this.#layouts;
    const bucket = cluster?.buckets.find((one) => one.name === name);
    assert(cluster !== undefined && bucket !== undefined, "the bucket of a request has been published");
    const running = this.#running();
    // A read may have to write its value back, so every request counts as needing both quorums.
    const lacksQuorum = ({ nodes }: Partition): boolean => {
      const { read, write } = quorumsFor(firstQuorumsOf(bucket, cluster.replicas), nodes.length);
      return nodes.filter((node) => running.has(node)).length < Math.max(read, write);
    };
    if (kind === "list" || kind === "large put") return assignmentsOf(cluster.layout).some(lacksQuorum);
    const partition = assignmentAt(cluster.layout, filePartition(cluster.layout, bucketId(bucket.id), path));
    assert(partition !== undefined, "every file has a partition");
    if (lacksQuorum(partition)) return true;
    const uploads = kind === "get" ? [...(this.#uploads.get(`${bucket.id}/${path}`) ?? [])] : [];
    return uploads.some((upload) => !isReadable(upload, [...running.values()]));
  }
}

function isReadable(upload: string, volumes: readonly Volume[]): boolean {
  // After the upload id, a key has the index (4 bytes), and for a shard its k, m and number.
  const suffixes = volumes.flatMap((volume) =>
    [...volume.rows("chunks").entries()].flatMap(([key]) => {
      const at = key.indexOf(upload);
      return at < 0 ? [] : [key.slice(at + 20)];
    }),
  );
  const pieces = new Set(suffixes);
  return pieces.has("") || [...pieces].some((shard) => pieces.size >= shard.charCodeAt(0));
}
