import { parseS3Tags, QuorumError } from "@quorumfs/core";
import type { S3Client } from "./s3-client.js";

export const taggingHeader = "x-amz-tagging";

/**
 * Asks whether an object has these tags. It may have more.
 *
 * @returns `untagged` only from a store that has shown that it knows tags; `hidden` if the key may not read them
 */
export async function checkTags(
  s3: S3Client,
  key: string,
  tags: string,
): Promise<"kept" | "untagged" | "lacking" | "hidden"> {
  try {
    const present = await s3.tags(key);
    if (present === undefined) return "lacking";
    const values = new Map(parseS3Tags(present));
    if (parseS3Tags(tags).every(([name, value]) => values.get(name) === value)) return "kept";
    return present === "" ? "untagged" : "lacking";
  } catch (thrown) {
    const { code, retryable } = QuorumError.from(thrown);
    if (retryable) throw thrown;
    return code === "permission_denied" ? "hidden" : "lacking";
  }
}
