/** Converts between the headers of an object and its attributes. `parseObjectHeaders` describes the mapping. */
import type { FileInfo } from "@quorumfs/client";
import {
  encodeWord,
  headerName,
  metaPrefix,
  parseObjectHeaders,
  reservedPrefix,
  standardHeaderSet,
  unfitForHeader,
} from "@quorumfs/platform";
import type { AnswerHeaders } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";

/** S3's limit on the total size of names and values. */
const metadataBytesMax = 2048;
export const contentTypeDefault = "binary/octet-stream";

/** @throws S3Error `MetadataTooLarge` */
export function attributesOfHeaders(headers: RequestHead["headers"]): Record<string, string> {
  const { attributes, metadataBytes: bytes } = parseObjectHeaders(headers);
  if (bytes > metadataBytesMax) {
    throw new S3Error("MetadataTooLarge", "Your metadata headers exceed the maximum allowed metadata size.", {
      elements: { Size: String(bytes), MaxSizeAllowed: String(metadataBytesMax) },
    });
  }
  return attributes;
}

export function headersOfAttributes({ attributes }: Pick<FileInfo, "attributes">): AnswerHeaders {
  const headers: AnswerHeaders = { "Content-Type": contentTypeDefault };
  // The number of attributes that cannot be sent as a header.
  let missing = 0;
  for (const attribute in attributes) {
    if (attribute.startsWith(reservedPrefix)) continue;
    const name = attribute.toLowerCase();
    const value = attributes[attribute] ?? "";
    if (standardHeaderSet.has(name)) {
      if (unfitForHeader.test(value)) missing += 1;
      else headers[name === "content-type" ? "Content-Type" : name] = bytesOf(value);
    } else if (headerName.test(name)) {
      headers[name.startsWith(metaPrefix) ? name : metaPrefix + name] = encodeWord(value);
    } else missing += 1;
  }
  if (missing > 0) headers["x-amz-missing-meta"] = missing;
  return headers;
}

/** One character for each byte of the UTF-8. */
function bytesOf(text: string): string {
  return /^[\u0000-\u007f]*$/.test(text) ? text : Buffer.from(text).toString("latin1");
}
