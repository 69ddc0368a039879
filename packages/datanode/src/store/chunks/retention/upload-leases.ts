/**
 * Manages the leases of uploads that no version references yet. Also answers StatChunks, which renews a lease and
 * protects the upload from an abort.
 *
 * Every large write waits for a StatChunks, which usually concerns an upload that arrived a moment ago. Its rows are
 * durable, its lease is new, and only memory says that it is abortable (`ChunkIndex.newUploads`), so the answer needs
 * no commit. In all other cases, renewing, protecting and answering are one change of the index.
 */
import type { Buffer } from "node:buffer";
import { type ChunkRange, type Clock, isAbortable, isAborted, isRevivable, reliedOn, renewed } from "@quorumfs/core";
import type { StoredShard } from "@quorumfs/proto";
import { type ChunkContent, type ChunkSender, wholeContentOf } from "../chunk.js";
import type { ChunkDamage } from "../chunk-damage.js";
import type { ChunkIndex } from "../chunk-index.js";
import { chunkKeyOf, type FileOwner, indexedKeyBytes, isShardKey, uploadKeyBytes } from "../chunk-key.js";
import { abortIdBytes, type ChunkRow, openLeaseRow } from "../chunk-rows.js";
import type { IndexChange } from "../index-change.js";
import { pageOf, prefixRange } from "../row-range.js";

/** A renewal that extends a lease by less than this fraction is not worth a write. */
const renewalFractionMin = 1 / 64;

/** Chunks that are looked up in one turn of the event loop. */
const chunksPerTurn = 1024;

export interface UploadLeasesOptions {
  readonly index: ChunkIndex;
  readonly damage: ChunkDamage;
  readonly clock: Clock;
  readonly leaseMs: number;
  /** Called when a retired upload is renewed, to postpone its deletion. */
  readonly onUse: (uploadKey: Buffer) => void;
}

export interface StatOptions {
  /**
   * Restarts the lease, postpones the deletion of retired chunks, and revives those that no version ever referenced.
   */
  readonly renew: boolean;
  /** Omits chunks that were retired after a version had referenced them, because no other version may use them. */
  readonly forVote: boolean;
  /** The caller relies on the answer, so an abort must not delete what is reported. */
  readonly reliedOn: boolean;
}

type StatResults = (ChunkContent | undefined)[];

export class UploadLeases {
  readonly #options: UploadLeasesOptions;

  constructor(options: UploadLeasesOptions) {
    this.#options = options;
  }

  /** Starts or restarts the lease of an upload, for a chunk that has arrived. A client says whether it is short. */
  extend(change: IndexChange, uploadKey: Buffer, sender?: ChunkSender): void {
    const { clock, leaseMs } = this.#options;
    change.updateUpload(uploadKey, (upload) => {
      const lease = renewed(upload, { nowMs: clock.wallMs(), leaseMs });
      return sender?.fromClient ? { ...lease, isShort: sender.shortLease || undefined } : lease;
    });
  }

  /** Restarts the lease and revives those of `chunks` that are retired, unless a version has referenced the upload. */
  renew(change: IndexChange, uploadKey: Buffer, chunks: readonly Buffer[]): void {
    const upload = change.upload(uploadKey);
    if (!upload || !isRevivable(upload)) return;
    this.extend(change, uploadKey);
    for (const key of chunks) {
      const row = change.chunk(key);
      if (typeof row === "object" && isRetired(row)) change.revive(key, row);
    }
  }

  /**
   * Records that another DataNode relies on the local copies of this upload, so that an abort no longer deletes them.
   */
  protect(change: IndexChange, uploadKey: Buffer): void {
    change.updateUpload(uploadKey, (upload) => (upload && isAbortable(upload) ? reliedOn(upload) : undefined));
  }

  /** See `ChunkStore.stat`. */
  async stat(owner: FileOwner, ranges: readonly ChunkRange[], options: StatOptions): Promise<StatResults> {
    const { index, clock } = this.#options;
    const results: StatResults = [];
    let yieldAtCount = chunksPerTurn;
    for (const { upload, first, count } of ranges) {
      const uploadKey = uploadKeyBytes(owner, upload);
      // Postpone deletion here: a reader also needs the retired shards, but the lookups below find only copies.
      if (options.renew && !options.forVote && index.totals.shards > 0) this.#options.onUse(uploadKey);
      for (let at = first; at < first + count;) {
        if (results.length === yieldAtCount) {
          await new Promise<void>((resolve) => clock.endOfTurn(resolve));
          yieldAtCount += chunksPerTurn;
        }
        const end = Math.min(first + count, at + yieldAtCount - results.length);
        const keys: Buffer[] = [];
        for (; at < end; at += 1) keys.push(indexedKeyBytes(uploadKey, at));
        const batchResults =
          this.#statWithoutCommit(uploadKey, keys, options) ??
          (await index.change((change) => this.#statInChange(change, { uploadKey, keys }, options)));
        results.push(...batchResults);
      }
    }
    return results;
  }

  /** See `ChunkStore.statShards`. */
  async statShards(owner: FileOwner, ranges: readonly ChunkRange[], options: StatOptions): Promise<StoredShard[]> {
    const { index, clock } = this.#options;
    const shards: StoredShard[] = [];
    let position = 0;
    let yieldAtPosition = chunksPerTurn;
    for (const { upload, first, count } of ranges) {
      const uploadKey = uploadKeyBytes(owner, upload);
      for (let at = first; at < first + count; at += chunksPerTurn) {
        if (position + at - first >= yieldAtPosition) {
          await new Promise<void>((resolve) => clock.endOfTurn(resolve));
          yieldAtPosition += chunksPerTurn;
        }
        const lastKey = indexedKeyBytes(uploadKey, Math.min(first + count, at + chunksPerTurn) - 1);
        const range = { ...prefixRange(lastKey), start: indexedKeyBytes(uploadKey, at) };
        const keys = pageOf(index.tables.chunks, range, Infinity).flatMap(({ key }) => (isShardKey(key) ? [key] : []));
        if (keys.length === 0) continue;
        const contents =
          this.#statWithoutCommit(uploadKey, keys, options) ??
          (await index.change((change) => this.#statInChange(change, { uploadKey, keys }, options)));
        for (const [slot, key] of keys.entries()) {
          const [piece, content] = [chunkKeyOf(key), contents[slot]];
          if (!piece?.shard || !content) continue;
          const { size, checksum: crc32c } = content;
          shards.push({ chunk: position + piece.index - first, shard: piece.shard, size, crc32c });
        }
      }
      position += count;
    }
    return shards;
  }

  /** @returns undefined if a row has to be written first, or is not durable yet */
  #statWithoutCommit(uploadKey: Buffer, keys: readonly Buffer[], options: StatOptions): StatResults | undefined {
    const { index } = this.#options;
    if (!index.isDurable(index.tables.leases, uploadKey)) return undefined;
    const bytes = index.tables.leases.get(uploadKey);
    if (bytes) {
      const lease = openLeaseRow(uploadKey, bytes);
      if (options.renew && this.#isRenewalDue(lease?.untilMs ?? 0)) return undefined;
      if (options.reliedOn && lease?.abortable) return undefined;
      if (lease?.abortId !== undefined) return undefined;
    }
    const results: StatResults = [];
    for (const key of keys) {
      const row = index.chunk(key);
      if (isRetired(row) || !index.isDurable(index.tables.chunks, key)) return undefined;
      results.push(this.#contentOf(key, row));
    }
    if (options.reliedOn) index.newUploads.delete(uploadKey.toString("latin1"));
    return results;
  }

  #statInChange(
    change: IndexChange,
    { uploadKey, keys }: { readonly uploadKey: Buffer; readonly keys: readonly Buffer[] },
    options: StatOptions,
  ): StatResults {
    const upload = change.upload(uploadKey);
    if (options.renew) {
      const retiredKeys = keys.filter((key) => isRetired(change.chunk(key)));
      if (retiredKeys.length > 0) this.#options.onUse(uploadKey);
      const isRenewalDue = upload?.kind === "leased" && this.#isRenewalDue(upload.untilMs);
      if (isRenewalDue || isAborted(upload) || retiredKeys.length > 0) this.renew(change, uploadKey, retiredKeys);
    }
    if (options.reliedOn) this.protect(change, uploadKey);
    if (options.reliedOn && upload?.kind === "leased" && upload.abortId !== undefined) {
      // The question may be a straggler of the put that was aborted, so the abort stands, but has to begin again.
      const abortId = (upload.abortId + 1) % 2 ** (8 * abortIdBytes);
      change.updateUpload(uploadKey, (lease) => lease && { ...lease, abortId });
    }
    // A download may still read the retired chunks of a version. Those that no version ever referenced count as gone.
    const includesRetired = !options.forVote && upload?.kind === "kept";
    return keys.map((key) => {
      const row = change.chunk(key);
      return isRetired(row) && !includesRetired ? undefined : this.#contentOf(key, row);
    });
  }

  /** For a shard, the content of its whole chunk. */
  #contentOf(key: Buffer, row: ChunkRow | "damaged" | undefined): ChunkContent | undefined {
    if (row === undefined || row === "damaged" || this.#options.damage.has(key)) return undefined;
    return wholeContentOf(row);
  }

  #isRenewalDue(untilMs: number): boolean {
    const { clock, leaseMs } = this.#options;
    return untilMs < clock.wallMs() + leaseMs * (1 - renewalFractionMin);
  }
}

function isRetired(row: ChunkRow | "damaged" | undefined): boolean {
  return typeof row === "object" && row.retiredAtMs > 0;
}
