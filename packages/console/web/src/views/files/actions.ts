/** Restores and renames files and folders, and creates folders. */
import { signal } from "alien-signals";
import type { FileEntry } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { linkToFolder } from "../../router.js";
import { formDialog } from "../../ui/form-dialog.js";
import { plural } from "../../ui/format.js";
import { pathField } from "../../ui/path-field.js";
import { bulkDialog } from "./bulk-dialog.js";
import type { Folder } from "./listing.js";

export function subjectOf(entries: readonly FileEntry[]): string {
  if (entries.length !== 1) return plural(entries.length, "item");
  return entries[0]?.kind === "file" ? "this file" : "this folder";
}

/**
 * @param entries from a listing of the folder's deleted files, or of its files at an earlier time
 * @returns undefined if the user cancelled; otherwise whether all files were restored
 */
export function restoreEntries(folder: Folder, entries: readonly FileEntry[], gap: string) {
  return bulkDialog({
    gap,
    folder,
    entries,
    title: `Restore ${subjectOf(entries)}?`,
    words: { verb: "Restore", done: "Restored", command: folder.past === "deleted" ? "undelete -r" : "restore -r" },
    consequence: (files) =>
      folder.past === "deleted"
        ? `This brings back ${files}.`
        : `This resets ${files} to that time. Files that were added since then stay.`,
    job: (all) => ({
      // A null version that is restored lives on in its copy.
      paths: all.flatMap(({ path, past }) => (past?.versionId === "null" ? [] : path)),
      keptBecause: "that changed in the meantime",
      perform: (files) =>
        api.restoreFiles({
          bucket: folder.bucket,
          files: files.flatMap(({ path, past }) =>
            past ? { path, versionId: past.versionId, currentVersion: past.currentVersion } : [],
          ),
        }),
    }),
  });
}

/** @returns the new path, and an `outcome`: undefined if the user cancelled, otherwise whether all files were moved */
export async function renameEntry({ bucket }: Pick<Folder, "bucket">, entry: FileEntry) {
  const isFolder = entry.kind === "directory";
  const typedPath = signal(isFolder ? entry.path.slice(0, -1) : entry.path);
  const newPath = (): string => {
    if (isFolder) return typedPath().endsWith("/") ? typedPath() : `${typedPath()}/`;
    // As with mv, a path that ends with a slash is the folder to move the file into.
    return typedPath().endsWith("/") ? typedPath() + entry.path.replace(/^.*\//s, "") : typedPath();
  };
  const selectName = ({ target }: Event): void => {
    if (target instanceof HTMLInputElement)
      target.setSelectionRange(typedPath().lastIndexOf("/") + 1, typedPath().length);
  };
  const outcome = await bulkDialog({
    folder: { bucket, prefix: "" },
    entries: [entry],
    title: `Rename or move ${subjectOf([entry])}`,
    words: { verb: "Rename", done: "Renamed", command: "mv -r" },
    fields: () =>
      pathField({
        label: `New path in ${bucket}`,
        value: typedPath,
        stored: entry.path,
        problem: () => (newPath() === entry.path ? "That is its path already. Type another one." : ""),
        input: { required: true, onfocus: selectName },
      }),
    consequence: (files) => `This moves ${files}. Nothing is overwritten, and older versions are not moved.`,
    job: (all) => {
      const target = newPath();
      const moveOf = ({ path }: { readonly path: string }) => ({ path, to: target + path.slice(entry.path.length) });
      return {
        paths: all.map(moveOf).flatMap(({ path, to }) => [path, to]),
        sparesCurrent: true,
        keptBecause: "whose new name is taken, or that changed in the meantime",
        perform: (files) => api.moveFiles({ bucket, files: files.map(moveOf) }),
      };
    },
  });
  return { outcome, path: newPath() };
}

/** A folder without files exists only as an empty file with the folder's name, as in S3. */
export async function createFolder({ bucket, prefix }: Folder): Promise<void> {
  const name = signal("");
  const path = await formDialog({
    title: "New folder",
    action: "Create folder",
    build: () => pathField({ label: "Name", value: name, input: { required: true } }),
    submit: async () => (await api.createFolder({ bucket, path: prefix + name().replace(/\/?$/, "/") })).file.path,
  });
  if (path !== undefined) location.hash = linkToFolder({ bucket, prefix: path });
}
