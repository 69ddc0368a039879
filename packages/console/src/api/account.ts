/**
 * What a user does for itself. The cluster allows exactly what it allows to `mc admin`.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/account` | | {@link AccountView} |
 * | `POST /api/account/keys` | {@link OwnAccountRequest} | 201 a `KeySecret` |
 * | `DELETE /api/account/keys?accessKey` | | 204 |
 * | `POST /api/account/password` | {@link PasswordRequest} | 204 |
 */
import type { KeyView } from "./keys.js";

export interface AccountView {
  readonly serviceAccounts: readonly KeyView[];
  /** The login is a user with a password of its own, not an operator, a service account or a session. */
  readonly hasPassword: boolean;
  /** False for a user with rules of its own, which may not create or delete service accounts by default. */
  readonly managesAccounts: boolean;
}

export interface OwnAccountRequest {
  readonly label: string;
  /** A policy, as JSON text, that must allow each request as well. */
  readonly limit?: string;
  /** Default, and 0: it never expires. */
  readonly validMs?: number;
}

export interface PasswordRequest {
  readonly current: string;
  readonly password: string;
  /** Also deletes the user's service accounts. */
  readonly endsAccounts?: boolean;
}
