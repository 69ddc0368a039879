/**
 * Decides which attributes describe a file's content, and so must go when that changes. All others belong to the file,
 * and stay: its tags, ACL, storage class, mode, owner, type and metadata.
 */
import { s3EnvelopeAttribute, s3SealedAttribute } from "../content/envelope.js";
import { s3FactsAttribute } from "../content/s3-facts.js";

/** They hold for exactly these bytes: the gateway's, those of rclone and s3cmd, and the usual names in metadata. */
const checksums: ReadonlySet<string> = new Set([
  s3FactsAttribute,
  "md5chksum",
  "s3cmd-attrs",
  "content-md5",
  "md5",
  "sha1",
  "sha256",
  "sha512",
]);

/** They say how to read the bytes. An append continues in the same way. */
const encodings: ReadonlySet<string> = new Set(["content-encoding", s3EnvelopeAttribute, s3SealedAttribute]);

/** The attributes that a file keeps when its content changes. */
export function attributesAfter(
  change: "append" | "replace",
  attributes: Readonly<Record<string, string>>,
): Record<string, string> {
  const stays = (name: string): boolean => !checksums.has(name) && (change === "append" || !encodings.has(name));
  return Object.fromEntries(Object.entries(attributes).filter(([name]) => stays(name)));
}
