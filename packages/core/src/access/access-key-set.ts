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
  /** When the pair expires. If undefined, it is valid until it is deleted or replaced. */
  readonly expiresAtMs: number | undefined;
  /** Pairs and certificates of this key that were created up to this time are revoked. 0 means that none are. */
  readonly revokedAtMs: number;
  /**
   * Signing keys for single days, by days since 1970. Nodes that are not given the secret (it is then empty) verify
   * signatures with these, so a stolen copy is useless after a few days.
   */
  readonly dayKeys?: ReadonlyMap<number, Uint8Array> | undefined;
}

/** All access keys of a cluster, with their secrets. Only processes that verify signatures may get it. */
export interface AccessKeySet {
  readonly clusterId: string;
  /** Grows with every change. */
  readonly revision: number;
  readonly credentials: readonly AccessCredential[];
  /** What requests without a key may do. */
  readonly anonymousRules: readonly AccessRule[];
}
