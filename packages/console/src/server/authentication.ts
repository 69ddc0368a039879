import type { IncomingMessage } from "node:http";
import type { Sharer } from "@quorumfs/core";
import type { Fields } from "@quorumfs/service/http";
import type { Viewer } from "../viewer.js";

/** An authorised user's session. */
export interface BrowserSession {
  readonly viewer: Viewer;
  readonly sharer: Sharer;
  /** It comes from a single sign-on. */
  readonly isPerson?: boolean;
  /**
   * Ends the session if the cluster no longer accepts its login.
   *
   * @returns whether the session is still valid
   */
  recheck(): Promise<boolean>;
  /** @returns a function that removes the listener */
  onEnd(listener: () => void): () => void;
}

/** Maps requests to sessions. */
export interface Authentication {
  /** What people log in with. */
  readonly needs: "nothing" | "token" | "key";
  /** @returns undefined if the user has to log in first */
  sessionOf(request: IncomingMessage): BrowserSession | undefined;
  /**
   * @returns Set-Cookie; undefined if no login is needed
   * @throws QuorumError `permission_denied`, `resource_exhausted`
   */
  logIn(request: IncomingMessage, fields: Fields, signal?: AbortSignal): Promise<string | undefined>;
  /**
   * Opens or ends the request's session, if it has logged in or out at another console.
   *
   * @throws QuorumError if its key cannot be checked
   */
  resume?(request: IncomingMessage, signal?: AbortSignal): Promise<void>;
  logOut(request: IncomingMessage): Promise<void> | void;
  /** Idempotent. */
  close(): Promise<void>;
}
