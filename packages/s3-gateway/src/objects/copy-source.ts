/** `x-amz-copy-source: /bucket/key?versionId=41`: the object that a copy reads. */
import type { FileInfo, ReadResult } from "@quorumfs/client";
import { noop } from "@quorumfs/core";
import { onVersionId } from "../auth/authorize.js";
import { customerKeyOf, sourceCustomerHeaders } from "../encryption/headers.js";
import type { AnswerHeaders } from "../http/answer.js";
import { decodePercent } from "../http/request-head.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { onVersion, resolveVersion, type ObjectVersion } from "./object-version.js";
import { type ObjectContent, readContent } from "./read-content.js";
import { currentFile } from "./stored-file.js";

interface Source {
  readonly bucket: string;
  readonly path: string;
}

/**
 * S3 reads a bare `+` as a space, and s5cmd relies on that. Other clients forget to encode a real plus sign, so the
 * literal name is used if no object has the name with spaces.
 *
 * @throws S3Error
 */
export async function copySourceOf(call: Call): Promise<ObjectVersion & Source> {
  const header = Buffer.from(call.header("x-amz-copy-source") ?? "", "latin1").toString("utf8");
  const [encoded = "", encodedVersion] = header.split("?versionId=");
  const version = encodedVersion && decodePercent(encodedVersion);
  const withSpaces = sourceOf(encoded.replaceAll("+", " "));
  const literal = sourceOf(encoded);
  const { access } = call;
  await access.findSnapshot(literal.bucket);
  const mayRead = async (source: Source): Promise<boolean> => {
    const request = { action: "s3:GetObject", ...source } as const;
    return (await access.allows(request)) || (Boolean(version) && access.allows(onVersionId(request, version)));
  };
  // Try the name with spaces only if the caller may read or delete that object. Otherwise the result would reveal
  // whether it exists.
  const mayKnow = (await mayRead(withSpaces)) || (await access.allows({ action: "s3:DeleteObject", ...withSpaces }));
  const source = mayKnow ? withSpaces : literal;
  if (!(await mayRead(source))) throw access.refuse({ action: "s3:GetObject", ...source });
  if (!access.originalOf(source.bucket)) await call.context.buckets.require(source.bucket);
  const hasFallback = source.path !== literal.path && (await mayRead(literal));
  const chosen = hasFallback && !(await currentFile(call.fs, nameOf(source))) ? literal : source;
  return { ...(await resolveVersion(call, version, { action: "s3:GetObject", ...chosen })), ...chosen };
}

/** @throws S3Error `NoSuchKey`, `NoSuchVersion`; `InvalidRequest` if it names a delete marker */
export function readSource(
  call: Call,
  source: ObjectVersion,
  range?: { readonly offset: number; readonly length: number },
): Promise<ObjectContent> {
  const options = { customerKey: sourceKeyOf(call), signal: call.signal, ...range };
  return readContent(call, source, options).catch(explainDeleteMarker);
}

/** Reads only the source's record, for a copy of its stored bytes. @throws S3Error as {@link readSource} */
export async function findSource(call: Call, source: ObjectVersion): Promise<ReadResult> {
  const options = { ciphertext: true, length: 0, signal: call.signal };
  const reading = onVersion(source, (name, version) => call.fs.read(name, { ...options, ...version }));
  const found = await reading.catch(explainDeleteMarker);
  await found.writeTo(noop);
  call.access.checkTags(source, found.file);
  return found;
}

function explainDeleteMarker(thrown: unknown): never {
  if (S3Error.from(thrown).code !== "MethodNotAllowed") throw thrown;
  throw new S3Error("InvalidRequest", "The source of a copy cannot be a delete marker.");
}

export function sourceKeyOf(call: Call): Uint8Array | undefined {
  return customerKeyOf(call, call.headers, sourceCustomerHeaders);
}

export function sourceHeaders({ versionId }: Pick<FileInfo, "versionId">): AnswerHeaders {
  return { "x-amz-copy-source-version-id": versionId };
}

function sourceOf(encoded: string): Source {
  const decoded = decodePercent(encoded).replace(/^\//, "");
  const slash = decoded.indexOf("/");
  if (slash <= 0 || slash === decoded.length - 1) {
    throw new S3Error("InvalidArgument", "Copy Source must mention the source bucket and key: sourcebucket/sourcekey");
  }
  return { bucket: decoded.slice(0, slash), path: decoded.slice(slash + 1) };
}

function nameOf({ bucket, path }: Source): string {
  return `${bucket}/${path}`;
}
