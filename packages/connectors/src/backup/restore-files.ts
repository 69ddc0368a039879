/**
 * Restores a bucket's files. It walks the saved index in step with the bucket's listing, one page at a time: it examines
 * the versions that the cluster has, plans what to add, and writes that. Equal files are skipped, which is also how an
 * interrupted restore continues.
 */
import { gapText, gapWithin, hasEnvelope, type ListingGap, ListingGaps, noop, QuorumError } from "@quorumfs/core";
import { downloading } from "@quorumfs/platform";
import { inParallel } from "../in-parallel.js";
import { unlessMissing } from "../unless-missing.js";
import type { Entry } from "./format.js";
import { listHistories } from "./listing.js";
import { type Repository, rethrowUnlessCorrupt } from "./repository.js";
import { countRestored, leaveOut, type Restoration, writtenMeanwhile } from "./restoration.js";
import { asBeforeEncryption } from "./restore-encrypted.js";
import { type ExaminedFile, HistoryPlanner } from "./restore-history.js";
import type { RestoredKeys } from "./restore-keys.js";
import { lostLock } from "./restore-locks.js";
import { restoredOrigins } from "./restore-origins.js";
import type { Target } from "./restore-settings.js";
import { type FileWrites, writeFiles } from "./restore-writes.js";
import { countSkipped, Cursor } from "./run.js";
import { hasSameId, type Histories, isSame, type PresentVersion } from "./same-version.js";
import { ContentKey } from "./sealed-content.js";

interface FilesOptions {
  readonly repository: Repository;
  readonly namedKeys: RestoredKeys;
  readonly target: Target;
}

export async function restoreFiles(restoration: Restoration, filesOptions: FilesOptions): Promise<void> {
  const { run, cluster, options, result, bucket, before } = restoration;
  const { repository, namedKeys, target } = filesOptions;
  if (!options.files) return;
  const prefix = options.part?.path ?? "";
  const directory = prefix === "" || prefix.endsWith("/") ? prefix : `${prefix}/`;
  const key = options.secretsKey && new ContentKey(options.secretsKey);
  const planner = new HistoryPlanner(restoration, { target, key, origins: await restoredOrigins(restoration, target) });
  const gaps = new ListingGaps();
  // A dry run has changed nothing: the bucket may be absent, or not yet versioned.
  const listed = options.dryRun ? before : { ...target, name: bucket };
  const listing = listed && new Cursor(listHistories(cluster, listed, { ...run.call, prefix, onGap: gaps.add }));
  let hasNamedFile = false;
  try {
    for (const page of restoration.saved.pages) {
      const entries = await repository.readPage(page).catch(rethrowUnlessCorrupt);
      if (entries instanceof QuorumError) {
        const subject = `${bucket}/${page.first} to ${page.last}`;
        options.judgement.lose({ part: "content", subject, message: entries.message });
        result.damaged += page.files;
        countSkipped(run, page.bytes, page.files);
        continue;
      }
      const selected = entries.filter(({ path }) => path === prefix || path.startsWith(directory));
      const files: (Histories & { readonly path: string })[] = [];
      for (const [path, saved] of Map.groupBy(selected, (entry) => entry.path))
        files.push({ path, saved, existing: (await listing?.find(path))?.versions ?? [] });
      hasNamedFile ||= prefix !== directory && files.some(({ path }) => path === prefix);
      const examined = new Array<ExaminedFile>(files.length);
      await inParallel(files.entries(), run, async ([at, file]) => {
        const isLost =
          file.existing.length === 0 && gaps.mayHide(file.path) && (await isLostIn(restoration, file.path));
        examined[at] = { ...file, ...(await examine(restoration, file, filesOptions)), isLost };
      });
      const writes: FileWrites[] = examined.flatMap((file) => planner.plan(file) ?? []);
      await writeFiles(restoration, writes, { target, key, namedKeys });
    }
  } finally {
    await listing?.close();
  }
  reportGaps(restoration, { hasNamedFile });
}

function isLostIn({ run, cluster, bucket }: Restoration, path: string): Promise<boolean> {
  return unlessMissing(cluster.stat(`${bucket}/${path}`, run.call))
    .catch(rethrowUnlessCorrupt)
    .then((found) => found instanceof QuorumError);
}

/** Reads the versions that look like saved ones, and mends what can be mended in place. */
async function examine(restoration: Restoration, histories: Histories, options: FilesOptions) {
  const { run, cluster } = restoration;
  const { saved } = histories;
  const listed = await asBeforeEncryption({ cluster, call: run.call }, histories);
  const existing: PresentVersion[] = [];
  for (const file of listed) {
    const mayCount = !file.isDeleteMarker && file.size > 0 && saved.some((entry) => isSame(entry, file));
    const readError = mayCount ? await readErrorOf(restoration, file, file === listed.at(-1)) : undefined;
    existing.push(readError === undefined ? file : { ...file, readError });
  }
  const wrapped = await restoreWrappings(restoration, { saved, existing }, options.namedKeys);
  const locked = await restoreLocks(restoration, { saved, existing }, options.target);
  return { existing, counted: new Set([...wrapped, ...locked]) };
}

/** A record outlives the loss of its content, so only a read proves that a version is there. */
async function readErrorOf({ run, cluster }: Restoration, file: PresentVersion, isCurrent: boolean) {
  // Naming a version takes a right of its own.
  const versionId = isCurrent ? undefined : file.versionId;
  try {
    const download = await cluster.read(file.name, { ...run.call, versionId, ciphertext: true });
    await downloading(download, (content) => content.writeTo(noop));
    return undefined;
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    if (code !== "corrupt" && code !== "not_found" && code !== "permission_denied") throw thrown;
    return message;
  }
}

/** Undoes a rewrap to a key that no gateway holds. @returns the entries that it has counted */
async function restoreWrappings(restoration: Restoration, { saved, existing }: Histories, namedKeys: RestoredKeys) {
  const { overwrite, dryRun } = restoration.options;
  const counted: Entry[] = [];
  for (const file of existing.filter(hasEnvelope)) {
    const entry = saved.find((one) => isSame(one, file));
    if (!entry) continue;
    if (!(await namedKeys.needsSavedWrapping({ saved: entry, existing: file }))) {
      await namedKeys.note(file);
      continue;
    }
    counted.push(entry);
    if (!overwrite) {
      const message = "the cluster has it under a key that no gateway holds; --overwrite mends that";
      leaveOut(restoration, entry, { count: "conflicts", message });
    } else if (dryRun || (await namedKeys.restoreWrapping(entry, file))) {
      namedKeys.expect(entry);
      countRestored(restoration, entry);
    } else leaveOut(restoration, entry, writtenMeanwhile);
  }
  return counted;
}

/** A lock may have been lifted on purpose, so it comes back only with `overwrite`. @returns the entries that it has counted */
async function restoreLocks(restoration: Restoration, { saved, existing }: Histories, target: Target) {
  const { run, cluster, options } = restoration;
  const counted: Entry[] = [];
  for (const entry of saved.filter(({ retention, legalHold }) => retention ?? legalHold)) {
    const copies = existing.filter((file) => isSame(entry, file));
    const file =
      copies.find((one) => hasSameId(entry, one)) ?? copies.find((one) => !lostLock(entry, one, run)) ?? copies.at(-1);
    const lock = file && lostLock(entry, file, run);
    if (!lock) continue;
    counted.push(entry);
    const conflict = (reason: string) =>
      leaveOut(restoration, entry, { count: "conflicts", message: `the cluster has it without its lock; ${reason}` });
    if (!target.objectLock) conflict("the bucket has no Object Lock");
    else if (!options.overwrite) conflict("--overwrite adds that");
    else {
      try {
        if (!options.dryRun) await cluster.lock(file.name, { ...run.call, ...lock, versionId: file.versionId });
        countRestored(restoration, entry);
      } catch (thrown) {
        const { code, message } = QuorumError.from(thrown);
        if (code !== "permission_denied" && code !== "not_found") throw thrown;
        conflict(message);
      }
    }
  }
  return counted;
}

/** @param hasNamedFile the path to restore has turned out to be a saved file */
function reportGaps(
  { options, result, saved, bucket }: Restoration,
  { hasNamedFile }: { hasNamedFile: boolean },
): void {
  const path = options.part?.path ?? "";
  const isWanted = (gap: ListingGap): boolean => {
    // The intact neighbors of lost files are the bounds of their gap.
    if (hasNamedFile) return gap.olderVersions && gapWithin(gap, path)?.from === path;
    return gapWithin(gap, path)?.from === path || gapWithin(gap, path.replace(/[^/]$/, "$&/")) !== undefined;
  };
  for (const gap of saved.gaps?.filter(isWanted) ?? []) {
    const message = `it may lack ${gapText(gap)}, which the cluster had lost before the backup; restore an earlier --snapshot too`;
    options.judgement.lose({ part: "content", subject: `bucket ${bucket}`, message });
    result.damaged += 1;
  }
}
