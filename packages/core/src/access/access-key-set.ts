import type { KeyPair } from "./access-key.js";
import type { AccessRule } from "./access-rule.js";

/** One pair of an access key: its id (`accessKey`) and its secret, with the key's name and rules. */
export interface AccessCredential extends KeyPair {
  /** The key's name. Two pairs share a name while the key is being rotated. */
  readonly name: string;
  readonly rules: readonly AccessRule[];
  readonly isEnabled: boolean;
  /** Wall-clock time, like all times here. */
  readonly createdAtMs: number;
  /** When the key itself was created. Earlier certificates with its name belong to a key that was deleted. */
  readonly keyCreatedAtMs?: number | undefined;
  /** Whether the machines log in with this pair. Only DataNodes are told. */
  readonly isOfClusterSecret?: boolean;
  /** Whether only callers on loopback may use it. */
  readonly loopbackOnly?: boolean;
  /** When the pair expires. If undefined, it is valid until it is deleted or replaced. */
  readonly expiresAtMs: number | undefined;
  /** Pairs and certificates of this key that were created up to this time are revoked. 0 means that none are. */
  readonly revokedAtMs: number;
  /**
   * Signing keys for single days, by days since 1970. Nodes that are not given the secret (it is then empty) verify
   * signatures with these, so a stolen copy is useless after a few days.
   */
  readonly dayKeys?: ReadonlyMap<number, Uint8Array> | undefined;
  /** Absent for a user with nothing but rules. */
  readonly identity?: KeyIdentity | undefined;
}

/** What a key has besides its rules. */
export interface KeyIdentity {
  readonly groups: readonly string[];
  readonly policies: readonly string[];
  /** Set for a service account, which has the rights of this user and none of its own. */
  readonly parent?: { readonly name: string; readonly createdAtMs: number } | undefined;
  /** A policy that must allow each request as well. */
  readonly limit?: string | undefined;
  /** Set for a role, whose secret signs nothing itself. Sessions are derived from it. */
  readonly trust?: RoleTrust | undefined;
}

/** Whose tokens can be exchanged for sessions of a role. */
export interface RoleTrust {
  readonly issuer: string;
  /** For a login, the client's id at the provider. */
  readonly audience: string;
  /** Patterns with `*` and `?`, one of which the claim `sub` must match. */
  readonly subjects: readonly string[];
  /** The issuer's public keys as a JWK set. If absent, they are fetched from the issuer. */
  readonly jwks?: string | undefined;
  /** The claim that lists a person's groups. */
  readonly groupsClaim: string;
  /** The group that each value of that claim stands for. */
  readonly groupByClaim: Readonly<Record<string, string>>;
  /** Whether the console and `quorumfs login` offer the role. */
  readonly login: boolean;
  /** If empty, a login asks for those of `profile`, `email`, `groups` and `offline_access` that the provider has. */
  readonly scopes: readonly string[];
}

/** A policy, a group, a revocation of sessions, or a bucket's policy; see identity.proto. */
export interface AccessDocument {
  readonly kind: string;
  readonly name: string;
  readonly text: string;
}

/** All access keys of a cluster, with their secrets. Only processes that verify signatures may get it. */
export interface AccessKeySet {
  readonly clusterId: string;
  /** Grows with every change. */
  readonly revision: number;
  /** Set if the secrets are those of `revision`, but what they may do is that of this later revision. */
  readonly rightsRevision?: number | undefined;
  readonly credentials: readonly AccessCredential[];
  /** What requests without a key may do. */
  readonly anonymousRules: readonly AccessRule[];
  /** Absent if there are none. */
  readonly documents?: readonly AccessDocument[];
}

/** An {@link AccessKeySet} without its secrets, packed for servers that reach no SuperNode. */
export interface KeyRights {
  readonly revision: number;
  readonly packed: Uint8Array;
}
