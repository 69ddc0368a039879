/**
 * Logging in and out.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/about` | | {@link About}; needs no login |
 * | `POST /api/login` | {@link LoginRequest} or {@link KeyLoginRequest} | 204 and a cookie, or 403 |
 * | `POST /api/logout` | | 204, and the cookie is gone |
 * | `GET /api/login/roles` | | {@link SignOnRoles}; like the next two, only with TLS, and it needs no login |
 * | `POST /api/login/begin` | {@link SignOnRequest} | {@link SignOnStart} and a cookie |
 * | `GET /login/callback?…` | | 303 to the page, and the cookie of a login or of a failure |
 */
import type { OwnKey } from "./keys.js";

export interface About {
  /** The SuperNode's version; null for unauthorised requests. */
  readonly version: string | null;
  /** Null for unauthorised requests, and while the cluster is unreachable. */
  readonly clusterId: string | null;
  /** The server requires a token. */
  readonly tokenNeeded: boolean;
  /** The server requires an access key. */
  readonly keyNeeded?: boolean;
  /** The cluster has a secret, from which the page can derive an access key. */
  readonly hasSecret?: boolean;
  /** The login that the server's settings have created: `--access-key`, or MinIO's root user. */
  readonly login?: "first-key" | "root-user" | undefined;
  /** This request has valid credentials, or needs none. */
  readonly authorised: boolean;
  /** The user who is logged in, in a cluster with TLS. */
  readonly key?: OwnKey;
  /** What that user calls itself. */
  readonly userName?: string;
  /** Why this browser's single sign-on has just failed. */
  readonly signOnFailure?: string;
}

export interface LoginRequest {
  readonly token: string;
}

/** In clusters with TLS. */
export interface KeyLoginRequest {
  readonly accessKey: string;
  readonly secretKey: string;
}

export interface SignOnRoles {
  readonly roles: readonly string[];
}

export interface SignOnRequest {
  readonly role: string;
  /** The view to open afterwards, such as `#/files/photos/`. */
  readonly page?: string;
}

export interface SignOnStart {
  /** The provider's login page. */
  readonly url: string;
}
