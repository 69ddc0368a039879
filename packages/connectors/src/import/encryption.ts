/** The source decrypts what it sends. With the gateways' named keys, an import encrypts it again. */
import { type AcceptedKeys, holdsVersion, type NamedEncryption, reportedKeys } from "@quorumfs/client/keys";
import { hasEnvelope, keyVersionText, parseKeyName, refused } from "@quorumfs/core";
import type { Copy } from "../history/version.js";
import type { Lack } from "./finding.js";
import { diskKeysMessage, plaintextCopyMessage, plaintextMessage } from "./messages.js";

export interface WantedEncryption extends Omit<NamedEncryption, "key"> {
  /** As the source writes it. Default: the default key. */
  readonly keyId?: string | undefined;
}

export interface Encryptors {
  readonly hasNamedKeys: boolean;
  readonly areDisksEncrypted: boolean;
}

/** What a version loses of the source's encryption. @param copy undefined if it has not been copied yet */
export function encryptionLosses(
  { hasNamedKeys, areDisksEncrypted }: Encryptors,
  kind: WantedEncryption["kind"] | undefined,
  copy?: Copy,
): Lack[] {
  if (kind === undefined || (copy ? hasEnvelope(copy) : hasNamedKeys)) return [];
  if (!areDisksEncrypted) return [{ part: "encryption", message: copy ? plaintextCopyMessage : plaintextMessage }];
  return kind === "kms" ? [{ part: "metadata", message: diskKeysMessage }] : [];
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
  throw refused(`no S3 gateway has ${keyVersionText(wanted)}; give the import the same keys as the gateways`);
}
