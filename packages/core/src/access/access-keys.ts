import type { AccessCredential, AccessKeySet } from "./access-key-set.js";
import type { AccessRule } from "./access-rule.js";

/** Finds the credential that a request is signed with. Knows no key until a set is installed. */
export class AccessKeys {
  #credentials: ReadonlyMap<string, AccessCredential> = new Map();
  #anonymousRules: readonly AccessRule[] = [];
  /** Revocation time by key name. It overrides the installed set. */
  readonly #revoked = new Map<string, number>();

  /** Replaces the previous set: keys that are missing from the new one stop working. */
  install({ credentials, anonymousRules }: AccessKeySet): void {
    this.#credentials = new Map(credentials.map((credential) => [credential.accessKey, credential]));
    this.#anonymousRules = anonymousRules;
  }

  /**
   * Permanently revokes a key's pairs and certificates up to `atMs`; a set that is installed later does not restore
   * them.
   *
   * @returns whether the revocation is new
   */
  revoke(name: string, atMs: number): boolean {
    if (atMs <= (this.#revoked.get(name) ?? 0)) return false;
    this.#revoked.set(name, atMs);
    return true;
  }

  /**
   * @param wallMs the current wall-clock time
   * @returns undefined if the access key is unknown, disabled, revoked or expired. Refuse all of these in the same way,
   *   so that a caller cannot find out which keys exist
   */
  find(accessKey: string, wallMs: number): AccessCredential | undefined {
    const credential = this.#credentials.get(accessKey);
    return credential && this.#isValid(credential, wallMs) ? credential : undefined;
  }

  /**
   * Finds the credential for a client certificate, which is valid as long as any secret of its key is.
   *
   * @param issuedAtMs when the certificate was issued
   */
  named(name: string, issuedAtMs: number, wallMs: number): AccessCredential | undefined {
    for (const credential of this.#credentials.values()) {
      if (credential.name !== name || !this.#isValid(credential, wallMs)) continue;
      if (issuedAtMs > this.#revokedAtMs(credential)) return credential;
    }
    return undefined;
  }

  /** The credentials that have not been revoked, including those that are disabled or have expired. */
  get unrevoked(): readonly AccessCredential[] {
    return [...this.#credentials.values()].filter((one) => one.createdAtMs > this.#revokedAtMs(one));
  }

  /** What requests without a signature may do; nothing by default. */
  get anonymousRules(): readonly AccessRule[] {
    return this.#anonymousRules;
  }

  #isValid(credential: AccessCredential, wallMs: number): boolean {
    const { isEnabled, createdAtMs, expiresAtMs } = credential;
    if (!isEnabled || (expiresAtMs !== undefined && wallMs >= expiresAtMs)) return false;
    const revokedAtMs = this.#revokedAtMs(credential);
    return revokedAtMs === 0 || createdAtMs > revokedAtMs;
  }

  #revokedAtMs({ name, revokedAtMs }: AccessCredential): number {
    return Math.max(revokedAtMs, this.#revoked.get(name) ?? 0);
  }
}
