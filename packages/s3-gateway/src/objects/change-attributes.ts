/** Changes an object's attributes without copying its content. */
import type { ConditionOptions, FileInfo } from "@quorumfs/client";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { attributeOfFacts, type ContentFacts, factsOf } from "./content-facts.js";
import { type ObjectVersion, onVersion, statVersion } from "./object-version.js";
import { currentFile, isLost } from "./write-condition.js";

/** May refuse the object by throwing. */
type AttributesFrom = (file: FileInfo) => FileInfo["attributes"];

/** An attempt fails only if another writer has succeeded in the meantime. */
const roundsMax = 10;

/** For a copy of an object onto itself. In a versioned bucket, this creates a version. */
export async function replaceAttributes(
  { fs, name, signal }: Call,
  file: FileInfo,
  wanted: FileInfo["attributes"],
  facts: ContentFacts,
): Promise<FileInfo> {
  const attributes = { ...wanted, ...attributeOfFacts(file.etag, facts) };
  return (await fs.setAttributes(name, attributes, { ifVersion: file.version, signal })).file;
}

/** For tags and ACLs, which change a version in place. @returns the version before the change */
export function amendAttributes(call: Call, version: ObjectVersion, attributesFrom: AttributesFrom): Promise<FileInfo> {
  const { fs, signal } = call;
  return untilUndisturbed(async () => {
    const { file, ifUnchanged } = await statForChange(call, version);
    const attributes = { ...attributesFrom(file), ...attributeOfFacts(file.etag, factsOf(file)) };
    await onVersion({ name: version.name, versionId: file.versionId }, (name, named) =>
      fs.setAttributes(name, attributes, { ...named, ...ifUnchanged, signal }),
    );
    return file;
  });
}

/** Conditions refer to the current version. They also guard an older null version, which only a new write can replace. */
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

/** Repeats a change whose condition has failed because of a concurrent write. */
export async function untilUndisturbed<Result>(change: () => Promise<Result>): Promise<Result> {
  for (let round = 1; ; round += 1) {
    try {
      return await change();
    } catch (thrown) {
      if (!isLost(thrown)) throw thrown;
      if (round === roundsMax) throw new S3Error("SlowDown", "The object changes too fast.", { cause: thrown });
    }
  }
}
