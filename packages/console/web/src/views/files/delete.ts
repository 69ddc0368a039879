/** Deletes files and folders, and in a versioned bucket also their versions. */
import { signal } from "alien-signals";
import type { BulkReport, FileEntry } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { may } from "../../rights.js";
import { checkbox } from "../../ui/checkbox.js";
import { keyed } from "../../ui/dynamic.js";
import { textField } from "../../ui/fields.js";
import type { Child } from "../../ui/h.js";
import { subjectOf } from "./actions.js";
import { bulkDialog } from "./bulk-dialog.js";
import type { ListedFile } from "./count.js";
import type { Folder } from "./listing.js";
import type { Versioning } from "./past.js";

/**
 * In the view of deleted files, and for a whole bucket, this always deletes the versions too.
 *
 * @param options.gap why the listing that the entries were selected from is incomplete
 * @returns undefined if the user cancelled; otherwise whether all files were deleted
 */
export function deleteEntries(
  folder: Folder,
  entries: readonly FileEntry[],
  { versioning, gap = "" }: { readonly versioning: () => Versioning; readonly gap?: string },
) {
  const { bucket } = folder;
  const allows = (right: "purge" | "bypass"): boolean => entries.every(({ path }) => may(right, { bucket, path }));
  const isBucket = entries[0]?.path === "";
  const isAlwaysOfVersions = folder.past === "deleted" || (isBucket && versioning().versioning !== null);
  const [isOfVersions, bypasses] = [signal(isAlwaysOfVersions), signal(false)];
  const options = (): Child => [
    keyed(
      () => !isAlwaysOfVersions && versioning().versioning !== null && allows("purge"),
      (isOffered) =>
        isOffered ? checkbox({ label: "Delete all versions, for good", value: isOfVersions }) : undefined,
    ),
    keyed(
      () => isOfVersions() && versioning().hasLock && allows("bypass"),
      (isOffered) => (isOffered ? checkbox({ label: bypassLabel, value: bypasses }) : undefined),
    ),
  ];
  // Of the characters in a bucket's name, only the dot means something in a pattern.
  const input = { required: true, pattern: bucket.replaceAll(".", "\\.") };
  return bulkDialog({
    folder,
    entries,
    gap,
    title: isBucket ? `Empty the bucket ${bucket}?` : `Delete ${subjectOf(entries)}?`,
    words: { verb: "Delete", done: "Deleted", command: "rm -r" },
    isDanger: true,
    ...(isBucket && { fields: () => textField({ label: "Type the bucket's name", value: signal(""), input }) }),
    options,
    isOfVersions: () => isOfVersions(),
    consequence: (files, count) => {
      const state = isOfVersions() ? null : versioning().versioning;
      // The size is that of the current versions, which may be the ones that stay.
      if (state === "suspended")
        return `This deletes ${count} for everyone. Only versions that were written while versioning was on stay.`;
      return `This deletes ${files} for everyone${state ? ". Deleted files can be restored." : ", and cannot be undone."}`;
    },
    job: (all) =>
      isOfVersions()
        ? {
            // It removes only the versions that the dialog has counted.
            paths: [],
            keptBecause: "of files that are locked, or that changed in the meantime",
            perform: purger(bucket, bypasses()),
          }
        : {
            paths: all.map(({ path }) => path),
            keptBecause: "that changed in the meantime",
            perform: (files) =>
              api.deleteFiles({ bucket, files: files.map(({ path, version }) => ({ path, version })) }),
          },
  });
}

export const bypassLabel = "Override a retention in governance mode";

/** A file keeps its current version or delete marker if an older version stays, since that would become current. */
function purger(bucket: string, bypassGovernance: boolean): (files: readonly ListedFile[]) => Promise<BulkReport> {
  const keptPaths = new Set<string>();
  const purge = async (versions: readonly ListedFile[]): Promise<BulkReport["failures"]> => {
    const files = versions.flatMap(({ path, past }) =>
      past ? { path, versionId: past.versionId, currentVersion: past.currentVersion } : [],
    );
    if (files.length === 0) return [];
    const { failures } = await api.purgeVersions({ bucket, files }, { bypassGovernance });
    for (const { path } of failures) keptPaths.add(path);
    return failures;
  };
  return async (files) => {
    const ofOlder = await purge(files.filter(({ stored }) => !stored?.isLatest));
    const current = files.filter(({ stored }) => stored?.isLatest);
    const kept = current
      .filter(({ path }) => keptPaths.has(path))
      .map(({ path }) => ({ path, code: "precondition_failed", message: "an older version stays" }) as const);
    return { failures: [...ofOlder, ...kept, ...(await purge(current.filter(({ path }) => !keptPaths.has(path))))] };
  };
}
