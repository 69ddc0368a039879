/**
 * MinIO stores the key `/a//b` as `a/b`, so applications that write such keys must find them under that name after an
 * import. Buckets with the setting `leadingSlash` do the same. Keys are changed before access is decided.
 */
import { isSlashDropped, minioAdvice } from "@quorumfs/core";
import type { Address } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import { decodePercent, type RequestHead } from "../http/request-head.js";
import type { Call, GatewayContext } from "../operations/call.js";
import { S3Error } from "../s3-error.js";

type Buckets = Pick<GatewayContext, "buckets" | "settings">;

interface Target {
  readonly address: Address;
  readonly headers: RequestHead["headers"];
}

const sourceHeader = "x-amz-copy-source";
/** Clients may escape any of the slashes. */
const sourceWithSlash = /^(?:\/|%2f)?((?:(?!%2f)[^/])+)(?:\/|%2f)((?:\/|%2f).*?)(\?versionId=.*)?$/is;

/** The key under which a bucket has the object that a client names. */
export async function storedKey({ buckets, settings }: Buckets, bucket: string, key: string): Promise<string> {
  const info = isSlashDropped(key) ? (buckets.find(bucket) ?? buckets.originalOf(bucket)) : undefined;
  return info && (await settings.of(info)).settings.leadingSlash ? key.replaceAll(/\/+/g, "/").slice(1) : key;
}

/** Whether {@link withStoredKeys} may change anything. */
export function hasLeadingSlash({ address, headers }: Target): boolean {
  const source = headers[sourceHeader];
  return address.key?.startsWith("/") === true || (source !== undefined && sourceWithSlash.test(source));
}

/** The request's object, and the source of a copy, under their stored keys. */
export async function withStoredKeys(context: Buckets, { address, headers }: Target): Promise<Target> {
  const key = address.key && (await storedKey(context, address.bucket ?? "", address.key));
  const [, bucket, encoded, version = ""] = sourceWithSlash.exec(headers[sourceHeader] ?? "") ?? [];
  const source =
    bucket &&
    encoded &&
    `${bucket}/${await storedKey(context, decodePercent(bucket), encoded.replaceAll(/%2f/gi, "/"))}`;
  return {
    address: { ...address, key, hadLeadingSlash: key !== address.key },
    headers: source ? { ...headers, [sourceHeader]: source + version } : headers,
  };
}

/**
 * Call it before a delete whose key has lost its slash. A client that has listed a real `/a` must not remove `a`. Such
 * a path may be older than the setting.
 *
 * @throws S3Error `InvalidRequest`
 */
export async function requireNoSlashedPath({ fs, bucket, signal }: Call): Promise<void> {
  for await (const { path } of fs.versions(bucket, { prefix: "/", signal })) {
    if (!isSlashDropped(path)) continue;
    const advice = `Leave the slash out, or run: quorumfs bucket set ${bucket} --leading-slash keep`;
    throw new S3Error(
      "InvalidRequest",
      `The bucket drops leading slashes, but has keys that begin with one. ${advice}`,
    );
  }
}

/** Points out keys that keep their slash: once for each bucket in the log, and when one is missed under MinIO's name. */
export class KeptSlashes {
  /** The ids of the buckets in which this gateway has served such a key. Only there does a 404 cost a second look. */
  readonly #buckets = new Set<number>();

  /** @param answer that of the call */
  watch(call: Call, answer: Promise<Answer>): Promise<Answer> {
    const { key = "", bucket = "" } = call.address;
    const hasSlash = isSlashDropped(key);
    const id = hasSlash || this.#buckets.size > 0 ? call.context.buckets.find(bucket)?.id : undefined;
    if (id === undefined) return answer;
    if (this.#buckets.has(id)) return answer.catch((thrown: unknown) => explainMiss(call, thrown));
    if (!hasSlash) return answer;
    return answer.then((result) => {
      const reason = `this key keeps its leading slash; ${minioAdvice.slash(bucket)}`;
      if (!this.#buckets.has(id)) call.context.log.warn("s3.slash-kept", { bucket, path: key, reason });
      this.#buckets.add(id);
      return result;
    });
  }
}

async function explainMiss({ address, access, fs, head }: Call, thrown: unknown): Promise<never> {
  const { code, elements, headers } = S3Error.from(thrown);
  if (code !== "NoSuchKey" || head.method !== "GET") throw thrown;
  const [bucket, path] = [address.bucket ?? "", `/${address.key}`];
  const mayRead = await access.allows({ action: "s3:GetObject", bucket, path });
  if (!mayRead || !(await fs.stat(`${bucket}/${path}`).catch(() => undefined))) throw thrown;
  const message = `The key exists only with a leading slash; ${minioAdvice.slash(bucket)}`;
  throw new S3Error(code, message, { elements, headers, cause: thrown });
}
