/** Plays a case's steps against one store, and remembers the ids that the store has chosen. */
import { hash } from "node:crypto";
import { Agent } from "node:http";
import type { Store } from "../stores.js";
import { decodedIn, type Facts, factsOf, type Id, textOf } from "./facts.js";
import { sourceKeyOf, type Step } from "./operations.js";
import { crc32Of, escapePath } from "./signing.js";
import { type Request, type Response, send } from "./wire.js";

/** In the form of MinIO's ids. */
const unknownVersion = "00000000-0000-4000-8000-000000000001";
/** Ends a listing that does not advance. */
const pagesMax = 60;
/** For each listing, the parameters of its next page, and the elements that have their values. */
const markers = {
  ListObjects: { marker: "NextMarker" },
  ListObjectsV2: { "continuation-token": "NextContinuationToken" },
  ListObjectVersions: { "key-marker": "NextKeyMarker", "version-id-marker": "NextVersionIdMarker" },
  ListParts: { "part-number-marker": "NextPartNumberMarker" },
};

export class Session {
  readonly #store: Store;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #bucket: string;
  readonly #keys: readonly string[];
  /** In the order in which they have appeared. The place in this list stands for the id in facts. */
  readonly #ids: Id[] = [];
  /** ETags, by upload id and part number. */
  readonly #parts = new Map<string, string>();
  requestCount = 0;

  constructor(store: Store, bucket: string, keys: readonly string[]) {
    this.#store = store;
    this.#bucket = bucket;
    this.#keys = keys;
  }

  get idCount(): number {
    return this.#ids.length;
  }

  /** A listing is read to its end, and its facts are those of all pages. */
  async play(step: Step): Promise<Facts> {
    const request = await this.#requestOf(step);
    const pages = [await this.#send(request)];
    if (step.name.startsWith("UploadPart") && pages[0].status === 200) {
      const { uploadId, partNumber } = request.query;
      this.#parts.set(`${uploadId} ${partNumber}`, pages[0].headers.etag ?? textOf(pages[0], "ETag"));
    }
    while (step.name in markers && textOf(pages.at(-1), "IsTruncated") === "true" && pages.length < pagesMax) {
      const next = Object.entries(markers[step.name]).map(([name, element]) => [name, markerOf(pages.at(-1), element)]);
      pages.push(await this.#send({ ...request, query: { ...request.query, ...Object.fromEntries(next) } }));
    }
    // The buckets of earlier cases may not be gone yet.
    if (step.name === "ListBuckets" && pages[0].status === 200)
      return { outcome: "200", "has the bucket": `${pages[0].body.includes(`<Name>${this.#bucket}</Name>`)}` };
    return factsOf(step, pages, (id) => this.#nameOf(id));
  }

  /** Deletes the bucket, unless it has Object Lock. */
  async close(): Promise<void> {
    await this.#send({ method: "DELETE", bucket: this.#bucket, headers: { "x-minio-force-delete": "true" } });
    this.#agent.destroy();
  }

  #send(request: Request): Promise<Response> {
    this.requestCount += 1;
    return send(request, { port: this.#store.port, agent: this.#agent }).catch((cause) => {
      throw new Error(`a store has not answered; its output ends with:\n${this.#store.output().slice(-3000)}`, {
        cause,
      });
    });
  }

  #nameOf({ kind, key: given, id }: Id): string {
    if (["", "null", unknownVersion].includes(id)) return id;
    // Listings show a key without its leading slash.
    const key = typeof given === "number" ? given : this.#keys.findIndex((key) => [given, `/${given}`].includes(key));
    const place = this.#ids.findIndex((known) => known.id === id && known.key === key);
    return `#${place >= 0 ? place : this.#ids.push({ kind, key, id }) - 1}`;
  }

  async #requestOf(step: Step): Promise<Request> {
    const { name, method, level, manner = {} } = step;
    const values = await this.#valuesFor(step);
    const fill = (text: string) => text.replaceAll(/\{(\w+)\}/g, (_, name) => values[name]);
    const body =
      typeof step.body === "string"
        ? Buffer.from(fill(step.body))
        : Buffer.alloc(step.body ?? 0, `${name} ${this.#ids.length}`);
    Object.assign(values, { md5: hash("md5", body, "base64"), crc32: crc32Of(body) });
    const filled = (model = {}) =>
      Object.fromEntries(
        Object.entries(model).map(([name, value]) => [name, Array.isArray(value) ? value : fill(value)]),
      );
    const headers = filled(step.headers);
    // Clients send only content in chunks, and then put its checksum into the trailer.
    const hasChunks = /chunks|trailer/.test(manner.signature ?? "");
    const isPlain = hasChunks && typeof step.body !== "number";
    if (hasChunks && !isPlain) {
      headers["content-encoding"] = ["aws-chunked", headers["content-encoding"]].filter(Boolean).join(",");
      if (manner.signature !== "chunks") delete headers["x-amz-checksum-crc32"];
    }
    return {
      method,
      bucket: level === "service" ? undefined : this.#bucket,
      key: level === "object" ? this.#keys[step.key] : undefined,
      query: filled(step.query),
      ...(name === "PostObject" ? { fields: filled(step.headers) } : { headers }),
      body,
      manner: isPlain ? { ...manner, signature: undefined } : manner,
    };
  }

  /** What the names in braces stand for. */
  async #valuesFor(step: Step): Promise<Record<string, string>> {
    const key = this.#keys[step.key];
    const sourceKey = sourceKeyOf(step);
    const newestFirst = (kind: string, ofKey: number) =>
      this.#ids
        .filter((known) => known.kind === kind && known.key === ofKey)
        .map(({ id }) => id)
        .reverse();
    const versions = newestFirst("version", step.key);
    const [upload = "unknown"] = newestFirst("upload", step.key);
    const hasCondition = /\{(etag|modified)\}/.test(JSON.stringify(step.headers ?? {}));
    const object = { method: "HEAD", bucket: this.#bucket, key: this.#keys[sourceKey] };
    const current = hasCondition ? await this.#send(object) : undefined;
    const { etag = '"4567"', "last-modified": modified = "Sat, 01 Jan 2000 00:00:00 GMT" } =
      current?.status === 200 ? current.headers : {};
    // Only a time of the version that is read is the same distance from it in both stores.
    const namesVersion =
      step.query?.versionId !== undefined || /versionId/.test(step.headers?.["x-amz-copy-source"] ?? "");
    const inXml = (text: string) => text.replaceAll(/[&<>\t\n]/g, (sign) => `&#${sign.charCodeAt(0)};`);
    const numbered = (name: string, valueOf: (number: number) => string) =>
      Object.fromEntries([0, 1, 2, 3].map((number) => [name + number, valueOf(number)]));
    return {
      bucket: this.#bucket,
      key,
      folder: key.slice(0, key.lastIndexOf("/") + 1),
      firstLetter: [...key][0],
      xmlKey: inXml(key),
      etag: etag.slice(1, -1),
      modified: namesVersion ? "Sat, 01 Jan 2000 00:00:00 GMT" : modified,
      upload,
      sourceVersion: newestFirst("version", sourceKey).at(-1) ?? unknownVersion,
      ...numbered("xmlKey", (number) => inXml(this.#keys[number] ?? "")),
      ...numbered("escapedKey", (number) => escapePath(this.#keys[number] ?? "")),
      ...numbered("version", (number) => versions[number % versions.length] ?? unknownVersion),
      ...numbered("part", (number) => this.#parts.get(`${upload} ${number}`) ?? '"0123"'),
    };
  }
}

function markerOf(response: Response, element: string): string | undefined {
  const text = textOf(response, element);
  return text && /^Next(Key)?Marker$/.test(element) ? decodedIn(response, text) : text;
}
