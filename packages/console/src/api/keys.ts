/**
 * Access keys: users, service accounts and roles. All of these need the `operate` right. With `?revision`, a change
 * fails with 412 unless the key still has that revision.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/keys` | | {@link KeyList} |
 * | `POST /api/keys` | {@link KeyRequest} | 201 {@link KeySecret} |
 * | `POST /api/keys/change` | {@link KeyRequest} | 204 |
 * | `POST /api/keys/enabled` | `{ name, enabled }` | 204 |
 * | `POST /api/keys/rotate` | `{ name, graceMs }` | {@link KeySecret} |
 * | `DELETE /api/keys?name` | | 204 |
 */
import type { AccessRule, RoleTrust } from "@quorumfs/core";

export type { AccessRule, RoleTrust };

export interface KeyList {
  /** Sorted by name, without the gateways' own keys. */
  readonly keys: readonly KeyView[];
}

export interface KeyView {
  readonly name: string;
  /** Its access key if somebody has chosen that, and otherwise its name. */
  readonly userName: string;
  /** It logs in with its name and a password. */
  readonly isUser: boolean;
  /** What its user calls a service account. */
  readonly label: string | null;
  readonly rules: readonly AccessRule[];
  readonly groups: readonly string[];
  readonly policies: readonly string[];
  /** Set for a service account, which has the rights of this user. */
  readonly parent: string | null;
  /** A policy, as JSON text, that must allow each request as well. */
  readonly limit: string | null;
  /** Set for a role. */
  readonly trust: RoleTrust | null;
  /** Set if the server takes the key's secret from its settings, so that it cannot be changed here. */
  readonly setBy?: "the cluster secret" | "MINIO_ROOT_PASSWORD" | "--secret-key" | undefined;
  readonly state: "active" | "disabled" | "expired" | "revoked" | "refused";
  /** Why a key that is itself in order is `refused`, or is `active` only in some buckets: `its user is disabled`. */
  readonly refusal?: string;
  readonly revision: string;
  readonly createdAtMs: number;
  readonly expiresAtMs: number | null;
  readonly lastUsedAtMs: number | null;
  /** Newest first. After a rotation, the earlier ones work until they expire. */
  readonly pairs: readonly { readonly accessKey: string; readonly expiresAtMs: number | null }[];
}

/** Omitted fields keep their values. */
export interface KeyRequest {
  readonly name: string;
  readonly rules?: readonly AccessRule[];
  readonly groups?: readonly string[];
  readonly policies?: readonly string[];
  /** Becomes the only secret. A new key gets its name as its access key. */
  readonly password?: string;
  /** Only for a new key. */
  readonly parent?: string;
  /** An empty text removes the limit. */
  readonly limit?: string;
  /** Without `clientSecret`, a role keeps the one that it has. */
  readonly trust?: Partial<RoleTrust> & { readonly clientSecret?: string };
  /** How long the key stays valid, counted from now by the server's clock. 0: it never expires. */
  readonly validMs?: number;
}

/** Sent only once. The secret is empty for a role and for the key `anonymous`. */
export interface KeySecret {
  readonly name: string;
  readonly accessKey: string;
  readonly secretKey: string;
}

/** The access key that is logged in. */
export interface OwnKey {
  readonly name: string;
  /** With policies: the most that it may do. */
  readonly rules: readonly AccessRule[];
  /** Set after a single sign-on; `name` is then the role. */
  readonly person?: string;
}
