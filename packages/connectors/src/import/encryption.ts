/** The source decrypts what it sends. With the gateways' named keys, an import encrypts it again. */
import { type AcceptedKeys, holdsVersion, type NamedEncryption, reportedKeys } from "@quorumfs/client/keys";
import { keyVersionText, parseKeyName, QuorumError } from "@quorumfs/core";

export interface WantedEncryption extends Omit<NamedEncryption, "key"> {
  /** As the source writes it. Default: the default key. */
  readonly keyId?: string | undefined;
}

/** Of an ARN of AWS, the key's id or alias becomes the name. @throws QuorumError `invalid_argument` */
export function keyNameOfSource(keyId: string): string {
  return parseKeyName(keyId.slice(keyId.lastIndexOf("/") + 1));
}

/**
 * A new cluster accepts the first key that wraps something, so a mistyped one would lock the gateways out.
 *
 * @throws QuorumError `precondition_failed` if gateways have named keys, and none has this default key
 */
export async function requireKeyOfGateways(keys: AcceptedKeys): Promise<void> {
  const { cluster, call } = keys.record.options;
  const wanted = { key: keys.defaultKeyName, version: await keys.currentVersion(keys.defaultKeyName) };
  const gateways = (await reportedKeys(cluster, call))?.filter((one) => one.isUp && one.keys?.source !== "none") ?? [];
  if (gateways.length === 0 || gateways.some((one) => holdsVersion(one, wanted) !== false)) return;
  const message = `no S3 gateway has ${keyVersionText(wanted)}; give the import the same keys as the gateways`;
  throw new QuorumError({ code: "precondition_failed", message });
}
