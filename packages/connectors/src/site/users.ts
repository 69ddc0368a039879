/** Copies another site's policies, groups and keys: reads both sites, and carries out what `user-plan.ts` decides. */
import { isDeepStrictEqual } from "node:util";
import type { QuorumFs } from "@quorumfs/client";
import {
  type AdoptedChanges,
  lastChangeOf,
  QuorumError,
  roleOfRevocation,
  Semaphore,
  type SiteBucketStatus,
  type SiteLink,
  sitePolicyName,
} from "@quorumfs/core";
import { digestOf } from "../import/ledger.js";
import type { Destination } from "../stored-json.js";
import { unlessMissing } from "../unless-missing.js";
import { keepAccess } from "./kept-access.js";
import { anonymousTitle, type Item, itemsOf } from "./user-items.js";
import { isCopied, type Ledger, type LedgerEntry, LedgerFile } from "./user-ledger.js";
import { type Arrival, hasOtherChanges, type Plan, planUsers, type Sides } from "./user-plan.js";
import { previewOf, type UserPreview } from "./user-preview.js";

interface UserCopyOptions {
  readonly here: QuorumFs;
  readonly there: () => Promise<QuorumFs>;
  readonly link: SiteLink;
  readonly call: Destination["call"];
}

/** Follows the work, and is stored even if that fails. */
interface Done {
  readonly ledger: Map<string, LedgerEntry>;
  readonly adopted: Map<string, AdoptedChanges>;
}

type OwnBuckets = ReturnType<SiteLink["buckets"]>;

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
    await link.users.acceptMissed(changes.missed);
    await link.users.revokeSessions(changes.revokedSessions);
  }

  /**
   * What the first round would do if this bucket followed the other site now. That round waits for the other buckets
   * with users, whose switch may have no preview, so they count as switched. Undefined if no users would arrive.
   */
  async preview(clusterId: string, bucket: string): Promise<UserPreview | undefined> {
    const { there, link } = this.#options;
    const ours = link.buckets().map((one) => {
      const writableUntil = one.site.role === "copy" ? one.site.writableUntil : Infinity;
      return one.name === bucket || givesUsers(one)
        ? { ...one, site: { ...one.site, role: "copy", since: 0, writableUntil } as const }
        : one;
    });
    if (!link.peer.sharesUsers) return undefined;
    const found = await this.#read(await there(), clusterId, ours);
    return found && previewOf(planUsers(found.sides), found.sides);
  }

  async #copy(there: QuorumFs, clusterId: string, confirm: () => Promise<unknown>): Promise<string | undefined> {
    const { link } = this.#options;
    if (!link.peer.sharesUsers) throw refusal(`site ${link.peer.name} was added without --users`);
    const found = await this.#read(there, clusterId, link.buckets());
    if (!found) return undefined;
    const { sides, file, revokedSessions } = found;
    const plan = planUsers(sides);
    const done: Done = { ledger: new Map(sides.stored), adopted: new Map() };
    try {
      await this.#apply(plan, { sides, done, confirm });
    } finally {
      await link.users.adopt(done.adopted);
      if (!isDeepStrictEqual(done.ledger, sides.stored)) await file.write(done.ledger);
      await link.users.revokeSessions(revokedSessions.filter(([name]) => mayRevoke(name, done.ledger)));
    }
    const [[refused], [hidden]] = [plan.refused, plan.hidden];
    if (refused) return `${refused.title} was deleted at the copy, and stays so; delete it at the source too`;
    return (
      hidden &&
      `${hidden.title} administers the source, so the copy keeps it as it was; take that right away, or delete it at the copy`
    );
  }

  async #read(there: QuorumFs, clusterId: string, ours: OwnBuckets) {
    const { here, link, call } = this.#options;
    const theirs = (await there.sites.status(call)).buckets.filter(({ site }) => site.peerCluster === clusterId);
    if (ours.some(givesUsers)) {
      // Buckets are handed over one by one.
      if (!theirs.some(givesUsers)) return undefined;
      throw refusal("both sites have a source with --users; turn it off at one with --no-users");
    }
    const isTakenOver = (name: string) => theirs.some((one) => one.name === name && one.site.role === "source");
    const served = ours
      .filter(({ name, site }) => site.role === "copy" || (site.role === "demoted" && isTakenOver(name)))
      .map(({ name }) => name);
    const file = new LedgerFile({ cluster: here, call }, link.peer.clusterId);
    const common = { call, buckets: served };
    const theirPolicies = theirs.map(({ site }) => sitePolicyName(site.peer));
    // The histories come before the items, so that those have every change that they name.
    const changes = await there.sites.userChanges(clusterId, call);
    const sides: Sides = {
      histories: changes.histories,
      stored: await file.read(),
      given: await new LedgerFile({ cluster: there, call }, clusterId).read(),
      wanted: await itemsOf({ ...common, cluster: there, sitePolicies: [this.#policy, ...theirPolicies] }),
      ownHistories: link.users.histories(),
      present: await itemsOf({ ...common, cluster: here, sitePolicies: [this.#policy] }),
      wasDeleted: (key, createdAtMs) => link.users.wasDeleted(key, createdAtMs),
      gaveUntilMs: Math.max(0, ...ours.map(({ site }) => site.writableUntil ?? 0)),
      // This site may have changed them while it had another role, so a new role compares them all again.
      roles: digestOf(ours.filter(({ site }) => site.withUsers).map(({ site }) => site.since)),
      buckets: link.users.bucketPolicies(),
      replicated: ours.map(({ name }) => name),
      served,
    };
    return { sides, file, revokedSessions: [...changes.revokedSessions] };
  }

  async #apply(plan: Plan, round: { sides: Sides; done: Done; confirm: () => Promise<unknown> }): Promise<void> {
    const { here, link, call } = this.#options;
    const { sides, done, confirm } = round;
    const { deletedKeys, missed, confined, arrivals, conflict, deletedDocuments } = plan;
    for (const { title } of plan.refused) done.ledger.set(title, { state: "deleted" });
    const changing = [...deletedKeys, ...confined, ...arrivals.map(({ item }) => item), ...deletedDocuments];
    // That no bucket is public is a state too.
    const isClosed = !sides.wanted.has(anonymousTitle) && hasOtherChanges(anonymousTitle, sides);
    if (changing.length + missed.length > 0 || isClosed) {
      await confirm();
      await link.users.prepare(changing.map(({ title }) => title));
    }
    for (const { own, replacesUnseen } of arrivals)
      if (own && replacesUnseen) await keepAccess({ cluster: here, call }, own.title, keptState(own));
    for (const own of deletedKeys) await remove(own, sides, done);
    await link.users.reportMissed(missed);
    if (missed[0])
      throw refusal(`the source has missed a change to ${missed[0].title}, and must reach the copy to hear of it`);
    // First, since a changed policy or group widens the keys that are here already.
    for (const { name } of confined) await here.keys.set(name, { ...call, policies: { add: [this.#policy] } });
    for (const arrival of arrivals.toSorted((a, b) => rankOf(a) - rankOf(b))) {
      const { title } = arrival.item;
      const after = await this.#bring(arrival, sides);
      done.ledger.set(title, { state: "copied", hash: arrival.hash, roles: sides.roles });
      done.adopted.set(title, { ids: sides.histories.get(title), after, note: noteOn(arrival, this.#policy) });
    }
    if (conflict) throw refusal(`each site has its own ${conflict.title}; delete one of them`);
    for (const own of deletedDocuments) await remove(own, sides, done);
    if (isClosed) done.adopted.set(anonymousTitle, { ids: sides.histories.get(anonymousTitle) });
  }

  /** Fails if the item was revoked here since the plan was made. @returns `AdoptedChanges.after` */
  async #bring({ item, own, permissions, parts, isAtHome }: Arrival, sides: Sides): Promise<string | undefined> {
    const { here, link, call } = this.#options;
    const planned = lastChangeOf(sides.ownHistories.get(item.title)?.ids);
    if (own?.hash === item.hash) return planned;
    if (own?.key && own.identity !== item.identity) await unlessMissing(own.delete());
    for (const [name, policy] of parts) await here.access.setPolicy(name, policy, call);
    const confinement = item.key && !isAtHome ? [this.#policy] : [];
    const policies = [...permissions.policies, ...confinement];
    // The round's own revocations get ids too: when it deletes a key of this name, and when it disables a group.
    const last = item.key && own?.identity !== item.identity ? link.users.lastChange(item.title) : planned;
    await link.users.ifUnchanged(item.title, last, () => item.copyTo(here, { ...permissions, policies }));
    return !item.key && !permissions.enabled ? undefined : last;
  }
}

async function remove(own: Item, { wanted, histories }: Sides, { ledger, adopted }: Done): Promise<void> {
  const { title, key } = own;
  await unlessMissing(own.delete());
  ledger.set(title, { state: wanted.has(title) ? "withdrawn" : "deleted" });
  // The source shows no history for a deleted key, so the deletion gets an id here.
  adopted.set(title, { ids: key && !wanted.has(title) ? [`-${key.createdAt.getTime()}`] : histories.get(title) });
}

/** Keys that get disabled come before other keys, since a restore may have given one of those its secret back. */
function rankOf({ item, own }: Arrival): number {
  if (!item.key) return 0;
  return own?.identity === item.identity && !item.permissions.enabled ? 1 : 2;
}

function keptState({ key, permissions: { policy, allow, policies, enabled } }: Item): unknown {
  if (key) return { ...key, lastUsedAt: undefined };
  return policy ? JSON.parse(policy.trim()) : { allow, policies, enabled };
}

function noteOn(
  { item: { title }, isPartial, replacesUnseen, replacesDeleted }: Arrival,
  policy: string,
): string | undefined {
  if (replacesDeleted)
    return `${title} was deleted at the copy, and has come back confined; if that site is its home, check its rights and detach the policy ${policy} there`;
  if (replacesUnseen)
    return `the source has missed a change to ${title}, which the copy keeps in .site-kept; repeat it at the source if it is needed`;
  if (!isPartial) return undefined;
  return `at the copy, the source's version of ${title} counts only in the source's buckets; for other buckets, change it at the copy`;
}

function givesUsers({ site }: Pick<SiteBucketStatus, "site">): boolean {
  return site.withUsers && site.role === "source";
}

/** The source has no say over the people in the copy's own roles. */
function mayRevoke(revocation: string, ledger: Ledger): boolean {
  const role = roleOfRevocation(revocation);
  return role === undefined || isCopied(ledger.get(`key ${role}`));
}

function refusal(reason: string): QuorumError {
  return new QuorumError({ code: "precondition_failed", message: `users are not copied: ${reason}` });
}
