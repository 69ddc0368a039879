import type { ReplicaState } from "@quorumfs/core";
import { isContentIntact } from "../../store/records/content-match.js";

/**
 * Whether the content in a reply matches its value's checksum. A mismatch means that the content was damaged in
 * transit, or in a way that the record's checksum missed.
 */
export function contentMatches(reply: ReplicaState): boolean {
  return reply.value === undefined || isContentIntact(reply.value);
}
