/**
 * For clusters with TLS: people log in with an access key, and the console acts with that key's rights.
 *
 * The secret stays in the memory of this process. The browser gets a random session id instead, which is valid only for
 * this console, and for 12 hours.
 */
import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { type CancelTimer, checkKeyPair, type Clock, type KeyPair, type Log, type Random } from "@quorumfs/core";
import { type Fields, Refusal } from "@quorumfs/service/http";
import type { Viewer } from "../viewer.js";
import type { Authentication, Session } from "./authentication.js";
import { newCookie, readCookie } from "./cookie.js";

/** Covers a working day. */
export const sessionMs = 12 * 60 * 60_000;
/** Limited, because each key has its own connections to all nodes. */
export const keysMax = 50;
/** Beyond this many sessions for one key, the oldest is logged out. */
export const sessionsPerKeyMax = 20;
const cookieBytes = 32;

export interface KeyAuthenticationOptions {
  /** @param onRefused called when the cluster no longer accepts the key */
  readonly viewerFor: (key: KeyPair, onRefused: () => void) => Viewer;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** An access key that is logged in, or is logging in. */
interface ActiveKey {
  readonly viewer: Viewer;
  readonly sessions: Set<KeySession>;
  readonly endAllSessions: () => void;
  /** Logins that are being checked. */
  pendingLogins: number;
}

export class KeyAuthentication implements Authentication {
  readonly needs = "key";
  readonly #options: KeyAuthenticationOptions;
  /** By {@link idOf}. */
  readonly #keys = new Map<string, ActiveKey>();
  /** By the value of their cookie. */
  readonly #sessions = new Map<string, KeySession>();

  constructor(options: KeyAuthenticationOptions) {
    this.#options = options;
  }

  sessionOf(request: IncomingMessage): Session | undefined {
    return this.#sessions.get(readCookie(request) ?? "");
  }

  async logIn(request: IncomingMessage, fields: Fields): Promise<string> {
    // Text that was pasted from a terminal often includes a space or a newline.
    const textOf = (name: string): string => (fields.text(name) ?? "").trim();
    const pair = checkKeyPair({ accessKey: textOf("accessKey"), secretKey: textOf("secretKey") });
    const id = idOf(pair);
    const key = this.#keys.get(id) ?? this.#addKey(id, pair);
    key.pendingLogins += 1;
    try {
      if (!(await key.viewer.isAccepted())) {
        throw new Refusal(
          403,
          "permission_denied",
          "the access key or its secret is wrong, or the key was disabled, revoked or has expired",
        );
      }
      const cookie = this.#openSession(id, key);
      this.#options.log.info("console.login", { accessKey: pair.accessKey });
      return newCookie(request, cookie, sessionMs / 1000);
    } finally {
      key.pendingLogins -= 1;
      this.#removeIfUnused(id, key);
    }
  }

  logOut(request: IncomingMessage): void {
    this.#sessions.get(readCookie(request) ?? "")?.end();
  }

  async close(): Promise<void> {
    const viewers = [...this.#keys.values()].map(({ viewer }) => viewer);
    for (const session of [...this.#sessions.values()]) session.end();
    await Promise.all(viewers.map((viewer) => viewer.close()));
  }

  #addKey(id: string, pair: KeyPair): ActiveKey {
    if (this.#keys.size >= keysMax) {
      const message = `${keysMax} access keys are already logged in to this console; try again later`;
      throw new Refusal(429, "resource_exhausted", message);
    }
    const sessions = new Set<KeySession>();
    const endAllSessions = (): void => {
      for (const session of [...sessions]) session.end();
    };
    const key: ActiveKey = {
      viewer: this.#options.viewerFor(pair, endAllSessions),
      sessions,
      endAllSessions,
      pendingLogins: 0,
    };
    this.#keys.set(id, key);
    return key;
  }

  /** Opens a session. @returns the value of its cookie */
  #openSession(id: string, key: ActiveKey): string {
    const { clock, random } = this.#options;
    const [oldest] = key.sessions;
    if (key.sessions.size >= sessionsPerKeyMax) oldest?.end();
    const cookie = Buffer.from(random.bytes(cookieBytes)).toString("base64url");
    const session: KeySession = new KeySession(key, clock, () => {
      this.#sessions.delete(cookie);
      key.sessions.delete(session);
      this.#removeIfUnused(id, key);
    });
    key.sessions.add(session);
    this.#sessions.set(cookie, session);
    return cookie;
  }

  #removeIfUnused(id: string, { viewer, sessions, pendingLogins }: ActiveKey): void {
    if (sessions.size > 0 || pendingLogins > 0 || !this.#keys.delete(id)) return;
    void viewer.close();
  }
}

class KeySession implements Session {
  readonly #key: ActiveKey;
  readonly #listeners = new Set<() => void>();
  readonly #cancelExpiry: CancelTimer;
  readonly #onEnded: () => void;
  #hasEnded = false;

  constructor(key: ActiveKey, clock: Clock, onEnded: () => void) {
    this.#key = key;
    this.#onEnded = onEnded;
    this.#cancelExpiry = clock.after(sessionMs, () => this.end());
  }

  get viewer(): Viewer {
    return this.#key.viewer;
  }

  async recheck(): Promise<boolean> {
    // If the cluster does not answer, keep the session.
    if (!this.#hasEnded && !(await this.viewer.isAccepted().catch(() => true))) this.#key.endAllSessions();
    return !this.#hasEnded;
  }

  onEnd(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Idempotent. */
  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#cancelExpiry();
    this.#onEnded();
    for (const listener of [...this.#listeners]) listener();
  }
}

/**
 * Includes the secret: the same access key with another secret, such as after a rotation, counts as a different user
 * until the cluster has checked it.
 */
function idOf({ accessKey, secretKey }: KeyPair): string {
  return createHash("sha256").update(`${accessKey}\n${secretKey}`).digest("base64url");
}
