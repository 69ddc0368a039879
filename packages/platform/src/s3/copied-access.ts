/**
 * The tags and the ACL of a copy that has the content of its source. Either side may change them to hide the file: by
 * adding a tag, changing one or removing one. Their values do not tell which side that was. So the copy notes what it
 * got from the source. That part follows the source, and what the copy's owner has changed stays.
 */
import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { parseS3Tags, s3AclAttribute, s3TagsAttribute } from "@quorumfs/core";

type Attributes = Readonly<Record<string, string | undefined>>;

/** The note: a short hash of each tag that the source had, and of its ACL. Files that never had either have none. */
export const copiedAttribute = "s3:copied";

/** From the narrowest to the widest. */
const acls = [undefined, "authenticated-read", "public-read", "public-read-write"];

/**
 * @param origin names the source, so that a note about another one counts for nothing
 * @param copy absent for a new copy
 * @returns `attributes`: those of the source, with the tags, ACL and note that the copy is to have; `withheld`: where
 * these lack something that the source has
 */
export function followSource(
  origin: string,
  { source, copy = source }: { readonly source: Attributes; readonly copy?: Attributes },
): { readonly attributes: Record<string, string>; readonly withheld: readonly ("tags" | "acl")[] } {
  const markOf = (item: unknown) => hash("sha256", JSON.stringify([origin, item]), "base64url").slice(0, 8);
  const isNoted = (item: unknown) => copy[copiedAttribute]?.split(".").includes(markOf(item));
  const [ofSource, ofCopy] = [tagsOf(source), tagsOf(copy)];
  const tags = new Map([
    ...[...ofSource].filter((tag) => ofCopy.get(tag[0]) === tag[1] || !isNoted(tag)),
    ...[...ofCopy].filter((tag) => !isNoted(tag)),
  ]);
  const [sourceAcl, copyAcl] = [source[s3AclAttribute], copy[s3AclAttribute]];
  const keepsAcl = !isNoted(copyAcl) && acls.indexOf(copyAcl) < acls.indexOf(sourceAcl);
  const sameTags = [source, copy].find((side) => isDeepStrictEqual(tagsOf(side), tags));
  const needsNote = ofSource.size > 0 || sourceAcl !== undefined || copy[copiedAttribute] !== undefined;
  const all = Object.entries({
    ...source,
    [s3TagsAttribute]: sameTags
      ? sameTags[s3TagsAttribute]
      : [...tags].map((tag) => tag.map(encodeURIComponent).join("=")).join("&") || undefined,
    [s3AclAttribute]: keepsAcl ? copyAcl : sourceAcl,
    [copiedAttribute]: needsNote ? [...ofSource, sourceAcl].map(markOf).sort().join(".") : undefined,
  });
  const lacks = { tags: [...ofSource].some(([key, value]) => tags.get(key) !== value), acl: keepsAcl };
  return {
    attributes: Object.fromEntries(all.filter((entry): entry is [string, string] => entry[1] !== undefined)),
    withheld: (["tags", "acl"] as const).filter((part) => lacks[part]),
  };
}

function tagsOf(attributes: Attributes): Map<string, string> {
  return new Map(parseS3Tags(attributes[s3TagsAttribute] ?? ""));
}
