/** Compares what travels with the content of a file if both sides are in the cluster. */
import { isDeepStrictEqual } from "node:util";
import {
  type CopyLoss,
  hasEnvelope,
  parseS3Tags,
  s3AclAttribute,
  s3EncryptionAttribute,
  s3RedirectAttribute,
  s3TagsAttribute,
} from "@quorumfs/core";
import { followSource } from "@quorumfs/platform";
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

/** Whether a new copy could take a tag from the target, or open it to more callers. */
export function mayExpose(source: TreeFile, target: TreeFile): boolean {
  if (target.kind === "local") return false;
  if (source.kind === "local") return s3TagsAttribute in target.attributes || hidesSome(target);
  const parts = differingParts(source, withinTarget(source, target).wanted);
  return cannotCompare(source, target) || parts.length > 0;
}

/**
 * What a target that has the content of its source may become.
 *
 * @returns `wanted`: the source, with what the target's owner has changed; `losses`: where that is not known to be all that the source has
 */
export function withinTarget(
  source: RemoteTreeFile,
  target: RemoteTreeFile,
): { wanted: RemoteTreeFile; losses: CopyLoss[] } {
  const losses: CopyLoss[] = [];
  const lose = (part: CopyLoss["part"], message: string) =>
    losses.push({ part, subject: target.name, message, isWritten: true });
  if (cannotCompare(source, target)) {
    const rights = "this key needs s3:GetObjectTagging and s3:GetObjectAcl";
    lose("denials", `it is kept, but its tags or its ACL were not compared; ${rights}`);
    for (const part of differingParts(source, target)) lose(part, `it keeps its ${part}; ${rights}`);
    return { wanted: target, losses };
  }
  const { attributes, withheld } = followSource(source.name, { source: source.attributes, copy: target.attributes });
  for (const part of withheld) lose(part, `it keeps its own ${part}, which may hide it; \`quorumfs cp\` replaces it`);
  return { wanted: { ...source, attributes }, losses };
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
  metadata.delete("quorumfs-copied");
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
