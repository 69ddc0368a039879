/**
 * Creates, changes and deletes access keys. Keys are not part of the cluster state that every client gets: only callers
 * that watch or export the keys see their secrets. No secret ever appears in a log line, an event or an error. `by`
 * names the caller, for the change's event.
 */
import {
  anonymousName,
  type AccessRule,
  checkAnonymousRules,
  checkKeyName,
  checkKeyPair,
  type Clock,
  type Disk,
  formatAccessRule,
  invalidArgument,
  isAllowedInCluster,
  type KeyPair,
  type Log,
  newKeyPair,
  parseAccessRule,
  QuorumError,
  type Random,
  type Semaphore,
} from "@quorumfs/core";
import {
  type AccessKey,
  type AccessKeyPair,
  AccessKeySecrets,
  type CreateAccessKeyRequest,
  type CreateAccessKeyResponse,
  type GatewayRecord,
  type RotateAccessKeyRequest,
  type RotateAccessKeyResponse,
  type SetAccessKeyEnabledRequest,
} from "@quorumfs/proto";
import type { Notice } from "../events/event-log.js";
import { News } from "../news.js";
import { KeyStore } from "./key-store.js";

/** Watchers get all keys in one message, which is limited to 4 MiB. This is enough for about 10,000 keys. */
const keysBytesMax = 3 * 1024 * 1024;
/** All pairs of a key grant the same rights, so an old one that is still in use should be noticed. */
const pairsMax = 5;
const graceMsMax = 365 * 24 * 60 * 60 * 1000;

export interface AccessKeysOptions {
  readonly disk: Disk;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly notice: Notice;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export class AccessKeys {
  /** Announces each change once it is durable. */
  readonly changed = new News();
  readonly #options: AccessKeysOptions;
  readonly #store: KeyStore;
  readonly #keys: Map<string, StoredKey>;
  #revision: number;

  constructor(options: AccessKeysOptions) {
    this.#options = options;
    this.#store = new KeyStore(options);
    const { keys, revision } = this.#store.read();
    this.#keys = new Map(
      keys.flatMap(({ key, secrets }) => (key ? [[key.name, { key: withRulesSpelledOut(key), secrets }]] : [])),
    );
    // Keys without a revision mean that the revision's row was damaged.
    this.#revision = revision === 0 && keys.length > 0 ? options.clock.wallMs() : revision;
  }

  /** Grows with every change; 0: there was never a key. */
  get revision(): number {
    return this.#revision;
  }

  /** Sorted by name, without secrets. */
  list(): AccessKey[] {
    return this.withSecrets().flatMap(({ key }) => key ?? []);
  }

  /** Sorted by name, without expired pairs. */
  withSecrets(): StoredKey[] {
    return [...this.#keys.keys()].sort().map((name) => this.#require(name));
  }

  /** @throws QuorumError `invalid_argument`; `precondition_failed` if the name or the pair is taken; `resource_exhausted` */
  async create(
    request: CreateAccessKeyRequest & Pick<AccessKey, "gateway">,
    by: string,
  ): Promise<CreateAccessKeyResponse> {
    const name = checkKeyName(request.name);
    const rules = checkRules(name, request.rules);
    const pair = this.#pairFor(name, request);
    return this.#options.changes.run(async () => {
      this.#requireNewName(name);
      if (pair) this.#requireNew(pair.accessKey);
      const createdAtMs = this.#options.clock.wallMs();
      const pairs = pair ? [{ accessKey: pair.accessKey, createdAtMs, expiresAtMs: 0 }] : [];
      const key: AccessKey = {
        name,
        rules,
        enabled: true,
        createdAtMs,
        pairs,
        revokedAtMs: 0,
        gateway: request.gateway,
      };
      await this.#put({ key, secrets: new Map(pair && [[pair.accessKey, pair.secretKey]]) });
      this.#tell("key.created", name, "was created", by);
      return { key, secretKey: pair?.secretKey ?? "" };
    });
  }

  export(by: string): StoredKey[] {
    this.#options.log.info("key.exported", { by });
    this.#options.notice("key.exported", `the secrets of all access keys were exported by ${by}`, { fields: { by } });
    return this.withSecrets();
  }

  /**
   * Restores an exported key.
   *
   * @throws QuorumError as {@link create}
   */
  async import(exported: AccessKeySecrets | undefined, by: string): Promise<void> {
    if (!exported?.key) throw invalidArgument("there is no access key to import");
    const { key, secrets } = exported;
    const name = checkKeyName(key.name);
    const rules = checkRules(name, key.rules);
    const allowed = name === anonymousName ? 0 : pairsMax;
    if (key.pairs.length > allowed) throw invalidArgument(`access key ${name} can have at most ${allowed} secrets`);
    for (const { accessKey } of key.pairs) checkKeyPair({ accessKey, secretKey: secrets.get(accessKey) ?? "" });
    return this.#options.changes.run(async () => {
      this.#requireNewName(name);
      for (const { accessKey } of key.pairs) this.#requireNew(accessKey);
      const wallMs = this.#options.clock.wallMs();
      // A pair dated in the future would survive a revocation.
      const pairs = key.pairs
        .map((pair) => ({ ...pair, createdAtMs: Math.min(pair.createdAtMs, wallMs) }))
        .filter(({ createdAtMs }) => createdAtMs > key.revokedAtMs);
      await this.#put(withoutExpired({ key: { ...key, rules, pairs }, secrets }, wallMs));
      this.#tell("key.created", name, "was imported", by);
    });
  }

  /**
   * Creates a key with all rights unless one exists: a cluster that requires keys needs a key that can create them.
   *
   * @param keep gets the secret before the key is stored, so that a crash cannot leave a key whose secret is lost
   * @returns undefined if such a key already exists
   */
  async createOperator(keep?: (pair: KeyPair) => Promise<void>): Promise<KeyPair | undefined> {
    const keys = this.list();
    const canOperate = ({ enabled, rules, pairs }: AccessKey): boolean =>
      enabled && pairs.length > 0 && isAllowedInCluster(rules.map(parseAccessRule), "operate");
    if (keys.some(canOperate)) return undefined;
    const isTaken = (wanted: string): boolean => keys.some(({ name }) => name === wanted);
    const names = Array.from({ length: keys.length + 1 }, (_, index) => `admin${index === 0 ? "" : `-${index + 1}`}`);
    const name = names.find((free) => !isTaken(free)) ?? "admin";
    const pair = newKeyPair(this.#options.random);
    await keep?.(pair);
    await this.create({ name, rules: ["all,operate:*"], ...pair }, "the SuperNode");
    return pair;
  }

  /** @throws QuorumError `not_found` */
  setEnabled({ name, enabled }: SetAccessKeyEnabledRequest, by: string): Promise<AccessKey> {
    return this.#options.changes.run(async () => {
      const { key, secrets } = this.#require(name);
      if (key.enabled === enabled) return key;
      const changed = { ...key, enabled };
      await this.#put({ key: changed, secrets });
      if (enabled) this.#tell("key.enabled", name, "was enabled", by);
      else this.#tell("key.disabled", name, "was disabled", by);
      return changed;
    });
  }

  /** @throws QuorumError `not_found` */
  delete(name: string, by: string): Promise<void> {
    return this.#options.changes.run(async () => {
      this.#require(name);
      await this.#commit(name, undefined);
      this.#tell("key.deleted", name, "was deleted", by);
    });
  }

  /** @throws QuorumError `not_found`; `invalid_argument`; `precondition_failed` if too many pairs are still in use */
  async rotate({ name, graceMs }: RotateAccessKeyRequest, by: string): Promise<RotateAccessKeyResponse> {
    if (name === anonymousName) throw invalidArgument(`${anonymousName} has no secret that could be replaced`);
    if (graceMs > graceMsMax) throw invalidArgument("the old secret can keep working for at most a year");
    return this.#options.changes.run(async () => {
      const { clock, random } = this.#options;
      const { key, secrets } = this.#require(name);
      // A pair created in the same millisecond as a revocation would be revoked from the start.
      const wallMs = Math.max(clock.wallMs(), key.revokedAtMs + 1);
      const expiresAtMs = wallMs + graceMs;
      const kept = key.pairs.map((pair) => ({ ...pair, expiresAtMs: Math.min(expiryOf(pair), expiresAtMs) }));
      const { accessKey, secretKey } = newKeyPair(random);
      this.#requireNew(accessKey);
      const pairs = [{ accessKey, createdAtMs: wallMs, expiresAtMs: 0 }, ...kept];
      const rotated = withoutExpired(
        { key: { ...key, pairs }, secrets: new Map([...secrets, [accessKey, secretKey]]) },
        wallMs,
      );
      if (rotated.key.pairs.length > pairsMax) {
        throw refused(
          `access key ${name} already has ${pairsMax} secrets that still work; wait until one expires, or rotate without a grace period`,
        );
      }
      await this.#put(rotated);
      this.#tell("key.rotated", name, "was given a new secret", by);
      return { key: rotated.key, secretKey };
    });
  }

  /**
   * Revokes the key's secrets and certificates that were created up to `atMs`.
   *
   * @throws QuorumError `not_found`
   */
  revoke(name: string, atMs: number, by: string): Promise<void> {
    return this.#options.changes.run(async () => {
      const { key, secrets } = this.#require(name);
      const revokedAtMs = Math.min(atMs, this.#options.clock.wallMs());
      if (revokedAtMs <= key.revokedAtMs) return;
      const pairs = key.pairs.filter(({ createdAtMs }) => createdAtMs > revokedAtMs);
      const kept = pairs.flatMap(({ accessKey }) => [[accessKey, secrets.get(accessKey) ?? ""] as const]);
      await this.#put({ key: { ...key, pairs, revokedAtMs }, secrets: new Map(kept) });
      this.#tell("key.revoked", name, "was revoked", by);
    });
  }

  /** Records a gateway's new certificate. @throws QuorumError `not_found` */
  setGateway(name: string, gateway: GatewayRecord): Promise<void> {
    return this.#options.changes.run(async () => {
      const { key, secrets } = this.#require(name);
      await this.#put({ key: { ...key, gateway }, secrets });
    });
  }

  #pairFor(name: string, { accessKey, secretKey }: CreateAccessKeyRequest): KeyPair | undefined {
    const isGiven = accessKey !== "" || secretKey !== "";
    if (name === anonymousName) {
      if (isGiven) throw invalidArgument(`${anonymousName} is for requests without a key, so it cannot have one`);
      return undefined;
    }
    return isGiven ? checkKeyPair({ accessKey, secretKey }) : newKeyPair(this.#options.random);
  }

  #requireNewName(name: string): void {
    if (this.#keys.has(name))
      throw refused(`access key ${name} already exists; delete it first, or choose another name`);
  }

  #requireNew(accessKey: string): void {
    const owner = [...this.#keys.values()].find(({ secrets }) => secrets.has(accessKey));
    if (owner) throw refused(`${accessKey} already belongs to access key ${owner.key.name}`);
  }

  #require(name: string): StoredKey {
    const key = this.#keys.get(name);
    if (key) return withoutExpired(key, this.#options.clock.wallMs());
    const message = `there is no access key ${JSON.stringify(name.slice(0, 80))}; \`quorumfs key list\` shows all`;
    throw new QuorumError({ code: "not_found", message });
  }

  async #put(stored: StoredKey): Promise<void> {
    const others = [...this.#keys.values()].filter(({ key }) => key.name !== stored.key.name);
    const bytes = [...others, stored].reduce((sum, one) => sum + AccessKeySecrets.encode(one).finish().length, 0);
    if (bytes > keysBytesMax) {
      const message = "the cluster has no room for more access keys; delete some that are no longer needed";
      throw new QuorumError({ code: "resource_exhausted", message });
    }
    await this.#commit(stored.key.name, stored);
  }

  async #commit(name: string, key: StoredKey | undefined): Promise<void> {
    // Based on the time, so that a rebuilt or restored store never reuses a revision for different keys.
    const revision = Math.max(this.#revision + 1, this.#options.clock.wallMs());
    await this.#store.commit({ name, key, revision });
    this.#revision = revision;
    if (key) this.#keys.set(name, key);
    else this.#keys.delete(name);
    this.changed.announce();
  }

  #tell(kind: Extract<Parameters<Notice>[0], `key.${string}`>, name: string, what: string, by: string): void {
    this.#options.log.info(kind, { key: name, by });
    this.#options.notice(kind, `access key ${name} ${what} by ${by}`, { fields: { key: name, by } });
  }
}

/** A key with the secret of each of its pairs. */
export interface StoredKey extends AccessKeySecrets {
  key: AccessKey;
}

function checkRules(name: string, texts: readonly string[]): string[] {
  if (texts.length === 0) {
    throw invalidArgument(`access key ${name} needs a rule that says what it may do, for example read,write:BUCKET`);
  }
  const rules = texts.map(parseAccessRule);
  if (name === anonymousName) checkAnonymousRules(rules);
  return [...new Set(rules.flatMap(storedRules))];
}

/** Nodes of earlier releases ignore a whole rule that names `purge` or `bypass`, so these get a rule of their own. */
function storedRules(rule: AccessRule): string[] {
  const isAll = formatAccessRule(rule).startsWith("all");
  const newer = rule.rights.filter((right) => right === "bypass" || (right === "purge" && !isAll));
  const older = rule.rights.filter((right) => !newer.some((other) => other === right));
  return [older, newer].filter(({ length }) => length > 0).map((rights) => formatAccessRule({ ...rule, rights }));
}

/** Earlier releases stored `all` for a rule with a prefix, although such a rule never includes `admin`. */
function withRulesSpelledOut(key: AccessKey): AccessKey {
  const spelledOut = (rule: string) => (rule.startsWith("all:") ? storedRules(parseAccessRule(rule)) : [rule]);
  return { ...key, rules: key.rules.flatMap(spelledOut) };
}

function withoutExpired({ key, secrets }: StoredKey, wallMs: number): StoredKey {
  const pairs = key.pairs.filter((pair) => wallMs < expiryOf(pair));
  const kept = pairs.flatMap(({ accessKey }) => {
    const secret = secrets.get(accessKey);
    return secret === undefined ? [] : [[accessKey, secret] as const];
  });
  return { key: { ...key, pairs }, secrets: new Map(kept) };
}

function expiryOf({ expiresAtMs }: AccessKeyPair): number {
  return expiresAtMs === 0 ? Infinity : expiresAtMs;
}

function refused(message: string): QuorumError {
  return new QuorumError({ code: "precondition_failed", message });
}
