/** An object that sends a website's visitors elsewhere. */
import type { FileInfo } from "@quorumfs/client";
import { s3RedirectAttribute } from "@quorumfs/core";
import type { RequestHead } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";

export const redirectHeader = "x-amz-website-redirect-location";

/** S3's limit. */
const locationBytesMax = 2048;

/** @throws S3Error `InvalidRedirectLocation` */
export function redirectAttributeOf({
  [redirectHeader]: location,
}: RequestHead["headers"]): FileInfo["attributes"] | undefined {
  if (!location) return undefined;
  if (!isLocation(location)) {
    throw new S3Error(
      "InvalidRedirectLocation",
      "A website redirect must begin with /, http:// or https://, and have at most 2 KiB.",
    );
  }
  return { [s3RedirectAttribute]: location };
}

/** Checks the attribute again, since the SDK can set it to anything. */
export function redirectOf({ attributes }: Pick<FileInfo, "attributes">): string | undefined {
  const location = attributes[s3RedirectAttribute];
  return location !== undefined && isLocation(location) ? location : undefined;
}

function isLocation(text: string): boolean {
  return text.length <= locationBytesMax && /^(\/|https?:\/\/)[ -~\u0080-\u00ff]*$/.test(text);
}
