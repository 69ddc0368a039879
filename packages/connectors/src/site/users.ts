/**
 * Copies another site's policies, groups and keys. A ledger names what the two sites share, and nothing else is changed
 * or deleted. The other site may be in the wrong hands, so a key whose rights it has chosen is confined to its buckets.
 */
import { isDeepStrictEqual } from "node:util";
import type { AccessKeyInfo, QuorumFs } from "@quorumfs/client";
import {
  bucketsFromOtherSites,
  isAllowedInCluster,
  parseAccessRule,
  QuorumError,
  Semaphore,
  siteLedgerName,
  type SiteLink,
  sitePolicyName,
} from "@quorumfs/core";
import { digestOf } from "../import/ledger.js";
import { type Destination, StoredJson } from "../stored-json.js";
import { unlessMissing } from "../unless-missing.js";
import { type Item, itemsOf, type Restriction } from "./user-items.js";

interface UserCopyOptions {
  readonly here: QuorumFs;
  readonly there: () => Promise<QuorumFs>;
  readonly link: SiteLink;
  readonly call: Destination["call"];
}

/**
 * By title: `HASH:ROLES`, the hashes of what was copied last and of the buckets' roles at that time. Release 0.4.0, which
 * confined nobody, wrote no colon. `""`: it was deleted. `null`: it has become an operator there, and may come again.
 */
type Ledger = Record<string, string | null>;

interface Sides {
  readonly wanted: ReadonlyMap<string, Item>;
  readonly present: ReadonlyMap<string, Item>;
  /** This site's ledger, and the other's. */
  readonly stored: Readonly<Ledger>;
  readonly given: Readonly<Ledger>;
  /** Until when this site could give users to the other; 0 if it has always been the copy. */
  readonly gaveUntilMs: number;
  readonly roles: string;
}

export class UserCopy {
  readonly #options: UserCopyOptions;
  readonly #policy: string;
  readonly #turns = new Semaphore({ unitsMax: 1 });
  /** The round that has not begun yet. All buckets that ask meanwhile share it. */
  #next: Promise<string | undefined> | undefined;

  constructor(options: UserCopyOptions) {
    this.#options = options;
    this.#policy = sitePolicyName(options.link.peer.name);
  }

  /** @returns a problem that need not hold up a handover */
  copy(clusterId: string, confirm: () => Promise<unknown>): Promise<string | undefined> {
    return (this.#next ??= this.#turns.run(async () => {
      const there = await this.#options.there().finally(() => (this.#next = undefined));
      return this.#copy(there, clusterId, confirm);
    }));
  }

  async #copy(there: QuorumFs, clusterId: string, confirm: () => Promise<unknown>): Promise<string | undefined> {
    const { here, link, call } = this.#options;
    if (!link.peer.sharesUsers) throw refusal(`site ${link.peer.name} was added without --users`);
    const ours = link.buckets();
    const theirs = (await there.sites.status(call)).buckets.filter(({ site }) => site.peerCluster === clusterId);
    const givesUsers = ({ site }: Pick<(typeof ours)[number], "site">) => site.withUsers && site.role === "source";
    if (ours.some(givesUsers)) {
      // Buckets are handed over one by one.
      if (!theirs.some(givesUsers)) return undefined;
      throw refusal("both sites have a source with --users; turn it off at one with --no-users");
    }
    const file = new StoredJson<Ledger>({ cluster: here, call }, siteLedgerName(link.peer.clusterId));
    const common = { call, buckets: bucketsFromOtherSites(ours).map(({ name }) => name) };
    const theirPolicies = theirs.map(({ site }) => sitePolicyName(site.peer));
    const sides: Sides = {
      stored: (await file.read()) ?? {},
      given: (await new StoredJson<Ledger>({ cluster: there, call }, siteLedgerName(clusterId)).read()) ?? {},
      wanted: await itemsOf({ ...common, cluster: there, sitePolicies: [this.#policy, ...theirPolicies] }),
      present: await itemsOf({ ...common, cluster: here, sitePolicies: [this.#policy] }),
      gaveUntilMs: Math.max(0, ...ours.map(({ site }) => site.writableUntil ?? 0)),
      // This site may have changed them while it had another role, so a new role compares them all again.
      roles: digestOf(ours.filter(({ site }) => site.withUsers).map(({ site }) => site.since)),
    };
    const ledger = { ...sides.stored };
    const offered = [...sides.wanted.values()].filter(({ isLocal }) => !isLocal);
    const revoked = new Set(offered.filter((item) => this.#isRevoked(item, sides)));
    for (const { title } of revoked) ledger[title] = "";
    try {
      await this.#align(sides, { ledger, confirm, accepted: offered.filter((item) => !revoked.has(item)) });
    } finally {
      if (!isDeepStrictEqual(ledger, sides.stored)) await file.write(ledger);
    }
    const [first] = revoked;
    return first && `${first.title} was deleted at the copy, and stays so; delete it at the source too`;
  }

  /** The source may be an older state of itself, or may have taken over without hearing of the deletion. */
  #isRevoked({ title, key, identity }: Item, sides: Sides): boolean {
    if (!key || sides.present.get(title)?.identity === identity) return false;
    const parent = key.parent && sides.wanted.get(`key ${key.parent}`);
    if (parent && !parent.isLocal && this.#isRevoked(parent, sides)) return true;
    return sides.stored[title] !== null && this.#options.link.wasDeleted(key.name, key.createdAt.getTime());
  }

  async #align(
    sides: Sides,
    { ledger, confirm, accepted }: { ledger: Ledger; confirm: () => Promise<unknown>; accepted: readonly Item[] },
  ): Promise<void> {
    const { here, link, call } = this.#options;
    const { wanted, stored, roles } = sides;
    const gone = [...sides.present.values()].filter((own) => isGone(own, sides) || losesParent(own, sides));
    const present = new Map(sides.present);
    for (const { title } of gone) present.delete(title);
    const changed = accepted.filter(({ title, hash }) => stored[title] !== `${hash}:${roles}` || !present.has(title));
    if (gone.length + changed.length === 0) return;
    await confirm();
    const remove = async (own: Item) => {
      await unlessMissing(own.delete());
      ledger[own.title] = wanted.has(own.title) ? null : "";
    };
    for (const own of gone.filter(({ key }) => key)) await remove(own);

    await link.prepareUsers();
    // First, since a changed policy or group widens the keys that are here already.
    for (const item of accepted) {
      const own = present.get(item.title);
      if (!own?.key || own.key.parent || isAnother(own, item, sides) || this.#isConfined(own)) continue;
      if (!keepsRights(own, item, sides))
        await here.keys.set(own.key.name, { ...call, policies: { add: [this.#policy] } });
    }
    const isChanged = new Set(changed);
    for (const item of accepted) {
      const own = present.get(item.title);
      // Go no further: under another policy or parent, a key could do more than at its own site.
      if (own && isAnother(own, item, sides)) throw refusal(`each site has its own ${item.title}; delete one of them`);
      if (!isChanged.has(item)) continue;
      if (own?.hash !== item.hash) await this.#replace(own, item, sides);
      ledger[item.title] = `${item.hash}:${roles}`;
    }
    for (const own of gone.filter(({ key }) => !key).toReversed()) await remove(own);
  }

  async #replace(own: Item | undefined, item: Item, sides: Sides): Promise<void> {
    if (own?.key && own.identity !== item.identity) await unlessMissing(own.delete());
    const isAtHome = own && !this.#isConfined(own) && keepsRights(own, item, sides);
    // The other site has not touched it since the sites last agreed, so it has given nothing back either.
    const agreed = sides.stored[item.title]?.endsWith(sides.roles) ? undefined : sides.given[item.title];
    const isUntouched = own?.identity === item.identity && agreed?.startsWith(item.hash);
    const revocations = isUntouched && own?.key && item.key ? this.#revocations(own.key, item.key) : {};
    await item.copyTo(this.#options.here, { furtherPolicies: isAtHome ? [] : [this.#policy], ...revocations });
  }

  /** What this site has taken from a key. That it lacks a right is no proof, since it may have been restored. */
  #revocations(own: AccessKeyInfo, offered: AccessKeyInfo): Partial<Restriction> {
    const { link } = this.#options;
    const held = { group: own.groups, policy: own.policies };
    const [ours, theirs] = [own.pairs[0], offered.pairs[0]];
    return {
      isDisabled: !own.enabled,
      keepsSecrets: (ours?.createdAt.getTime() ?? 0) > (theirs?.createdAt.getTime() ?? Infinity),
      isWithheld: (kind, name) =>
        !held[kind]?.includes(name) && link.wasDeleted(own.name, own.createdAt.getTime(), `${kind}/${name}`),
    };
  }

  #isConfined({ key }: Item): boolean {
    return key?.policies?.includes(this.#policy) === true;
  }
}

/** The other site's ledger counts only for what this one can have given to it. */
function isShared({ title, isLocal, key }: Item, { stored, given, gaveUntilMs }: Sides): boolean {
  if (isLocal) return false;
  if (stored[title]) return true;
  // Also a key that it has deleted, which is here again if this site was restored.
  if (key) return title in given && key.createdAt.getTime() < gaveUntilMs;
  return gaveUntilMs > 0 && Boolean(given[title]) && !(title in stored);
}

function isGone(own: Item, sides: Sides): boolean {
  if (sides.wanted.get(own.title)?.isLocal === false) return false;
  if (isShared(own, sides)) return true;
  // Release 0.4.0 has also brought those who are operators through a policy or a group.
  const isByRule = !own.key || isAllowedInCluster(own.key.allow.map(parseAccessRule), "operate");
  return !isByRule && cameUnconfined(own, sides);
}

/** A service account is deleted with its parent, so one that is still offered has to arrive anew. */
function losesParent({ title, key }: Item, sides: Sides): boolean {
  const parent = key?.parent ? sides.present.get(`key ${key.parent}`) : undefined;
  return parent !== undefined && isGone(parent, sides) && sides.wanted.has(title);
}

function isAnother(own: Item, item: Item, sides: Sides): boolean {
  return own.isLocal || (own.identity !== item.identity && !isShared(own, sides));
}

/** Whether the other site leaves a key with the rights that this one has given it. */
function keepsRights(own: Item, item: Item, sides: Sides): boolean {
  const isSame = own.identity === item.identity && own.rights === item.rights;
  return isSame && isShared(own, sides) && !cameUnconfined(own, sides);
}

/** Release 0.4.0 has brought it, and this site has not been its home since. */
function cameUnconfined({ title }: Item, { stored, gaveUntilMs }: Sides): boolean {
  return gaveUntilMs === 0 && /^[^:]+$/.test(stored[title] ?? "");
}

function refusal(reason: string): QuorumError {
  return new QuorumError({ code: "precondition_failed", message: `users are not copied: ${reason}` });
}
