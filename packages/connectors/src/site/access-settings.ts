/** Compares what a bucket's settings allow at two sites. */
import { isDeepStrictEqual } from "node:util";
import type { QuorumFs } from "@quorumfs/client";
import type { Destination } from "../stored-json.js";

/** @returns what messages call the settings that differ */
export async function differingAccess(
  bucket: string,
  { here, there, call }: { here: QuorumFs; there: QuorumFs; call: Destination["call"] },
): Promise<string[]> {
  const accessAt = async ({ buckets }: QuorumFs): Promise<Record<string, unknown>> => {
    const { policy = "null", acl, publicAccessBlock } = (await buckets.settings(bucket, call)).settings;
    return { policy: JSON.parse(policy) as unknown, ACL: acl, "public access block": publicAccessBlock };
  };
  const [ours, theirs] = await Promise.all([accessAt(here), accessAt(there)]);
  return Object.keys(ours).filter((title) => !isDeepStrictEqual(ours[title], theirs[title]));
}
