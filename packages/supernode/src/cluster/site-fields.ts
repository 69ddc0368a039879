/**
 * When release 0.4.0 writes a bucket's row, it drops the fields that it does not know, among them a copy's schedule and
 * the marks on its own snapshots. A second row, which that release leaves alone, brings them back after an upgrade.
 */
import { Bucket } from "@quorumfs/proto";

/** Undefined if the bucket has none of these fields. */
export function encodeSiteFields({ site, snapshots }: Bucket): Uint8Array | undefined {
  const list = snapshots?.list.filter(({ own }) => own) ?? [];
  const first = list[0] ?? site?.schedule ?? site?.writableUntil ?? site?.ruleDocument ?? site?.beganHere;
  return first === undefined ? undefined : Bucket.encode(Bucket.fromPartial({ site, snapshots: { list } })).finish();
}

export function withSiteFields(bucket: Bucket, row: Uint8Array | undefined): Bucket {
  // If any is left, a release that knows them has written the bucket.
  if (!row || encodeSiteFields(bucket)) return bucket;
  const { site, snapshots } = bucket;
  const saved = Bucket.decode(row);
  if (!site || !saved.site) return bucket;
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
