/** The format of the cluster's record of named keys (PROTOCOL.md, "Named keys"). Clients write it; DataNodes read it. */
import type { Envelope } from "../content/envelope.js";
import { jsonFieldsOf } from "../content/s3-facts.js";
import { QuorumError } from "../errors.js";
import { isKmsKeyName, type KeyVersion, keyVersionOf } from "./named-keys.js";

export interface RecordedVersion extends KeyVersion {
  /** Only the `current` one wraps. An operator has given up a `lost` one. */
  readonly state: "current" | "needed" | "unneeded" | "lost";
  /** Something that it has wrapped. Only for Vault, whose version numbers do not tell two keys apart. */
  readonly check?: { readonly wrapped: string; readonly context: string } | undefined;
  /** An object from elsewhere has brought it. So a writer that prefers it does not go back. */
  readonly wasNeverCurrent?: boolean | undefined;
  /** The rewrap that is counting its objects. DataNodes store no further one meanwhile. */
  readonly retiringBy?: string | undefined;
  /** The buckets with a second site in which it was seen. */
  readonly siteBuckets?: readonly string[] | undefined;
}

export interface RecordedKeys {
  /** Whether all objects from before the record have been looked at. */
  readonly isComplete: boolean;
  readonly versions: readonly RecordedVersion[];
}

export const keyRecordFile = { bucket: ".named-keys", path: "record", name: ".named-keys/record" } as const;
const format = 1;

export function keyRecordText(keys: RecordedKeys): string {
  return JSON.stringify({ format, ...keys });
}

/** @throws QuorumError `corrupt` */
export function parseKeyRecord(text: string): RecordedKeys {
  const fields = jsonFieldsOf(text);
  if (fields["format"] !== format || !Array.isArray(fields["versions"])) {
    const message = `${keyRecordFile.name} is damaged, or from a later release; if you delete it, the gateways rebuild it`;
    throw new QuorumError({ code: "corrupt", message });
  }
  return { isComplete: fields["isComplete"] === true, versions: fields["versions"] as RecordedVersion[] };
}

export function findVersion<One extends KeyVersion>(
  all: readonly One[],
  { key, version }: KeyVersion,
): One | undefined {
  return all.find((one) => one.key === key && one.version === version);
}

/** @returns undefined for a customer's key, and for what no key service can have made */
export function versionIn({ key, wrapped }: Envelope): KeyVersion | undefined {
  const isValid =
    key !== undefined && isKmsKeyName(key) && /^(local:[\da-f]{12}|vault:v\d{1,9}):.{1,200}$/.test(wrapped);
  return isValid ? { key, version: keyVersionOf(wrapped) } : undefined;
}
