/** `x-amz-copy-source: /bucket/key?versionId=null`: the object that a copy reads. */
import type { PolicyAction } from "@quorumfs/core";
import { decodePercent } from "../http/request-head.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { checkVersionId } from "./delete-object.js";
import { currentFile } from "./write-condition.js";

interface Source {
  readonly bucket: string;
  readonly path: string;
}

/**
 * S3 reads a bare `+` as a space, and s5cmd relies on that. Other clients forget to encode a real plus sign, so the literal name
 * counts if there is no object with the spaces.
 *
 * @returns the object's name in the cluster. @throws S3Error
 */
export async function copySourceOf(call: Call): Promise<string> {
  const header = Buffer.from(call.header("x-amz-copy-source") ?? "", "latin1").toString("utf8");
  const [encoded = "", version] = header.split("?versionId=");
  const spaced = sourceOf(encoded.replaceAll("+", " "));
  const literal = sourceOf(encoded);
  const may = (action: PolicyAction, source: Source) =>
    call.context.authorizer.allows({ identity: call.identity, action, ...source });
  // An access key that can neither read nor move an object must not learn whether it exists.
  const source = (await may("GetObject", spaced)) || (await may("DeleteObject", spaced)) ? spaced : literal;
  if (!(await may("GetObject", source))) throw call.refuse({ right: "read", ...source }, call.identity);
  checkVersionId(version);
  await call.context.buckets.require(source.bucket);
  const hasFallback = source.path !== literal.path && (await may("GetObject", literal));
  return nameOf(hasFallback && !(await currentFile(call.fs, nameOf(source))) ? literal : source);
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
