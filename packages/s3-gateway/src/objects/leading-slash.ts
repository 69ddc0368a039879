/**
 * MinIO stores the key `/a//b` as `a/b`, so applications that write such keys must find them under that name after an
 * import. Buckets with the setting `leadingSlash` do the same. Keys are changed before access is decided.
 */
import { isSlashDropped } from "@quorumfs/core";
import type { Address } from "../http/address.js";
import { decodePercent, type RequestHead } from "../http/request-head.js";
import type { GatewayContext } from "../operations/call.js";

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
  const info = isSlashDropped(key) ? buckets.find(bucket) : undefined;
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
  return { address: { ...address, key }, headers: source ? { ...headers, [sourceHeader]: source + version } : headers };
}
