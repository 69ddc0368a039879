/** Says which files and uploads have chunks on this node, and what the node knows of them. It changes nothing. */
import { Buffer } from "node:buffer";
import { type BucketId, type Clock, expiryTimeMs, isLeaseOver } from "@quorumfs/core";
import { bucketBytes } from "../records/record-key.js";
import type { LeasedUpload } from "./chunk.js";
import type { ChunkIndex } from "./chunk-index.js";
import type { ChunkKeeper } from "./retention/chunk-keeper.js";
import { type FileOwner, ownerKeyBytes, ownerKeyOf, uploadKeyBytes, uploadKeyOf } from "./chunk-key.js";
import { openLeaseRow, openOwnerRow } from "./chunk-rows.js";
import type { Reaper } from "./retention/reaper.js";
import { keyAfter, pageOf, prefixRange, wholeTable } from "./row-range.js";

interface ChunkOwnersOptions {
  readonly index: ChunkIndex;
  readonly keeper: Pick<ChunkKeeper, "filesWithUnknownVersion">;
  readonly reaper: Pick<Reaper, "announcedAtMs">;
  readonly clock: Clock;
}

export class ChunkOwners {
  readonly #options: ChunkOwnersOptions;
  readonly #index: ChunkIndex;

  constructor(options: ChunkOwnersOptions) {
    this.#options = options;
    this.#index = options.index;
  }

  /**
   * Whether this node knows of a chosen version of the file. The node remembers that as long as it has any of the
   * file's chunks.
   */
  knowsChosenVersion(owner: FileOwner): boolean {
    return this.knownVersionCounter(owner) > 0;
  }

  /** The counter of the newest chosen version of the file that this node has heard of; 0 if none. */
  knownVersionCounter(owner: FileOwner): number {
    const ownerKey = ownerKeyBytes(owner);
    const row = this.#index.tables.owners.get(ownerKey);
    const version = row && openOwnerRow(ownerKey, Buffer.from(row));
    return version?.counter ?? 0;
  }

  /**
   * Files with uploads whose lease expired before any version referenced them, and files whose version is unknown. A
   * file is yielded once per upload. Each needs an identity round, then a `keep` of the result with
   * `afterIdentityRound`.
   */
  async *lapsedUploads(): AsyncGenerator<{ readonly owner: FileOwner }, void, undefined> {
    for (const owner of this.#options.keeper.filesWithUnknownVersion) yield { owner };
    for await (const { key, value } of this.#index.scan(this.#index.tables.leases, wholeTable)) {
      const lease = openLeaseRow(key, value);
      const nowMs = expiryTimeMs(this.#options.clock);
      // An upload with no bytes left was already retired after the previous round.
      // A damaged lease counts as expired.
      const hasExpired = lease
        ? lease.bytes > 0 && isLeaseOver({ kind: "leased", untilMs: lease.untilMs }, nowMs)
        : true;
      const upload = hasExpired ? uploadKeyOf(key) : undefined;
      if (upload) yield { owner: upload.owner };
    }
  }

  /** In the order of their files. */
  async *leasedUploads(): AsyncGenerator<LeasedUpload, void, undefined> {
    for await (const { key, value } of this.#index.scan(this.#index.tables.leases, wholeTable)) {
      const [upload, lease] = [uploadKeyOf(key), openLeaseRow(key, value)];
      if (!upload) continue;
      const signOfLife = lease?.isShort && `${lease.untilMs} ${this.#options.reaper.announcedAtMs(upload.upload)}`;
      yield { ...upload, signOfLife, abortId: lease?.abortId, bytes: lease?.bytes, isRetired: lease?.bytes === 0 };
    }
  }

  /** The files that have chunks here, in the buckets that are wanted. Any other bucket costs one lookup. */
  *ownersIn(isWanted: (bucket: BucketId) => boolean): Generator<FileOwner, void, undefined> {
    for (let start: Uint8Array | undefined = wholeTable.start; start;) {
      const key: Buffer | undefined = pageOf(this.#index.tables.owners, { start }, 1)[0]?.key;
      if (!key) return;
      const owner = ownerKeyOf(key);
      start = keyAfter(key);
      if (owner && isWanted(owner.bucket)) yield owner;
      else if (owner) start = prefixRange(key.subarray(0, bucketBytes)).end;
    }
  }

  /** Whether this node knows that the upload's mutation has taken effect. */
  isUploadKept(owner: FileOwner, upload: Uint8Array): boolean {
    return this.#index.tables.kept.get(uploadKeyBytes(owner, upload)) !== undefined;
  }

  /** Whether this node has a chunk of the file, or knows that it should. */
  knowsOwner(owner: FileOwner): boolean {
    return this.#index.tables.owners.get(ownerKeyBytes(owner)) !== undefined;
  }
}
