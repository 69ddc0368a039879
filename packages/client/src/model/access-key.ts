import type { AccessKey, AccessKeySecrets } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { required } from "./required.js";

/** An access key: a name, rules, and the pairs of access key and secret that clients sign with. */
export interface AccessKeyInfo {
  readonly name: string;
  /** Like `read,write:BUCKET/PREFIX` or `all:*`; what no rule allows is refused. */
  readonly allow: readonly string[];
  /** Requests with a disabled key are refused. */
  readonly enabled: boolean;
  readonly createdAt: WallDate;
  /** Newest first. `anonymous` has none: its rules are for requests without a key. */
  readonly pairs: readonly AccessKeyPairInfo[];
  /** After this time the key is rejected, but stays listed and can be extended. Absent means never. */
  readonly expiresAt?: WallDate;
  /**
   * The last use through S3 or the SDK; an open SDK connection counts as use. Lags by a few seconds. Absent if no use
   * is known.
   */
  readonly lastUsedAt?: WallDate;
  /** The key belongs to an S3 gateway, whose certificate depends on it. */
  readonly isGateway?: true;
}

export interface AccessKeyPairInfo {
  readonly accessKey: string;
  readonly createdAt: WallDate;
  /** After this time the pair is rejected; undefined if it never expires. */
  readonly expiresAt: WallDate | undefined;
}

/** A key with its newest pair. Only an export reveals the secret again. */
export interface NewAccessKey extends AccessKeyInfo {
  /** What S3 clients call the access key id; empty for `anonymous`. */
  readonly accessKey: string;
  /** Empty for `anonymous`. */
  readonly secretKey: string;
}

/** A key with its secrets, as plain JSON. Times are in ms since 1970. */
export interface ExportedAccessKey {
  readonly name: string;
  readonly allow: readonly string[];
  readonly enabled: boolean;
  readonly createdAtMs: number;
  /** Secrets and certificates issued before this time are revoked; 0 if none are. */
  readonly revokedAtMs: number;
  readonly expiresAtMs?: number | undefined;
  /** Newest first. */
  readonly pairs: readonly {
    readonly accessKey: string;
    readonly secretKey: string;
    readonly createdAtMs: number;
    /** 0 if the pair never expires. */
    readonly expiresAtMs: number;
  }[];
}

export function toExportedAccessKey({ key, secrets }: AccessKeySecrets): ExportedAccessKey {
  const { rules, pairs, ...rest } = required(key, "key");
  const withSecrets = pairs.map((pair) => ({ ...pair, secretKey: secrets.get(pair.accessKey) ?? "" }));
  return { ...rest, allow: rules, pairs: withSecrets };
}

export function fromExportedAccessKey({ allow, pairs, ...rest }: ExportedAccessKey): AccessKeySecrets {
  const secrets = new Map(pairs.map(({ accessKey, secretKey }) => [accessKey, secretKey]));
  return { key: { ...rest, rules: [...allow], pairs: [...pairs] }, secrets };
}

export function toAccessKeyInfo(key: AccessKey): AccessKeyInfo {
  const { name, rules, enabled, createdAtMs, pairs, expiresAtMs, lastUsedAtMs, gateway } = key;
  return {
    name,
    allow: rules,
    enabled,
    createdAt: wallDate(createdAtMs),
    pairs: pairs.map((pair) => ({
      accessKey: pair.accessKey,
      createdAt: wallDate(pair.createdAtMs),
      expiresAt: pair.expiresAtMs === 0 ? undefined : wallDate(pair.expiresAtMs),
    })),
    ...(expiresAtMs !== undefined && { expiresAt: wallDate(expiresAtMs) }),
    ...(lastUsedAtMs !== undefined && { lastUsedAt: wallDate(lastUsedAtMs) }),
    ...(gateway && { isGateway: true }),
  };
}

export function toNewAccessKey(response: {
  readonly key: AccessKey | undefined;
  readonly secretKey: string;
}): NewAccessKey {
  const info = toAccessKeyInfo(required(response.key, "key"));
  return { ...info, accessKey: info.pairs[0]?.accessKey ?? "", secretKey: response.secretKey };
}
