/** A client that writes, puts and aborts files of one chunk call by call, in any order. */
import { Buffer } from "node:buffer";
import { crc32c } from "@quorumfs/platform";
import { ChunkServiceService, FileServiceService } from "@quorumfs/proto";
import { encodeManifest } from "@quorumfs/rpc";
import type { SimulatedCluster } from "../../../src/system/cluster/simulated-cluster.js";

const call = { timeoutMs: 8000 };

export interface Chunk {
  readonly owner: { readonly bucket: number; readonly path: string };
  readonly upload: Uint8Array;
  readonly index: number;
  readonly bytes: Buffer;
}

export class Uploader {
  /** How many times a coordinator has asked another node for its chunks. */
  questions = 0;
  readonly #cluster: SimulatedCluster;
  readonly #network;
  #uploads = 0;

  private constructor(cluster: SimulatedCluster, network) {
    this.#cluster = cluster;
    this.#network = network;
    const { observe } = cluster.network;
    cluster.network.observe = (path, message) => {
      observe(path, message);
      if (message.calls?.some((one) => one.call?.value.forVote) || message.forVote) this.questions += 1;
    };
  }

  static async connect(cluster: SimulatedCluster): Promise<Uploader> {
    return new Uploader(cluster, cluster.network.of((await cluster.connect()).process));
  }

  /** The chunk of a new file in the bucket with this id. */
  newChunk(bucket: number): Chunk {
    this.#uploads += 1;
    const path = `file${this.#uploads}`;
    return {
      owner: { bucket, path },
      upload: Buffer.alloc(16, this.#uploads),
      index: 0,
      bytes: Buffer.alloc(132_000, path),
    };
  }

  /** @returns the receipts of these nodes */
  async write(chunk: Chunk, nodes = [1, 2, 3]): Promise<Buffer> {
    return Buffer.concat(await Promise.all(nodes.map((node) => this.#writeTo(node, chunk))));
  }

  /** @returns "done", or the code of the error */
  put(node: number, { owner, upload, index, bytes }: Chunk, receipts: Uint8Array, mutation = {}): Promise<string> {
    const extent = { upload, first: index, chunkBytes: 2 ** 22, lastBytes: bytes.length, checksums: [crc32c(bytes)] };
    const request = {
      bucket: "box",
      path: owner.path,
      content: new Uint8Array(0),
      etag: new Uint8Array(32),
      attributes: new Map(),
      mutation: { requestId: upload, mayHaveRun: false, mayBeRepeated: false, seenVersion: 0, ...mutation },
      manifest: encodeManifest({ extents: [extent], hashState: new Uint8Array(0) }),
      size: bytes.length,
      receipts,
    };
    return this.#unary(node, FileServiceService.put, request).then(
      () => "done",
      ({ code }) => code,
    );
  }

  /** @returns how many of these nodes have freed something */
  async abort({ owner, upload }: Pick<Chunk, "owner" | "upload">, nodes = [1, 2, 3]): Promise<number> {
    const answers = await Promise.allSettled(
      nodes.map((node) => this.#unary(node, ChunkServiceService.abortUpload, { owner, upload })),
    );
    return answers.filter((answer) => answer.status === "fulfilled" && answer.value.freedBytes > 0).length;
  }

  /** Asks node 1 about the chunk, as this coordinator would before a vote. */
  countAs({ clusterId, node }, { owner, upload, index }: Chunk) {
    const identity = new Map(Object.entries({ "quorumfs-cluster": clusterId, "quorumfs-node": `${node}` }));
    const request = { owner, ranges: [{ upload, first: index, count: 1 }], renew: true, forVote: true };
    return this.#unary(1, ChunkServiceService.statChunks, request, identity);
  }

  #writeTo(node: number, { bytes, ...name }: Chunk): Promise<Uint8Array> {
    const stream = this.#channel(node).duplex(ChunkServiceService.writeChunk, {});
    const header = { ...name, size: bytes.length, crc32c: crc32c(bytes), wantsReceipt: true };
    return new Promise((resolve, reject) => {
      stream.onMessage(({ step }) => {
        if (step?.$case === "stored") resolve(step.value.receipt ?? new Uint8Array(0));
        else stream.write({ part: { $case: "data", value: bytes } });
      });
      stream.onEnd(reject);
      stream.write({ part: { $case: "header", value: header } });
    });
  }

  async #unary(node: number, method, request, identity = new Map()) {
    const channel = this.#channel(node, identity);
    try {
      return await channel.unary(method, request, call);
    } finally {
      channel.close();
    }
  }

  #channel(node: number, identity = new Map()) {
    const address = `${this.#cluster.dataNodes[node - 1].machine.name}:7001`;
    return this.#network.connect({ address, purpose: "bulk", identity });
  }
}
