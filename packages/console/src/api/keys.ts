/**
 * Access keys. All of these need the `operate` right.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/keys` | | {@link KeyList} |
 * | `POST /api/keys` | {@link KeyRequest}, with `rules` | 201 {@link KeySecret} |
 * | `POST /api/keys/change` | {@link KeyRequest} | 204 |
 * | `POST /api/keys/enabled` | `{ name, enabled }` | 204 |
 * | `POST /api/keys/rotate` | `{ name, graceMs }` | {@link KeySecret} |
 * | `DELETE /api/keys?name` | | 204 |
 */
import type { AccessRule } from "@quorumfs/core";

export type { AccessRule };

export interface KeyList {
  /** Sorted by name, without the gateways' own keys. */
  readonly keys: readonly KeyView[];
}

export interface KeyView {
  readonly name: string;
  readonly rules: readonly AccessRule[];
  readonly state: "active" | "disabled" | "expired" | "revoked";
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
  /** How long the key stays valid, counted from now by the server's clock. 0: it never expires. */
  readonly validMs?: number;
}

/** Sent only once. For the key `anonymous`, the access key and the secret are empty. */
export interface KeySecret {
  readonly name: string;
  readonly accessKey: string;
  readonly secretKey: string;
}

/** The access key that is logged in. */
export interface OwnKey {
  readonly name: string;
  readonly rules: readonly AccessRule[];
}
