/**
 * Brings the SuperNode's store of any release into today's format. Each migration is one commit, which also counts it
 * in the identity, so a start after a kill goes on with the next one.
 *
 * A leader of an earlier release drops that count, and may write its own format again. So all migrations run again
 * after it, and each must leave alone what is converted already. Add new ones at the end.
 */
import type { Disk, TableWrite } from "@quorumfs/core";
import { Bucket, type Cluster, Tombstones } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { decodeIdentity, encodeIdentity, type Identity, identityKey, storeFormat } from "./identity.js";
import { rangesWithout } from "./lineage.js";
import type { Member } from "./member.js";

interface Store {
  readonly identity: Identity;
  readonly meta: SealedTable;
  readonly buckets: SealedTable;
}

type Migration = (store: Store) => { readonly identity?: Identity; readonly writes?: readonly TableWrite[] };

const migrations: readonly Migration[] = [raiseFormat, addTombstones, mergeSiteFields, noteOriginOfCopies];

/** What the identity of a new store says about its format. */
export const todaysFormat = { format: storeFormat, migrations: migrations.length } as const;

/** Does nothing to an empty store, or to one in today's format. @throws QuorumError `corrupt` */
export async function migrate(disk: Disk): Promise<void> {
  const [meta, buckets] = [new SealedTable(disk.table("meta")), new SealedTable(disk.table("buckets"))];
  const row = meta.get(identityKey);
  if (!row) return;
  let identity = decodeIdentity(row);
  for (const migration of migrations.slice(identity.migrations)) {
    const { identity: changed = identity, writes = [] } = migration({ identity, meta, buckets });
    identity = { ...changed, migrations: identity.migrations + 1 };
    await disk.commit([...writes, meta.write(identityKey, encodeIdentity(identity))]);
  }
}

/**
 * Up to 0.7.0, the format grew with the first use of a feature: to 8 with an object that has a data key, and to 9 with
 * a snapshot. Such objects left no other trace, so a store of format 9 has to count as having them.
 */
function raiseFormat({ identity }: Store): ReturnType<Migration> {
  return { identity: { ...identity, format: 9, ...(identity.format >= 8 && { hasEnvelopes: true }) } };
}

/** A store from before 0.3.0 has no tombstones, but it has itself given out the ids up to `bucketsMade`. */
function addTombstones({ identity, meta, buckets }: Store): ReturnType<Migration> {
  const key = Buffer.from("tombstones");
  if (meta.get(key)) return {};
  const present = buckets.entries().map(({ value }) => Bucket.decode(value));
  const deleted = rangesWithout([{ first: 1, last: identity.bucketsMade }], present);
  return { writes: [meta.write(key, Tombstones.encode({ buckets: [...deleted], certificates: [] }).finish())] };
}

/**
 * When 0.4.0 wrote a bucket's row, it dropped a copy's schedule and the marks on its own snapshots. So 0.6.0 and 0.7.0
 * kept them in a second row too.
 */
function mergeSiteFields({ meta, buckets }: Store): ReturnType<Migration> {
  const writes = buckets.entries().flatMap(({ key, value }) => {
    const bucket = Bucket.decode(value);
    const secondKey = Buffer.from(`site-fields/${bucket.id}`);
    const row = bucket.site && meta.get(secondKey);
    if (!row) return [];
    const merged = withSiteFields(bucket, Bucket.decode(row));
    return [buckets.write(key, Bucket.encode(merged).finish()), meta.write(secondKey, undefined)];
  });
  return { writes };
}

function withSiteFields(bucket: Bucket, saved: Bucket): Bucket {
  const { site, snapshots } = bucket;
  if (!site || !saved.site) return bucket;
  const ownSnapshot = snapshots?.list.find(({ own }) => own);
  const kept = ownSnapshot ?? site.schedule ?? site.writableUntil ?? site.ruleDocument ?? site.beganHere;
  // If any is left, a release that knows them has written the bucket.
  if (kept !== undefined) return bucket;
  const { schedule, writableUntil, ruleDocument, beganHere, family, ruleId } = saved.site;
  const epochs = new Set(saved.snapshots?.list.map(({ epoch }) => epoch));
  return {
    ...bucket,
    site: {
      ...site,
      schedule,
      writableUntil,
      ...(site.family === family && { beganHere }),
      ...(site.ruleId === ruleId && { ruleDocument }),
    },
    snapshots: snapshots && {
      ...snapshots,
      list: snapshots.list.map((one) => (epochs.has(one.epoch) ? { ...one, own: true, kept: undefined } : one)),
    },
  };
}

/** 0.4.0 did not note where a bucket began when it was promoted. Its copy counts as the other site's. */
function noteOriginOfCopies({ buckets }: Store): ReturnType<Migration> {
  const writes = buckets.entries().flatMap(({ key, value }) => {
    const { site, ...bucket } = Bucket.decode(value);
    if (site?.role !== "copy" || site.generation === 0 || site.beganHere !== undefined) return [];
    return buckets.write(key, Bucket.encode({ ...bucket, site: { ...site, beganHere: false } }).finish());
  });
  return { writes };
}

/**
 * For a view that a DataNode has stored. One from before 0.3.0 does not say which former nodes were declared lost. So
 * all count as lost, since a disk may have been stolen.
 *
 * @param members those in the SuperNode's store, which may still know the certificates
 */
export function migratedView(view: Cluster, members: readonly Member[]): Cluster {
  if (view.tombstones) return view;
  const formers = members.filter(({ id }) => view.formerNodes.includes(id));
  const certificates = formers.map(({ id, certificateId }) => ({ node: id, certificateId }));
  return { ...view, tombstones: { buckets: [], certificates } };
}
