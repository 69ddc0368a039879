/**
 * For clusters with TLS: people log in with an access key or by single sign-on, and the console acts with those rights.
 *
 * The browser gets a cookie for 12 hours, from which it cannot read the secret. A single sign-on holds only at this
 * console, because its provider may accept each renewal only once.
 */
import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { type Login, type LoginUpdate, RenewedLogin } from "@quorumfs/client";
import {
  type CancelTimer,
  checkKeyPair,
  type Clock,
  type IpRange,
  type KeyPair,
  type Log,
  claimsPrefix,
  plaintextSuffix,
  QuorumError,
  type Random,
  Semaphore,
  type Sharer,
} from "@quorumfs/core";
import { claimedClientsOf, type Fields, isEncrypted, Refusal } from "@quorumfs/service/http";
import type { Viewer } from "../viewer.js";
import type { Authentication, BrowserSession } from "./authentication.js";
import { auditAddressOf } from "./browser.js";
import { newCookie, readCookie } from "./cookie.js";
import type { Logouts } from "./logouts.js";
import { SharedLogins } from "./shared-logins.js";

/** Covers a working day. */
export const sessionMs = 12 * 60 * 60_000;
/** Limited, because each key has its own connections to all nodes. Operators have as many again. */
export const keysMax = 50;
/** Beyond this many keys of one user and its service accounts, the oldest is logged out. */
export const keysPerUserMax = 5;
/** Each check of a secret opens a connection. Further ones wait, and count among the console's requests. */
const checksMax = 16;
/** Counted apart, so that they cannot lock out the operators' keys. Most are idle, and then hold no connection. */
export const signOnsMax = 2_000;
/** Beyond this many sessions for one key or one person, the oldest is logged out. */
export const sessionsPerKeyMax = 20;
/** Beyond this many addresses for one login, the viewer that was used least recently is closed. */
export const addressesMax = 20;
/** How often a session with an open stream or transfer looks for its logout at another console. */
const logoutCheckMs = 5_000;
const cookieBytes = 32;

interface Browser {
  /** See {@link addressOf}. */
  readonly forwardedFor: string;
  readonly auditAddress: string;
}

export interface KeyAuthenticationOptions {
  /** The proxies that the audit log believes. Default: none. */
  readonly proxies?: readonly IpRange[];
  /** The consoles that have these bytes accept each other's logins with an access key. */
  readonly cookieKey?: Uint8Array | undefined;
  readonly logouts: Pick<Logouts, "add" | "has">;
  readonly loginFor: (key: KeyPair) => Login;
  /** @param onRefused called when the cluster no longer accepts the login */
  readonly viewerFor: (login: RenewedLogin, browser: Browser, onRefused: () => void) => Viewer;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export class KeyAuthentication implements Authentication {
  readonly needs = "key";
  readonly #options: KeyAuthenticationOptions;
  /** By {@link idOf}. */
  readonly #keys = new Map<string, ActiveLogin>();
  /** Oldest first. */
  readonly #signOns = new Set<ActiveLogin>();
  /** By the value of their cookie. */
  readonly #sessions = new Map<string, CookieSession>();
  readonly #checks = new Semaphore({ unitsMax: checksMax });
  readonly #shared: SharedLogins | undefined;

  constructor(options: KeyAuthenticationOptions) {
    this.#options = options;
    this.#shared = options.cookieKey && new SharedLogins(options.cookieKey, options);
  }

  sessionOf(request: IncomingMessage): BrowserSession | undefined {
    const browser = this.#browserOf(request);
    return browser.forwardedFor === "" ? undefined : this.#sessions.get(readCookie(request) ?? "")?.at(browser);
  }

  #browserOf(request: IncomingMessage): Browser {
    return { forwardedFor: addressOf(request) ?? "", auditAddress: auditAddressOf(request, this.#options.proxies) };
  }

  async logIn(request: IncomingMessage, fields: Fields, signal?: AbortSignal): Promise<string> {
    // Text that was pasted from a terminal often includes a space or a newline.
    const textOf = (name: string): string => (fields.text(name) ?? "").trim();
    const pair = checkKeyPair({ accessKey: textOf("accessKey"), secretKey: textOf("secretKey") });
    return this.#checks.run(async () => {
      const cookie = await this.#ifAccepted(pair, request, (key) => this.#openSession(key, this.#shared?.issue(pair)));
      if (cookie instanceof QuorumError) throw new Refusal(403, "permission_denied", cookie.message);
      this.#options.log.info("console.login", { accessKey: pair.accessKey });
      return newCookie(request, cookie, sessionMs / 1000);
    }, signal);
  }

  async resume(request: IncomingMessage, signal?: AbortSignal): Promise<void> {
    const [shared, cookie] = [this.#shared, readCookie(request) ?? ""];
    await this.#followLogout(cookie);
    const login = this.#sessions.has(cookie) ? undefined : shared?.unusedIn(cookie);
    if (!shared || !login) return;
    const remainingMs = Math.min(sessionMs, login.beganAtMs + sessionMs - this.#options.clock.wallMs());
    if (remainingMs <= 0) return;
    const open = (key: ActiveLogin): void => {
      // Another request of this browser, or its logout, may have come first.
      if (shared.unusedIn(cookie)) this.#openSession(key, cookie, remainingMs);
      shared.markUsed(login);
    };
    await this.#checks.run(() => this.#ifAccepted(login.pair, request, open), signal);
    // A cookie whose key the cluster has refused is not checked again.
    shared.markUsed(login);
  }

  /**
   * Logs in a person who has finished a single sign-on.
   *
   * @returns Set-Cookie
   * @throws QuorumError `resource_exhausted`
   */
  admit(request: IncomingMessage, login: Login): string {
    const person = login.session?.person;
    const own = [...this.#signOns].filter((other) => other.person === person);
    if (own.length >= sessionsPerKeyMax) own[0]?.endAllSessions();
    if (this.#signOns.size >= signOnsMax) {
      const message = `${signOnsMax} people are already logged in to this console; try again later`;
      throw new Refusal(429, "resource_exhausted", message);
    }
    const active: ActiveLogin = new ActiveLogin(login, this.#options, () => this.#signOns.delete(active));
    this.#signOns.add(active);
    this.#options.log.info("console.login", { accessKey: login.key?.accessKey, person });
    return newCookie(request, this.#openSession(active), sessionMs / 1000);
  }

  async logOut(request: IncomingMessage): Promise<void> {
    const cookie = readCookie(request) ?? "";
    const login = this.#shared?.loginIn(cookie);
    this.#end(cookie);
    if (login) await this.#options.logouts.add(login);
  }

  async close(): Promise<void> {
    const logins = [...this.#keys.values(), ...this.#signOns];
    for (const login of logins) login.endAllSessions();
    await Promise.all(logins.map((login) => login.close()));
  }

  async #followLogout(cookie: string): Promise<void> {
    const login = this.#sessions.has(cookie) ? this.#shared?.loginIn(cookie) : this.#shared?.unusedIn(cookie);
    if (login && (await this.#options.logouts.has(login))) this.#end(cookie);
  }

  #end(cookie: string): void {
    this.#sessions.get(cookie)?.end();
    const unused = this.#shared?.unusedIn(cookie);
    if (unused) this.#shared?.markUsed(unused);
  }

  /** @returns the error if the cluster refuses the key @throws Refusal 429 */
  async #ifAccepted<Result>(
    pair: KeyPair,
    request: IncomingMessage,
    open: (key: ActiveLogin) => Result,
  ): Promise<Result | QuorumError> {
    const key = this.#keys.get(idOf(pair)) ?? this.#addKey(pair);
    key.pendingLogins += 1;
    try {
      const sharer = await key.viewerAt(this.#browserOf(request)).identify();
      if (sharer instanceof QuorumError) return sharer;
      if (key.sessions.size === 0) this.#makeRoom(sharer);
      key.sharer = sharer;
      return open(key);
    } finally {
      key.pendingLogins -= 1;
      key.closeIfUnused();
    }
  }

  /** Only keys that the cluster has accepted take room. @throws Refusal 429 */
  #makeRoom({ user, isOperator }: Sharer): void {
    const alike = [...this.#keys.values()].filter(
      ({ sessions, sharer }) => sessions.size > 0 && sharer.isOperator() === isOperator(),
    );
    const own = alike.filter(({ sharer }) => sharer.user === user);
    if (own.length >= keysPerUserMax) own[0]?.endAllSessions();
    else if (alike.length >= keysMax) {
      const message = `${keysMax} access keys are already logged in to this console; try again later`;
      throw new Refusal(429, "resource_exhausted", message);
    }
  }

  #addKey(pair: KeyPair): ActiveLogin {
    const key = new ActiveLogin(this.#options.loginFor(pair), this.#options, () => this.#keys.delete(idOf(pair)));
    this.#keys.set(idOf(pair), key);
    return key;
  }

  /** @returns the value of its cookie */
  #openSession(login: ActiveLogin, sealed?: string, validMs = sessionMs): string {
    const { clock, random } = this.#options;
    const [oldest] = login.sessions;
    if (login.sessions.size >= sessionsPerKeyMax) oldest?.end();
    const cookie = sealed ?? Buffer.from(random.bytes(cookieBytes)).toString("base64url");
    const check = (): void => {
      cancelCheck = clock.after(logoutCheckMs, check);
      if (session.isServing) void this.#followLogout(cookie);
    };
    let cancelCheck = sealed === undefined ? undefined : clock.after(logoutCheckMs, check);
    const session: CookieSession = new CookieSession(login, { clock, validMs }, () => {
      cancelCheck?.();
      this.#sessions.delete(cookie);
      login.sessions.delete(session);
      login.closeIfUnused();
    });
    login.sessions.add(session);
    this.#sessions.set(cookie, session);
    return cookie;
  }
}

/**
 * An access key or a single sign-on that is logged in, or is logging in. Each address that uses it has its own viewer,
 * since a connection tells the cluster one address.
 */
class ActiveLogin {
  readonly sessions = new Set<CookieSession>();
  /** Undefined for an access key. */
  readonly person: string | undefined;
  /** For an access key, known once the cluster has accepted it. */
  sharer: Sharer;
  /** Logins that are being checked. */
  pendingLogins = 0;
  readonly #login: RenewedLogin;
  readonly #viewerFor: KeyAuthenticationOptions["viewerFor"];
  readonly #onClosed: () => void;
  /** By address, the least recently used first. */
  readonly #viewers = new Map<string, Viewer>();
  #closing: Promise<unknown> | undefined;

  constructor(login: Login, { viewerFor, clock, log }: KeyAuthenticationOptions, onClosed: () => void) {
    const update: LoginUpdate = (renew) =>
      renew(undefined).catch((thrown: unknown) => {
        if (QuorumError.from(thrown).code === "permission_denied") this.endAllSessions();
        throw thrown;
      });
    this.person = login.session?.person;
    this.sharer = { user: `role/${login.session?.role}/${this.person}`, isOperator: () => false };
    this.#login = new RenewedLogin(login, { update, clock, log });
    this.#viewerFor = viewerFor;
    this.#onClosed = onClosed;
  }

  viewerAt(browser: Browser): Viewer {
    const address = `${browser.auditAddress} ${browser.forwardedFor}`;
    const viewer = this.#viewers.get(address) ?? this.#viewerFor(this.#login, browser, () => this.endAllSessions());
    this.#viewers.delete(address);
    for (const [oldAddress, old] of [...this.#viewers].slice(0, 1 - addressesMax)) {
      this.#viewers.delete(oldAddress);
      void old.close();
    }
    this.#viewers.set(address, viewer);
    return viewer;
  }

  endAllSessions(): void {
    for (const session of [...this.sessions]) session.end();
  }

  closeIfUnused(): void {
    if (this.sessions.size === 0 && this.pendingLogins === 0) void this.close();
  }

  /** Idempotent. */
  close(): Promise<unknown> {
    if (!this.#closing) this.#onClosed();
    return (this.#closing ??= Promise.all([this.#login, ...this.#viewers.values()].map((part) => part.close())));
  }
}

class CookieSession {
  readonly #login: ActiveLogin;
  readonly #listeners = new Set<() => void>();
  readonly #cancelExpiry: CancelTimer;
  readonly #onEnded: () => void;
  #hasEnded = false;

  constructor(login: ActiveLogin, { clock, validMs }: { clock: Clock; validMs: number }, onEnded: () => void) {
    this.#login = login;
    this.#onEnded = onEnded;
    this.#cancelExpiry = clock.after(validMs, () => this.end());
  }

  /** Whether a response is under way. */
  get isServing(): boolean {
    return this.#listeners.size > 0;
  }

  /** The session, for a request from this address. */
  at(browser: Browser): BrowserSession {
    const viewer = this.#login.viewerAt(browser);
    return {
      viewer,
      sharer: this.#login.sharer,
      isPerson: this.#login.person !== undefined,
      recheck: async () => {
        // If the cluster does not answer, keep the session.
        if (!this.#hasEnded && (await viewer.identify().catch(() => undefined)) instanceof QuorumError)
          this.#login.endAllSessions();
        return !this.#hasEnded;
      },
      onEnd: (listener) => {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
      },
    };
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
 * The browser's address, and whether it uses TLS, as the cluster is told. The browser's user could choose the headers,
 * so the addresses in those can only take rights away. A socket that is closed already has no address.
 */
export function addressOf(request: IncomingMessage): string | undefined {
  const { remoteAddress } = request.socket;
  if (remoteAddress === undefined) return undefined;
  const claims = claimedClientsOf(request);
  const address = claims.length > 0 ? remoteAddress + claimsPrefix + claims.join(",") : remoteAddress;
  return isEncrypted(request) ? address : address + plaintextSuffix;
}

/**
 * Includes the secret: the same access key with another secret, such as after a rotation, counts as a different user
 * until the cluster has checked it.
 */
function idOf({ accessKey, secretKey }: KeyPair): string {
  return createHash("sha256").update(`${accessKey}\n${secretKey}`).digest("base64url");
}
