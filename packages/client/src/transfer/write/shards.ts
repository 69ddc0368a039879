/**
 * Codes one chunk and sends each shard to its holder (PROTOCOL.md, "Writing shards at once"). The chunk is stored only
 * when all holders have answered. Nothing is retried: if one fails or is late, the chunk is written as copies, and the
 * DataNodes later complete the shards that did arrive.
 */
import {
  assert,
  blockBytes,
  type CancelTimer,
  checksumOfBlocks,
  dataShardSpan,
  type ShardId,
  noop,
  QuorumError,
  type ShardLocation,
} from "@quorumfs/core";
import { crc32c, encodeShards, plainBuffers } from "@quorumfs/platform";
import type { ChunkDigest } from "@quorumfs/proto";
import type { BulkPeer } from "../../routing/bulk-peer.js";
import type { TransferContext } from "../context.js";
import type { ChunkStorage, OutgoingChunk } from "./chunk.js";
import { ChunkUpload } from "./replication.js";
import { ChunkWrite } from "./stream.js";

// Once a holder has stored its shard, the next must follow within this time, or twice the time so far if that is more.
const lateMs = 1_000;
// Until then, all may be waiting for room, and only this long without any progress counts as late.
const silentMs = 5_000;
// Each attempt that fails writes the chunk twice, so a holder gets no shards for a while. Waiting costs more than a
// refusal, which may only mean that the holder's view is a moment behind.
const pauseAfterRefusalMs = 2_000;
const pauseAfterDelayMs = 10_000;

export class ShardUpload implements ChunkStorage {
  readonly #context: TransferContext;
  readonly #chunk: OutgoingChunk;
  readonly #locations: readonly ShardLocation[];
  /** The writes that have not ended. */
  readonly #writes = new Set<ChunkWrite>();
  #shards: ReadonlyMap<number, Uint8Array> = new Map();
  #copies: ChunkUpload | undefined;
  #cancelTimer: CancelTimer = noop;

  constructor(context: TransferContext, chunk: OutgoingChunk, locations: readonly ShardLocation[]) {
    this.#context = context;
    this.#chunk = chunk;
    this.#locations = locations;
  }

  start(): void {
    const targets = this.#locations.flatMap(({ node, shard }) => {
      const peer = this.#readyPeer(node);
      return peer ? [{ peer, shard }] : [];
    });
    if (targets.length < this.#locations.length) return this.#writeCopies();
    try {
      this.#send(targets);
    } catch (thrown) {
      this.#fallBack(QuorumError.from(thrown).message);
    }
  }

  cancel(error: QuorumError): void {
    if (this.#copies) this.#copies.cancel(error);
    else if (this.#writes.size > 0) this.#settle(error);
  }

  #readyPeer(node: number): BulkPeer | undefined {
    const target = this.#context.dataNodes.target(node);
    const nowMs = this.#context.clock.nowMs();
    // Tier 0: the node is neither suspect nor down.
    if (target?.tier !== 0 || target.bulk.backoffRemainingMs(nowMs) > 0) return undefined;
    return nowMs < target.bulk.noShardsUntilMs ? undefined : target.bulk;
  }

  #send(targets: readonly (Pick<ShardLocation, "shard"> & { readonly peer: BulkPeer })[]): void {
    const { owner, upload, index, buffer, onReceipt, shortLease } = this.#chunk;
    const [first] = targets;
    assert(first !== undefined, "a scheme has shards");
    this.#shards = encodeShards(buffer.bytes, first.shard, [...targets.keys()]);
    const whole = { size: buffer.size, blockCrc32c: blockChecksums(buffer.bytes) };
    const common = { owner: { ...owner }, upload, index, whole, shortLease, wantsReceipt: onReceipt && true };
    for (const { peer, shard } of targets) {
      const bytes = this.#shards.get(shard.number);
      assert(bytes !== undefined, "every shard was encoded");
      const write: ChunkWrite = new ChunkWrite({
        peer,
        header: { ...common, shard, size: bytes.length, crc32c: checksumOfShard(shard, bytes, whole) },
        bytes,
        clock: this.#context.clock,
        onProgress: noop,
        onEnd: (error) => (error ? this.#onFailed(write, error) : this.#onStored(write, bytes.length)),
      });
      this.#writes.add(write);
    }
    this.#watchSilence();
  }

  #watchSilence(): void {
    const { clock } = this.#context;
    const lastProgressAtMs = Math.max(...[...this.#writes].map((write) => write.lastProgressAtMs));
    const remainingMs = lastProgressAtMs + Math.min(silentMs, this.#chunk.timeoutMs) - clock.nowMs();
    if (remainingMs <= 0) this.#onLate();
    else this.#cancelTimer = clock.after(Math.ceil(remainingMs), () => this.#watchSilence());
  }

  #onStored(write: ChunkWrite, bytes: number): void {
    const { clock } = this.#context;
    const elapsedMs = clock.nowMs() - write.startedAtMs;
    if (write.receipt) this.#chunk.onReceipt?.(write.receipt);
    write.peer.recordSuccess();
    write.peer.recordTransfer(bytes, elapsedMs);
    this.#writes.delete(write);
    if (this.#writes.size === 0) return this.#settle(undefined);
    this.#cancelTimer();
    this.#cancelTimer = clock.after(Math.max(lateMs, 2 * elapsedMs), () => this.#onLate());
  }

  #onFailed({ peer }: ChunkWrite, error: QuorumError): void {
    // Other bytes are stored under this name. Copies on further nodes would only hide that.
    if (error.code === "invalid_argument") return this.#settle(error);
    // One bucket's quota says nothing about the holder.
    if (!error.details.quotaExceeded) peer.noShardsUntilMs = this.#context.clock.nowMs() + pauseAfterRefusalMs;
    this.#fallBack(`DataNode ${peer.id}: ${error.message}`);
  }

  #onLate(): void {
    const peers = [...this.#writes].map(({ peer }) => peer);
    for (const peer of peers) peer.noShardsUntilMs = this.#context.clock.nowMs() + pauseAfterDelayMs;
    this.#fallBack(`late: DataNode ${peers.map(({ id }) => id).join(", ")}`);
  }

  #fallBack(reason: string): void {
    this.#context.log.debug("chunk.shards-abandoned", { chunk: this.#chunk.title, reason });
    this.#stop();
    // The parity is not reused, since a cancelled write may still refer to it.
    this.#shards = new Map();
    this.#writeCopies();
  }

  #writeCopies(): void {
    this.#copies = new ChunkUpload(this.#context, this.#chunk);
    this.#copies.start();
  }

  #settle(error: QuorumError | undefined): void {
    this.#stop();
    // The pool ignores the data shards, which are views of the chunk's buffer.
    if (!error) for (const bytes of this.#shards.values()) plainBuffers.giveBack(bytes);
    this.#chunk.onSettled(error);
    this.#context.buffers.giveBack(this.#chunk.buffer);
    this.#chunk.onReleased();
  }

  #stop(): void {
    this.#cancelTimer();
    for (const write of this.#writes) write.cancel();
    this.#writes.clear();
  }
}

/** A data shard that consists of the chunk's blocks is not read again. */
function checksumOfShard(shard: ShardId, bytes: Uint8Array, whole: ChunkDigest): number {
  const { offset, end } = dataShardSpan(shard, whole.size);
  const isWholeBlocks = offset % blockBytes === 0 && (end % blockBytes === 0 || end === whole.size);
  if (shard.number >= shard.data || !isWholeBlocks) return crc32c(bytes);
  const blocks = whole.blockCrc32c.slice(offset / blockBytes, Math.ceil(end / blockBytes));
  return checksumOfBlocks({ size: bytes.length, blocks });
}

function blockChecksums(bytes: Uint8Array): number[] {
  return Array.from({ length: Math.ceil(bytes.length / blockBytes) }, (_, block) =>
    crc32c(bytes.subarray(block * blockBytes, (block + 1) * blockBytes)),
  );
}
