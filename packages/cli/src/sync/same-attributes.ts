/** Compares what travels with the content of a file between two places in the cluster. */
import { isDeepStrictEqual } from "node:util";
import {
  hasEnvelope,
  parseS3Tags,
  s3AclAttribute,
  s3EncryptionAttribute,
  s3RedirectAttribute,
  s3TagsAttribute,
} from "@quorumfs/core";
import { metadataOf } from "../transfer/file-metadata.js";
import type { RemoteTreeFile, TreeFile } from "./tree.js";

export type AttributePart = "metadata" | "tags" | "acl" | "encryption";

/** The parts in which the target is known to be no copy of the source. A local file has none of them. */
export function differingParts(source: TreeFile, target: TreeFile): AttributePart[] {
  if (source.kind === "local" || target.kind === "local") return [];
  const differs = (valueOf: (file: RemoteTreeFile) => unknown) => !isDeepStrictEqual(valueOf(source), valueOf(target));
  const isSeen = (name: string) => [source, target].every((file) => name in file.attributes || !hidesSome(file));
  const parts: AttributePart[] = [];
  if (differs(plainMetadataOf)) parts.push("metadata");
  if (isSeen(s3TagsAttribute) && differs(tagsOf)) parts.push("tags");
  if (isSeen(s3AclAttribute) && differs((file) => file.attributes[s3AclAttribute])) parts.push("acl");
  if (strengthOf(target) < strengthOf(source)) parts.push("encryption");
  return parts;
}

/** Whether the key may not see the tags or the ACL that a comparison of the two needs. */
export function cannotCompare(source: TreeFile, target: TreeFile): boolean {
  return source.kind === "remote" && target.kind === "remote" && (hidesSome(source) || hidesSome(target));
}

function hidesSome(file: RemoteTreeFile): boolean {
  return file.hasHiddenAttributes === true;
}

/** Leaves out the mode and the time, and the attributes that say how this one copy is stored or where it came from. */
function plainMetadataOf({ attributes }: RemoteTreeFile): Map<string, string> {
  const { mode, modifiedMs } = metadataOf(attributes);
  const metadata = new Map(
    Object.entries(attributes).filter(([name]) => !name.startsWith("s3:") || name === s3RedirectAttribute),
  );
  metadata.delete("quorumfs-source");
  if (mode !== undefined) metadata.delete("mode");
  if (modifiedMs !== undefined) metadata.delete("mtime");
  return metadata;
}

function tagsOf({ attributes }: RemoteTreeFile): Map<string, string> {
  return new Map(parseS3Tags(attributes[s3TagsAttribute] ?? ""));
}

/** A key of its own hides a file from more people than encrypted disks do. */
function strengthOf(file: RemoteTreeFile): number {
  if (hasEnvelope(file)) return 2;
  return s3EncryptionAttribute in file.attributes ? 1 : 0;
}
