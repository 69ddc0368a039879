/** Mends or rebuilds a DataNode's damaged store on disk, and says what that has cost. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { type Disk, type Log, QuorumError } from "@quorumfs/core";
import { privateFile } from "@quorumfs/platform";
import {
  type DamagedStoreOptions,
  isMarkedDamaged,
  mendStore,
  occasionally,
  openLmdbDisk,
  rebuildStore,
} from "@quorumfs/storage";
import { unprovenWrite } from "../../damage/unproven-records.js";
import { describeKey } from "../../store/records/record-key.js";
import type { EarlierEvent } from "../../observe/event-outbox.js";
import { voteRowChecks } from "../../store/records/row-checks.js";
import { rowSearch } from "../../store/records/row-search.js";
import { type IdentityCopy, identityCopyOf } from "../identity-copy.js";
import { mayLose, noteMendedRecords } from "../mended-store.js";
import { planRebuild, rebuildRowChecks, type RecordLoss } from "../rebuild-plan.js";

/** In the store's directory: a CRC-32 in decimal, a space, and an {@link IdentityCopy} as JSON. */
const identityFile = "identity";

const loggedDamageMax = 20;

/**
 * @param options.directory of the closed store
 * @param options.cause why the store could not be used
 * @param options.wasMarked it was marked as damaged before that attempt
 * @returns the events to report
 * @throws QuorumError `corrupt`: the node's identity is lost; `cause`, if the store is sound; what `rebuildStore` throws
 */
export async function rebuildDamagedStore(
  options: Pick<DamagedStoreOptions, "directory" | "keys"> & {
    readonly cause: unknown;
    readonly wasMarked?: boolean;
    readonly log: Log;
  },
): Promise<readonly EarlierEvent[]> {
  const { directory, keys, cause, log } = options;
  const { message: reason } = QuorumError.from(cause);
  // Opening a marked store checks all of it, which the failed start has then done already.
  const canOpen = !(options.wasMarked && isMarkedDamaged(directory)) && (await opens({ directory, keys, log }));
  const identityCopy = await readIdentityCopy(directory);
  const onProgress = occasionally(
    (fields) => log.info("store.rebuild-progress", { directory, ...fields }),
    () => performance.now(),
  );
  const store = { directory, keys, rowChecks: rebuildRowChecks, search: rowSearch, onProgress };
  const { plan, original } = await rebuildStore(store, (damaged) => {
    // Whatever has stopped the start, it is not in this store.
    if (canOpen && damaged.damage.length === 0) throw cause;
    log.error("store.rebuilding", { directory, reason, damage: damaged.damage.slice(0, loggedDamageMax) });
    const planned = planRebuild(damaged, identityCopy);
    if (planned) return planned;
    const message =
      `${reason}; the store in ${directory} no longer says which node it belongs to, so it cannot be rebuilt. ` +
      "Keep the whole data directory: `quorumfs salvage` writes out the files in it. See RECOVERY.md";
    throw new QuorumError({ code: "corrupt", message, cause });
  });
  const outcome = hasLoss(plan) ? "some records were destroyed" : "all records are intact";
  const whereabouts = original ? `the original is in ${original}` : "there was no room to keep the original";
  const message = `rebuilt its damaged store; ${outcome}, and ${whereabouts}`;
  return report(plan, { message, fields: { ...(original && { original }), damage: plan.damage[0] ?? reason } }, log);
}

/** @returns whether the closed store had a bad leaf, and can now be opened without a rebuild */
export function mendDamagedStore(
  options: Pick<DamagedStoreOptions, "directory" | "keys"> & { readonly log: Log },
): Promise<boolean> {
  return mendStore({ ...options, rowChecks: voteRowChecks, mayLose, unprovenWrite });
}

/** Call it before each start of the node. @returns the events to report */
export async function finishMend(disk: Disk, log: Log): Promise<readonly EarlierEvent[]> {
  const loss = await noteMendedRecords(disk);
  if (!loss) return [];
  const message = `rebuilt a damaged page of its store${hasLoss(loss) ? "; some records were destroyed" : ""}`;
  return report(loss, { message, fields: { damage: loss.damage[0] ?? "" } }, log);
}

function hasLoss({ lostKeys, lostRanges }: RecordLoss): boolean {
  return lostKeys.length + lostRanges.length > 0;
}

function report(loss: RecordLoss, event: Omit<EarlierEvent, "kind">, log: Log): readonly EarlierEvent[] {
  const { lostKeys, lostRanges, isOnlyCopy } = loss;
  for (const key of lostKeys) log.error("record.lost", describeKey(key));
  for (const { start, end } of lostRanges)
    log.error("records.range-lost", { from: describeKey(start), to: end && describeKey(end) });
  const counts = { files: lostKeys.length, ranges: lostRanges.length };
  const rebuilt: EarlierEvent = { ...event, kind: "store.rebuilt", fields: { ...event.fields, ...counts } };
  if (!hasLoss(loss) || !isOnlyCopy) return [rebuilt];
  const message = `damage has destroyed the only records of files: ${counts.files}, and of ranges of names: ${counts.ranges}; run quorumfs recover report`;
  return [rebuilt, { kind: "records.lost", message, fields: counts }];
}

/** Call it after each start. A failure is only logged, since the node can run without the copy. */
export async function saveIdentityCopy(options: {
  readonly disk: Disk;
  readonly directory: string;
  readonly log: Log;
}): Promise<void> {
  const path = join(options.directory, identityFile);
  try {
    const text = JSON.stringify(identityCopyOf(options.disk));
    await privateFile(path).write(`${crc32(text)} ${text}`);
  } catch (error) {
    options.log.warn("store.identity-not-copied", { path, error });
  }
}

async function opens(
  options: Pick<DamagedStoreOptions, "directory" | "keys"> & { readonly log: Log },
): Promise<boolean> {
  try {
    await openLmdbDisk({ ...options, rowChecks: voteRowChecks }).close();
    return true;
  } catch {
    return false;
  }
}

/** @returns undefined if it is missing or damaged */
export async function readIdentityCopy(directory: string): Promise<IdentityCopy | undefined> {
  const content = await readFile(join(directory, identityFile), "utf8").catch(() => "");
  const [, checksum, text = ""] = /^(\d+) (.*)$/.exec(content) ?? [];
  return Number(checksum) === crc32(text) ? (JSON.parse(text) as IdentityCopy) : undefined;
}
