/** Lists and aborts the uploads that no known version references (PROTOCOL.md, "Aborting an upload"). */
import { Buffer } from "node:buffer";
import { type Clock, type ContentFiles, isAbortable, isAborted, noop, type Random } from "@quorumfs/core";
import type { ChunkIndex } from "../chunk-index.js";
import { type FileOwner, ownerKeyBytes, uploadKeyBytes, uploadKeyOf } from "../chunk-key.js";
import type { ChunkReader } from "../chunk-reader.js";
import { abortIdBytes, openLeaseRow } from "../chunk-rows.js";
import type { IndexChange } from "../index-change.js";
import type { ReceiptIssuer } from "./receipt-issuer.js";
import { keyAfter, pageOf, prefixRange } from "../row-range.js";

/** With the longest paths, a page is about 1 MiB. */
const uploadsPerPage = 1000;

/** Chunks that are deleted in one commit. */
const chunksPerCommit = 256;

export interface UnfinishedUploadsOptions {
  readonly index: ChunkIndex;
  readonly receipts: ReceiptIssuer;
  readonly files: ContentFiles;
  readonly reader: ChunkReader;
  readonly leaseMs: number;
  readonly clock: Clock;
  readonly random: Random;
}

export interface UploadPage {
  readonly uploads: {
    readonly path: string;
    readonly upload: Uint8Array;
    readonly storedBytes: number;
    /** When the upload last got a chunk or was renewed, by the wall clock. */
    readonly activeAtMs: number;
  }[];
  /** Empty on the last page. */
  readonly nextAfter: Uint8Array;
}

export interface AbortResult {
  readonly freedBytes: number;
  /** Bytes that remain until it is certain that no vote needs them. */
  readonly keptBytes: number;
}

export class UnfinishedUploads {
  /** Called when an abort has had to leave chunks. */
  onAbortDeferred: () => void = noop;
  readonly #options: UnfinishedUploadsOptions;

  constructor(options: UnfinishedUploadsOptions) {
    this.#options = options;
  }

  /** See `ChunkStore.listUploads`. */
  list(prefix: FileOwner, after: Uint8Array): UploadPage {
    const { index, leaseMs } = this.#options;
    // Drop the NUL that ends a complete path, to get a prefix.
    const matchingRange = prefixRange(ownerKeyBytes(prefix).subarray(0, -1));
    // Never list outside the prefix, wherever the caller's `after` points.
    const range =
      Buffer.compare(after, matchingRange.start) < 0 ? matchingRange : { ...matchingRange, start: keyAfter(after) };
    const rows = pageOf(index.tables.leases, range, uploadsPerPage);
    const uploads = rows.flatMap(({ key, value }) => {
      const [uploadName, lease] = [uploadKeyOf(key), openLeaseRow(key, value)];
      if (!uploadName || !lease || lease.bytes <= 0) return [];
      const activeAtMs = Math.max(0, Math.floor(lease.untilMs - leaseMs));
      return [{ path: uploadName.owner.path, upload: uploadName.upload, storedBytes: lease.bytes, activeAtMs }];
    });
    return { uploads, nextAfter: rows[uploadsPerPage - 1]?.key ?? new Uint8Array(0) };
  }

  /** See `ChunkStore.abortUpload`. */
  async abort(owner: FileOwner, upload: Uint8Array): Promise<AbortResult> {
    const { index, files, reader } = this.#options;
    const uploadKey = uploadKeyBytes(owner, upload);
    let freedBytes = 0;
    for (;;) {
      const batch = await index.change((change) => this.#dropBatch(change, uploadKey));
      if (!batch) return { freedBytes, keptBytes: Math.max(0, index.lease(uploadKey)?.bytes ?? 0) };
      freedBytes += batch.bytes;
      for (const place of batch.places) reader.forget(place);
      // If the process crashes here, the files are removed after the next start.
      await files.remove(batch.places);
    }
  }

  /** See `ChunkStore.endShortLease`. */
  endShortLease(owner: FileOwner, upload: Uint8Array): Promise<void> {
    return this.#options.index.change((change) => this.#defer(change, uploadKeyBytes(owner, upload)));
  }

  /**
   * Deletes one batch of chunks. Checks each time that the upload is still abortable, since a coordinator may come to
   * rely on the remaining chunks. Returns undefined to stop.
   */
  #dropBatch(
    change: IndexChange,
    uploadKey: Buffer,
  ): { readonly places: readonly string[]; readonly bytes: number } | undefined {
    const { index, receipts, clock } = this.#options;
    if (!isAbortable(change.upload(uploadKey)) || receipts.isOpen(uploadKey.toString("latin1"))) {
      this.#defer(change, uploadKey);
      return undefined;
    }
    const rows = change.rows(index.tables.chunks, prefixRange(uploadKey), chunksPerCommit);
    if (rows.length === 0) return undefined;
    const nowMs = Math.floor(clock.wallMs());
    const places: string[] = [];
    let bytes = 0;
    for (const { key } of rows) {
      const row = change.chunk(key);
      if (row !== undefined && row !== "damaged") bytes += row.size;
      const place = change.drop(key, nowMs);
      if (place !== undefined) places.push(place);
    }
    return { places, bytes };
  }

  /** Leaves the abort to `ended-uploads.ts`. */
  #defer(change: IndexChange, uploadKey: Buffer): void {
    const upload = change.upload(uploadKey);
    if (upload?.kind !== "leased" || isAborted(upload)) return;
    const abortId = Buffer.from(this.#options.random.bytes(abortIdBytes)).readUIntLE(0, abortIdBytes);
    change.updateUpload(uploadKey, () => ({ kind: "leased", untilMs: upload.untilMs, abortId }));
    change.effects.push(this.onAbortDeferred);
  }
}
