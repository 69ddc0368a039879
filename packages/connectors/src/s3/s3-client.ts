/** Our own, because the AWS SDK would add over twenty packages to every installation, for the few calls that we make. */
import { invalidArgument, parseS3Tags } from "@quorumfs/core";
import { unlessMissing } from "../unless-missing.js";
import { childrenOf, S3Connection, type S3ConnectionOptions, textOf } from "./adapters/s3-connection.js";
import { percentEncoded } from "./percent-encoded.js";
import { S3Refusal } from "./s3-refusal.js";

/**
 * The metadata entry that identifies the source file of a replicated object. It holds the file's etag, a hash of its
 * attributes and a hash of its path. The S3 ETag cannot serve for this, because it depends on parts and encryption.
 */
export const sourceEntry = "quorumfs-source";

/** By lower-case name. Values are sent as UTF-8, but not all stores accept more than ASCII. */
export type S3Headers = Readonly<Record<string, string>>;

export interface S3Object {
  readonly key: string;
  readonly size: number;
  /** The etag as the store sends it, usually in quotes. */
  readonly etag: string;
}

export interface S3Head extends S3Object {
  /** @param name in lower case @returns "" if it is absent */
  readonly header: (name: string) => string;
}

export interface S3Listing {
  readonly prefix: string;
  /** Lists after this key, which includes the prefix. */
  readonly after?: string;
  readonly pageSize?: number;
}

export interface S3Upload {
  readonly key: string;
  readonly uploadId: string;
}

/**
 * One bucket of an S3 store, through the basic operations that all stores have. Each method fails with a QuorumError,
 * which is retryable if the store is down or busy. The store checks every body against its SHA-256 and its MD5.
 */
export class S3Client {
  /** The bucket's URL, with a trailing slash. */
  readonly url: string;
  readonly #connection: S3Connection;

  constructor(options: S3ConnectionOptions) {
    this.url = `${options.endpoint.origin}/${options.bucket}/`;
    this.#connection = new S3Connection(options);
  }

  async put(key: string, body: Buffer, headers: S3Headers = {}): Promise<void> {
    await this.#connection.call({ method: "PUT", key, headers, body });
  }

  /** The caller must read the content to its end, or break out of the loop. @throws QuorumError `not_found` */
  get(key: string, range?: { readonly offset: number; readonly length: number }): Promise<AsyncIterable<Uint8Array>> {
    const headers = range ? { range: `bytes=${range.offset}-${range.offset + range.length - 1}` } : {};
    return this.#connection.download({ key, headers });
  }

  /** All of an object at once. @throws QuorumError `not_found` */
  async read(key: string): Promise<Buffer> {
    return (await this.#connection.read({ key })).bytes;
  }

  /** @returns undefined if there is no such object */
  async head(key: string): Promise<S3Head | undefined> {
    const response = await unlessMissing(this.#connection.call({ method: "HEAD", key }));
    if (!response) return undefined;
    const { header } = response;
    // Behind a CDN, the length may be missing.
    const length = header("content-length");
    const size = length === "" ? (await this.find(key))?.size : Number(length);
    return size === undefined ? undefined : { key, size, etag: header("etag"), header };
  }

  /** @returns them as the header `x-amz-tagging` has them; undefined if the store has no tags at all */
  async tags(key: string): Promise<string | undefined> {
    const answer = await this.#connection
      .call({ method: "GET", key, query: { tagging: "" } })
      .catch((thrown: unknown) => {
        if (S3Refusal.of(thrown)?.status !== 501) throw thrown;
      });
    // A store that ignores the query sends the object, whose content may be such a document too.
    if (answer?.document?.name !== "Tagging" || answer.header(`x-amz-meta-${sourceEntry}`)) return undefined;
    const { document } = answer;
    const tags = childrenOf(childrenOf(document, "TagSet")[0], "Tag");
    return tags.map((tag) => ["Key", "Value"].map((name) => percentEncoded(textOf(tag, name))).join("=")).join("&");
  }

  /** @param tags as the header `x-amz-tagging` has them */
  async putTags(key: string, tags: string): Promise<void> {
    const escaped = (text: string) => text.replace(/[&<>\r]/g, (one) => `&#${one.charCodeAt(0)};`);
    const set = parseS3Tags(tags).map(
      ([name, value]) => `<Tag><Key>${escaped(name)}</Key><Value>${escaped(value)}</Value></Tag>`,
    );
    await this.putDocument(key, "tagging", `<Tagging><TagSet>${set.join("")}</TagSet></Tagging>`);
  }

  /** Only for a store that has shown that it knows the subresource. Another may replace the object's content by `xml`. */
  async putDocument(key: string, subresource: "tagging" | "retention" | "legal-hold", xml: string): Promise<void> {
    const headers = { "content-type": "application/xml" };
    await this.#connection.call({ method: "PUT", key, query: { [subresource]: "" }, headers, body: Buffer.from(xml) });
  }

  /** @throws QuorumError if the store refuses the question, as most do for a bucket without it */
  async hasObjectLock(): Promise<boolean> {
    const { document } = await this.#connection.call({ method: "GET", query: { "object-lock": "" } });
    return textOf(document, "ObjectLockEnabled") === "Enabled";
  }

  /** Whether a delete leaves the object's bytes behind, as an older version. */
  async isVersioned(): Promise<boolean> {
    const { document } = await this.#connection.call({ method: "GET", query: { versioning: "" } });
    return textOf(document, "Status") !== "";
  }

  /** Looks for exactly this key in the listing. Some stores answer HEAD and GET for keys that they do not list. */
  async find(key: string): Promise<S3Object | undefined> {
    const object = await this.first(key);
    return object?.key === key ? object : undefined;
  }

  /** The first object whose key starts with `prefix`. */
  async first(prefix: string): Promise<S3Object | undefined> {
    // With a page size of 1, MinIO looks the key up directly, and so returns keys that it does not otherwise list.
    for await (const object of this.list({ prefix, pageSize: 2 })) return object;
    return undefined;
  }

  /** Succeeds even if the object does not exist. */
  async delete(key: string): Promise<void> {
    await unlessMissing(this.#connection.call({ method: "DELETE", key }));
  }

  /** S3 lists in byte order. SeaweedFS lists directory by directory, so that `a/b` comes before `a.txt`. */
  async *list({ prefix, after = "", pageSize = 1000 }: S3Listing): AsyncGenerator<S3Object> {
    let position: Record<string, string> = after === "" ? {} : { "start-after": after };
    for (;;) {
      const { document } = await this.#connection.call({
        method: "GET",
        query: { "list-type": "2", "encoding-type": "url", "max-keys": String(pageSize), prefix, ...position },
      });
      if (document?.name !== "ListBucketResult") throw invalidArgument(`${this.url} does not answer like an S3 bucket`);
      const isEncoded = textOf(document, "EncodingType") === "url";
      for (const object of childrenOf(document, "Contents")) {
        const text = textOf(object, "Key");
        const key = isEncoded ? decodeURIComponent(text.replaceAll("+", " ")) : text;
        yield { key, size: Number(textOf(object, "Size")), etag: textOf(object, "ETag") };
      }
      if (textOf(document, "IsTruncated") !== "true") return;
      const token = textOf(document, "NextContinuationToken");
      if (token === "") throw invalidArgument(`${this.url} does not support ListObjectsV2`);
      position = { "continuation-token": token };
    }
  }

  async createUpload(key: string, headers: S3Headers = {}): Promise<S3Upload> {
    const { document } = await this.#connection.call({ method: "POST", key, query: { uploads: "" }, headers });
    const uploadId = textOf(document, "UploadId");
    // Without an id, the store would take each part for the whole object, and an abort for its deletion.
    if (uploadId === "") throw invalidArgument(`${this.url} does not support multipart uploads`);
    return { key, uploadId };
  }

  /** @param partNumber 1 to 10,000 @param body at least 5 MiB, except in the last part @returns its ETag */
  async uploadPart({ key, uploadId }: S3Upload, partNumber: number, body: Buffer): Promise<string> {
    const query = { partNumber: String(partNumber), uploadId };
    return (await this.#connection.call({ method: "PUT", key, query, body })).header("etag");
  }

  /** @returns ETags by part number @throws QuorumError `not_found` if the upload has ended */
  async listParts({ key, uploadId }: S3Upload): Promise<ReadonlyMap<number, string>> {
    const etags = new Map<number, string>();
    for (let marker = "0"; ;) {
      const query = { uploadId, "part-number-marker": marker };
      const { document } = await this.#connection.call({ method: "GET", key, query });
      const countBefore = etags.size;
      for (const part of childrenOf(document, "Part"))
        etags.set(Number(textOf(part, "PartNumber")), textOf(part, "ETag"));
      if (textOf(document, "IsTruncated") !== "true" || etags.size === countBefore) return etags;
      marker = textOf(document, "NextPartNumberMarker");
    }
  }

  /** @param etags of parts 1, 2, … */
  async completeUpload({ key, uploadId }: S3Upload, etags: readonly string[]): Promise<void> {
    const parts = etags.map((etag, index) => `<Part><PartNumber>${index + 1}</PartNumber><ETag>${etag}</ETag></Part>`);
    const body = Buffer.from(`<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);
    const headers = { "content-type": "application/xml" };
    await this.#connection.call({ method: "POST", key, query: { uploadId }, headers, body });
  }

  /** Succeeds even if the upload has already ended. */
  async abortUpload({ key, uploadId }: S3Upload): Promise<void> {
    await unlessMissing(this.#connection.call({ method: "DELETE", key, query: { uploadId } }));
  }

  close(): void {
    this.#connection.close();
  }
}
