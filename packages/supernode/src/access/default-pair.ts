/**
 * MinIO's default pair can arrive by many ways: an import, a restore, a second site, a declared key, or a store of an
 * earlier release. So the rule is applied where keys are stored. Only a `loopbackOnly` of false lifts it, which a server
 * sends if its own settings name that very pair.
 */
import { isMinioDefaultPair } from "@quorumfs/core";
import type { AccessKey, AccessKeyPair, AccessKeySecrets } from "@quorumfs/proto";

/** @returns the same object if nothing changes */
export function withDefaultPairOnLoopback<Stored extends AccessKeySecrets & { key: AccessKey }>(
  stored: Stored,
): Stored {
  const { key, secrets } = stored;
  const isOpen = ({ accessKey, loopbackOnly }: AccessKeyPair) =>
    loopbackOnly === undefined && isMinioDefaultPair({ accessKey, secretKey: secrets.get(accessKey) ?? "" });
  if (!key.pairs.some(isOpen)) return stored;
  const pairs = key.pairs.map((pair) => (isOpen(pair) ? { ...pair, loopbackOnly: true } : pair));
  return { ...stored, key: { ...key, pairs } };
}
