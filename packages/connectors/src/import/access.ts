/**
 * Decides which policies, groups and keys stand for MinIO's in a cluster, and how to get there. Clients sign with an
 * access key and never send a name, so whatever has a name that is taken, or that we do not accept, gets another.
 * Nothing imported is ever attached to something of the cluster's that only has the same name.
 */
import { createHmac, hash } from "node:crypto";
import type { ExportedAccessKey, GroupInfo } from "@quorumfs/client";
import {
  anonymousName,
  checkKeyPair,
  compileStoredPolicy,
  isKeyName,
  isMinioDefaultPair,
  isStandIn,
  type KeyPair,
  minioPolicies,
  noop,
  QuorumError,
  standInName,
} from "@quorumfs/core";
import type { Destination } from "../stored-json.js";
import { type Account, type AccountWrite, checkAccountLimits } from "./account-limits.js";
import { isSame, type Item, type Ledger } from "./ledger.js";
import type { MinioAccounts, MinioServiceAccount, MinioUser } from "./minio-accounts.js";
import { accountPolicyOf, policyRefusingAll } from "./policies.js";
import { type Finding, reasonOf, type Say, sayTo } from "./finding.js";

const rootName = "root";
const reservedKeyName = new RegExp(`^(${rootName}|${anonymousName}|gateway-.*)$`);
/** A server that is started with the root user's key adds the right to operate. */
const rootRules = ["all:*", "bypass:*"];
const callerName = /aws:user(name|id)/i;

export interface AccountItem extends Item, AccountWrite {
  readonly write: () => Promise<unknown>;
}

export interface AccountChanges {
  /** In the order in which they can be written. */
  readonly items: readonly AccountItem[];
  readonly counts: Readonly<Record<"users" | "serviceAccounts" | "groups" | "policies", number>>;
  /** @throws QuorumError `precondition_failed` if the cluster would refuse one of the items */
  readonly checkLimits: () => void;
}

interface AccountsOptions extends Destination {
  readonly ledger: Ledger;
  readonly source: MinioAccounts;
  /** What the import signs with. */
  readonly sourcePair: KeyPair;
  readonly isSession: boolean;
  /** The cluster's buckets that have files, and do not come from the source. */
  readonly otherBuckets: readonly string[];
  readonly findings: Finding[];
  readonly nowMs: number;
}

interface PresentAccounts {
  readonly policies: ReadonlyMap<string, string>;
  readonly groups: ReadonlyMap<string, GroupInfo>;
  readonly keys: ReadonlyMap<string, ExportedAccessKey>;
}

type Key = Omit<ExportedAccessKey, "createdAtMs" | "revokedAtMs" | "pairs"> & { readonly pairs: readonly KeyPair[] };

export async function planAccounts(options: AccountsOptions): Promise<AccountChanges> {
  const { cluster, call } = options;
  const present = {
    policies: new Map((await cluster.access.policies(call)).map(({ name, policy }) => [name, policy])),
    groups: new Map((await cluster.access.groups(call)).map((group) => [group.name, group])),
    keys: new Map((await cluster.keys.export(call)).map((key) => [key.name, key])),
  };
  return new AccountPlanner(options, present).plan();
}

class AccountPlanner {
  readonly #options: AccountsOptions;
  readonly #present: PresentAccounts;
  readonly #nameByAccessKey: ReadonlyMap<string, string>;
  readonly #items = new Map<string, AccountItem>();
  /** What has been planned so far, by its name in MinIO. */
  readonly #policies = new Map<string, { readonly name: string; readonly text: string }>();
  readonly #groups = new Map<string, string>();
  readonly #parents = new Map<string, string>();

  constructor(options: AccountsOptions, present: PresentAccounts) {
    this.#options = options;
    this.#present = present;
    const keys = [...present.keys.values()];
    this.#nameByAccessKey = new Map(keys.flatMap(({ name, pairs }) => pairs.map(({ accessKey }) => [accessKey, name])));
  }

  plan(): AccountChanges {
    const { source } = this.#options;
    const attached = new Set([...source.users, ...source.groups].flatMap(({ policies }) => policies));
    for (const [name, document] of source.policies) this.#planPolicy(name, document, attached.has(name));
    for (const group of source.groups) this.#planGroup(group);
    this.#planRoot();
    for (const user of source.users) this.#planUser(user);
    const serviceAccounts = source.serviceAccounts.filter((account) => this.#planServiceAccount(account)).length;
    const { keys, documents } = this.#removals();
    const items = [...keys, ...this.#items.values(), ...documents];
    return {
      items,
      checkLimits: () => this.#checkLimits(items),
      counts: { users: this.#parents.size, serviceAccounts, groups: this.#groups.size, policies: this.#policies.size },
    };
  }

  #checkLimits(items: readonly AccountItem[]): void {
    const { keys: key, groups: group, policies: policy } = this.#present;
    const present = new Map<string, Account>();
    for (const [kind, accounts] of Object.entries({ key, group, policy }))
      for (const [name, account] of accounts) present.set(`${kind}/${name}`, account);
    const writes = items.filter((item) => this.#options.ledger.verdict(item) === "write");
    checkAccountLimits(present, writes);
  }

  #planPolicy(sourceName: string, document: unknown, isAttached: boolean): void {
    const { cluster, call, findings, otherBuckets } = this.#options;
    // A cluster provides MinIO's own policies when they are first attached.
    if (!isAttached && isBuiltIn(sourceName, document)) return;
    const subject = `policy ${sourceName}`;
    const say = sayTo(findings, subject);
    const text = accountPolicyOf(document, say);
    if (text === undefined) return say("it is not carried over, since it would allow nothing");
    const { policies } = this.#present;
    const name = this.#nameFor("policy", sourceName, say, (one) => (policies.get(one) ?? text) === text);
    this.#policies.set(sourceName, { name, text });
    const write = () => cluster.access.setPolicy(name, text, call);
    this.#add({ id: `policy/${name}`, subject, present: policies.get(name), wanted: text, account: text, write });
    if (!isAttached) return;
    const allowing = compileStoredPolicy(text, { title: subject }).filter(({ effect }) => effect === "Allow");
    if (allowing.some((statement) => /"admin:/.test(statement.text))) say("its admin: actions apply to this cluster");
    const anybody = { kind: "key", name: "anybody", rules: [] } as const;
    const reached = otherBuckets.filter((bucket) => allowing.some((statement) => statement.reach(anybody, bucket)));
    if (reached.length > 0) say(`it also covers buckets that are not part of this import: ${reached.join(", ")}`);
  }

  #planGroup({ name: sourceName, enabled, policies }: MinioAccounts["groups"][number]): void {
    const { cluster, call, findings } = this.#options;
    const subject = `group ${sourceName}`;
    const wanted = { allow: [], policies: this.#policyNames(policies), disabled: !enabled };
    const stateOf = (name: string) => {
      const group = this.#present.groups.get(name);
      return group && { allow: group.allow, policies: group.policies, disabled: group.disabled ?? false };
    };
    // A bucket's policy may name a group of the cluster, so even an equal one is not joined.
    const name = this.#nameFor("group", sourceName, sayTo(findings, subject), (one) => !stateOf(one));
    this.#groups.set(sourceName, name);
    const write = () => cluster.access.setGroup(name, wanted, call);
    this.#add({ id: `group/${name}`, subject, present: stateOf(name), wanted, account: wanted, write });
  }

  /** The export lacks the root user. It is known only if the import signs with its key, which is no other account's. */
  #planRoot(): void {
    const { source, sourcePair, isSession, ledger, findings } = this.#options;
    const { accessKey } = sourcePair;
    const say = sayTo(findings, "root user");
    if (isSession || [...source.users, ...source.serviceAccounts].some((account) => account.accessKey === accessKey)) {
      return say("it is not carried over, because the import does not sign with its key");
    }
    const existing = this.#present.keys.get(this.#nameByAccessKey.get(accessKey) ?? "");
    if (existing && (!ledger.has(`key/${existing.name}`) || !isSame(existing.allow, rootRules))) {
      if (existing.pairs.every(({ secretKey }) => secretKey !== sourcePair.secretKey)) {
        say(`its access key belongs to the key ${existing.name} here, which keeps its own secret`);
      }
      return;
    }
    if (!isValidPair(sourcePair, say)) return;
    const name = existing?.name ?? (this.#present.keys.has(rootName) ? otherName(rootName) : rootName);
    if (!this.#planKey({ name, allow: rootRules, enabled: true, pairs: [sourcePair] }, "root user")) return;
    this.#parents.set(accessKey, name);
    say(`it becomes the key ${name}, which may do everything in every bucket, but not operate the cluster`);
  }

  #planUser({ accessKey, secretKey, enabled, policies }: MinioUser): void {
    const { source, findings } = this.#options;
    const subject = `user ${accessKey}`;
    const say = sayTo(findings, subject);
    if (!isValidPair({ accessKey, secretKey }, say)) return;
    const name = this.#keyName(accessKey, say);
    const groups = source.groups.filter(({ members }) => members.includes(accessKey));
    const usesName = [...policies, ...groups.flatMap((group) => group.policies)].some((policy) =>
      callerName.test(this.#policies.get(policy)?.text ?? ""),
    );
    const doubt = !keepsUserName(name, accessKey) && usesName;
    if (enabled && doubt) say("it is disabled, because its policies depend on its name", "users");
    const key = {
      name,
      allow: [],
      enabled: enabled && !doubt,
      pairs: [{ accessKey, secretKey }],
      policies: this.#policyNames(policies),
      groups: groups.flatMap((group) => this.#groups.get(group.name) ?? []).sort(),
    };
    if (this.#planKey(key, subject)) this.#parents.set(accessKey, name);
  }

  #planServiceAccount(account: MinioServiceAccount): boolean {
    const { accessKey, secretKey, policy, expiresAtMs, label, description } = account;
    const subject = `service account ${accessKey}`;
    const say = sayTo(this.#options.findings, subject);
    if (!isValidPair(account, say)) return false;
    const parent = account.isOfProvider ? undefined : this.#parentName(account.parent);
    if (parent === undefined) {
      say(`it is not carried over, because its user ${account.parent} is not`, "users");
      return false;
    }
    const limit = policy === undefined ? undefined : (accountPolicyOf(policy, say) ?? policyRefusingAll);
    const isInDoubt = !keepsUserName(parent, account.parent) && callerName.test(limit ?? "");
    if (account.enabled && isInDoubt)
      say("it is disabled, because its policy depends on the name of its user", "users");
    const key = {
      name: this.#keyName(accessKey, say),
      allow: [],
      pairs: [{ accessKey, secretKey }],
      parent,
      expiresAtMs,
    };
    const enabled = account.enabled && !isInDoubt;
    return this.#planKey({ ...key, enabled, label, description, ...(limit && { limit }) }, subject);
  }

  #parentName(accessKey: string): string | undefined {
    const planned = this.#parents.get(accessKey);
    if (planned !== undefined || this.#options.source.users.some((user) => user.accessKey === accessKey))
      return planned;
    // It is the root user, whose key the cluster may have.
    return [rootName, otherName(rootName)].find((name) => name === this.#nameByAccessKey.get(accessKey));
  }

  /** @returns whether the cluster will have the key, as the source's */
  #planKey(key: Key, subject: string): boolean {
    const { ledger } = this.#options;
    if (key.pairs.some(isMinioDefaultPair)) sayTo(this.#options.findings, subject)(defaultPairRemark(key.name));
    const existing = this.#present.keys.get(key.name);
    const states = [existing && { ...existing, enabled: false }, { ...key, enabled: false }];
    const item = {
      id: `key/${key.name}`,
      subject,
      present: this.#stateOf(existing),
      wanted: this.#stateOf(key),
      account: this.#dated(key),
      via: key.parent ? [undefined] : states.map((state) => this.#stateOf(state)),
      write: () => this.#writeKey(key, existing),
    };
    this.#items.set(item.id, item);
    return (
      ledger.verdict(item) !== "keep" ||
      (ledger.has(item.id) && this.#nameByAccessKey.get(key.pairs[0]?.accessKey ?? "") === key.name)
    );
  }

  async #writeKey(key: Key, existing: ExportedAccessKey | undefined): Promise<void> {
    const { cluster, call } = this.#options;
    const { name, enabled, groups = [], policies = [] } = key;
    if (existing && !existing.parent && !key.parent) {
      if (!enabled) await cluster.keys.disable(name, call);
      await cluster.keys.set(name, { ...call, groups, policies, pair: key.pairs[0] });
      if (enabled) await cluster.keys.enable(name, call);
      return;
    }
    // A service account cannot be given another parent, or an expiry that has passed.
    if (existing) await cluster.keys.delete(name, call);
    await cluster.keys.import(this.#dated(key), call);
  }

  #dated(key: Key): ExportedAccessKey {
    const { nowMs: createdAtMs } = this.#options;
    const pairs = key.pairs.map((pair) => ({ ...pair, createdAtMs, expiresAtMs: key.expiresAtMs ?? 0 }));
    return { ...key, pairs, createdAtMs, revokedAtMs: 0 };
  }

  /** The ledger's digests must not help to guess a weak secret, so each secret is keyed with the source's. */
  #stateOf(key: Key | undefined): unknown {
    if (!key) return undefined;
    const { allow, enabled, groups = [], policies = [], parent, limit, expiresAtMs, label, description } = key;
    const pairs = key.pairs.map(({ accessKey, secretKey }) => [
      accessKey,
      createHmac("sha256", this.#options.sourcePair.secretKey).update(secretKey).digest("base64"),
    ]);
    return [allow, enabled, groups, policies, pairs, parent, limit, expiresAtMs, label || "", description || ""];
  }

  /** What an import has written, and the source no longer has. */
  #removals(): Record<"keys" | "documents", AccountItem[]> {
    const { cluster, call, ledger, source } = this.#options;
    const { keys, groups, policies } = this.#present;
    const removal = (kind: string, name: string, present: unknown, write: () => Promise<unknown>): AccountItem[] => {
      const id = `${kind}/${name}`;
      return ledger.has(id) && !this.#items.has(id)
        ? [{ id, subject: `${kind} ${name}`, present, wanted: undefined, write }]
        : [];
    };
    // Service accounts go first, since they are deleted with their users. The root user alone has rules, and stays.
    const inSource = new Set([...source.users, ...source.serviceAccounts].map(({ accessKey }) => accessKey));
    const removable = [...keys.values()].filter(
      ({ allow, pairs }) => allow.length === 0 && !pairs.some(({ accessKey }) => inSource.has(accessKey)),
    );
    const unlessInUse = (deletion: Promise<unknown>, subject: string) =>
      deletion.catch((thrown: unknown) => {
        const { code, message } = QuorumError.from(thrown);
        if (code !== "precondition_failed") throw thrown;
        this.#options.findings.push({ subject, message: `the source no longer has it, but it stays: ${message}` });
      });
    return {
      keys: [...removable.filter(({ parent }) => parent), ...removable.filter(({ parent }) => !parent)].flatMap((key) =>
        removal("key", key.name, this.#stateOf(key), () => cluster.keys.delete(key.name, call)),
      ),
      documents: [
        ...[...groups.values()].flatMap(({ name, disabled = false, ...group }) =>
          removal("group", name, { ...group, disabled }, () =>
            unlessInUse(cluster.access.deleteGroup(name, call), `group ${name}`),
          ),
        ),
        ...[...policies].flatMap(([name, text]) =>
          removal("policy", name, text, () => unlessInUse(cluster.access.deletePolicy(name, call), `policy ${name}`)),
        ),
      ],
    };
  }

  /** A policy or a group that somebody has deleted comes back, because accounts may need it. */
  #add(item: AccountItem): void {
    if (item.present === undefined) this.#options.ledger.adopt(item.id, undefined);
    this.#items.set(item.id, item);
  }

  #policyNames(sourceNames: readonly string[]): string[] {
    return [...new Set(sourceNames.flatMap((name) => this.#policies.get(name)?.name ?? []))].sort();
  }

  #keyName(accessKey: string, say: Say): string {
    const holder = this.#nameByAccessKey.get(accessKey);
    if (holder !== undefined && !this.#options.ledger.has(`key/${holder}`)) return holder;
    return this.#nameFor("key", accessKey, say, (name) => !this.#present.keys.has(name) && !reservedKeyName.test(name));
  }

  #nameFor(kind: string, name: string, say: Say, isFree: (name: string) => boolean): string {
    const isOwn = (one: string) => this.#options.ledger.has(`${kind}/${one}`);
    let other = otherName(name);
    while (!isOwn(other) && !isFree(other)) other = otherName(other);
    const isValid = isKeyName(name);
    const isRoot = kind === "key" && name === rootName;
    if (isValid && !isRoot && !isOwn(other) && (isOwn(name) || isFree(name))) return name;
    say(`it is named ${other} here, because its name is ${isValid ? "taken" : "not a valid one"}`);
    return other;
  }
}

function defaultPairRemark(name: string): string {
  return (
    "it has the default password, which works only from a server's own loopback address; " +
    `\`quorumfs key rotate ${name} --grace 0s\` replaces it`
  );
}

function keepsUserName(name: string, accessKey: string): boolean {
  return name === accessKey || isStandIn({ name, accessKey });
}

function isBuiltIn(name: string, document: unknown): boolean {
  const builtIn = minioPolicies.get(name);
  return builtIn !== undefined && accountPolicyOf(document, noop) === accountPolicyOf(JSON.parse(builtIn), noop);
}

function isValidPair(pair: KeyPair, say: Say): boolean {
  try {
    checkKeyPair(pair);
    return true;
  } catch (thrown) {
    say(`it is not carried over: ${reasonOf(thrown)}`, "users");
    return false;
  }
}

/** Always the same for one name, and different for two. */
function otherName(name: string): string {
  return standInName(name, hash("sha256", name));
}
