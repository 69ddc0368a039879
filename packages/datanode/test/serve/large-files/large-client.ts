import { type Duplex, type Extent, extentsBytes, type Manifest, partitionOfChunk, chunksOf } from "@quorumfs/core";
import {
  ChunkServiceService,
  FileServiceService,
  type GetResponse,
  type PutResponse,
  type StatChunksResponse,
  type WriteChunkRequest,
  type WriteChunkResponse,
} from "@quorumfs/proto";
import { crc32c } from "@quorumfs/platform";
import { decodeManifest, encodeManifest } from "@quorumfs/rpc";
import { type PutMore, putRequest, type SmallCluster } from "../../support/small-cluster.js";
import { extentOf, sha256, upload } from "./fixture.js";

const bucket = 1;
const options = { timeoutMs: 10_000 };
const fragmentBytes = 256 * 1024;

export interface PutLarge extends PutMore {
  /** The node to send the request to; defaults to the first. */
  readonly through?: number;
  /** The content, from which the SHA-256 is computed; without it the hash is all zeros. */
  readonly bytes?: Uint8Array;
}

/** A minimal client for chunked files that lets the test control every step. */
export class LargeClient {
  readonly #cluster: SmallCluster;

  constructor(cluster: SmallCluster) {
    this.#cluster = cluster;
  }

  /**
   * Writes each chunk of upload `number` to all its replicas, or only to those that `to` selects by zero-based index.
   */
  async upload(
    path: string,
    number: number,
    bytes: Uint8Array,
    more: {
      readonly chunkBytes?: number;
      readonly first?: number;
      readonly to?: (index: number) => readonly number[];
    } = {},
  ): Promise<Extent> {
    const { first = 0, to } = more;
    const extent = { ...extentOf(number, bytes, more.chunkBytes), first };
    for (const ref of chunksOf([extent], { offset: 0, length: bytes.length })) {
      const content = bytes.subarray(ref.fileOffset, ref.fileOffset + ref.bytes);
      const nodes = to?.(ref.index) ?? this.replicasOf(number, ref.index);
      await Promise.all(nodes.map((node) => this.writeChunk(node, path, { number, index: ref.index }, content)));
    }
    return extent;
  }

  /** The zero-based indices of a chunk's replica nodes. */
  replicasOf(number: number, index: number): readonly number[] {
    const layout = this.#cluster.superNode.cluster.layout;
    const members = layout?.partitions[partitionOfChunk(upload(number), index, layout.partitions.length)]?.nodes ?? [];
    return members.map((id) => this.#cluster.nodes.findIndex(({ nodeId }) => nodeId === id));
  }

  /** @returns whether the node had the chunk already */
  writeChunk(
    node: number,
    path: string,
    chunk: { readonly number: number; readonly index: number },
    bytes: Uint8Array,
  ): Promise<"stored" | "held"> {
    const stream: Duplex<WriteChunkRequest, WriteChunkResponse> = this.#channel(node).duplex(
      ChunkServiceService.writeChunk,
      {},
    );
    return new Promise((resolve, reject) => {
      let proceeded = false;
      stream.onMessage(({ step }) => {
        if (step?.$case === "stored") {
          resolve(proceeded ? "stored" : "held");
          stream.end();
          return;
        }
        proceeded = true;
        for (let at = 0; at < bytes.length; at += fragmentBytes) {
          stream.write({ part: { $case: "data", value: bytes.subarray(at, at + fragmentBytes) } });
        }
      });
      stream.onEnd((error) => reject(error ?? new Error("the stream ended")));
      const owner = { bucket, path };
      const header = {
        owner,
        upload: upload(chunk.number),
        index: chunk.index,
        size: bytes.length,
        crc32c: crc32c(bytes),
      };
      stream.write({ part: { $case: "header", value: header } });
    });
  }

  /** Puts a manifest; the request id is that of upload `number`. */
  put(
    path: string,
    number: number,
    manifest: Partial<Manifest>,
    more: PutLarge & { size?: number } = {},
  ): Promise<PutResponse> {
    const { through = 0, bytes, size = extentsBytes(manifest.extents ?? []), ...rest } = more;
    const message = putRequest(path, "", { requestId: upload(number), ...rest });
    const whole: Manifest = { extents: [], hashState: new Uint8Array(0), ...manifest };
    return this.#channel(through).unary(
      FileServiceService.put,
      {
        ...message,
        manifest: encodeManifest(whole),
        size,
        etag: bytes ? sha256(bytes) : new Uint8Array(32),
      },
      options,
    );
  }

  /** Uploads and puts. */
  async write(path: string, number: number, bytes: Uint8Array, more: PutLarge = {}): Promise<PutResponse> {
    const extent = await this.upload(path, number, bytes);
    return this.put(path, number, { extents: [extent] }, { bytes, ...more });
  }

  get(path: string, more: { readonly through?: number; readonly acceptManifest?: boolean } = {}): Promise<GetResponse> {
    const { through = 0, acceptManifest = true } = more;
    return this.#channel(through).unary(
      FileServiceService.get,
      { bucket: "files", path, consistency: 0, acceptManifest },
      options,
    );
  }

  /** Gets the manifest, then each chunk from the first of its replicas that has it. */
  async read(path: string, more: { readonly through?: number } = {}): Promise<Buffer> {
    const { manifest, file } = await this.get(path, more);
    const { extents } = decodeManifest(manifest);
    const parts: Uint8Array[] = [];
    for (const { upload: id, index, bytes } of chunksOf(extents, { offset: 0, length: file?.size ?? 0 })) {
      parts.push(await this.#readChunk(path, { id, index, bytes }));
    }
    return Buffer.concat(parts);
  }

  async #readChunk(path: string, chunk: { id: Uint8Array; index: number; bytes: number }): Promise<Buffer> {
    let failure: unknown;
    for (const node of this.#cluster.nodes.keys()) {
      try {
        const parts: Uint8Array[] = [];
        const request = {
          owner: { bucket, path },
          upload: chunk.id,
          index: chunk.index,
          offset: 0,
          length: chunk.bytes,
        };
        const answers = this.#channel(node).serverStream(ChunkServiceService.readChunk, request, options);
        for await (const { data } of answers) parts.push(Uint8Array.from(data));
        return Buffer.concat(parts);
      } catch (thrown) {
        failure = thrown;
      }
    }
    throw failure;
  }

  /** Which of the chunks `0` to `count` of an upload node `node` has. */
  async held(node: number, path: string, number: number, count: number): Promise<readonly number[]> {
    const { chunks }: StatChunksResponse = await this.#channel(node).unary(
      ChunkServiceService.statChunks,
      { owner: { bucket, path }, ranges: [{ upload: upload(number), first: 0, count }], renew: false, forVote: false },
      options,
    );
    return chunks.flatMap(({ size }, index) => (size > 0 ? [index] : []));
  }

  #channel(node: number) {
    const address = this.#cluster.nodes[node]?.address ?? "";
    return this.#cluster.network.connect({ address, purpose: "bulk", identity: new Map() });
  }
}
