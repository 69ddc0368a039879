/**
 * The format number of a DataNode's store. A store has none until it learns of a versioned bucket or a change of N, and
 * then has format 2. It has format 3 once a bucket may have shards, 4 once objects may have keys of their own,
 * and 5 once a bucket has had a snapshot or a second site.
 *
 * Earlier releases must not open such a store: they would mistake versioned records for damage, miscount votes, or
 * serve ciphertext as content. The first ones do not check a format number. They do refuse to start on a row of unknown
 * length in the table `holdings`, so the number is kept there.
 */
import { type Disk, QuorumError, type TableWrite } from "@quorumfs/core";
import type { Cluster } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";

const versionsFormat = 2;
const shardsFormat = 3;
const envelopesFormat = 4;
const snapshotsFormat = 5;
const formatKey = Buffer.from("format");
/** While a mend's losses are only notes. The row's next byte is the format from before. */
const mendingFormat = 255;
/** The keys that begin with "mending". */
const mendingRows = { start: Buffer.from("mending"), end: Buffer.from("mendinh") };

export function isFormatKey(key: Uint8Array): boolean {
  return formatKey.equals(key);
}

/** The write that raises the format number, if this cluster view needs one. Commit it together with the view. */
export function formatWrites(disk: Disk, cluster: Cluster): readonly TableWrite[] {
  return formatFor(cluster) > formatOf(disk) ? [formatWrite(disk, cluster)] : [];
}

/** The write that sets the format number to the one that this cluster view needs. */
export function formatWrite(disk: Pick<Disk, "table">, cluster: Cluster): TableWrite {
  const format = formatFor(cluster);
  return tableOn(disk).write(formatKey, format > 0 ? Uint8Array.of(format) : undefined);
}

/**
 * Keeps 0.5.0 and earlier from a store in which they would take a mend's lost records for absent. The journal's replay
 * can overwrite the format number, so there is also a row of unknown length. Each note has its own, since the replay may
 * remove those of an earlier mend.
 */
export function mendGuardWrites(disk: Pick<Disk, "table">, noteKey: Uint8Array): readonly TableWrite[] {
  const [table, format] = [tableOn(disk), formatOf(disk)];
  const row = table.write(Buffer.concat([mendingRows.start, noteKey]), Uint8Array.of(1));
  return format === mendingFormat ? [row] : [row, table.write(formatKey, Uint8Array.of(mendingFormat, format))];
}

/** Undoes {@link mendGuardWrites}. Empty if there is nothing to undo. */
export function mendGuardRemovals(disk: Pick<Disk, "table">): readonly TableWrite[] {
  const table = tableOn(disk);
  const [format, before] = table.get(formatKey) ?? [];
  return [
    ...(format === mendingFormat ? [table.write(formatKey, before ? Uint8Array.of(before) : undefined)] : []),
    ...Array.from(disk.table("holdings").range(mendingRows), ({ key }) => table.write(Buffer.from(key), undefined)),
  ];
}

function formatFor({ buckets, layout, hasEnvelopes }: Cluster): number {
  if (buckets.some(({ snapshots, site }) => snapshots ?? site)) return snapshotsFormat;
  if (hasEnvelopes) return envelopesFormat;
  const hasVersions = buckets.some(({ versioning }) => versioning) || layout?.resizedAt !== undefined;
  return buckets.some(({ store }) => store) ? shardsFormat : hasVersions ? versionsFormat : 0;
}

/** @throws QuorumError `precondition_failed` if a later release has written the store */
export function checkStoreFormat(disk: Disk): void {
  const format = formatOf(disk);
  if (format <= snapshotsFormat) return;
  const message = `this DataNode's store has format ${format}, and this release knows only ${snapshotsFormat}; start a newer release`;
  throw new QuorumError({ code: "precondition_failed", message });
}

function formatOf(disk: Pick<Disk, "table">): number {
  return tableOn(disk).get(formatKey)?.[0] ?? 0;
}

function tableOn(disk: Pick<Disk, "table">): SealedTable {
  return new SealedTable(disk.table("holdings"));
}
