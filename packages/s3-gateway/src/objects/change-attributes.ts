import { QuorumError } from "@quorumfs/core";
import type { FileInfo } from "@quorumfs/client";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { attributeOfFacts, type ContentFacts, factsOf } from "./content-facts.js";

/** An attempt fails only if another writer has succeeded in the meantime. */
const roundsMax = 10;

/**
 * Changes an object's attributes without copying its content. Retries after a concurrent write.
 *
 * @param attributesFrom may refuse the object by throwing
 * @param factsFrom default: unchanged
 */
export async function changeAttributes(
  { fs, name, signal }: Call,
  attributesFrom: (file: FileInfo) => Readonly<Record<string, string>>,
  factsFrom: (file: FileInfo) => ContentFacts | Promise<ContentFacts> = factsOf,
): Promise<FileInfo> {
  for (let round = 1; ; round += 1) {
    const { file } = await fs.stat(name, { signal });
    const attributes = { ...attributesFrom(file), ...attributeOfFacts(file.etag, await factsFrom(file)) };
    try {
      return (await fs.setAttributes(name, attributes, { ifVersion: file.version, signal })).file;
    } catch (thrown) {
      if (QuorumError.from(thrown).code !== "precondition_failed") throw thrown;
      if (round === roundsMax) throw new S3Error("SlowDown", "The object changes too fast.", { cause: thrown });
    }
  }
}
