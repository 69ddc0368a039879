/**
 * Creates, changes and deletes access keys. Keys are not part of the cluster state that every client gets: only callers
 * that watch or export the keys see their secrets. No secret ever appears in a log line, an event or an error. `by`
 * names the caller, for the change's event. `maker` is the name of its key, if it has one; see `makers.ts`.
 *
 * A key has a name, rules and pairs. A pair is an S3-style credential: a public id, which the code calls `accessKey`,
 * and its `secretKey`. After a rotation a key has several pairs, newest first, until the old ones expire.
 *
 * Any change fails with `precondition_failed` if it would lock the operator out.
 */
import { isDeepStrictEqual } from "node:util";
import {
  anonymousName,
  type CancelSignal,
  checkKeyName,
  checkKeyPair,
  invalidArgument,
  isAllowedInCluster,
  type KeyPair,
  newKeyPair,
  parseAccessRule,
  pause,
  QuorumError,
  type Random,
  refused,
} from "@quorumfs/core";
import type {
  AccessKey,
  AccessKeySecrets,
  CreateAccessKeyRequest,
  CreateAccessKeyResponse,
  GatewayRecord,
  RemoveAnonymousRulesRequest,
  RotateAccessKeyRequest,
  RotateAccessKeyResponse,
  SetAccessKeyEnabledRequest,
  SetAccessKeyRequest,
  SetAccessKeyResponse,
} from "@quorumfs/proto";
import type { Notice } from "../events/event-log.js";
import { requireRevision } from "../revisions.js";
import { AccessState, type StoredKey, withoutClientSecret } from "./access-state.js";
import { rowsToOverruleApply } from "./applied-files.js";
import { withDefaultPairOnLoopback } from "./default-pair.js";
import { Issued, type IssuedOptions } from "./issued.js";
import {
  checkRules,
  expiryOf,
  givenPair,
  type Labels,
  labelsOf,
  reachOf,
  revisionOfKey,
  withExpiry,
  withoutExpired,
  withSecret,
} from "./key-fields.js";
import { changedIdentity, changeTo } from "./key-identity.js";
import { KeyUse } from "./key-use.js";
import { rowsToLink, rowsToUnlink } from "./makers.js";
import { checkOperatorsRemain, hasOperator } from "./operators.js";
import { planRevocation, type RevocationOutcome, type RevocationTerms, revokedUpTo } from "./revocation.js";

/** Kept low, so that an old pair that is still in use gets noticed: it has the same rights as the newest. */
const pairsMax = 5;
const roleHasNoSecret = "a role cannot be given a secret, since only its sessions sign requests";
const retryMs = 1000;
const graceMsMax = 365 * 24 * 60 * 60 * 1000;

export interface AccessKeysOptions extends IssuedOptions {
  /** Whether callers log in, so that a change could lock them out. */
  readonly hasLogins: boolean;
  /** The pair that is derived from the cluster secret. */
  readonly machinesPair: KeyPair | undefined;
  /** Whether another site has copies of the keys, and could bring a deleted one back. */
  readonly isShared?: () => boolean;
  readonly random: Random;
}

export class AccessKeys {
  readonly state: AccessState;
  readonly issued: Issued;
  readonly #options: AccessKeysOptions;
  readonly #usage: KeyUse;
  readonly #keys: ReadonlyMap<string, StoredKey>;

  constructor(options: AccessKeysOptions) {
    this.#options = options;
    this.state = new AccessState(options);
    this.issued = new Issued(this, options);
    this.#usage = new KeyUse(options);
    this.#keys = this.state.keys;
  }

  get machinesAccessKey(): string | undefined {
    return this.#options.machinesPair?.accessKey;
  }

  /** Increases with every change; 0 if no key has ever been created. */
  get revision(): number {
    return this.state.revision;
  }

  /** The keys, sorted by name, without their secrets. */
  list(): AccessKey[] {
    return this.withSecrets().map(({ key }) => ({
      ...withoutClientSecret(key),
      lastUsedAtMs: this.#usage.lastUsedAtMs(key),
    }));
  }

  has(name: string): boolean {
    return this.#keys.has(name);
  }

  /**
   * Omits replaced pairs that have expired, and those of a service account that were revoked with its user. Another
   * site or a backup may have stored only the user's revocation.
   * @throws QuorumError `not_found`
   */
  get(name: string): StoredKey {
    const key = this.#keys.get(name);
    const ofUserMs = this.#revokedAtMsOf(key?.key.identity?.parent);
    const isRevoked = key?.key.pairs.some(({ createdAtMs }) => ofUserMs > 0 && createdAtMs <= ofUserMs);
    if (key) return withoutExpired(isRevoked ? revokedUpTo(key, ofUserMs) : key, this.#options.clock.wallMs());
    const message = `there is no access key ${JSON.stringify(name.slice(0, 80))}; \`quorumfs key list\` shows all`;
    throw new QuorumError({ code: "not_found", message });
  }

  noteUse(name: string): void {
    if (this.has(name)) this.#usage.note(name);
  }

  /** Stores when each key was last used. Idempotent. */
  close(): Promise<void> {
    return this.#usage.close();
  }

  /** The keys with their secrets, sorted by name. */
  withSecrets(): StoredKey[] {
    return [...this.#keys.keys()].sort().map((name) => this.get(name));
  }

  /**
   * @throws QuorumError `invalid_argument`; `precondition_failed` if the name or the pair is taken;
   *   `resource_exhausted`
   */
  async create(
    request: CreateAccessKeyRequest & Pick<AccessKey, "gateway"> & Labels,
    by: string,
    maker?: string,
  ): Promise<CreateAccessKeyResponse> {
    const name = checkKeyName(request.name);
    const rules = request.identity && request.rules.length === 0 ? [] : checkRules(name, request.rules);
    if (request.identity?.trust && request.accessKey !== "") throw invalidArgument(roleHasNoSecret);
    const pair = givenPair(name, request) ?? (name === anonymousName ? undefined : newKeyPair(this.#options.random));
    const { expiresAtMs = 0 } = request;
    this.#checkExpiry(name, expiresAtMs);
    return this.#options.changes.run(async () => {
      this.#requireNewName(name);
      const identity = changedIdentity({ name, rules }, request.identity, { state: this.state, isNew: true });
      if (pair) this.#requireUnusedAccessKey(pair.accessKey);
      const createdAtMs = this.#timeForPair({ revokedAtMs: 0, identity });
      const pairs = pair ? [{ accessKey: pair.accessKey, createdAtMs, expiresAtMs, ...reachOf(request) }] : [];
      const key: AccessKey = {
        name,
        rules,
        enabled: true,
        createdAtMs,
        pairs,
        revokedAtMs: 0,
        gateway: request.gateway,
        expiresAtMs: expiresAtMs || undefined,
        ...(identity && { identity }),
        ...labelsOf(request),
      };
      await this.#put({ key, secrets: new Map(pair && [[pair.accessKey, pair.secretKey]]) }, { maker });
      this.#recordEvent("key.created", name, "was created", by);
      return withSecret(key, pair?.secretKey ?? "");
    });
  }

  /** @param offered for another site: the keys that it gets */
  export(by: string, offered?: StoredKey[]): StoredKey[] {
    const message = `the secrets of ${offered ? "the shared" : "all"} access keys were exported by ${by}`;
    this.#options.log.info("key.exported", { by });
    this.#options.notice("key.exported", message, { fields: { by } });
    return offered ?? this.withSecrets();
  }

  /**
   * Restores an exported key.
   *
   * @throws QuorumError as {@link create}
   */
  async import(
    exported: AccessKeySecrets | undefined,
    by: string,
    { replaces = false, maker }: { readonly replaces?: boolean | undefined; readonly maker?: string | undefined } = {},
  ): Promise<void> {
    if (!exported?.key) throw invalidArgument("there is no access key to import");
    const { key, secrets } = exported;
    const name = checkKeyName(key.name);
    const rules = key.rules.length === 0 && name !== anonymousName ? [] : checkRules(name, key.rules);
    const pairsAllowed = name === anonymousName ? 0 : pairsMax;
    if (key.pairs.length > pairsAllowed)
      throw invalidArgument(`access key ${name} can have at most ${pairsAllowed} secrets`);
    for (const { accessKey } of key.pairs) checkKeyPair({ accessKey, secretKey: secrets.get(accessKey) ?? "" });
    return this.#options.changes.run(async () => {
      const before = replaces ? this.#keys.get(name) : undefined;
      if (before?.key.createdAtMs !== key.createdAtMs) this.#requireNewName(name);
      const revokedAtMs = Math.max(key.revokedAtMs, before?.key.revokedAtMs ?? 0);
      const change = key.identity && changeTo(key.identity);
      const identity = changedIdentity({ name, rules }, change, { state: this.state, isNew: true });
      for (const { accessKey } of key.pairs)
        if (!before?.secrets.has(accessKey)) this.#requireUnusedAccessKey(accessKey);
      const wallMs = this.#options.clock.wallMs();
      // A pair dated in the future would survive a revocation. And another cluster's choice to open MinIO's default pair
      // does not count here.
      const pairs = key.pairs
        .map((pair) => ({ ...pair, createdAtMs: Math.min(pair.createdAtMs, wallMs) }))
        .map(({ loopbackOnly, ...pair }) => ({ ...pair, ...(loopbackOnly && { loopbackOnly }) }))
        .filter(({ createdAtMs }) => createdAtMs > revokedAtMs);
      const stored = withoutExpired(
        { key: { ...key, rules, pairs, identity, revokedAtMs, lastUsedAtMs: undefined }, secrets },
        wallMs,
      );
      if (before) this.#checkOperatorsRemain(name, stored);
      await this.#put(stored, { maker });
      this.#recordEvent(before ? "key.changed" : "key.created", name, "was imported", by);
    });
  }

  /**
   * Creates a key with all rights unless one exists: a cluster that requires keys needs a key that can create them.
   * It has the pair of the cluster secret, or a random one.
   *
   * @param saveSecret gets the secret before the key is stored, so that a crash cannot leave a key whose secret is lost
   * @returns undefined if such a key already exists
   */
  createOperator(saveSecret?: (pair: KeyPair) => Promise<void>): Promise<KeyPair | undefined> {
    const { changes, machinesPair, clock, random } = this.#options;
    return changes.run(async () => {
      const keys = [...this.#keys.values()];
      if (hasOperator(keys, clock.wallMs())) return undefined;
      const pair = machinesPair ?? newKeyPair(random);
      const { accessKey, secretKey } = pair;
      await saveSecret?.(pair);
      // Without TLS, nothing keeps the key of the cluster secret from being disabled, limited or given an expiry.
      const existing = keys.find(({ secrets }) => secrets.has(accessKey))?.key;
      let name = existing?.name ?? "admin";
      if (!existing) for (let number = 2; this.has(name); number += 1) name = `admin-${number}`;
      const { createdAtMs = clock.wallMs(), revokedAtMs = 0 } = existing ?? {};
      const pairs = [{ accessKey, createdAtMs: clock.wallMs(), expiresAtMs: 0 }];
      const key = { name, rules: ["all,operate:*"], enabled: true, createdAtMs, pairs, revokedAtMs };
      await this.#put({ key, secrets: new Map([[accessKey, secretKey]]) });
      if (existing) this.#recordEvent("key.enabled", name, "was enabled with all rights", "the SuperNode");
      else this.#recordEvent("key.created", name, "was created", "the SuperNode");
      return pair;
    });
  }

  /**
   * Changes the rules, identity, expiry or pair that the request gives. A pair that the key does not have replaces all its pairs.
   *
   * @throws QuorumError `not_found`; `invalid_argument`; `precondition_failed` if the pair is taken or the key was
   *   revoked
   */
  async set(request: SetAccessKeyRequest & Labels, by: string, maker?: string): Promise<SetAccessKeyResponse> {
    const { name } = request;
    const pair = givenPair(name, request);
    return this.#options.changes.run(async () => {
      const stored = this.#getUnchanged(name, request.ifRevision);
      if (pair && stored.key.identity?.trust) throw invalidArgument(roleHasNoSecret);
      const { expiresAtMs: oldExpiryMs = 0, rules: oldRules } = stored.key;
      const { expiresAtMs = oldExpiryMs } = request;
      const keptRules = request.identity?.clearsRules ? [] : oldRules;
      const rules = request.rules.length === 0 ? keptRules : checkRules(name, request.rules);
      const identity = changedIdentity({ ...stored.key, rules }, request.identity, { state: this.state, isNew: false });
      const identityChanged = !isDeepStrictEqual(identity, stored.key.identity);
      const rulesChanged = rules.toSorted().join("\n") !== oldRules.toSorted().join("\n");
      const expiryChanged = expiresAtMs !== oldExpiryMs;
      const pairChanged = pair !== undefined && stored.secrets.get(pair.accessKey) !== pair.secretKey;
      if (expiryChanged) this.#checkExpiry(name, expiresAtMs);
      const { key: keyWithPair, secrets } = pairChanged ? this.#withOnlyPair(stored, pair) : stored;
      const pairs = keyWithPair.pairs.map((one) =>
        one.accessKey === pair?.accessKey ? { ...one, ...reachOf(request) } : one,
      );
      const key = withExpiry({ ...keyWithPair, pairs, rules, identity, ...labelsOf(request) }, expiresAtMs);
      const changedParts = [
        rulesChanged && "rules",
        identityChanged && "policies",
        expiryChanged && "expiry",
        pairChanged && "secret",
        !pairChanged && !isDeepStrictEqual(pairs, stored.key.pairs) && "allowed addresses",
        !isDeepStrictEqual(labelsOf(key), labelsOf(stored.key)) && "description",
      ].filter(Boolean);
      this.#checkOperatorsRemain(name, { key, secrets });
      if (changedParts.length > 0 && !request.dryRun) {
        // A role's trust says who gets in, as a secret does.
        const admitsOthers = pairChanged || !isDeepStrictEqual(identity?.trust, stored.key.identity?.trust);
        await this.#put({ key, secrets }, { maker: admitsOthers ? maker : undefined });
        this.#recordEvent("key.changed", name, `had its ${changedParts.join(" and ")} changed`, by);
      }
      const shown = { ...withoutClientSecret(key), lastUsedAtMs: this.#usage.lastUsedAtMs(key) };
      return { key: shown, rulesChanged, expiryChanged, pairChanged, identityChanged };
    });
  }

  #withOnlyPair({ key, secrets }: StoredKey, { accessKey, secretKey }: KeyPair): StoredKey {
    // Revoked secrets are not stored, so repeating an old `quorumfs apply` could restore one unnoticed.
    if (key.revokedAtMs !== 0) {
      throw refused(`access key ${key.name} was revoked, perhaps with this very secret; if not, delete the key first`);
    }
    if (!secrets.has(accessKey)) this.#requireUnusedAccessKey(accessKey);
    const pairs = [{ accessKey, createdAtMs: this.#timeForPair(key), expiresAtMs: 0 }];
    return { key: { ...key, pairs }, secrets: new Map([[accessKey, secretKey]]) };
  }

  /** @throws QuorumError `not_found` */
  setEnabled({ name, enabled, ifRevision }: SetAccessKeyEnabledRequest, by: string): Promise<AccessKey> {
    return this.#options.changes.run(async () => {
      const { key, secrets } = this.#getUnchanged(name, ifRevision);
      const rows = rowsToOverruleApply(this.state, [name]);
      if (rows.size > 0) await this.state.commit({ rows, isRevocation: !enabled });
      // Disabling a key again ends the report that a second site has disabled it.
      if (key.enabled === enabled && !this.state.histories.get(`key ${name}`)?.disabledFor)
        return withoutClientSecret(key);
      const updatedKey = { ...key, enabled };
      this.#checkOperatorsRemain(name, { key: updatedKey, secrets });
      await this.#put({ key: updatedKey, secrets }, { isRevocation: !enabled });
      if (enabled) this.#recordEvent("key.enabled", name, "was enabled", by);
      else this.#recordEvent("key.disabled", name, "was disabled", by);
      return withoutClientSecret(updatedKey);
    });
  }

  /** Deletes a user's service accounts too. @throws QuorumError `not_found` */
  delete(name: string, by: string, ifRevision?: string): Promise<void> {
    return this.#options.changes.run(async () => {
      this.#getUnchanged(name, ifRevision);
      this.#checkOperatorsRemain(name, undefined);
      const names = [name, ...this.state.accountsOf((parent) => parent === name)];
      const deleted = names.map((one) => this.get(one).key);
      await this.state.commit({
        keys: new Map(names.map((one) => [one, undefined])),
        tombstones: this.#options.isShared?.() ? deleted : [],
        rows: rowsToUnlink(this.state, deleted),
        isRevocation: true,
      });
      for (const one of names) {
        this.#usage.forget(one);
        this.#recordEvent("key.deleted", one, "was deleted", by);
      }
    });
  }

  /** @throws QuorumError `not_found`; `invalid_argument`; `precondition_failed` if too many pairs are still in use */
  async rotate(
    { name, graceMs, ifRevision }: RotateAccessKeyRequest,
    by: string,
    maker?: string,
  ): Promise<RotateAccessKeyResponse> {
    if (name === anonymousName) throw invalidArgument(`${anonymousName} has no secret that could be replaced`);
    if (graceMs > graceMsMax) throw invalidArgument("the old secret can keep working for at most a year");
    return this.#options.changes.run(async () => {
      const { random } = this.#options;
      const { key, secrets } = this.#getUnchanged(name, ifRevision);
      const wallMs = this.#timeForPair(key);
      if (wallMs >= (key.expiresAtMs ?? Infinity)) {
        throw refused(`access key ${name} has expired; extend it first with \`quorumfs key set ${name} --expires\``);
      }
      const expiresAtMs = wallMs + graceMs;
      const oldPairs = key.pairs.map((pair) => ({ ...pair, expiresAtMs: Math.min(expiryOf(pair), expiresAtMs) }));
      const { accessKey, secretKey } = newKeyPair(random);
      this.#requireUnusedAccessKey(accessKey);
      const pairs = [{ accessKey, createdAtMs: wallMs, expiresAtMs: key.expiresAtMs ?? 0 }, ...oldPairs];
      const rotated = withoutExpired(
        { key: { ...key, pairs }, secrets: new Map([...secrets, [accessKey, secretKey]]) },
        wallMs,
      );
      if (rotated.key.pairs.length > pairsMax) {
        throw refused(
          `access key ${name} already has ${pairsMax} secrets that still work; wait until one expires, or rotate without a grace period`,
        );
      }
      this.#checkOperatorsRemain(name, rotated);
      await this.#put(rotated, { maker });
      this.#recordEvent("key.rotated", name, "was given a new secret", by);
      return withSecret(rotated.key, secretKey);
    });
  }

  /**
   * Revokes the key's secrets and certificates that were created up to `atMs`, and ends what it has made.
   *
   * @param source.isInForce DataNodes already enforce the revocation, so it cannot be refused
   * @returns undefined if it was known. @throws QuorumError `not_found`
   */
  revoke(
    name: string,
    atMs: number,
    source: Pick<RevocationTerms, "sinceMs" | "caller"> & { readonly by: string; readonly isInForce: boolean },
  ): Promise<RevocationOutcome | undefined> {
    const { changes, clock, machinesPair } = this.#options;
    return changes.run(async () => {
      const stored = this.get(name);
      const wallMs = clock.wallMs();
      const revokedAtMs = Math.min(atMs, wallMs);
      if (revokedAtMs <= stored.key.revokedAtMs) return undefined;
      // DataNodes still remember the revocation of a deleted key with this name.
      if (source.isInForce && revokedAtMs < stored.key.createdAtMs) return undefined;
      const { outcome, ...change } = planRevocation(this.state, stored, {
        ...source,
        revokedAtMs,
        machinesPair,
        members: this.#options.members?.() ?? [],
        wallMs,
      });
      if (!source.isInForce) this.#checkOperatorsRemain(name, change.keys.get(name));
      await this.state.commit({ ...change, isRevocation: true });
      this.#recordEvent("key.revoked", name, "was revoked", source.by);
      for (const one of outcome.revokedAccounts)
        this.#recordEvent("key.revoked", one, `was revoked with its user ${name}`, source.by);
      for (const one of outcome.disabledKeys)
        this.#recordEvent("key.disabled", one, `was made by the revoked key ${name}, and so disabled`, source.by);
      return outcome;
    });
  }

  /** @returns the rules by which `anonymous` opened the bucket */
  removeAnonymousRules({ bucket, dryRun }: RemoveAnonymousRulesRequest, by: string): Promise<string[]> {
    return this.#options.changes.run(async () => {
      const stored = this.#keys.get(anonymousName);
      // A disabled key opens nothing, but it loses the rules too, or enabling it would open the bucket again.
      if (!stored || (dryRun && !stored.key.enabled)) return [];
      const removed = stored.key.rules.filter((rule) => parseAccessRule(rule).bucket === bucket);
      if (!dryRun) await this.closeToAnonymous(bucket, by);
      return removed;
    });
  }

  /** Takes a bucket out of the rules of `anonymous`. Call only while holding the `changes` lock. */
  async closeToAnonymous(bucket: string, by: string): Promise<void> {
    const stored = this.#keys.get(anonymousName);
    const rules = stored?.key.rules.filter((rule) => parseAccessRule(rule).bucket !== bucket) ?? [];
    if (!stored || rules.length === stored.key.rules.length) return;
    // A key needs a rule.
    const left = rules.length === 0 ? undefined : { ...stored, key: { ...stored.key, rules } };
    await this.state.commit({ keys: new Map([[anonymousName, left]]), isRevocation: true });
    if (rules.length === 0) this.#recordEvent("key.deleted", anonymousName, "was deleted", by);
    else this.#recordEvent("key.changed", anonymousName, `had its rules for bucket ${bucket} removed`, by);
  }

  /** Mends the keys that an earlier release has stored with MinIO's default pair open. Watchers need a new revision. */
  async closeDefaultPair(stopping: CancelSignal): Promise<void> {
    const { changes, clock } = this.#options;
    const openKeys = () => new Map([...this.#keys].filter(([, key]) => withDefaultPairOnLoopback(key) !== key));
    while (!stopping.aborted && openKeys().size > 0)
      await changes.run(() => this.state.commit({ keys: openKeys() })).catch(() => pause(clock, retryMs, stopping));
  }

  /** Records a gateway's new certificate. @throws QuorumError `not_found` */
  setGateway(name: string, gateway: GatewayRecord): Promise<void> {
    return this.#options.changes.run(async () => {
      const { key, secrets } = this.get(name);
      await this.#put({ key: { ...key, gateway }, secrets });
    });
  }

  #getUnchanged(name: string, ifRevision: string | undefined): StoredKey {
    const stored = this.get(name);
    requireRevision(ifRevision, () => revisionOfKey(stored.key), `access key ${name}`);
    return stored;
  }

  /** @param changed undefined if the key is to be deleted */
  #checkOperatorsRemain(name: string, changed: StoredKey | undefined): void {
    const { hasLogins, machinesPair } = this.#options;
    if (!hasLogins || !isAllowedInCluster(this.get(name).key.rules.map(parseAccessRule), "operate")) return;
    const before = [...this.#keys.values()];
    const after = before.flatMap((stored) => (stored.key.name === name ? (changed ?? []) : stored));
    checkOperatorsRemain(name, { before, after }, machinesPair);
  }

  #requireNewName(name: string): void {
    if (this.#keys.has(name))
      throw refused(`access key ${name} already exists; delete it first, or choose another name`);
  }

  #requireUnusedAccessKey(accessKey: string): void {
    for (const { key, secrets } of this.#keys.values()) {
      if (secrets.has(accessKey)) throw refused(`${accessKey} already belongs to access key ${key.name}`);
    }
  }

  #checkExpiry(name: string, expiresAtMs: number | undefined): void {
    if (!expiresAtMs) return;
    if (name === anonymousName) throw invalidArgument(`${anonymousName} has no secret that could expire`);
    if (expiresAtMs <= this.#options.clock.wallMs()) {
      throw invalidArgument(`the expiry of access key ${name} is in the past; to stop a key now, disable it`);
    }
  }

  #revokedAtMsOf(name = ""): number {
    return this.#keys.get(name)?.key.revokedAtMs ?? 0;
  }

  /** A pair created in the same millisecond as a revocation would be revoked from the start. */
  #timeForPair({ revokedAtMs, identity }: Pick<AccessKey, "revokedAtMs" | "identity">): number {
    return Math.max(this.#options.clock.wallMs(), revokedAtMs + 1, this.#revokedAtMsOf(identity?.parent) + 1);
  }

  #put(
    stored: StoredKey,
    { isRevocation = false, maker }: { readonly isRevocation?: boolean; readonly maker?: string | undefined } = {},
  ): Promise<void> {
    const rows = rowsToLink(this.state, { maker, key: stored.key, wallMs: this.#options.clock.wallMs() });
    return this.state.commit({ keys: new Map([[stored.key.name, stored]]), rows, isRevocation });
  }

  #recordEvent(kind: Extract<Parameters<Notice>[0], `key.${string}`>, name: string, what: string, by: string): void {
    this.#options.log.info(kind, { key: name, by });
    this.#options.notice(kind, `access key ${name} ${what} by ${by}`, { fields: { key: name, by } });
  }
}
