/**
 * Lets a login hold at every console behind a load balancer: its cookie has the access key, sealed.
 *
 * A console opens a session for such a cookie only once, so that a session which has ended there stays ended. It cannot
 * know that of logins from before its start, and refuses them.
 */
import type { Clock, KeyPair, Random } from "@quorumfs/core";
import { seal, unseal } from "./seal.js";

/** Beyond this many, the oldest is forgotten, and no login up to its time is taken any more. */
const usedMax = 10_000;

export interface SharedLogin {
  readonly id: string;
  readonly pair: KeyPair;
  readonly beganAtMs: number;
}

export class SharedLogins {
  readonly #key: Uint8Array;
  readonly #clock: Clock;
  readonly #random: Random;
  /** When each began, by id. */
  readonly #used = new Map<string, number>();
  #knownSinceMs: number;

  constructor(key: Uint8Array, { clock, random }: { readonly clock: Clock; readonly random: Random }) {
    this.#key = key;
    this.#clock = clock;
    this.#random = random;
    this.#knownSinceMs = clock.wallMs();
  }

  /** @returns the value of the cookie for a login at this console */
  issue(pair: KeyPair): string {
    const id = Buffer.from(this.#random.bytes(16)).toString("base64url");
    const login = { id, pair, beganAtMs: this.#clock.wallMs() };
    this.markUsed(login);
    return seal(login, this.#key, this.#random);
  }

  loginIn(cookie: string): SharedLogin | undefined {
    return unseal(cookie, this.#key) as SharedLogin | undefined;
  }

  /** The login in a cookie, if it has had no session here yet. */
  unusedIn(cookie: string): SharedLogin | undefined {
    const login = this.loginIn(cookie);
    return login && login.beganAtMs >= this.#knownSinceMs && !this.#used.has(login.id) ? login : undefined;
  }

  markUsed({ id, beganAtMs }: SharedLogin): void {
    this.#used.set(id, beganAtMs);
    for (const [oldId, atMs] of this.#used) {
      if (this.#used.size <= usedMax) break;
      this.#used.delete(oldId);
      this.#knownSinceMs = Math.max(this.#knownSinceMs, atMs + 1);
    }
  }
}
