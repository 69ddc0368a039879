/** `x-amz-copy-source: /bucket/key?versionId=41`: the object that a copy reads. */
import type { FileInfo } from "@quorumfs/client";
import { onVersionId } from "../auth/authorize.js";
import { customerKeyOf, sourceCustomerHeaders } from "../encryption/headers.js";
import type { AnswerHeaders } from "../http/answer.js";
import { decodePercent } from "../http/request-head.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { resolveVersion, type ObjectVersion } from "./object-version.js";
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
export async function readSource(
  call: Call,
  source: ObjectVersion,
  range?: { readonly offset: number; readonly length: number },
): Promise<ObjectContent> {
  try {
    return await readContent(call, source, { customerKey: sourceKeyOf(call), signal: call.signal, ...range });
  } catch (thrown) {
    if (S3Error.from(thrown).code !== "MethodNotAllowed") throw thrown;
    throw new S3Error("InvalidRequest", "The source of a copy cannot be a delete marker.");
  }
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
