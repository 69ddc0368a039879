/**
 * Compares this site's keys, groups and policies with its source's, and says what to do (SITES.md, "Users"). It does no
 * I/O, so the replicator and the preview of `site follow` cannot disagree.
 */
import {
  type ChangeHistories,
  isAllowedInCluster,
  type ItemHistory,
  lastChangeOf,
  leavesDeniedGroup,
  mayHaveDroppedChanges,
  type MissedChange,
  noPermissions,
  onlyAddsRights,
  parseAccessRule,
  type Permissions,
  permitsNoMore,
  unseenChanges,
} from "@quorumfs/core";
import { digestOf } from "../import/ledger.js";
import { merge, type Merged, partName } from "./permission-merge.js";
import { anonymousTitle, type Item, titlesUsedBy } from "./user-items.js";
import { isCopied, type Ledger } from "./user-ledger.js";

export interface Sides {
  /** The source's items, and this site's. */
  readonly wanted: ReadonlyMap<string, Item>;
  readonly present: ReadonlyMap<string, Item>;
  /** This site's ledger, and the other's. */
  readonly stored: Ledger;
  readonly given: Ledger;
  /** The source's, and this site's. */
  readonly histories: ChangeHistories;
  readonly ownHistories: ReadonlyMap<string, ItemHistory>;
  readonly wasDeleted: (key: string, createdAtMs: number) => boolean;
  /** Until when this site could give users to the other; 0 if it has always been the copy. */
  readonly gaveUntilMs: number;
  /** A hash of the buckets' roles. */
  readonly roles: string;
  /** This site's buckets with their policies, those that the other site has too, and those whose source it is. */
  readonly buckets: ReadonlyMap<string, string | undefined>;
  readonly replicated: readonly string[];
  readonly served: readonly string[];
}

export interface Arrival extends Merged {
  readonly item: Item;
  readonly own: Item | undefined;
  /** For the ledger. */
  readonly hash: string;
  /** A key that was made here, or a group or policy of such a key. */
  readonly isAtHome: boolean;
  /** Some of it does not apply here. */
  readonly isPartial: boolean;
  /** It replaces a change that the source has never seen. */
  readonly replacesUnseen: boolean;
  /** An operator of this site has deleted a user of this name. The other site cannot give it its home back. */
  readonly replacesDeleted: boolean;
}

/** In the order in which it is carried out. */
export interface Plan {
  /** Offered, but deleted here. */
  readonly refused: readonly Item[];
  readonly deletedKeys: readonly Item[];
  /** These may take rights away. Nothing arrives until the source has heard of them. */
  readonly missed: readonly MissedChange[];
  readonly confined: readonly Item[];
  readonly arrivals: readonly Arrival[];
  /** Each site has its own. Nothing after it arrives: under another policy or parent, a key could do more than at home. */
  readonly conflict: Item | undefined;
  readonly deletedDocuments: readonly Item[];
  /** Keys of this site that administer the source, which therefore no longer shows their changes. */
  readonly hidden: readonly Item[];
}

export function planUsers(sides: Sides): Plan {
  const { wanted, present, ownHistories } = sides;
  const offered = [...wanted.values()].filter(({ isLocal }) => !isLocal);
  const refused = new Set(offered.filter((item) => isRefused(item, sides)));
  const deletedKeys = [...present.values()].filter((own) => own.key && (isGone(own, sides) || losesParent(own, sides)));
  const remaining = new Map(present);
  for (const { title } of deletedKeys) remaining.delete(title);
  const after = new Map([...remaining].map(([title, { permissions }]) => [title, permissions]));
  const homeKeys = [...remaining.values()].filter((own) => wasMadeHere(own, sides));
  const home = titlesUsedBy(homeKeys, (title) => after.get(title));
  // While the roles last, all changes come from the source, so one that it no longer lists is only old.
  const hasKeptRoles = [...sides.stored.values()].some((one) => one.state === "copied" && one.roles === sides.roles);
  const missed: MissedChange[] = [];
  const arrivals: Arrival[] = [];
  let conflict: Item | undefined;
  for (const item of offered) {
    const { title } = item;
    const [own, ours, theirs] = [remaining.get(title), ownHistories.get(title), sides.histories.get(title)];
    const isOld = hasKeptRoles && mayHaveDroppedChanges(theirs) && !ours?.isRevokedHere;
    const unseen = isOld ? [] : unseenChanges(ours?.ids, theirs);
    const change = { title, id: lastChangeOf(ours?.ids) };
    if (refused.has(item)) {
      if (unseen.length > 0) missed.push(change);
    } else if (own && (own.isLocal || (own.identity !== item.identity && !isShared(own, sides)))) {
      conflict ??= item;
    } else if (!own || !isCurrent(item, sides)) {
      const isAtHome = own !== undefined && home.has(title) && (!own.key || isSameKey(own, item));
      const mergedFor = (served: readonly string[]): Merged =>
        isAtHome && own.hash !== item.hash
          ? merge(own.permissions, item.permissions, mergeOptions(served, after, sides))
          : { permissions: item.permissions, parts: new Map() };
      const replacesUnseen = unseen.length > 0 && (own ? own.hash !== item.hash : title === anonymousTitle);
      if (replacesUnseen && !unseen.every(onlyAddsRights) && givesBack(item, mergedFor(sides.replicated), sides))
        missed.push(change);
      if (conflict) continue;
      const merged = mergedFor(sides.served);
      const isPartial = digestOf(merged.permissions) !== digestOf(item.permissions);
      const hash = isPartial ? partialHash(item, sides) : item.hash;
      const replacesDeleted = Boolean(!own && item.key && !item.permissions.parent && ours?.isRevokedHere);
      arrivals.push({ ...merged, item, own, hash, isAtHome, isPartial, replacesUnseen, replacesDeleted });
      after.set(title, merged.permissions);
      for (const [name, policy] of merged.parts) after.set(`policy ${name}`, { ...noPermissions, policy });
    }
  }
  return {
    refused: [...refused],
    deletedKeys,
    missed,
    confined: [...remaining.values()].filter(
      (own) => own.key && !own.key.parent && !own.isLocal && !own.isConfined && cameUnconfined(own, sides),
    ),
    arrivals,
    conflict,
    deletedDocuments: unusedDocuments(after, sides),
    hidden: homeKeys.filter((own) => isShared(own, sides) && wanted.get(own.title)?.isLocal),
  };
}

/** A restore brings a deleted key back with a new time of creation, but with its old pairs. */
function isSameKey(own: Item, item: Item): boolean {
  const pairsOf = ({ permissions }: Item) => permissions.pairs.map((one) => `${one.accessKey} ${one.createdAtMs}`);
  return own.identity === item.identity || pairsOf(own).some((pair) => pairsOf(item).includes(pair));
}

function mergeOptions(served: readonly string[], after: ReadonlyMap<string, Permissions>, { buckets, present }: Sides) {
  const home = [...buckets.keys()].filter((name) => !served.includes(name));
  return {
    buckets: { home, served },
    bucketPolicies: home.flatMap((name) => buckets.get(name) ?? []),
    before: (title: string) => present.get(title)?.permissions,
    after: (title: string) => after.get(title),
  };
}

/** Whether the source's version may permit something that this site's does not, in a bucket that both have. */
function givesBack(item: Item, { permissions, parts }: Merged, sides: Sides): boolean {
  const { present, wanted, buckets, replicated } = sides;
  const find = (title: string) => {
    const policy = parts.get(title.replace("policy ", ""));
    return policy ? { ...noPermissions, policy } : (present.get(title) ?? wanted.get(title))?.permissions;
  };
  const own = present.get(item.title)?.permissions ?? noPermissions;
  if (leavesDeniedGroup(item.permissions, own, () => replicated.map((name) => buckets.get(name)))) return true;
  return !permitsNoMore(item.permissions, own, find) && !permitsNoMore(permissions, own, find);
}

function isCurrent(item: Item, sides: Sides): boolean {
  const entry = sides.stored.get(item.title);
  if (entry?.state !== "copied" || entry.roles !== sides.roles || hasOtherChanges(item.title, sides)) return false;
  return entry.hash === item.hash || entry.hash === partialHash(item, sides);
}

/** A merge has copied from the item's groups and policies, and holds for certain buckets. */
function partialHash({ hash, rights }: Item, { served }: Sides): string {
  return digestOf([hash, rights, served]);
}

export function hasOtherChanges(title: string, { histories, ownHistories }: Sides): boolean {
  return lastChangeOf(histories.get(title)) !== lastChangeOf(ownHistories.get(title)?.ids);
}

/** The source may be an older state of itself, or may have taken over without hearing of the deletion. */
function isRefused({ title, key, identity }: Item, sides: Sides): boolean {
  if (!key || sides.present.get(title)?.identity === identity) return false;
  const parent = key.parent && sides.wanted.get(`key ${key.parent}`);
  if (parent && !parent.isLocal && isRefused(parent, sides)) return true;
  return sides.stored.get(title)?.state !== "withdrawn" && sides.wasDeleted(key.name, key.createdAt.getTime());
}

/** The other site's ledger counts only for what this one can have given to it. */
function isShared({ title, isLocal, key }: Item, { stored, given, gaveUntilMs }: Sides): boolean {
  if (isLocal) return false;
  if (isCopied(stored.get(title))) return true;
  // Also a key that it has deleted, which is here again if this site was restored.
  if (key) return given.has(title) && key.createdAt.getTime() < gaveUntilMs;
  return gaveUntilMs > 0 && isCopied(given.get(title)) && !stored.has(title);
}

function isGone(own: Item, sides: Sides): boolean {
  const item = sides.wanted.get(own.title);
  if (item && (!item.isLocal || (item.identity === own.identity && wasMadeHere(own, sides)))) return false;
  if (isShared(own, sides)) return true;
  // An `unconfined` entry may name an operator, unless its own rules made it one.
  const isByRule = !own.key || isAllowedInCluster(own.key.allow.map(parseAccessRule), "operate");
  return !isByRule && cameUnconfined(own, sides);
}

/** A service account is deleted with its parent, so one that is still offered has to arrive anew. */
function losesParent({ title, key }: Item, sides: Sides): boolean {
  const parent = key?.parent ? sides.present.get(`key ${key.parent}`) : undefined;
  return parent !== undefined && isGone(parent, sides) && sides.wanted.has(title);
}

/** Those that the source has deleted, and the parts of earlier merges, unless something here still needs them. */
function unusedDocuments(after: ReadonlyMap<string, Permissions>, sides: Sides): Item[] {
  const isPart = ({ title, name, permissions }: Item) =>
    !sides.wanted.has(title) && name === partName(permissions.policy);
  const gone = [...sides.present.values()].filter((own) => !own.key && (isGone(own, sides) || isPart(own)));
  const goneTitles = new Set(gone.map(({ title }) => title));
  const staying = [...after.keys()].filter((title) => !goneTitles.has(title)).map((title) => ({ title }));
  const used = titlesUsedBy(staying, (title) => after.get(title));
  return gone.filter(({ title }) => !used.has(title)).toReversed();
}

/** Every key that arrives is confined, so one that is not was made here, or the operator has adopted it. */
function wasMadeHere(own: Item, sides: Sides): boolean {
  const user = own.key?.parent ? sides.present.get(`key ${own.key.parent}`) : own;
  return user?.key !== undefined && !user.isConfined && !cameUnconfined(user, sides);
}

/** It was copied without being confined, and this site has not been its home since. */
function cameUnconfined({ title }: Item, { stored, gaveUntilMs }: Sides): boolean {
  return gaveUntilMs === 0 && stored.get(title)?.state === "unconfined";
}
