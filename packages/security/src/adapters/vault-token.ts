/**
 * Renews Vault's token, and notices when Vault refuses it, also while no request needs a key. Each check asks Vault how
 * long the token lasts, since other processes may share it, and its file may have a new one.
 */
import { type CancelTimer, type Clock, isRecord, type Log, noop } from "@quorumfs/core";
import type { Fields, VaultConnection } from "./vault-connection.js";

interface VaultTokenOptions {
  readonly connection: VaultConnection;
  readonly defaultKeyName: string;
  readonly clock: Clock;
  readonly log: Log;
}

/** The time between checks, each of which adds to Vault's audit log. */
const checkMs = { min: 1000, afterFailure: 3000, max: 30_000 };
/** A token is renewed when this share of its lifetime is left, so that it outlasts an outage of Vault. */
const renewalShare = 2 / 3;

export class VaultToken {
  readonly #options: VaultTokenOptions;
  #refusal: string | undefined;
  #renewalObstacle: string | undefined;
  /** Undefined during a check. */
  #next: { readonly atMs: number; readonly cancel: CancelTimer } | undefined;
  #isClosed = false;

  constructor(options: VaultTokenOptions) {
    this.#options = options;
    this.#checkIn(0);
  }

  /** For operators. Undefined unless Vault refused the token when it last answered a check. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /** Call it after a 403, which alone proves nothing: a client may have named a key that the policy leaves out. */
  checkSoon(): void {
    if (!this.#next || this.#next.atMs <= this.#options.clock.nowMs() + checkMs.min) return;
    this.#next.cancel();
    this.#checkIn(checkMs.min);
  }

  close(): void {
    this.#isClosed = true;
    this.#next?.cancel();
  }

  #checkIn(delayMs: number): void {
    if (this.#isClosed) return;
    const { clock } = this.#options;
    const cancel = clock.after(delayMs, () => {
      this.#next = undefined;
      // The requests that need a key report an outage.
      void this.#check()
        .catch(noop)
        .then((nextMs) => this.#checkIn(nextMs ?? checkMs.afterFailure));
    });
    this.#next = { atMs: clock.nowMs() + delayMs, cancel };
  }

  /** @returns the time until the next check; undefined after a failure */
  async #check(): Promise<number | undefined> {
    const { connection, defaultKeyName } = this.#options;
    const lookup = await connection.call("/v1/auth/token/lookup-self");
    const { data } = lookup.answer;
    // First, so that trouble with the transit engine does not let the token run out.
    const nextMs = isRecord(data) ? await this.#renewIfDue(data) : undefined;
    // Without Vault's default policy, a valid token may not look itself up. So the key decides.
    const { status } = await connection.call(`keys/${defaultKeyName}`);
    if (![200, 403, 404].includes(status)) return undefined;
    this.#noteRefusal(status === 403);
    if (status === 403 || lookup.status !== 403) return nextMs;
    this.#noteRenewalObstacle("its policies do not allow auth/token/lookup-self");
    return checkMs.max;
  }

  /** @returns the time until the next check */
  async #renewIfDue(token: Fields): Promise<number> {
    const { renewable, ttl: leftSeconds, creation_ttl: lifeSeconds } = token;
    if (renewable !== true || typeof leftSeconds !== "number" || typeof lifeSeconds !== "number") return checkMs.max;
    if (leftSeconds <= lifeSeconds * renewalShare) await this.#renew(lifeSeconds);
    return Math.max(checkMs.min, Math.min(checkMs.max, (leftSeconds * 1000) / 4));
  }

  async #renew(lifeSeconds: number): Promise<void> {
    const { connection } = this.#options;
    const { status, answer } = await connection.call("/v1/auth/token/renew-self", { increment: lifeSeconds });
    const { auth } = answer;
    if (!isRecord(auth)) return this.#noteRenewalObstacle(`Vault answers auth/token/renew-self with status ${status}`);
    const isCutShort = Number(auth["lease_duration"]) <= lifeSeconds * renewalShare;
    this.#noteRenewalObstacle(isCutShort ? "it is near its maximum lifetime; use a periodic token" : undefined);
  }

  #noteRefusal(isRefused: boolean): void {
    const { defaultKeyName, log } = this.#options;
    const reason = `Vault refuses the token: it has expired, is revoked, or may not read the key ${defaultKeyName}`;
    if (isRefused && this.#refusal === undefined) log.error("kms.token-refused", { reason });
    if (!isRefused && this.#refusal !== undefined) log.info("kms.token-accepted");
    this.#refusal = isRefused ? reason : undefined;
  }

  #noteRenewalObstacle(reason: string | undefined): void {
    if (reason && reason !== this.#renewalObstacle) this.#options.log.warn("kms.token-not-renewed", { reason });
    this.#renewalObstacle = reason;
  }
}
