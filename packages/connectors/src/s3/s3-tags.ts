import { QuorumError } from "@quorumfs/core";
import { sortedTags } from "../history/version.js";
import type { S3Client } from "./s3-client.js";
import { S3Refusal } from "./s3-refusal.js";

export const taggingHeader = "x-amz-tagging";

/** Whether the store has refused a request because it has no tags at all. No Deny can test any there. */
export function lacksTagging(thrown: unknown): boolean {
  return S3Refusal.of(thrown)?.status === 501;
}

/** Whether an object has exactly these tags. @returns undefined if the key may not read them */
export async function keepsTags(s3: S3Client, key: string, tags: string): Promise<boolean | undefined> {
  try {
    return sortedTags(await s3.tags(key)) === sortedTags(tags);
  } catch (thrown) {
    const { code, retryable } = QuorumError.from(thrown);
    if (retryable) throw thrown;
    return code === "permission_denied" ? undefined : false;
  }
}
