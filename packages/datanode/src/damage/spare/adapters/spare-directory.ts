import { existsSync, lstatSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { type Log, noop, QuorumError } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import {
  adoptStore,
  isBeingRebuilt,
  isEncrypted,
  type KeyRing,
  openLmdbDisk,
  setStoreAside,
  syncDirectory,
} from "@quorumfs/storage";
import type { EarlierEvent } from "../../../observe/event-outbox.js";
import { voteRowChecks } from "../../../store/records/row-checks.js";
import { restoreFromSpare } from "../restore.js";
import type { SpareDirectory } from "../spare-records.js";
import { doubtText } from "../spare-rows.js";

/** The spare is read only after a loss, so its journal may grow for longer than the store's. */
const settleMs = 10_000;

/** The disk of the chunks may hang while the node goes on serving what its records hold. */
const opensTables = ["records", "contents", "holdings", "node", "spare"];

export interface SpareOptions {
  readonly dataDirectory: string;
  /** The name of the spare in `dataDirectory`. */
  readonly spareStore: string;
  readonly storesDirectory: string;
  /** The name of the node's own store in `storesDirectory`. */
  readonly mainStore: string;
  readonly keys: KeyRing["keys"] | undefined;
  readonly log: Log;
  readonly onRead?: Parameters<typeof openLmdbDisk>[0]["onRead"];
}

export function spareDirectoryAt({ dataDirectory, spareStore, keys, log, onRead }: SpareOptions): SpareDirectory {
  const directory = join(dataDirectory, spareStore);
  // Half of a spare must not pass for a whole one.
  const removed = `${directory}.removed`;
  rmSync(removed, { recursive: true, force: true });
  return {
    exists: () => existsSync(directory),
    open(onDamage) {
      const disk = openLmdbDisk({
        directory,
        keys,
        log,
        settleMs,
        opensTables,
        rowChecks: voteRowChecks,
        onDamage,
        onRead,
      });
      adoptStore(directory);
      return disk;
    },
    remove() {
      if (existsSync(directory)) renameSync(directory, removed);
      syncDirectory(dataDirectory);
      rmSync(removed, { recursive: true, force: true });
    },
    setAside: () => void setStoreAside({ dataDirectory, store: spareStore }),
  };
}

/**
 * If the node's tables are gone and it has a spare, makes a new store from that. What is left of the old one is set
 * aside. The new store takes its place in one step, so a crash only repeats the work.
 *
 * @returns the event to report, if there was a loss
 * @throws QuorumError `unavailable`: the records may be on a volume that is not mounted, or the spare is unusable
 */
export async function restoreIfLost(options: SpareOptions): Promise<readonly EarlierEvent[]> {
  const { dataDirectory, spareStore, storesDirectory, mainStore, log } = options;
  const records = join(storesDirectory, mainStore);
  const spareDirectory = join(dataDirectory, spareStore);
  if (hasTables(records) || !existsSync(spareDirectory)) return [];
  if (lstatSync(records, { throwIfNoEntry: false }) && (!existsSync(records) || readdirSync(records).length === 0)) {
    const message =
      `${records} is empty; mount its volume or, if the records are lost, run "rm -d ${records}", ` +
      "and the next start restores the large files";
    throw new QuorumError({ code: "unavailable", message });
  }
  log.error("records.missing", { directory: records, restoringFrom: spareDirectory });
  const draft = `${records}.restored`;
  rmSync(draft, { recursive: true, force: true });
  const { files, asOfMs } = await writeDraft(draft, options).catch((thrown: unknown) => {
    rmSync(draft, { recursive: true, force: true });
    const { message: reason } = QuorumError.from(thrown);
    const message =
      `${records} is gone, and cannot be restored from ${spareDirectory}: ${reason}. ` +
      `Keep the directory, and run "quorumfs salvage ${dataDirectory} OUT" to get the files that are left`;
    throw new QuorumError({ code: "unavailable", message, cause: thrown });
  });
  if (existsSync(records)) setStoreAside({ dataDirectory: storesDirectory, store: mainStore });
  renameSync(draft, records);
  syncDirectory(storesDirectory);
  const message =
    `${records} was gone; large files restored from the spare: ${files}. Files of up to 128 KiB are lost, ` +
    `and ${doubtText(asOfMs)}; run quorumfs recover report`;
  return [{ kind: "records.restored", message, fields: { files } }];
}

async function writeDraft(directory: string, options: SpareOptions): ReturnType<typeof restoreFromSpare> {
  const spare = spareDirectoryAt(options).open(noop);
  try {
    const disk = openLmdbDisk({ directory, keys: options.keys });
    try {
      return await restoreFromSpare({ spare, disk, random: systemRandom() });
    } finally {
      await disk.close();
    }
  } finally {
    await spare.close();
  }
}

function hasTables(directory: string): boolean {
  // A rebuild was interrupted while it exchanged the files, and the start completes it.
  if (isBeingRebuilt(directory)) return true;
  const parts = [...(isEncrypted(directory) ? [] : ["."]), "encrypted", "plain"];
  return parts.some((part) => statSync(join(directory, part, "data.mdb"), { throwIfNoEntry: false })?.size);
}
