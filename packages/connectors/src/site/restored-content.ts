/** Finds the content of a restored file at the copy, so that it neither travels nor is stored a second time. */
import { isDeepStrictEqual } from "node:util";
import { s3FactsOf } from "@quorumfs/core";
import { type Copy, type Histories, isCopyOf, matchesOf } from "../history/version.js";
import { hasSameAttributes, type HeldFile, type SiteBucket } from "./site-bucket.js";

interface Sides {
  readonly source: Pick<SiteBucket, "inSnapshot">;
  readonly target: SiteBucket;
}

/**
 * A multipart upload has another hash at each site, and its ETag is too weak a proof. So the hash of the held file's
 * original counts too.
 *
 * @param originals the source's history of the key
 */
export async function findHeld(
  { source, target }: Sides,
  restored: Copy,
  originals: Histories<Copy>["source"],
): Promise<HeldFile | undefined> {
  const { key, hash } = restored;
  if (target.isVersioned) {
    await using copies = await target.history(key);
    for await (const match of matchesOf({ source: originals, copies })) {
      if (!("copy" in match) || !looksLike(match.copy, restored)) continue;
      if (match.copy.hash === hash || (match.kind === "both" && match.version.hash === hash))
        return { file: match.copy };
    }
  }
  for (const snapshot of target.snapshotNames().toReversed()) {
    const file = await target.inSnapshot(snapshot, key);
    if (!file || !looksLike(file, restored)) continue;
    const original = file.hash === hash ? file : await source.inSnapshot(snapshot, key);
    if (original?.hash === hash && isCopyOf(file, original)) return { file, snapshot };
  }
  return undefined;
}

/** A restore takes the attributes along with the content. */
function looksLike(a: Copy, b: Copy): boolean {
  const factsOf = ({ hash, attributes }: Copy) => ({ ...s3FactsOf({ etag: hash, attributes }), of: "" });
  return a.storedBytes === b.storedBytes && hasSameAttributes(a, b) && isDeepStrictEqual(factsOf(a), factsOf(b));
}
