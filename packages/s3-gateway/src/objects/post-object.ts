/** PostObject: a browser uploads a file with a form. */
import { factsOfHeaders } from "../auth/authorize.js";
import { checkKey } from "../http/address.js";
import type { Answer, AnswerHeaders } from "../http/answer.js";
import { element, text } from "../http/xml.js";
import type { Call } from "../operations/call.js";
import { checkHeaders, withoutEmptyHeaders } from "../operations/request-headers.js";
import { S3Error } from "../s3-error.js";
import { storedKey } from "./leading-slash.js";
import { checksumHeaders } from "./object-headers.js";
import { type ObjectToStore, requestedChecksum, storeObject } from "./store-object.js";
import { tagsOfXml, tagsToHeader } from "./tags.js";

export async function postObject(call: Call): Promise<Answer> {
  const { bucket } = call;
  const form = await call.readForm();
  try {
    const { fields } = form;
    const { sizeRange } = call.checkPolicy(fields);
    const key = await storedKey(call.context, bucket, checkKey(fields.get("key") ?? ""));
    if (key === "") throw new S3Error("InvalidArgument", "User key must have a length greater than 0.");
    const tagging = fields.get("tagging");
    const headers = withoutEmptyHeaders({
      ...form.headers,
      ...(tagging && { "x-amz-tagging": tagsToHeader(tagsOfXml(Buffer.from(tagging))) }),
    });
    await call.access.admitLate({ action: "s3:PutObject", bucket, path: key, facts: factsOfHeaders(headers) });
    checkHeaders("PostObject", headers);
    await call.bucketInfo();
    const openBody: ObjectToStore["openBody"] = ({ isSha256Given }) =>
      form.openFile({ isSha256Given, sizeRange, checksum: requestedChecksum(headers) });
    const store = () => storeObject(call, { key, headers, openBody });
    // The request itself is anonymous, because the signature is in the form.
    const storing = call.access.audited(store);
    const { etag, checksum, headers: objectHeaders } = await storing;
    const location = `${call.origin}${call.address.isBucketInHost ? "" : `/${bucket}`}/${encodeURIComponent(key)}`;
    const stored = { bucket, key, etag, location };
    return postAnswer(fields, stored, {
      ETag: `"${etag}"`,
      Location: location,
      ...checksumHeaders(checksum),
      ...objectHeaders,
    });
  } finally {
    form.close();
  }
}

function postAnswer(
  fields: ReadonlyMap<string, string>,
  { bucket, key, etag, location }: Readonly<Record<"bucket" | "key" | "etag" | "location", string>>,
  headers: AnswerHeaders,
): Answer {
  const target = fields.get("success_action_redirect") ?? fields.get("redirect");
  if (target !== undefined && URL.canParse(target)) {
    const url = new URL(target);
    for (const [name, value] of Object.entries({ bucket, key, etag: `"${etag}"` }))
      url.searchParams.append(name, value);
    return { status: 303, headers: { ...headers, Location: url.href } };
  }
  switch (fields.get("success_action_status")) {
    case "200":
      return { status: 200, headers };
    case "201":
      return {
        status: 201,
        headers,
        // Unlike all other documents, this one has no namespace.
        body: element(
          "PostResponse",
          text("Location", location),
          text("Bucket", bucket),
          text("Key", key),
          text("ETag", `"${etag}"`),
        ),
      };
    case undefined:
    default:
      return { status: 204, headers };
  }
}
