/** A file's attributes as people see them: metadata, S3 tags, and the S3 gateway's own, which stay hidden. */
import { invalidArgument, s3TagsAttribute } from "@quorumfs/core";
import { headerName, metaPrefix, standardHeaderSet, storedTagsOf, unfitForHeader } from "@quorumfs/platform";
import type { Pair } from "../api/index.js";

type Attributes = Readonly<Record<string, string>>;

const gatewayPrefix = "s3:";
/** S3's limits. */
const tagLimits = { count: 10, nameLength: 128, valueLength: 256 } as const;

export function metadataOf(attributes: Attributes): { metadata: readonly Pair[]; tags: readonly Pair[] } {
  const userAttributes = Object.entries(attributes).filter(([name]) => !name.startsWith(gatewayPrefix));
  return { metadata: pairsOf(userAttributes), tags: pairsOf([...new URLSearchParams(attributes[s3TagsAttribute])]) };
}

/** @throws QuorumError `invalid_argument` */
export function withMetadata(attributes: Attributes, { metadata, tags }: ReturnType<typeof metadataOf>): Attributes {
  for (const pairs of [metadata, tags]) {
    if (pairs.some(({ name }) => name === "")) throw invalidArgument("every entry needs a name");
    if (new Set(pairs.map(({ name }) => name)).size < pairs.length) throw invalidArgument("a name is used twice");
  }
  if (metadata.some(({ name }) => name.startsWith(gatewayPrefix))) {
    throw invalidArgument(`names that begin with ${gatewayPrefix} belong to the S3 gateway`);
  }
  requireShownByS3(metadata, attributes);
  const { count, nameLength, valueLength } = tagLimits;
  if (tags.length > count || tags.some(({ name, value }) => name.length > nameLength || value.length > valueLength)) {
    throw invalidArgument(
      `a file can have ${count} tags, with names of up to ${nameLength} characters and values of up to ${valueLength}`,
    );
  }
  const gatewayAttributes = Object.entries(attributes).filter(
    ([name]) => name.startsWith(gatewayPrefix) && name !== s3TagsAttribute,
  );
  const tagging = storedTagsOf(new URLSearchParams(entriesOf(tags)));
  return {
    ...Object.fromEntries([...gatewayAttributes, ...entriesOf(metadata)]),
    ...(tagging && { [s3TagsAttribute]: tagging }),
  };
}

/** Only for new entries, since a file that the SDK has written may have any. @throws QuorumError `invalid_argument` */
function requireShownByS3(metadata: readonly Pair[], stored: Attributes): void {
  const headerOf = (name: string): string => {
    const lower = name.toLowerCase();
    return standardHeaderSet.has(lower) || lower.startsWith(metaPrefix) ? lower : metaPrefix + lower;
  };
  for (const { name, value } of metadata) {
    const header = headerOf(name);
    if (stored[name] !== value && standardHeaderSet.has(header) && unfitForHeader.test(value))
      throw invalidArgument(`the value of ${name} cannot have control characters`);
    if (Object.hasOwn(stored, name)) continue;
    if (!headerName.test(header))
      throw invalidArgument(`S3 cannot show the name ${JSON.stringify(name)}; use a to z, digits, and - _ .`);
    const twin = metadata.find((other) => other.name !== name && headerOf(other.name) === header);
    if (twin) throw invalidArgument(`for S3, ${name} and ${twin.name} are the same name`);
  }
}

function pairsOf(entries: readonly (readonly [string, string])[]): readonly Pair[] {
  return entries.map(([name, value]) => ({ name, value }));
}

function entriesOf(pairs: readonly Pair[]): [string, string][] {
  return pairs.map(({ name, value }) => [name, value]);
}
