import { s3AclAttribute, s3FactsAttribute, s3FactsOf, s3TagsAttribute } from "../content/s3-facts.js";
import type { Value } from "../register/value.js";
import { withoutBlock } from "./block.js";

type Attributes = Value["attributes"];

/** Whether new attributes differ from a version's only in what Object Lock leaves open: its tags and its ACL. */
export function changesOnlyTagsAndAcl(version: Value, after: Attributes): boolean {
  const before = withoutBlock(version.attributes);
  return [...before.keys(), ...after.keys()].every((name) => {
    if (name === s3TagsAttribute || name === s3AclAttribute || before.get(name) === after.get(name)) return true;
    // When a gateway tags a file that was not written through S3, it stores the ETag that it has derived until then.
    return name === s3FactsAttribute && factsText(version, before) === factsText(version, after);
  });
}

/** The ETag, checksum and parts that S3 clients get for this content with these attributes. */
function factsText({ etag: hash }: Value, attributes: Attributes): string {
  const etag = hash.toHex();
  return JSON.stringify({ ...s3FactsOf({ etag, attributes: Object.fromEntries(attributes) }), of: undefined });
}
