/** Checks the fields of an access key, and derives those that follow from others. Pure. */
import {
  anonymousName,
  checkAnonymousRules,
  checkKeyPair,
  invalidArgument,
  type KeyPair,
  parseAccessRule,
  storedRules,
} from "@quorumfs/core";
import { revisionOf } from "@quorumfs/platform";
import type { AccessKey, AccessKeyPair, CreateAccessKeyResponse, SetAccessKeyRequest } from "@quorumfs/proto";
import { roleTrustOf } from "@quorumfs/security";
import { type StoredKey, withoutClientSecret } from "./access-state.js";

export type Labels = Pick<AccessKey, "label" | "description">;

export function revisionOfKey({ rules, enabled, createdAtMs, expiresAtMs, pairs, identity }: AccessKey): string {
  return revisionOf.key({
    ...identity,
    allow: rules,
    enabled,
    createdAt: createdAtMs,
    expiresAt: expiresAtMs,
    pairs: pairs.map((pair) => ({ accessKey: pair.accessKey, createdAt: pair.createdAtMs })),
    trust: identity?.trust && roleTrustOf(identity.trust),
  });
}

export function labelsOf({ label, description }: Labels): Labels {
  // MinIO's limits.
  if ((label?.length ?? 0) > 32 || (description?.length ?? 0) > 256) {
    throw invalidArgument("the name of a service account can have 32 characters, and its description 256");
  }
  return { ...(label !== undefined && { label }), ...(description !== undefined && { description }) };
}

export function reachOf({ loopbackOnly }: Pick<SetAccessKeyRequest, "loopbackOnly">): {
  readonly loopbackOnly?: boolean;
} {
  return loopbackOnly === undefined ? {} : { loopbackOnly };
}

/** A holder of a role's secret could make sessions in anybody's name. */
export function withSecret(key: AccessKey, secretKey: string): CreateAccessKeyResponse {
  return { key: withoutClientSecret(key), secretKey: key.identity?.trust ? "" : secretKey };
}

/** The pair that a request supplies; undefined if it leaves both parts empty. */
export function givenPair(name: string, { accessKey, secretKey }: KeyPair): KeyPair | undefined {
  if (accessKey === "" && secretKey === "") return undefined;
  if (name !== anonymousName) return checkKeyPair({ accessKey, secretKey });
  throw invalidArgument(`${anonymousName} is for requests without a key, so it cannot have one`);
}

export function checkRules(name: string, texts: readonly string[]): string[] {
  if (texts.length === 0) {
    throw invalidArgument(`access key ${name} needs a rule that says what it may do, for example read,write:BUCKET`);
  }
  const rules = texts.map(parseAccessRule);
  if (name === anonymousName) checkAnonymousRules(rules);
  return [...new Set(rules.flatMap(storedRules))];
}

/** The newest pair expires with the key, and replaced pairs expire no later than that. An expiry of 0 means never. */
export function withExpiry(key: AccessKey, expiresAtMs: number): AccessKey {
  const pairs = key.pairs.map((pair, index) => ({
    ...pair,
    expiresAtMs: index === 0 ? expiresAtMs : Math.min(pair.expiresAtMs, expiresAtMs || Infinity),
  }));
  return { ...key, pairs, expiresAtMs: expiresAtMs || undefined };
}

/** An expired key keeps its newest pair, so that it can be extended. */
export function withoutExpired(stored: StoredKey, wallMs: number): StoredKey {
  const { key, secrets } = stored;
  const isKept = (pair: AccessKeyPair, index: number): boolean =>
    wallMs < expiryOf(pair) || (index === 0 && pair.expiresAtMs === key.expiresAtMs);
  const pairs = key.pairs.filter(isKept);
  if (pairs.length === key.pairs.length && secrets.size === pairs.length) return stored;
  const remainingSecrets = pairs.flatMap(({ accessKey }) => {
    const secret = secrets.get(accessKey);
    return secret === undefined ? [] : [[accessKey, secret] as const];
  });
  return { key: { ...key, pairs }, secrets: new Map(remainingSecrets) };
}

export function expiryOf({ expiresAtMs }: AccessKeyPair): number {
  return expiresAtMs === 0 ? Infinity : expiresAtMs;
}
