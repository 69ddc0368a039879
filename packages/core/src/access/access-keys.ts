import type { Identity } from "../policy/question.js";
import type { AccessCredential, AccessKeySet } from "./access-key-set.js";
import type { AccessRule } from "./access-rule.js";
import { Identities } from "./identities.js";

/** What is needed beyond the lookup of a key: its policies, and the keys that sessions are derived from. */
export type Directory = Pick<AccessKeys, "identities" | "identityOf" | "issuer" | "role" | "revokedAtMs">;

/** Finds the credential that a request is signed with. Knows no key until a set is installed. */
export class AccessKeys {
  #credentials: ReadonlyMap<string, AccessCredential> = new Map();
  /** Each key's pairs, newest first. */
  #credentialsByName = new Map<string, AccessCredential[]>();
  #anonymousRules: readonly AccessRule[] = [];
  #identities = new Identities();
  #identityByCredential = new WeakMap<AccessCredential, Identity>();
  /** Revocation time by key name. It overrides the installed set. */
  readonly #revoked = new Map<string, number>();

  /** Replaces the previous set: keys that are missing from the new one stop working. */
  install({ credentials, anonymousRules, documents }: AccessKeySet): void {
    this.#credentials = new Map(credentials.map((credential) => [credential.accessKey, credential]));
    this.#credentialsByName = new Map();
    for (const credential of credentials) {
      this.#credentialsByName.set(credential.name, [...this.#pairsOf(credential.name), credential]);
    }
    this.#anonymousRules = anonymousRules;
    this.#identities = new Identities(documents);
    this.#identityByCredential = new WeakMap();
  }

  get directory(): Directory {
    return this;
  }

  /** Replaced with each set that is installed. */
  get identities(): Identities {
    return this.#identities;
  }

  /** Returns the same object until the next set is installed. @param furtherGroups those of a session */
  identityOf(credential: AccessCredential, furtherGroups?: readonly string[]): Identity {
    const known = furtherGroups ? undefined : this.#identityByCredential.get(credential);
    if (known) return known;
    const [parent] = this.#parentsOf(credential);
    const identity = this.#identities.of(credential, { parent, ...(furtherGroups && { furtherGroups }) });
    if (!furtherGroups) this.#identityByCredential.set(credential, identity);
    return identity;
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
    const credential = this.issuer(accessKey, wallMs);
    return credential?.identity?.trust ? undefined : credential;
  }

  /** The pair that {@link find} would return if its key were enabled. Only who proves its secret may learn of it. */
  findDisabled(accessKey: string, wallMs: number): AccessCredential | undefined {
    const credential = this.#credentials.get(accessKey);
    if (!credential || credential.isEnabled || credential.identity?.trust) return undefined;
    return this.#isValid({ ...credential, isEnabled: true }, wallMs) ? credential : undefined;
  }

  /** Like {@link find}, for the pair that a session is derived from, which may be that of a role. */
  issuer(accessKey: string, wallMs: number): AccessCredential | undefined {
    const credential = this.#credentials.get(accessKey);
    return credential && this.#isValid(credential, wallMs) ? credential : undefined;
  }

  /** The newest valid pair of a role. */
  role(name: string, wallMs: number): AccessCredential | undefined {
    return this.#pairsOf(name).find((credential) => credential.identity?.trust && this.#isValid(credential, wallMs));
  }

  /** @param name `session:ID` or `person:ROLE/PERSON`. @returns 0 if it was never revoked */
  revokedAtMs(name: string): number {
    return Math.max(this.#revoked.get(name) ?? 0, this.#identities.revokedAtMs(name));
  }

  /**
   * Finds the credential for a client certificate, which is valid as long as any secret of its key is.
   *
   * @param issuedAtMs when the certificate was issued
   */
  named(name: string, issuedAtMs: number, wallMs: number): AccessCredential | undefined {
    for (const credential of this.#pairsOf(name)) {
      if (credential.identity?.trust || !this.#isValid(credential, wallMs)) continue;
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
    if (revokedAtMs !== 0 && createdAtMs <= revokedAtMs) return false;
    return !credential.identity?.parent || this.#parentsOf(credential).some((parent) => this.#isValid(parent, wallMs));
  }

  #pairsOf(name: string): readonly AccessCredential[] {
    return this.#credentialsByName.get(name) ?? [];
  }

  /** The pairs of the user that a service account belongs to. */
  #parentsOf({ identity }: AccessCredential): readonly AccessCredential[] {
    const parent = identity?.parent;
    if (!parent) return [];
    return this.#pairsOf(parent.name).filter(
      (one) => one.keyCreatedAtMs === parent.createdAtMs && !one.identity?.parent,
    );
  }

  /** A service account is revoked with its user, or a new secret for the user would bring a thief's account back. */
  #revokedAtMs(credential: AccessCredential): number {
    const ownMs = Math.max(credential.revokedAtMs, this.#revoked.get(credential.name) ?? 0);
    const parent = credential.identity?.parent && this.#parentsOf(credential)[0];
    return parent ? Math.max(ownMs, this.#revokedAtMs(parent)) : ownMs;
  }
}
