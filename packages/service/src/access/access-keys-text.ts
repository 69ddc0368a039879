/** The file format for a set of access keys. It has a checksum: a flipped bit in a rule could open another bucket. */
import { type AccessCredential, type AccessKeySet, formatAccessRule, parseAccessRule } from "@quorumfs/core";
import { crc32Hex } from "@quorumfs/platform";

const formatName = "quorumfs-access-keys-2";
/** Up to 0.7.0, a file without policies had this name. */
const plainFormatName = "quorumfs-access-keys-1";

export function accessKeysText(set: AccessKeySet): string {
  const { clusterId, revision, rightsRevision, credentials, anonymousRules, documents } = set;
  const content = JSON.stringify({
    clusterId,
    revision,
    rightsRevision,
    credentials: credentials.map(({ rules, dayKeys, ...credential }) => ({
      ...credential,
      rules: rules.map(formatAccessRule),
      ...(dayKeys && { dayKeys: [...dayKeys].map(([day, key]) => [day, key.toHex()] as const) }),
    })),
    anonymousRules: anonymousRules.map(formatAccessRule),
    documents,
  });
  return `${formatName} ${crc32Hex(content)}\n${content}\n`;
}

/** @returns undefined if it is damaged, or was written by a version with another format */
export function parseAccessKeysText(text: string): AccessKeySet | undefined {
  const [head, content, end] = text.split("\n");
  if (content === undefined || end !== "") return undefined;
  const checksum = crc32Hex(content);
  if (head !== `${formatName} ${checksum}` && head !== `${plainFormatName} ${checksum}`) return undefined;
  // The checksum shows that `accessKeysText` wrote this, so the cast is safe.
  const set = JSON.parse(content) as StoredSet;
  return {
    ...set,
    credentials: set.credentials.map((stored) => ({
      ...stored,
      rules: stored.rules.map(parseAccessRule),
      expiresAtMs: stored.expiresAtMs,
      dayKeys: stored.dayKeys && new Map(stored.dayKeys.map(([day, key]) => [day, Buffer.from(key, "hex")])),
    })),
    anonymousRules: set.anonymousRules.map(parseAccessRule),
  };
}

interface StoredCredential extends Omit<AccessCredential, "rules" | "dayKeys"> {
  readonly rules: readonly string[];
  readonly dayKeys?: readonly (readonly [number, string])[];
}

interface StoredSet extends Omit<AccessKeySet, "credentials" | "anonymousRules"> {
  readonly credentials: readonly StoredCredential[];
  readonly anonymousRules: readonly string[];
}
