/**
 * Logging in and out.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/about` | | {@link About}; needs no login |
 * | `POST /api/login` | {@link LoginRequest} or {@link KeyLoginRequest} | 204 and a cookie, or 403 |
 * | `POST /api/logout` | | 204, and the cookie is gone |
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
  /** This request has valid credentials, or needs none. */
  readonly authorised: boolean;
  /** The user who is logged in, in a cluster with TLS. */
  readonly key?: OwnKey;
}

export interface LoginRequest {
  readonly token: string;
}

/** In clusters with TLS. */
export interface KeyLoginRequest {
  readonly accessKey: string;
  readonly secretKey: string;
}
