/**
 * Copies another site's policies, groups and keys. A ledger names what the two sites share, and nothing else is changed
 * or deleted. The other site may be in the wrong hands, so a key whose rights it has chosen is confined to its buckets.
 */
import { isDeepStrictEqual } from "node:util";
import type { QuorumFs } from "@quorumfs/client";
import {
  bucketsFromOtherSites,
  type ChangeHistories,
  hasSeenChange,
  isAllowedInCluster,
  lastChangeOf,
  mayHaveDroppedChanges,
  type MissedChange,
  parseAccessRule,
  QuorumError,
  roleOfRevocation,
  Semaphore,
  type SiteBucketStatus,
  siteLedgerName,
  type SiteLink,
  sitePolicyName,
} from "@quorumfs/core";
import { digestOf } from "../import/ledger.js";
import { type Destination, StoredJson } from "../stored-json.js";
import { unlessMissing } from "../unless-missing.js";
import { anonymousTitle, type Item, itemsOf } from "./user-items.js";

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
  /** The other site's. Release 0.4.0 has none. */
  readonly histories: ChangeHistories | undefined;
}

interface Round {
  readonly accepted: readonly Item[];
  /** Offered, but deleted here. */
  readonly revoked: ReadonlySet<Item>;
  readonly missed: readonly MissedChange[];
  /** These two follow the work, and are stored even if it fails. */
  readonly ledger: Ledger;
  readonly adopted: Map<string, readonly string[] | undefined>;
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

  /** At the users' source: takes over the revocations that only the copy knows. @param theirs its buckets */
  async hear(clusterId: string, theirs: readonly SiteBucketStatus[], call: Destination["call"]): Promise<void> {
    const { there, link } = this.#options;
    const isCopy = theirs.some(({ site }) => site.peerCluster === clusterId && site.withUsers && site.role === "copy");
    const isSource = link.buckets().some(({ site }) => site.withUsers && site.role !== "copy");
    if (!isCopy || !isSource || !link.peer.sharesUsers) return;
    const changes = await (await there()).sites.userChanges(clusterId, call);
    if (!changes) return;
    await link.users.acceptMissed(changes.missed);
    await link.users.revokeSessions(changes.revokedSessions);
  }

  async #copy(there: QuorumFs, clusterId: string, confirm: () => Promise<unknown>): Promise<string | undefined> {
    const { here, link, call } = this.#options;
    if (!link.peer.sharesUsers) throw refusal(`site ${link.peer.name} was added without --users`);
    const ours = link.buckets();
    const theirs = (await there.sites.status(call)).buckets.filter(({ site }) => site.peerCluster === clusterId);
    if (ours.some(givesUsers)) {
      // Buckets are handed over one by one.
      if (!theirs.some(givesUsers)) return undefined;
      throw refusal("both sites have a source with --users; turn it off at one with --no-users");
    }
    const file = new StoredJson<Ledger>({ cluster: here, call }, siteLedgerName(link.peer.clusterId));
    const common = { call, buckets: bucketsFromOtherSites(ours).map(({ name }) => name) };
    const theirPolicies = theirs.map(({ site }) => sitePolicyName(site.peer));
    // Before the items, so that those have every change that it names.
    const changes = await there.sites.userChanges(clusterId, call);
    const sides: Sides = {
      histories: changes?.histories,
      stored: (await file.read()) ?? {},
      given: (await new StoredJson<Ledger>({ cluster: there, call }, siteLedgerName(clusterId)).read()) ?? {},
      wanted: await itemsOf({ ...common, cluster: there, sitePolicies: [this.#policy, ...theirPolicies] }),
      present: await itemsOf({ ...common, cluster: here, sitePolicies: [this.#policy] }),
      gaveUntilMs: Math.max(0, ...ours.map(({ site }) => site.writableUntil ?? 0)),
      // This site may have changed them while it had another role, so a new role compares them all again.
      roles: digestOf(ours.filter(({ site }) => site.withUsers).map(({ site }) => site.since)),
    };
    const round = this.#plan(sides);
    try {
      await this.#align(sides, round, confirm);
    } finally {
      await link.users.adopt(round.adopted);
      if (!isDeepStrictEqual(round.ledger, sides.stored)) await file.write(round.ledger);
      await link.users.revokeSessions(
        [...(changes?.revokedSessions ?? [])].filter(([name]) => mayRevoke(name, round.ledger)),
      );
    }
    const [first] = round.revoked;
    return first && `${first.title} was deleted at the copy, and stays so; delete it at the source too`;
  }

  #plan(sides: Sides): Round {
    const offered = [...sides.wanted.values()].filter(({ isLocal }) => !isLocal);
    const revoked = new Set(offered.filter((item) => this.#isRevoked(item, sides)));
    const ledger = { ...sides.stored };
    for (const { title } of revoked) ledger[title] = "";
    // While the roles last, all changes come from the source, so one that it no longer lists is only old.
    const hasKeptRoles = Object.values(sides.stored).some((entry) => entry?.endsWith(`:${sides.roles}`));
    const missed = offered
      .filter(({ title }) => !(hasKeptRoles && mayHaveDroppedChanges(sides.histories?.get(title))))
      .filter((item) => revoked.has(item) || overwrites(item, sides))
      .map(({ title }) => ({ title, id: this.#options.link.users.lastChange(title) }))
      .filter(({ title, id }) => sides.histories && !hasSeenChange(sides.histories.get(title), id));
    return { accepted: offered.filter((item) => !revoked.has(item)), revoked, missed, ledger, adopted: new Map() };
  }

  /** The source may be an older state of itself, or may have taken over without hearing of the deletion. */
  #isRevoked({ title, key, identity }: Item, sides: Sides): boolean {
    if (!key || sides.present.get(title)?.identity === identity) return false;
    const parent = key.parent && sides.wanted.get(`key ${key.parent}`);
    if (parent && !parent.isLocal && this.#isRevoked(parent, sides)) return true;
    return sides.stored[title] !== null && this.#options.link.users.wasDeleted(key.name, key.createdAt.getTime());
  }

  #hasNewChanges(title: string, { histories }: Sides): boolean {
    return lastChangeOf(histories?.get(title)) !== this.#options.link.users.lastChange(title);
  }

  async #align(sides: Sides, round: Round, confirm: () => Promise<unknown>): Promise<void> {
    const { users } = this.#options.link;
    const { wanted, stored, roles, histories } = sides;
    const { accepted, missed, ledger, adopted } = round;
    const gone = [...sides.present.values()].filter((own) => isGone(own, sides) || losesParent(own, sides));
    const present = new Map(sides.present);
    for (const { title } of gone) present.delete(title);
    const changed = accepted.filter(
      ({ title, hash }) =>
        stored[title] !== `${hash}:${roles}` || !present.has(title) || this.#hasNewChanges(title, sides),
    );
    // That no bucket is public is a state too.
    const isClosed = !wanted.has(anonymousTitle) && this.#hasNewChanges(anonymousTitle, sides);
    if (gone.length + changed.length + missed.length === 0 && !isClosed) return users.reportMissed([]);
    await confirm();
    await users.prepare([...gone, ...changed].map(({ title }) => title));
    const remove = async (own: Item) => {
      await unlessMissing(own.delete());
      ledger[own.title] = wanted.has(own.title) ? null : "";
      // The source shows no history for a deleted key, so the deletion gets an id here.
      if (own.key && !wanted.has(own.title)) adopted.set(own.title, [`-${own.key.createdAt.getTime()}`]);
    };
    for (const own of gone.filter(({ key }) => key)) await remove(own);
    await users.reportMissed(missed);
    if (missed[0])
      throw refusal(`the source has missed a change to ${missed[0].title}, and must reach the copy to hear of it`);
    await this.#bring(new Set(changed), { ...sides, present }, round);
    for (const own of gone.filter(({ key }) => !key).toReversed()) await remove(own);
    if (isClosed) adopted.set(anonymousTitle, histories?.get(anonymousTitle));
  }

  async #bring(changed: ReadonlySet<Item>, sides: Sides, { accepted, ledger, adopted }: Round): Promise<void> {
    const { here, call } = this.#options;
    const { present, roles, histories } = sides;
    // First, since a changed policy or group widens the keys that are here already.
    for (const item of accepted) {
      const own = present.get(item.title);
      if (!own?.key || own.key.parent || isAnother(own, item, sides) || this.#isConfined(own)) continue;
      if (!keepsRights(own, item, sides))
        await here.keys.set(own.key.name, { ...call, policies: { add: [this.#policy] } });
    }
    for (const item of accepted) {
      const own = present.get(item.title);
      // Go no further: under another policy or parent, a key could do more than at its own site.
      if (own && isAnother(own, item, sides)) throw refusal(`each site has its own ${item.title}; delete one of them`);
      if (!changed.has(item)) continue;
      if (own?.hash !== item.hash) await this.#replace(own, item, sides);
      ledger[item.title] = `${item.hash}:${roles}`;
      // Also from release 0.4.0, which would seem to have missed this site's ids once it is upgraded.
      adopted.set(item.title, histories?.get(item.title));
    }
  }

  async #replace(own: Item | undefined, item: Item, sides: Sides): Promise<void> {
    if (own?.key && own.identity !== item.identity) await unlessMissing(own.delete());
    const isAtHome = own && !this.#isConfined(own) && keepsRights(own, item, sides);
    await item.copyTo(this.#options.here, isAtHome ? [] : [this.#policy]);
  }

  #isConfined({ key }: Item): boolean {
    return key?.policies?.includes(this.#policy) === true;
  }
}

function givesUsers({ site }: Pick<SiteBucketStatus, "site">): boolean {
  return site.withUsers && site.role === "source";
}

function overwrites(item: Item, sides: Sides): boolean {
  const own = sides.present.get(item.title);
  return own ? own.hash !== item.hash && !isAnother(own, item, sides) : item.title === anonymousTitle;
}

/** The source has no say over the people in the copy's own roles. */
function mayRevoke(revocation: string, ledger: Ledger): boolean {
  const role = roleOfRevocation(revocation);
  return role === undefined || Boolean(ledger[`key ${role}`]);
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
