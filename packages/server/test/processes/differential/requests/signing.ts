/** Signs a request in each of the ways that S3 has. No SDK can: each knows one or two, and its own way to escape. */
import { createHmac, hash } from "node:crypto";
import { crc32 } from "node:zlib";
import { root } from "../stores.js";
import type { Manner } from "./manners.js";

export type Pairs = readonly (readonly [name: string, value: string])[];

export interface Message {
  readonly method: string;
  /** Not escaped. */
  readonly path: string;
  readonly query: Pairs;
  readonly headers: Pairs;
  readonly body: Buffer;
}

/** Escapes all but letters, digits and `-._~`. */
export const escape = (text: string) =>
  encodeURIComponent(text).replaceAll(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);
export const escapePath = (path: string) => path.split("/").map(escape).join("/");
export const crc32Of = (body: Buffer) =>
  Buffer.from(crc32(body).toString(16).padStart(8, "0"), "hex").toString("base64");

const chunkBytes = 64 * 1024;
const trailerName = "x-amz-checksum-crc32";
const streamings = {
  chunks: "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
  "chunks and trailer": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER",
  trailer: "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
};
/** What MinIO's clients sign with Version 2, of the queries that operations.ts makes. */
const subresources =
  /^(cors|delete|encryption|legal-hold|lifecycle|location|partNumber|policy|response-.*|retention|tagging|uploadId|uploads|versionId|versioning|versions)$/;

/** @param resource what Version 2 signs: the path as it is sent, with the bucket */
export function sign(message: Message, { signature, signer }: Manner, resource: string): Message {
  if (signature === "none") return message;
  const key = keyOf(signer);
  return signature?.startsWith("v2") ? signV2(message, key, signature, resource) : signV4(message, key, signature);
}

/** Adds a policy that allows these fields and up to 100 kB, and its signature. */
export function signForm(bucket: string, fields: Pairs, { signer }: Manner): Pairs {
  const { accessKey, date, time, scope, signingKey } = keyOf(signer);
  const own = { algorithm: "AWS4-HMAC-SHA256", credential: `${accessKey}/${scope}`, date: time };
  const all = [...fields, ...Object.entries(own).map(([name, value]) => [`x-amz-${name}`, value])];
  const conditions = [
    { bucket },
    ["content-length-range", 0, 100_000],
    ...all.map(([name, value]) => ["eq", `$${name}`, value]),
  ];
  const policy = Buffer.from(JSON.stringify({ expiration: new Date(date.getTime() + 600_000), conditions })).toString(
    "base64",
  );
  return [...all, ["policy", policy], ["x-amz-signature", hmac(signingKey, policy).toString("hex")]];
}

function keyOf(signer: Manner["signer"]) {
  const accessKey = signer === "unknown key" ? "nobody" : root.accessKey;
  const secretKey = signer === "wrong secret" ? "wrong-secret" : root.secretKey;
  const date = new Date(Date.now() - (signer === "an hour late" ? 3_600_000 : 0));
  const time = date.toISOString().replaceAll(/[-:]|\.\d+/g, "");
  const scope = `${time.slice(0, 8)}/${signer === "other region" ? "eu-west-1" : "us-east-1"}/s3/aws4_request`;
  return { accessKey, secretKey, date, time, scope, signingKey: scope.split("/").reduce(hmac, `AWS4${secretKey}`) };
}

function hmac(key: string | Buffer, text: string): Buffer {
  return createHmac("sha256", key).update(text).digest();
}

function signV4(message: Message, { accessKey, time, scope, signingKey }, kind: Manner["signature"]): Message {
  const signatureOf = (suffix: string, ...lines: string[]) =>
    hmac(signingKey, [`AWS4-HMAC-SHA256${suffix}`, time, scope, ...lines].join("\n")).toString("hex");
  const streaming = streamings[kind];
  const isLink = kind?.startsWith("link");
  const isMoved = ([name]) => kind?.endsWith("headers") && /^x-amz-(acl|tagging)$/.test(name);
  const payload = streaming ?? (kind === undefined ? hash("sha256", message.body) : "UNSIGNED-PAYLOAD");
  const own = {
    ...(!isLink && { "x-amz-date": time, "x-amz-content-sha256": payload }),
    ...(streaming && { "x-amz-decoded-content-length": `${message.body.length}` }),
    ...(streaming?.endsWith("TRAILER") && { "x-amz-trailer": trailerName }),
  };
  const headers = [...message.headers.filter((header) => !isMoved(header)), ...Object.entries(own)];
  const signed = canonicalHeaders(headers);
  const names = [...signed.keys()].join(";");
  const link = { Algorithm: "AWS4-HMAC-SHA256", Credential: `${accessKey}/${scope}`, Date: time, Expires: "600" };
  const linkQuery = Object.entries({ ...link, SignedHeaders: names }).map(([name, value]) => [`X-Amz-${name}`, value]);
  const query = [...message.query, ...message.headers.filter(isMoved), ...(isLink ? linkQuery : [])];
  const request = [
    message.method,
    escapePath(message.path),
    sorted(query)
      .map((pair) => pair.map(escape).join("="))
      .join("&"),
    ...[...signed].map((pair) => pair.join(":")),
    "",
    names,
    payload,
  ];
  const signature = signatureOf("", hash("sha256", request.join("\n")));
  const sent = kind === "link that repeats headers" ? message.headers : headers;
  if (isLink) return { ...message, headers: sent, query: [...query, ["X-Amz-Signature", signature]] };
  const authorization = `AWS4-HMAC-SHA256 Credential=${link.Credential}, SignedHeaders=${names}, Signature=${signature}`;
  const body = streaming ? inChunks(message.body, kind, signature, signatureOf) : message.body;
  return { ...message, headers: [...headers, ["authorization", authorization]], body };
}

/** Each signature covers the one before it. */
function inChunks(body: Buffer, kind: Manner["signature"], signature: string, signatureOf): Buffer {
  const fragments: (string | Buffer)[] = [];
  for (let start = 0, chunk; chunk?.length !== 0; start += chunkBytes) {
    chunk = body.subarray(start, start + chunkBytes);
    signature = signatureOf("-PAYLOAD", signature, hash("sha256", ""), hash("sha256", chunk));
    fragments.push(chunk.length.toString(16), kind === "trailer" ? "" : `;chunk-signature=${signature}`, "\r\n");
    if (chunk.length > 0) fragments.push(chunk, "\r\n");
  }
  const trailer = `${trailerName}:${crc32Of(body)}`;
  if (kind !== "chunks") fragments.push(`${trailer}\r\n`);
  if (kind === "chunks and trailer")
    fragments.push(`x-amz-trailer-signature:${signatureOf("-TRAILER", signature, hash("sha256", `${trailer}\n`))}\r\n`);
  return Buffer.concat([...fragments, "\r\n"].map((fragment) => Buffer.from(fragment)));
}

function signV2(
  message: Message,
  { accessKey, secretKey, date },
  kind: Manner["signature"],
  resource: string,
): Message {
  const time = kind === "v2" ? date.toUTCString() : `${Math.floor(date.getTime() / 1000) + 600}`;
  const headers = canonicalHeaders(message.headers, (value) => value);
  const query = sorted(message.query.filter(([name]) => subresources.test(name)));
  const lines = [
    message.method,
    headers.get("content-md5"),
    headers.get("content-type"),
    time,
    ...[...headers].filter(([name]) => name.startsWith("x-amz-")).map((pair) => pair.join(":")),
    resource + query.map(([name, value], index) => `${index === 0 ? "?" : "&"}${name}${value && "="}${value}`).join(""),
  ];
  const signature = createHmac("sha1", secretKey).update(lines.join("\n")).digest("base64");
  const [part, added] =
    kind === "v2"
      ? ["headers", { date: time, authorization: `AWS ${accessKey}:${signature}` }]
      : ["query", { AWSAccessKeyId: accessKey, Expires: time, Signature: signature }];
  return { ...message, [part]: [...message[part], ...Object.entries(added)] };
}

function canonicalHeaders(headers: Pairs, tidy = (value: string) => value.replaceAll(/ +/g, " ")): Map<string, string> {
  const byName = Map.groupBy(headers, ([name]) => name.toLowerCase());
  return new Map(sorted([...byName].map(([name, all]) => [name, all.map(([, value]) => tidy(value)).join(",")])));
}

function sorted(pairs: Pairs): Pairs {
  return pairs.toSorted(([a], [b]) => (a < b ? -1 : 1));
}
