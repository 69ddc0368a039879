/**
 * Records open multipart uploads and their parts as small files in an internal bucket. So any gateway can continue an
 * upload that another one started, and nothing is lost when a gateway dies.
 */
import { ignore, noop, QuorumError, s3EnvelopeAttribute, s3UploadRecords, type S3UploadTarget } from "@quorumfs/core";
import type { FileInfo, GetResult, ListEntry, QuorumFs, UploadedPart } from "@quorumfs/client";
import type { Checksum, ChecksumAlgorithm } from "@quorumfs/platform";
import { isoDateOf } from "../http/adapters/http-date.js";
import { classAttributeOf, storageClassOf } from "../objects/storage-class.js";
import { FanOuts } from "../operations/fan-outs.js";
import { S3Error } from "../s3-error.js";

const { bucket: uploadsBucket, uploadsFolder, partsFolder, pathOf } = s3UploadRecords;

const partAttribute = "part";

export interface ListedUpload extends S3UploadTarget {
  readonly uploadId: string;
  readonly initiatedAt: FileInfo["modifiedAt"];
  readonly storageClass: string;
}

export interface OpenUpload {
  readonly key: string;
  readonly uploadId: string;
  /** The object's metadata and tags, and its envelope if it is encrypted. */
  readonly attributes: Readonly<Record<string, string>>;
  readonly checksum: { readonly algorithm: ChecksumAlgorithm; readonly type: Checksum["type"] } | undefined;
  readonly lock?: NonNullable<FileInfo["lock"]>;
  /** Set if the upload is encrypted; see `partsKeyOf`. */
  readonly partsKey?: string | undefined;
  readonly initiatedAtMs: number;
}

export interface StoredPart {
  readonly number: number;
  readonly size: number;
  /** The ETag: the MD5 in hex, or what an encrypted upload shows in its place. */
  readonly md5: string;
  /** In base64. The algorithm is the upload's, if it has one. */
  readonly checksum: { readonly algorithm: ChecksumAlgorithm; readonly value: string } | undefined;
  /** In an encrypted upload, this is stored in place of `checksum`. */
  readonly sealed?: string | undefined;
  readonly modifiedAt: FileInfo["modifiedAt"];
  readonly content: UploadedPart;
}

export class UploadRecords {
  readonly #fs: QuorumFs;
  /** Not those of the batches, which may all wait for a bucket without a quorum, and would hold up every completion. */
  readonly #fanOuts = new FanOuts();
  #bucket: Promise<void> | undefined;

  constructor(fs: QuorumFs) {
    this.#fs = fs;
  }

  async open(target: S3UploadTarget, upload: OpenUpload): Promise<void> {
    await this.#requireBucket();
    const { key, ...record } = upload;
    // Listings return attributes but no content, so the key and storage class go into attributes.
    const attributes = { ...s3UploadRecords.attributesOf(key), ...classAttributeOf(storageClassOf(upload)) };
    // So does the envelope. A rotation finds it there, and gateways that would add plaintext cannot read the record.
    const { [s3EnvelopeAttribute]: envelope, ...others } = record.attributes;
    await this.#fs.put(nameOf(target, upload.uploadId), JSON.stringify({ ...record, attributes: others }), {
      attributes: withEnvelope(attributes, envelope),
      ciphertext: true,
    });
  }

  /** @throws S3Error `NoSuchUpload` */
  async find(target: S3UploadTarget, uploadId: string): Promise<OpenUpload> {
    const found = await this.#read(nameOf(target, uploadId));
    if (!found) throw noSuchUpload(uploadId);
    const record = JSON.parse(Buffer.from(found.content).toString("utf8")) as Omit<OpenUpload, "key">;
    const attributes = withEnvelope(record.attributes, found.file.attributes[s3EnvelopeAttribute]);
    const { lock } = record;
    // JSON has turned the date into text.
    const until = lock?.retention && isoDateOf(String(lock.retention.until));
    const restoredLock = until && lock.retention && { lock: { ...lock, retention: { ...lock.retention, until } } };
    return { ...record, ...restoredLock, attributes, key: target.key };
  }

  async isOpen(target: S3UploadTarget, uploadId: string): Promise<boolean> {
    return (await this.#read(nameOf(target, uploadId))) !== undefined;
  }

  /**
   * Lends `use` the name of a file in the cluster that no bucket shows, and deletes the file afterwards. If that fails,
   * {@link removeStrayParts} takes it for a part of no upload.
   */
  async withScratchFile<Result>(requestId: string, use: (name: string) => Promise<Result>): Promise<Result> {
    await this.#requireBucket();
    const name = partName(requestId, 1);
    try {
      return await use(name);
    } finally {
      await this.#remove(name).catch(noop);
    }
  }

  async #read(name: string): Promise<GetResult | undefined> {
    return this.#fs.get(name, { ciphertext: true }).catch(ignore("not_found"));
  }

  async putPart(uploadId: string, part: Omit<StoredPart, "modifiedAt">): Promise<FileInfo["modifiedAt"]> {
    const attributes = { [partAttribute]: JSON.stringify(part) };
    return (await this.#fs.put(partName(uploadId, part.number), "", { attributes })).file.modifiedAt;
  }

  /** Ordered by part number. */
  async *parts(uploadId: string, { after = 0 }: { readonly after?: number } = {}): AsyncGenerator<StoredPart> {
    const prefix = s3UploadRecords.partsOf(uploadId);
    for await (const entry of this.#fs.list(uploadsBucket, { prefix, after: prefix + paddedNumber(after) })) {
      const stored = entry.kind === "file" ? entry.attributes[partAttribute] : undefined;
      if (entry.kind !== "file" || stored === undefined) continue;
      yield { ...(JSON.parse(stored) as Omit<StoredPart, "modifiedAt">), modifiedAt: entry.modifiedAt };
    }
  }

  /** The open uploads of a bucket, in order of key and then of id. */
  async *list(
    bucketId: number,
    { prefix = "", after }: { readonly prefix?: string; readonly after?: { key: string; uploadId: string } } = {},
  ): AsyncGenerator<ListedUpload> {
    const options = {
      prefix: s3UploadRecords.prefixOf({ bucketId, key: prefix }),
      ...(after && { after: pathOf({ bucketId, key: after.key }, after.uploadId) }),
    };
    // A record's path holds only the start of a long key, so a long prefix must be checked against the whole key.
    for await (const upload of this.#uploads(options)) if (upload.key.startsWith(prefix)) yield upload;
  }

  /** The open uploads of all buckets, even of buckets that have been deleted. */
  all(): AsyncGenerator<ListedUpload> {
    return this.#uploads({ prefix: uploadsFolder });
  }

  async *#uploads(options: { readonly prefix: string; readonly after?: string }): AsyncGenerator<ListedUpload> {
    for await (const record of this.#entries(options)) {
      yield { ...s3UploadRecords.parse(record), initiatedAt: record.modifiedAt, storageClass: storageClassOf(record) };
    }
  }

  /** Removes part records that belong to no open upload, left by a crash or a late client. */
  async removeStrayParts(openUploads: ReadonlySet<string>, { beforeMs }: { readonly beforeMs: number }): Promise<void> {
    for await (const { name, path, modifiedAt } of this.#entries({ prefix: partsFolder })) {
      const [uploadId = ""] = path.slice(partsFolder.length).split("/");
      if (!openUploads.has(uploadId) && modifiedAt.getTime() < beforeMs) await this.#remove(name);
    }
  }

  async *#entries(options: { readonly prefix: string; readonly after?: string }) {
    try {
      for await (const entry of this.#fs.list(uploadsBucket, options)) if (isFile(entry)) yield entry;
    } catch (thrown) {
      // No upload has ever been started, so the bucket does not exist.
      if (QuorumError.from(thrown).code !== "not_found") throw thrown;
    }
  }

  /** Removes an upload's records, the main one first, so that no client continues an upload that has parts missing. */
  async close(target: S3UploadTarget, uploadId: string): Promise<void> {
    await this.#remove(nameOf(target, uploadId));
    const removePart = ({ number }: StoredPart) => this.#remove(partName(uploadId, number));
    await this.#fanOuts.run({ user: uploadsBucket }, this.parts(uploadId), removePart);
  }

  async closeAll(bucketId: number): Promise<void> {
    for await (const upload of this.list(bucketId)) await this.close(upload, upload.uploadId);
  }

  async #remove(name: string): Promise<void> {
    await this.#fs.delete(name).catch(ignore("not_found"));
  }

  /** The first upload ever creates the bucket. Each gateway process checks for it once. */
  #requireBucket(): Promise<void> {
    this.#bucket ??= this.#createBucket().catch((thrown: unknown) => {
      this.#bucket = undefined;
      throw thrown;
    });
    return this.#bucket;
  }

  async #createBucket(): Promise<void> {
    if (this.#fs.buckets.known().some(({ name }) => name === uploadsBucket)) return;
    // Another gateway may have just created it.
    await this.#fs.buckets.create(uploadsBucket).catch(ignore("precondition_failed"));
  }
}

function withEnvelope(attributes: FileInfo["attributes"], envelope: string | undefined): FileInfo["attributes"] {
  return envelope === undefined ? attributes : { ...attributes, [s3EnvelopeAttribute]: envelope };
}

function isFile(entry: ListEntry): entry is Extract<ListEntry, { kind: "file" }> {
  return entry.kind === "file";
}

function nameOf(target: S3UploadTarget, uploadId: string): string {
  return `${uploadsBucket}/${pathOf(target, uploadId)}`;
}

function partName(uploadId: string, number: number): string {
  return `${uploadsBucket}/${s3UploadRecords.partsOf(uploadId)}${paddedNumber(number)}`;
}

function paddedNumber(number: number): string {
  return String(number).padStart(5, "0");
}

export function noSuchUpload(uploadId: string): S3Error {
  const message =
    "The specified upload does not exist. The upload ID may be invalid, or the upload may have been aborted or completed.";
  return new S3Error("NoSuchUpload", message, { elements: { UploadId: uploadId } });
}

/** @throws S3Error `NoSuchUpload` */
export function uploadIdOf(call: { parameter(name: string): string | undefined }): string {
  const id = call.parameter("uploadId") ?? "";
  if (/^[0-9a-f]{32}$/.test(id)) return id;
  throw noSuchUpload(id);
}
