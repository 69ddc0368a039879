import type { FileInfo } from "@quorumfs/client";
import { s3RuleId } from "@quorumfs/core";
import { type Checksum, type ContentFacts, factsOf } from "@quorumfs/platform";
import { httpDateOf } from "../http/adapters/http-date.js";
import type { AnswerHeaders } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { redirectHeader, redirectOf } from "../website/object-redirect.js";
import { headersOfAttributes } from "./metadata.js";
import { lockHeaders } from "./object-lock.js";
import { optionHeaders } from "./object-options.js";
import { isClientOfMinio } from "../buckets/settings-operations.js";
import { tagCountOf } from "./tags.js";

const httpDate = /^\w{3}, \d\d? \w{3} \d{4} \d\d:\d\d:\d\d GMT$/;

/** The response headers for GET and HEAD of an object. */
export function objectHeaders(call: Call, file: FileInfo, facts: ContentFacts = factsOf(file)): AnswerHeaders {
  const tags = tagCountOf(file);
  const stored = headersOfAttributes(file);
  // MinIO's clients fail on a value such as 0, which MinIO never sends. To a browser, it means "expired".
  if (stored["expires"] && isClientOfMinio(call) && !httpDate.test(String(stored["expires"]))) delete stored["expires"];
  return {
    ...stored,
    ...optionHeaders(call, file),
    // Expiration only applies to the current version, and a requested version may be an older one.
    ...(!call.parameter("versionId") && expirationHeader(call, file)),
    ...(file.lock && lockHeaders(call, file, call.parameter("versionId"))),
    "x-amz-version-id": file.versionId,
    ETag: `"${facts.etag}"`,
    "Last-Modified": file.modifiedAt.toUTCString(),
    "Accept-Ranges": "bytes",
    [redirectHeader]: redirectOf(file),
    ...(tags > 0 && { "x-amz-tagging-count": tags }),
  };
}

/** When a lifecycle rule will delete this current version, if one will. */
export function expirationHeader({ context, bucket }: Call, file: FileInfo): AnswerHeaders | undefined {
  const { lifecycle } = context.settings.peek(context.buckets.find(bucket));
  const expiry = lifecycle.current(file, file.modifiedAt.getTime());
  if (!expiry) return undefined;
  // A rule id may contain any character, so escape those that a header cannot hold. The detour through a Buffer
  // replaces lone surrogates, on which `encodeURIComponent` would throw.
  const id = s3RuleId(expiry.rule, lifecycle.rules).replace(/[^ !#-~]+/g, (unsafeText) =>
    encodeURIComponent(Buffer.from(unsafeText).toString()),
  );
  return { "x-amz-expiration": `expiry-date="${httpDateOf(expiry.atMs)}", rule-id="${id}"` };
}

export function checksumHeaders(checksum: Checksum | undefined): AnswerHeaders {
  if (!checksum) return {};
  const { algorithm, value, type } = checksum;
  return { [`x-amz-checksum-${algorithm.toLowerCase()}`]: value, "x-amz-checksum-type": type };
}
