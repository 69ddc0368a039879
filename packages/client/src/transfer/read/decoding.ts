/**
 * Reads a whole chunk while the holder of a data shard is down, by decoding it here. A DataNode would have to fetch k
 * shards to rebuild the missing one, so nearly twice the chunk would cross the network.
 *
 * This is only a shortcut: if anything goes wrong, a {@link SpanRead} starts over.
 */
import { blockBytes, type CancelTimer, type Duplex, noop, QuorumError, sizeOfShard } from "@quorumfs/core";
import { computeShards, crc32c } from "@quorumfs/platform";
import { ChunkServiceService, type ReadChunkRequest, type ReadChunkResponse } from "@quorumfs/proto";
import type { ShardRoute } from "../../cluster/shard-route.js";
import type { BulkPeer } from "../../routing/bulk-peer.js";
import type { TransferContext } from "../context.js";
import { SpanRead, type SpanReadOptions, stallMs } from "./span.js";

/** The shard to read in place of each data shard: that shard itself, or a parity shard. */
export type ShardSources = readonly { readonly number: number; readonly peer: BulkPeer }[];

/** Undefined if all data shards can be read, or if too few holders are known to be fast. */
export function sourcesToDecode(
  { clock, dataNodes }: TransferContext,
  { scheme, holders }: ShardRoute,
): ShardSources | undefined {
  const shards = holders.map((node, number) => {
    const target = dataNodes.target(node);
    // Tier 0: the node is neither suspect nor down.
    const isUp = target?.tier === 0 && target.bulk.backoffRemainingMs(clock.nowMs()) === 0;
    return isUp ? { number, peer: target.bulk } : undefined;
  });
  const data = shards.slice(0, scheme.data);
  // With one data shard, every shard is a full copy, so there is nothing to decode.
  if (scheme.data === 1 || !data.includes(undefined)) return undefined;
  const parity = shards.slice(scheme.data).filter((shard) => shard !== undefined);
  // On a slow link, starting over would cost too much.
  const sources = data.flatMap((shard) => shard ?? parity.shift() ?? []).filter(({ peer }) => peer.isFast);
  return sources.length === scheme.data ? sources : undefined;
}

export interface DecodingReadOptions extends SpanReadOptions {
  readonly route: ShardRoute;
  readonly sources: ShardSources;
}

interface IncomingShard {
  readonly number: number;
  readonly peer: BulkPeer;
  readonly stream: Duplex<ReadChunkRequest, ReadChunkResponse>;
  readonly fragments: Uint8Array[];
  missingBytes: number;
}

export class DecodingRead {
  readonly #context: TransferContext;
  readonly #options: DecodingReadOptions;
  /** Empty once the read has ended, was cancelled, or has started over. */
  #shards: readonly IncomingShard[] = [];
  #cancelTimer: CancelTimer = noop;
  #verifiedFragments: Uint8Array[] | undefined;
  #fallback: SpanRead | undefined;

  constructor(context: TransferContext, options: DecodingReadOptions) {
    this.#context = context;
    this.#options = options;
  }

  start(): void {
    this.#shards = this.#options.sources.map((source) => this.#open(source));
    this.#restartStallTimer();
  }

  take(): Uint8Array | undefined {
    return this.#fallback?.take() ?? this.#verifiedFragments?.shift();
  }

  get done(): boolean {
    return this.#fallback?.done ?? this.#verifiedFragments?.length === 0;
  }

  get error(): QuorumError | undefined {
    return this.#fallback?.error;
  }

  cancel(): void {
    const shards = this.#shards;
    this.#shards = [];
    this.#cancelTimer();
    for (const { stream, missingBytes } of shards) if (missingBytes !== 0) stream.cancel();
    this.#fallback?.cancel();
  }

  #open({ number, peer }: ShardSources[number]): IncomingShard {
    const { owner, chunkRef, route } = this.#options;
    const id = { ...route.scheme, number };
    const stream = peer.channel.duplex(ChunkServiceService.readChunk, {});
    const shard: IncomingShard = { number, peer, stream, fragments: [], missingBytes: sizeOfShard(id, chunkRef.bytes) };
    stream.onMessage(({ data }) => {
      if (!this.#shards.includes(shard)) return;
      shard.fragments.push(data);
      shard.missingBytes -= data.length;
      if (shard.missingBytes < 0) this.#fallBack("a shard is too long");
      else if (this.#shards.every(({ missingBytes }) => missingBytes === 0)) this.#decode();
      else this.#restartStallTimer();
    });
    stream.onEnd((error) => {
      if (!this.#shards.includes(shard) || shard.missingBytes === 0) return;
      this.#fallBack(error ? QuorumError.from(error).message : "a shard is too short");
    });
    // A length of 0 reads to the end of the shard.
    stream.write({
      owner: { bucket: owner.bucket, path: owner.path },
      upload: chunkRef.upload,
      index: chunkRef.index,
      shard: id,
      offset: 0,
      length: 0,
      largePieces: stream.isBulk || undefined,
    });
    stream.end();
    return shard;
  }

  #restartStallTimer(): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#context.clock.after(Math.min(stallMs, this.#options.timeoutMs / 2), () => {
      for (const { peer, missingBytes } of this.#shards) if (missingBytes > 0) peer.isFast = false;
      this.#fallBack("a holder is not sending any data");
    });
  }

  #decode(): void {
    const { chunkRef, route, onChange } = this.#options;
    const blocks = this.#shards.map(({ number, fragments }) => ({
      number,
      blocks: fragments.flatMap(splitIntoBlocks),
    }));
    for (let index = 0; index < (blocks[0]?.blocks.length ?? 0); index += 1) {
      const row = blocks.map((shard) => [shard.number, shard.blocks[index] ?? new Uint8Array()] as const);
      // Each parity shard is overwritten with the data shard that it stands in for.
      const missing = row.flatMap(([number, block], slot) => (number === slot ? [] : [[slot, block] as const]));
      computeShards(route.scheme, new Map(row), new Map(missing));
    }
    const decoded: Uint8Array[] = [];
    let [size, checksum] = [0, 0];
    for (const padded of this.#shards.flatMap(({ fragments }) => fragments)) {
      const bytes = padded.subarray(0, chunkRef.bytes - size);
      if (bytes.length > 0) decoded.push(bytes);
      size += bytes.length;
      checksum = crc32c(bytes, checksum);
    }
    if (checksum !== chunkRef.checksum) return this.#fallBack("the decoded chunk does not match its checksum");
    this.cancel();
    this.#verifiedFragments = decoded;
    onChange();
  }

  #fallBack(reason: string): void {
    const { name, chunkRef } = this.#options;
    this.#context.log.debug("chunk.decode-failed", { file: name, chunk: chunkRef.index, error: reason });
    this.cancel();
    this.#fallback = new SpanRead(this.#context, this.#options);
    this.#fallback.start();
  }
}

function splitIntoBlocks(bytes: Uint8Array): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / blockBytes) }, (_, index) =>
    bytes.subarray(index * blockBytes, (index + 1) * blockBytes),
  );
}
