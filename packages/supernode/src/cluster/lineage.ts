/** How a store's lineage and tombstones grow, and how they stay bounded, since every view carries them. Pure. */
import { hostOf, hostsOf, type Random } from "@quorumfs/core";
import type { IdRange, Lineage } from "@quorumfs/proto";
import type { Member } from "./member.js";

/** A process that has slept through more leaders than this is checked only by its buckets and its layout. */
const endedEpochsKept = 32;
const endedEpochsMax = 4 * endedEpochsKept;
/** Only live buckets, of which there are at most 10,000, and skipped ids separate two ranges. */
export const rangesMax = 20_000;

/** Skipped ids leave room for the buckets of a history that this store does not know. */
const skippedIdsMin = 1000;
const skippedIdsSpread = 2 ** 16;
/** Half of all ids, so that skipping never uses them up. */
const skippableIdsMax = 2 ** 29;

/** @param before undefined begins a lineage that continues every view below `firstRevision` */
export function withNewEpoch(before: Lineage | undefined, firstRevision: number, random: Random): Lineage {
  const epoch = Buffer.from(random.bytes(6)).readUIntBE(0, 6);
  if (!before) return { epoch, ended: [], baseRevision: firstRevision };
  const ended = [...before.ended, { epoch: before.epoch, endRevision: firstRevision }];
  // Raising the base here would let an old copy pass as current by restarting often enough. Dropping an epoch that most
  // machines never saw can at worst cause a false alarm.
  if (ended.length > endedEpochsMax) ended.splice(-endedEpochsKept, 1);
  return { ...before, epoch, ended };
}

/** Replaces the oldest epochs by a higher base. Only for a confirmed lineage. @returns undefined if it is short */
export function shortened({ epoch, ended }: Lineage): Lineage | undefined {
  const lastDropped = ended.at(-endedEpochsKept - 1);
  if (!lastDropped || ended.length < 2 * endedEpochsKept) return undefined;
  return { epoch, ended: ended.slice(-endedEpochsKept), baseRevision: lastDropped.endRevision };
}

/**
 * Whether `agrees` holds on most hosts. A restore takes a whole host back, so half of its nodes speak for it, and a dead
 * disk of two can still be replaced. The only host of a cluster needs most of its nodes.
 */
export function mostMachines(members: readonly Member[], agrees: (member: Member) => boolean): boolean {
  const share = <Item>(items: readonly Item[], holds: (item: Item) => boolean) =>
    items.filter(holds).length / items.length;
  const hosts = hostsOf(members);
  if (hosts.length === 1) return share(members, agrees) > 0.5;
  const nodesOn = (host: string) => members.filter((member) => hostOf(member) === host);
  return share(hosts, (host) => share(nodesOn(host), agrees) >= 0.5) > 0.5;
}

/** A bucket id that another history of the same store is unlikely to have used. */
export function distantBucketId(nextId: number, epoch: number): number {
  return nextId > skippableIdsMax ? nextId : nextId + skippedIdsMin + (epoch % skippedIdsSpread);
}

/** Sorts and joins ranges. Beyond the limit, it forgets the lowest: a missing tombstone only keeps data. */
export function joinedRanges(ranges: readonly IdRange[]): IdRange[] {
  const joined: IdRange[] = [];
  for (const { first, last } of ranges.toSorted((a, b) => a.first - b.first)) {
    const previous = joined.at(-1);
    if (previous && first <= previous.last + 1) previous.last = Math.max(previous.last, last);
    else joined.push({ first, last });
  }
  return joined.slice(-rangesMax);
}

export function rangesWithout(ranges: readonly IdRange[], buckets: readonly { readonly id: number }[]): IdRange[] {
  const ids = buckets.map(({ id }) => id).sort((a, b) => a - b);
  return ranges
    .flatMap(({ first, last }) => {
      const holes = [first - 1, ...ids.filter((id) => first <= id && id <= last)];
      return holes.map((hole, index) => ({ first: hole + 1, last: (holes[index + 1] ?? last + 1) - 1 }));
    })
    .filter(({ first, last }) => first <= last);
}
