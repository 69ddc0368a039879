/** Keeps the session of a login from running out. */
import { type CancelTimer, type Clock, denied, type Log, type Network, QuorumError, unavailable } from "@quorumfs/core";
import { decodeText, readSmallFile } from "@quorumfs/platform";
import type { Login } from "@quorumfs/security";
import { signOn } from "./sign-on.js";

/** A third of a login's session. An outage of the provider or the SuperNodes goes unnoticed if it is shorter. */
const renewBeforeMs = 5 * 60 * 1000;
/** By the wall clock and often, since timers stand still while a laptop sleeps. */
const checkEveryMs = 10_000;

/**
 * Runs `renew` on the newest login that any process has, and keeps the result. Some providers end a login whose refresh
 * token is used twice, so only one process may do this at a time.
 */
export type LoginUpdate = (renew: (newest: Login | undefined) => Promise<Login>) => Promise<Login>;

export interface LoginRenewalOptions {
  /** Default: the login is kept only in memory. */
  readonly update?: LoginUpdate | undefined;
  readonly network?: Network | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

/** A login that several connections can share. */
export class RenewedLogin {
  readonly #options: LoginRenewalOptions;
  #login: Login;
  #renewing: Promise<void> | undefined;
  #cancelCheck: CancelTimer | undefined;
  #isClosed = false;

  constructor(login: Login, options: LoginRenewalOptions) {
    this.#options = options;
    this.#login = login;
    if (isRenewable(login)) this.#scheduleCheck();
  }

  get current(): Login {
    return this.#login;
  }

  /**
   * Renews the session if it ends soon.
   *
   * @throws QuorumError only if it has ended already, with the reason why it cannot be renewed
   */
  async ensureFresh(): Promise<void> {
    const { clock, log } = this.#options;
    if (!this.#isDue(this.#login)) return;
    try {
      await (this.#renewing ??= this.#renew().finally(() => (this.#renewing = undefined)));
    } catch (thrown) {
      log.warn("login.not-renewed", { reason: QuorumError.from(thrown).message });
      if (clock.wallMs() >= (this.#login.session?.expiresAtMs ?? 0)) throw thrown;
    }
  }

  /** Waits for a renewal in progress, whose result must not be lost. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelCheck?.();
    await this.#renewing?.catch(() => undefined);
  }

  #isDue(login: Login): boolean {
    return isRenewable(login) && this.#options.clock.wallMs() > (login.session?.expiresAtMs ?? 0) - renewBeforeMs;
  }

  #scheduleCheck(): void {
    this.#cancelCheck = this.#options.clock.after(checkEveryMs, () => {
      const checkAgain = (thrown?: unknown): void => {
        const isFinal = thrown !== undefined && QuorumError.from(thrown).code === "permission_denied";
        if (!this.#isClosed && !isFinal) this.#scheduleCheck();
      };
      this.ensureFresh().then(checkAgain, checkAgain);
    });
  }

  async #renew(): Promise<void> {
    const { update = (renew) => renew(undefined), network } = this.#options;
    this.#login = await update(async (newest) => {
      const own = this.#login;
      const isSame =
        newest?.clusterId === own.clusterId &&
        newest.session?.role === own.session?.role &&
        newest.session?.person === own.session?.person;
      if (newest && !isSame) throw denied("another login has replaced this one");
      const login = newest ?? own;
      const { role = "", ticket = "", tokenFile } = login.session ?? {};
      if (!this.#isDue(login)) return login;
      const cluster = signOn({ ...login, network });
      const next = await (tokenFile
        ? cluster.exchange(role, decodeText(await readSmallFile(tokenFile), tokenFile))
        : cluster.finish({ role, ticket }));
      if (typeof next === "string" || !next.session) throw unavailable("the provider has not renewed the login");
      return { ...next, session: { ...next.session, tokenFile } };
    });
  }
}

function isRenewable({ session }: Login): boolean {
  return (session?.ticket ?? session?.tokenFile) !== undefined;
}
