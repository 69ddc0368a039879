import type { RoleTrust } from "@quorumfs/core";
import {
  type AccessKey,
  AccessKeySecrets,
  type KeyIdentity,
  type RoleTrust as RoleTrustMessage,
} from "@quorumfs/proto";
import { roleTrustOf } from "@quorumfs/security";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { required } from "./required.js";

/** What a key has besides its rules. Each is absent if the key has none. */
export interface KeyGrants {
  readonly groups?: readonly string[];
  /** The names of its own policies. */
  readonly policies?: readonly string[];
  /** Set for a service account, which has the rights of this user and none of its own. */
  readonly parent?: string;
  /** A policy, as JSON text, that must allow each request as well. */
  readonly limit?: string;
  /** Set for a role, which has no secret that anybody could use, only sessions. */
  readonly trust?: RoleTrust;
  /** What MinIO's clients call the name and the description of a service account. */
  readonly label?: string | undefined;
  readonly description?: string | undefined;
}

/** Whose tokens a role accepts; see {@link RoleTrust}. */
export interface RoleTrustOptions
  extends Pick<RoleTrust, "issuer" | "audience">, Partial<Omit<RoleTrust, "issuer" | "audience">> {
  /** For a role with `login`, if its client is confidential. If absent, a role keeps the one that it has. */
  readonly clientSecret?: string | undefined;
}

/** A user, a service account or a role: a name, rights, and the pairs of access key and secret that clients sign with. */
export interface AccessKeyInfo extends KeyGrants {
  readonly name: string;
  /** Like `read,write:BUCKET/PREFIX` or `all:*`; what no rule and no policy allows is refused. */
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
  /** Whether only callers on a server's loopback address may use it. Absent if that was never set. */
  readonly loopbackOnly?: boolean;
}

/** A key with its newest pair. Only an export reveals the secret again. */
export interface NewAccessKey extends AccessKeyInfo {
  /** What S3 clients call the access key id; empty for `anonymous`. */
  readonly accessKey: string;
  /** Empty for `anonymous` and for a role. */
  readonly secretKey: string;
}

/** A key with its secrets, as plain JSON. Times are in ms since 1970. */
export interface ExportedAccessKey extends Omit<KeyGrants, "trust"> {
  readonly trust?: RoleTrustOptions;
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
    readonly loopbackOnly?: boolean | undefined;
  }[];
}

export function toExportedAccessKey({ key, secrets }: AccessKeySecrets): ExportedAccessKey {
  const { rules, pairs, identity, ...rest } = required(key, "key");
  const { trust, ...grants } = grantsOf(identity);
  const clientSecret = identity?.trust?.clientSecret || undefined;
  const withSecrets = pairs.map((pair) => ({ ...pair, secretKey: secrets.get(pair.accessKey) ?? "" }));
  return { ...rest, allow: rules, pairs: withSecrets, ...grants, ...(trust && { trust: { ...trust, clientSecret } }) };
}

export function fromExportedAccessKey(key: ExportedAccessKey): AccessKeySecrets {
  const { allow, pairs, groups = [], policies = [], parent = "", limit = "", trust, ...rest } = key;
  const hasIdentity = trust !== undefined || groups.length + policies.length + parent.length + limit.length > 0;
  const identity = {
    groups: [...groups],
    policies: [...policies],
    parent,
    parentCreatedAtMs: 0,
    limit,
    trust: trust && fromRoleTrust(trust),
  };
  const secrets = new Map(pairs.map(({ accessKey, secretKey }) => [accessKey, secretKey]));
  return { key: { ...rest, rules: [...allow], pairs: [...pairs], ...(hasIdentity && { identity }) }, secrets };
}

/** What the key counts against `accessBytesMax`. */
export function storedBytesOf(key: ExportedAccessKey): number {
  const stored = fromExportedAccessKey(key);
  // The SuperNode fills this in, with a time of the same length.
  if (stored.key?.identity?.parent) stored.key.identity.parentCreatedAtMs = key.createdAtMs;
  return AccessKeySecrets.encode(stored).finish().length;
}

/** A role for logins trusts every subject unless it names some, since its groups decide. */
export function fromRoleTrust(trust: RoleTrustOptions): RoleTrustMessage {
  const {
    issuer,
    audience,
    subjects,
    jwks = "",
    groupsClaim = "",
    groupByClaim = {},
    login = false,
    scopes = [],
    clientSecret = "",
  } = trust;
  return {
    ...{ issuer, audience, jwks, groupsClaim, login, clientSecret },
    subjects: [...(subjects ?? (login ? ["*"] : []))],
    scopes: [...scopes],
    groupByClaim: new Map(Object.entries(groupByClaim)),
  };
}

function grantsOf(identity: KeyIdentity | undefined): KeyGrants {
  const { groups = [], policies = [], parent, limit, trust } = identity ?? {};
  return {
    ...(groups.length > 0 && { groups }),
    ...(policies.length > 0 && { policies }),
    ...(parent && { parent }),
    ...(limit && { limit }),
    ...(trust && { trust: roleTrustOf(trust) }),
  };
}

export function toAccessKeyInfo(key: AccessKey): AccessKeyInfo {
  const { name, rules, enabled, createdAtMs, pairs, expiresAtMs, lastUsedAtMs, gateway, label, description } = key;
  return {
    name,
    allow: rules,
    enabled,
    createdAt: wallDate(createdAtMs),
    pairs: pairs.map((pair) => ({
      accessKey: pair.accessKey,
      createdAt: wallDate(pair.createdAtMs),
      expiresAt: pair.expiresAtMs === 0 ? undefined : wallDate(pair.expiresAtMs),
      ...(pair.loopbackOnly !== undefined && { loopbackOnly: pair.loopbackOnly }),
    })),
    ...(expiresAtMs !== undefined && { expiresAt: wallDate(expiresAtMs) }),
    ...(lastUsedAtMs !== undefined && { lastUsedAt: wallDate(lastUsedAtMs) }),
    ...(gateway && { isGateway: true }),
    ...(label && { label }),
    ...(description && { description }),
    ...grantsOf(key.identity),
  };
}

export function toNewAccessKey(response: {
  readonly key: AccessKey | undefined;
  readonly secretKey: string;
}): NewAccessKey {
  const info = toAccessKeyInfo(required(response.key, "key"));
  return { ...info, accessKey: info.pairs[0]?.accessKey ?? "", secretKey: response.secretKey };
}
