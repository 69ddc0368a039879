/** Turns the records and chunks that were found into plain files. A file gets its name only once all of it is verified. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import {
  blockBytes,
  blockOf,
  type CancelSignal,
  chunksOf,
  type Extent,
  extentBytes,
  firstPageIndex,
  isContentHash,
  isInternalBucket,
  isTwinBucketId,
  QuorumError,
  type Value,
  versionIdText,
  visibleEntry,
} from "@quorumfs/core";
import { decodeManifest } from "@quorumfs/rpc";
import { type FileOwner, ownerOfRecord, uploadKeyBytes } from "../store/chunks/chunk-key.js";
import { attributesLineOf } from "../store/records/conflicts.js";
import { originOf } from "../store/chunks/chunk-name.js";
import { bucketOfKey, pathOfKey, recordKey } from "../store/records/record-key.js";
import type { StoredRecord } from "../store/records/record.js";
import type { Finding } from "./finding.js";
import type { FoundChunks, IdentifiedFile } from "./found-chunks.js";
import type { FoundRecords } from "./found-records.js";
import { PackedEntries } from "./packed-entries.js";

const uploadHashBytes = 12;

/** Each holds one chunk in memory. Several hide the time that the flush of a small file takes. */
const filesAtOnce = 16;

/** The most lost ranges that the report lists for a file. */
const rangesShownMax = 8;

/** Which file this is, and where it belongs. */
export interface Destination {
  /** `bucket/path`. */
  readonly name: string;
  readonly versionId?: string | undefined;
  readonly folder?: "_damaged" | "_encrypted" | "_unverified" | undefined;
  readonly modifiedAtMs?: number | undefined;
}

/** A file of the output that has no name yet. End it with `keep` or `discard`. */
export interface Draft {
  append(bytes: Uint8Array): Promise<void>;
  /** @returns its path in the output directory */
  keep(destination: Destination): Promise<string>;
  /** Does nothing after `keep`. */
  discard(): Promise<void>;
}

export interface SalvagerOptions {
  readonly records: FoundRecords;
  readonly chunks: FoundChunks;
  readonly newDraft: () => Promise<Draft>;
  readonly withVersions: boolean;
  readonly onFinding: (finding: Finding) => Promise<void>;
  /** Called for each file that is intact. */
  readonly onFile: (bytes: number) => void;
  readonly signal: CancelSignal;
}

/** What is missing of a file that has been written. */
interface Holes {
  /** From the first lost byte to the one after the last. */
  readonly ranges: [number, number][];
  bytes: number;
}

export class Salvager {
  readonly #options: SalvagerOptions;
  /** The uploads that a record names, so that their chunks are accounted for. */
  readonly #namedUploads = new PackedEntries(uploadHashBytes);

  constructor(options: SalvagerOptions) {
    this.#options = options;
  }

  /** @throws QuorumError if the output cannot be written; `cancelled` */
  async run(): Promise<void> {
    const { records, onFinding } = this.#options;
    await this.#forEach(records.keys(), (key) => this.#salvageRecord(key));
    await this.#forEach((await this.#strayUploads()).values(), (files) => this.#salvageUpload(files));
    for (const finding of records.findings(this.#options)) await onFinding(finding);
  }

  async #forEach<Item>(items: Iterator<Item>, act: (item: Item) => Promise<void>): Promise<void> {
    let hasFailed = false;
    const work = async () => {
      try {
        for (let step; !hasFailed && !(step = items.next()).done;) {
          this.#checkSignal();
          await act(step.value);
        }
      } catch (error) {
        hasFailed = true;
        throw error;
      }
    };
    const ends = await Promise.allSettled(Array.from({ length: filesAtOnce }, work));
    for (const end of ends) if (end.status === "rejected") throw end.reason;
  }

  #checkSignal(): void {
    if (this.#options.signal.aborted) throw new QuorumError({ code: "cancelled", message: "the salvage was stopped" });
  }

  /** Undefined if the file is not a user's, or its bucket was deleted. */
  #nameOf({ bucket, path }: FileOwner): string | undefined {
    const name = this.#options.records.bucketName(bucket);
    return name === undefined || isInternalBucket(name) ? undefined : `${name}/${path}`;
  }

  async #salvageRecord(key: Buffer): Promise<void> {
    const { records, withVersions } = this.#options;
    const owner = ownerOfRecord(bucketOfKey(key), pathOfKey(key));
    const name = this.#nameOf(owner);
    const found = name === undefined ? undefined : records.newest(key);
    if (name === undefined || !found || found.record.isTombstone) return;
    const { record, doubt } = found;
    const { value } = record.decode();
    const file = { key, owner, record, doubt, name, modifiedAtMs: modifiedAtMsOf(value), attributes: value.attributes };
    if (!isTwinBucketId(bucketOfKey(key))) return this.#salvageFile(file);
    const head = records.newest(recordKey(owner.bucket, owner.path).bytes);
    const block = blockOf(value);
    // If the current version is lost, the older ones are all that is left of the file.
    const { original } = block;
    const isWanted = !head || (withVersions && (original ?? visibleEntry(blockOf(head.record.decode().value), value)));
    const versionId = original ? `snapshot-${original.to}` : versionIdText(block);
    if (isWanted && !block.isMarker) return this.#salvageFile({ ...file, versionId });
    const content = head?.isFromCurrentStore ? undefined : records.contentOf(key, record);
    if (content?.kind === "manifest") await this.#extentsOf(owner, content.bytes);
  }

  async #salvageFile(
    file: Destination & {
      readonly key: Buffer;
      readonly owner: FileOwner;
      readonly record: StoredRecord;
      readonly doubt: string | undefined;
      readonly attributes: Value["attributes"];
    },
  ): Promise<void> {
    const { records, newDraft, onFinding, onFile } = this.#options;
    const { key, owner, record, doubt, name, versionId } = file;
    const lost = (reason: string) => onFinding({ kind: "lost", name, versionId, reason });
    const content = records.contentOf(key, record);
    if (!content || !("bytes" in content)) return lost("the content in its record is damaged");
    const extents = content.kind === "manifest" ? await this.#extentsOf(owner, content.bytes) : [];
    if (!extents) return lost("the list of its chunks is damaged or missing");

    const draft = await newDraft();
    try {
      const attributesLine = attributesLineOf(file);
      const isEncrypted = attributesLine !== undefined;
      if (isEncrypted) await draft.append(Buffer.from(attributesLine));
      const hash = createHash("sha256");
      const holes: Holes = { ranges: [], bytes: 0 };
      if (content.kind === "inline") await draft.append(content.bytes).then(() => hash.update(content.bytes));
      for (const chunk of chunksOf(extents, { offset: 0, length: record.size })) {
        this.#checkSignal();
        const { checksum, bytes: size, fileOffset } = chunk;
        const { bytes, lostBlocks } = await this.#options.chunks.read({ owner, ...chunk }, { size, checksum });
        for (const offset of lostBlocks) addHole(holes, fileOffset + offset, Math.min(blockBytes, size - offset));
        hash.update(bytes);
        await draft.append(bytes);
      }
      if (holes.bytes > 0 && holes.bytes === record.size) return await lost("its chunks are damaged or missing");
      const etag = record.etag.toHex();
      if (holes.bytes > 0 || (isContentHash(etag) && hash.digest("hex") !== etag)) {
        const reason = holes.bytes > 0 ? holesText(holes) : "its content does not match its SHA-256";
        const outputPath = await draft.keep({ ...file, folder: "_damaged" });
        return await onFinding({
          kind: "damaged",
          name,
          versionId,
          file: outputPath,
          reason: isEncrypted ? `${reason}; it is encrypted` : reason,
        });
      }
      const outputPath = await draft.keep(isEncrypted ? { ...file, folder: "_encrypted" } : file);
      if (isEncrypted) {
        const reason = "it is intact but encrypted; to read it with its key, upload it with: quorumfs put --salvaged";
        await onFinding({ kind: "note", name, versionId, file: outputPath, reason });
      }
      onFile(record.size);
      if (doubt !== undefined)
        await onFinding({ kind: "possibly old", name, versionId, file: outputPath, reason: doubt });
    } finally {
      await draft.discard();
    }
  }

  /** @returns undefined if the manifest has pages, and one is lost */
  async #extentsOf(owner: FileOwner, manifestBytes: Uint8Array): Promise<readonly Extent[] | undefined> {
    const { pages, extents: listed } = decodeManifest(manifestBytes);
    const pageBytes: Buffer[] = [];
    for (const page of pages ? chunksOf([pages], { offset: 0, length: extentBytes(pages) }) : []) {
      const read = await this.#options.chunks.read({ owner, ...page }, { size: page.bytes, checksum: page.checksum });
      if (read.lostBlocks.length > 0) return undefined;
      pageBytes.push(read.bytes);
    }
    const extents = pages ? decodeManifest(Buffer.concat(pageBytes)).extents : listed;
    for (const { upload } of extents) if (!this.#isNamed(upload)) this.#namedUploads.add(hashOfUpload(upload));
    return extents;
  }

  #isNamed(upload: Uint8Array): boolean {
    return this.#namedUploads.beginningWith(hashOfUpload(upload)).length > 0;
  }

  /** The chunks of uploads whose record may be lost. Those of deleted files and unfinished uploads are left out. */
  async #strayUploads(): Promise<ReadonlyMap<string, readonly IdentifiedFile[]>> {
    const { records, chunks } = this.#options;
    const stores = records.positions;
    const uploads = new Map<string, IdentifiedFile[]>();
    for await (const file of chunks.unread()) {
      this.#checkSignal();
      const { owner, upload, index } = file.key;
      if (index >= firstPageIndex || this.#nameOf(owner) === undefined) continue;
      if (this.#isNamed(upload)) continue;
      const key = recordKey(owner.bucket, owner.path).bytes;
      const found = records.newest(key);
      // A store knows nothing of what another one has written, or what it wrote itself before it went back.
      const isOwn = stores.some((store) => originOf(file.name, store) === "earlier");
      const isUnneeded = found ? found.isFromCurrentStore : isOwn && records.isKnownAbsent(key);
      if (isUnneeded && !records.areCommitsLost) continue;
      const name = uploadKeyBytes(owner, upload).toString("latin1");
      const files = uploads.getOrInsert(name, []);
      files.push(file);
    }
    return uploads;
  }

  async #salvageUpload(files: readonly IdentifiedFile[]): Promise<void> {
    const { chunks, newDraft, onFinding } = this.#options;
    const name = files[0] && this.#nameOf(files[0].key.owner);
    if (!files[0] || name === undefined) return;
    const copies = new Map(files.filter(({ key }) => !key.shard).map((file) => [file.key.index, file]));
    if (files.some(({ key }) => !copies.has(key.index)))
      return onFinding({ kind: "lost", name, reason: "it has no record, without which its shards cannot be decoded" });
    const draft = await newDraft();
    try {
      const holes: Holes = { ranges: [], bytes: 0 };
      let length = 0;
      for (const file of [...copies.values()].sort((a, b) => a.key.index - b.key.index)) {
        this.#checkSignal();
        const { bytes, lostBlocks } = await chunks.read(file.key, file);
        for (const offset of lostBlocks) addHole(holes, length + offset, Math.min(blockBytes, file.size - offset));
        await draft.append(bytes);
        length += bytes.length;
      }
      const upload = files[0].key.upload.toHex();
      const outputPath = await draft.keep({ name: `${name}@${upload}`, folder: "_unverified" });
      const reason = "it has no record, so this may be a part of it, or a version that was replaced or deleted";
      const damage = holes.bytes > 0 ? `; ${holesText(holes)}` : "";
      await onFinding({ kind: "unverified", name, file: outputPath, reason: reason + damage });
    } finally {
      await draft.discard();
    }
  }
}

/** The attribute `mtime` has the time of the local file that was uploaded, as `quorumfs put` and rclone write it. */
function modifiedAtMsOf({ attributes, modifiedAtMs }: Value): number {
  const seconds = attributes.get("mtime") ?? "";
  return /^\d{1,10}(\.\d+)?$/.test(seconds) ? Number(seconds) * 1000 : modifiedAtMs;
}

/** Clients choose the ids, so those may all begin alike. */
function hashOfUpload(upload: Uint8Array): Buffer {
  return createHash("sha256").update(upload).digest().subarray(0, uploadHashBytes);
}

function addHole(holes: Holes, offset: number, bytes: number): void {
  const last = holes.ranges.at(-1);
  if (last?.[1] === offset) last[1] += bytes;
  else holes.ranges.push([offset, offset + bytes]);
  holes.bytes += bytes;
}

function holesText({ ranges, bytes }: Holes): string {
  const shown = ranges.slice(0, rangesShownMax).map(([start, end]) => `${start}-${end - 1}`);
  const more = ranges.length > shown.length ? ` and ${ranges.length - shown.length} more ranges` : "";
  return `${bytes} bytes are lost, and are zeros here: ${shown.join(", ")}${more}`;
}
