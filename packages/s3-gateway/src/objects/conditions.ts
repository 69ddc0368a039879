/** `If-Match` and the other conditional headers for reads: RFC 9110, section 13.2.2. */
import type { FileInfo } from "@quorumfs/client";
import { factsOf } from "@quorumfs/platform";
import { secondsOfDate } from "../http/adapters/http-date.js";
import type { AnswerHeaders } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";
import { headersOfAttributes } from "./metadata.js";

/**
 * Throws 304 or 412 unless the request's conditions allow the read. A condition with an invalid date is ignored.
 *
 * @param options.prefix the prefix of the header names, which is `x-amz-copy-source-` for the source of a copy
 * @param options.overrides requested response headers that replace the object's own
 */
export function checkReadConditions(
  file: FileInfo,
  headers: RequestHead["headers"],
  { prefix = "", overrides }: { readonly prefix?: string; readonly overrides?: AnswerHeaders } = {},
): void {
  const condition = (name: string): string | undefined => headers[prefix + name] || undefined;
  const ifMatch = condition("if-match");
  const ifNoneMatch = condition("if-none-match");
  const unmodifiedSince = condition("if-unmodified-since");
  const modifiedSince = condition("if-modified-since");
  if (!(ifMatch ?? ifNoneMatch ?? unmodifiedSince ?? modifiedSince)) return;
  const { etag } = factsOf(file);
  // Headers have no fractions of a second.
  const modifiedAt = Math.floor(file.modifiedAt.getTime() / 1000);
  if (ifMatch !== undefined) {
    if (!matches(ifMatch, etag)) throw preconditionFailed(`${prefix}if-match`);
  } else if (unmodifiedSince !== undefined && modifiedAt > (secondsOfDate(unmodifiedSince) ?? Infinity)) {
    throw preconditionFailed(`${prefix}if-unmodified-since`);
  }
  const isNotModified =
    ifNoneMatch === undefined
      ? modifiedSince !== undefined && modifiedAt <= (secondsOfDate(modifiedSince) ?? -Infinity)
      : matches(ifNoneMatch, etag);
  if (!isNotModified) return;
  // A copy fails with 412 where a read gets 304.
  if (prefix !== "") throw preconditionFailed(`${prefix}if-none-match`);
  // A cache refreshes its copy from these headers: RFC 9110, section 15.4.5.
  const { "cache-control": cacheControl, expires } = { ...headersOfAttributes(file), ...overrides };
  throw new S3Error("NotModified", "The object has not been modified.", {
    headers: {
      ETag: `"${etag}"`,
      "Last-Modified": file.modifiedAt.toUTCString(),
      "x-amz-version-id": file.versionId,
      "cache-control": cacheControl,
      expires,
    },
  });
}

/** `If-Range`: a client that resumes a download gets the whole object if it has changed. RFC 9110, section 13.1.5. */
export function satisfiesIfRange(file: FileInfo, headers: RequestHead["headers"]): boolean {
  const condition = headers["if-range"]?.trim();
  return (
    condition === undefined || condition === `"${factsOf(file).etag}"` || condition === file.modifiedAt.toUTCString()
  );
}

/** Whether a list of entity tags, or `*`, names this one. Some clients leave the quotes out. */
export function matches(list: string, etag: string): boolean {
  return list.split(",").some((each) => {
    const tag = each.trim().replace(/^W\//, "");
    return tag === "*" || tag === `"${etag}"` || tag === etag;
  });
}

export function preconditionFailed(condition: string): S3Error {
  return new S3Error("PreconditionFailed", "At least one of the pre-conditions you specified did not hold", {
    elements: { Condition: condition },
  });
}
