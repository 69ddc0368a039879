/**
 * Changes an object's attributes without copying its content. One attribute holds the object's "facts": its S3 ETag,
 * checksum and part sizes. A change replaces all attributes, so it must write that one again.
 */
import { isDeepStrictEqual } from "node:util";
import type { ConditionOptions, FileInfo } from "@quorumfs/client";
import { attributeOfFacts, type ContentFacts, factsOf } from "@quorumfs/platform";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { type ObjectVersion, onVersion, statVersion } from "./object-version.js";
import { currentFile } from "./stored-file.js";
import { isConditionFailure } from "./write-condition.js";

/** Computes the new attributes. May throw to reject the change. */
type AttributesFrom = (file: FileInfo) => FileInfo["attributes"];

/** An attempt fails only if another writer has succeeded in the meantime. */
const roundsMax = 10;

/** Replaces the attributes when an object is copied onto itself. In a versioned bucket, this creates a version. */
export async function replaceAttributes(
  { fs, name, signal }: Call,
  file: FileInfo,
  newAttributes: FileInfo["attributes"],
  facts: ContentFacts,
): Promise<FileInfo> {
  const attributes = { ...newAttributes, ...attributeOfFacts(file.etag, facts) };
  return (await fs.setAttributes(name, attributes, { ifVersion: file.version, rewrap: true, signal })).file;
}

/** Changes a version in place, as tags and ACLs do. @returns the version before the change */
export function amendAttributes(call: Call, version: ObjectVersion, attributesFrom: AttributesFrom): Promise<FileInfo> {
  const { fs, signal } = call;
  return retryOnConflict(async () => {
    const { file, ifUnchanged } = await statForChange(call, version);
    call.access.checkTags(version, file);
    const wanted = attributesFrom(file);
    if (isDeepStrictEqual(wanted, file.attributes)) return file;
    const attributes = { ...wanted, ...attributeOfFacts(file.etag, factsOf(file)) };
    const names = Object.keys({ ...file.attributes, ...attributes });
    const changed = file.versionId && { only: names.filter((name) => attributes[name] !== file.attributes[name]) };
    await onVersion({ name: version.name, versionId: file.versionId }, (name, versionOption) =>
      fs.setAttributes(name, attributes, { ...versionOption, ...changed, ...ifUnchanged, inPlace: true, signal }),
    );
    return file;
  });
}

/**
 * Returns a version, and the condition that detects a concurrent write to it. Conditions always refer to the current
 * version. That also protects a noncurrent `null` version, since only a new write can replace it.
 */
export async function statForChange(
  call: Call,
  version: ObjectVersion,
): Promise<{ readonly file: FileInfo; readonly ifUnchanged: ConditionOptions }> {
  const { name, versionId } = version;
  const current = versionId === undefined ? await statVersion(call, version) : await currentFile(call.fs, name);
  const isCurrent = current !== undefined && (versionId === undefined || versionId === current.versionId);
  const file = isCurrent ? current : await statVersion(call, version);
  return { file, ifUnchanged: current && (isCurrent || versionId === "null") ? { ifVersion: current.version } : {} };
}

/** Retries a change whose condition has failed because of a concurrent write. */
export async function retryOnConflict<Result>(change: () => Promise<Result>): Promise<Result> {
  for (let round = 1; ; round += 1) {
    try {
      return await change();
    } catch (thrown) {
      if (!isConditionFailure(thrown)) throw thrown;
      if (round === roundsMax) throw new S3Error("SlowDown", "The object changes too fast.", { cause: thrown });
    }
  }
}
