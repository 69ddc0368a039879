/** One bucket of the store that is imported. Its connection can only read. */
import { isDeepStrictEqual } from "node:util";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import {
  childrenOf,
  S3Connection,
  type S3ConnectionOptions,
  type S3Request,
  type S3Response,
  type S3Stream,
  textOf,
} from "../s3/adapters/s3-connection.js";
import { S3Refusal } from "../s3/s3-refusal.js";
import { type History, historyOf } from "../history/history.js";
import { seaweedVersions, seaweedVersionsOf } from "./seaweed-listing.js";
import { type ListedBucket, type Page, pageOf } from "./source-listing.js";
import { newestFirst } from "./version-order.js";
import type { SourceVersion } from "../history/version.js";

export interface BucketFacts extends ListedBucket {
  readonly isVersioned: boolean;
  readonly hasObjectLock: boolean;
  readonly isCurrentOnly?: boolean | undefined;
}

type VersionName = Pick<SourceVersion, "key" | "id">;

const pageSize = 1000;
// Most keys have few versions, and the rest of the page is other keys that begin alike.
const lookUpPageSize = 50;
/** Each takes a request for every bucket. */
const uploadLookUpsMax = 100;

export class SourceBucket {
  readonly facts: BucketFacts;
  /** Known once the first page has been listed. */
  isMinio = false;
  /** It lists no folder objects among the versions. */
  isSeaweedFs = false;
  readonly connection: S3Connection;
  /**
   * What the key may not read of the first object. Stores leave tags and locks out of their other answers, without an
   * error, if the key may not read them.
   */
  readonly hidden = new Set<"tagging" | "retention" | "legal-hold">();
  #hasVersionListing: boolean;
  #isGoogle = false;
  #hasCheckedRights = false;

  constructor(store: Omit<S3ConnectionOptions, "bucket">, facts: BucketFacts) {
    this.facts = facts;
    this.#hasVersionListing = !facts.isCurrentOnly;
    this.connection = new S3Connection({ ...store, bucket: facts.name, isReadOnly: true });
  }

  /**
   * By key, and newest first. Not all stores list their keys in byte order.
   *
   * @param key only its versions are wanted; those of longer keys may follow
   */
  async *versions(key = ""): AsyncGenerator<SourceVersion> {
    const listing = this.#listing(key, await this.#page(key, {}));
    yield* this.isMinio ? listing : newestFirst(listing);
  }

  history(key: string): Promise<History<SourceVersion>> {
    return historyOf(key, this.versions(key));
  }

  open(version: VersionName, request: Omit<S3Request, "key">): Promise<S3Stream> {
    return this.connection.open(this.#about(version, request));
  }

  /** Reads a subresource of a version, such as `tagging`. @returns undefined if it has none */
  async ask(version: VersionName, subresource: string, headers = {}): Promise<S3Response["document"]> {
    const request = this.#about(version, { method: "GET", query: { [subresource]: "" }, headers });
    try {
      return (await this.connection.call(request)).document;
    } catch (thrown) {
      if (S3Refusal.of(thrown)?.isUnset) return undefined;
      throw thrown;
    }
  }

  /** Whether the store says by name that it has no such version. A listing may leave things out, and so is no proof. */
  async provesGone(version: VersionName): Promise<boolean> {
    try {
      (await this.open(version, { method: "GET", headers: { range: "bytes=0-0" } })).discard();
      return false;
    } catch (thrown) {
      const refusal = S3Refusal.of(thrown);
      // 405 is the answer for a marker, and 416 for an empty object.
      if (refusal?.status === 405 || refusal?.status === 416) return false;
      if (refusal?.code !== "NoSuchKey" && refusal?.code !== "NoSuchVersion") throw thrown;
      return refusal.headers["x-amz-delete-marker"] !== "true";
    }
  }

  /** @returns the key of one multipart upload that has not been completed */
  async unfinishedUpload(): Promise<string | undefined> {
    const keysWith = async (query: Readonly<Record<string, string>>) => {
      const request = { method: "GET", query: { uploads: "", "max-uploads": "1", ...query } } as const;
      const { document } = await this.connection.call(request);
      return [...new Set(childrenOf(document, "Upload").map((upload) => textOf(upload, "Key")))];
    };
    const keys = await keysWith({});
    if (!this.isMinio) return keys[0];
    // Without a prefix, some releases of MinIO list the uploads of all buckets.
    for (const prefix of keys.slice(0, uploadLookUpsMax)) if ((await keysWith({ prefix })).length > 0) return prefix;
    if (keys.length <= uploadLookUpsMax) return undefined;
    throw invalidArgument(`the source has ${keys.length} of them, and does not say in which buckets`);
  }

  close(): void {
    this.connection.close();
  }

  #about({ key, id }: VersionName, request: Omit<S3Request, "key">): S3Request {
    const hasId = id !== "null" || this.facts.isVersioned;
    return { ...request, key, query: { ...request.query, ...(hasId && { versionId: id }) } };
  }

  async *#listing(key: string, first: Page): AsyncGenerator<SourceVersion> {
    const pages = (prefix: string, query = {}) => this.#pages(prefix, query, prefix === key ? first : undefined);
    if (this.isSeaweedFs && first.next?.["key-marker"] !== undefined)
      yield* key === "" ? seaweedVersions(pages) : seaweedVersionsOf(pages, key);
    else for await (const { versions } of pages(key)) yield* versions;
  }

  async *#pages(prefix: string, start: Page["next"], first: Page | undefined): AsyncGenerator<Page> {
    let position = start;
    for (let page = first ?? (await this.#page(prefix, position)); ; page = await this.#page(prefix, position)) {
      await this.#checkRights(page);
      yield page;
      if (!page.next) return;
      if (isDeepStrictEqual(page.next, position)) throw invalidArgument("the source's listing makes no progress");
      position = page.next;
    }
  }

  async #page(prefix: string, position: Page["next"]): Promise<Page> {
    const keysMax = prefix === "" || this.isSeaweedFs ? pageSize : lookUpPageSize;
    const query = { prefix, "encoding-type": "url", "max-keys": String(keysMax), ...position };
    const isPlainBetter = () => this.isSeaweedFs && (!this.facts.isVersioned || prefix.endsWith("/"));
    if (this.#hasVersionListing && !isPlainBetter()) {
      const page = await this.#pageOfVersions({ ...query, versions: "" });
      if (page) return isPlainBetter() ? this.#page(prefix, position) : page;
      if (this.facts.isVersioned || "key-marker" in query)
        throw invalidArgument(`the source does not list the versions of ${this.facts.name}`);
      this.#hasVersionListing = false;
    }
    const page = await this.#tryPage({ ...query, "list-type": "2" }, "ListBucketResult");
    if (!page) throw invalidArgument(`the source does not list ${this.facts.name}`);
    return page;
  }

  async #pageOfVersions(query: Readonly<Record<string, string>>): Promise<Page | undefined> {
    const root = "ListVersionsResult";
    if (!this.#isGoogle) {
      // MinIO adds tags and locks to its listing, which saves a request for each version. Its XML is invalid if a name
      // in the metadata is no XML name, and other stores may refuse the parameter.
      const page = (await this.#tryPage({ ...query, metadata: "true" }, root)) ?? (await this.#tryPage(query, root));
      if (page) return page;
    }
    // Google answers in S3's format only with this header, which other stores may refuse.
    const page = await this.#tryPage(query, root, { "x-amz-interop-list-objects-format": "enabled" });
    this.#isGoogle = page !== undefined;
    return page;
  }

  /** @returns undefined if the store does not understand the request */
  async #tryPage(query: Readonly<Record<string, string>>, root: string, headers = {}): Promise<Page | undefined> {
    try {
      const { document, header } = await this.connection.call({ method: "GET", query, headers });
      this.isSeaweedFs ||= header("server").startsWith("SeaweedFS");
      this.isMinio ||= header("server").startsWith("MinIO");
      return document?.name === root ? pageOf(document, this) : undefined;
    } catch (thrown) {
      const refusal = S3Refusal.of(thrown);
      if (refusal?.isUnsupported) return undefined;
      if (!refusal?.isDenial) throw thrown;
      // The plain listing shows all of a bucket without versions.
      if ("versions" in query && !this.facts.isVersioned) return undefined;
      const { code, message } = QuorumError.from(thrown);
      const right = "versions" in query ? "s3:ListBucketVersions" : "s3:ListBucket";
      throw new QuorumError({ code, message: `${message}; the source's key needs ${right}`, cause: thrown });
    }
  }

  async #checkRights({ versions }: Page): Promise<void> {
    const sample = versions.find(({ isMarker, keyFault }) => !isMarker && keyFault === undefined);
    if (this.#hasCheckedRights || !sample) return;
    const locks = this.facts.hasObjectLock ? (["retention", "legal-hold"] as const) : [];
    for (const subresource of ["tagging", ...locks] as const) {
      await this.ask(sample, subresource).catch((thrown: unknown) => {
        // Any other failure concerns this version alone, and is reported when it is copied.
        if (S3Refusal.of(thrown)?.isDenial) this.hidden.add(subresource);
      });
    }
    this.#hasCheckedRights = true;
  }
}
