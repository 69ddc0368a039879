/** The commands for a folder's entries, shared by the row buttons, the keyboard shortcuts and the toolbar. */
import type { FileEntry } from "../../../../src/api/index.js";
import { may, type Right } from "../../rights.js";
import type { IconName } from "../../ui/icons.js";
import { renameEntry, restoreEntries } from "./actions.js";
import { deleteEntries } from "./delete.js";
import { downloadEntries } from "./download-entries.js";
import type { FolderState } from "./folder-state.js";
import { shareFile } from "./share.js";

export interface Command {
  readonly label: string;
  readonly icon: IconName;
  /** As in `KeyboardEvent.key`. */
  readonly key?: string;
  readonly isOffered: (entries: readonly FileEntry[]) => boolean;
  readonly run: (entries: readonly FileEntry[]) => unknown;
}

export function commandsOf(state: FolderState): readonly Command[] {
  const { folder } = state;
  const { bucket } = folder;
  const allows = (rights: readonly Right[], entries: readonly FileEntry[]): boolean =>
    entries.every(({ path }) => may(rights, { bucket, path }));
  const isOneFile = (entries: readonly FileEntry[]): boolean => entries.length === 1 && entries[0]?.kind === "file";
  /** @param outcome of the command's dialog: undefined if the user cancelled, else whether all files were changed */
  const refresh = (outcome: boolean | undefined): void => {
    if (outcome === undefined) return;
    state.selectNone();
    state.listing.refresh();
  };
  /** A selection of all that is listed looks like the whole folder. */
  const gapOf = (entries: readonly FileEntry[]): string =>
    entries.length === state.matches().length ? state.listing.gap() : "";
  const remove: Command = {
    label: "Delete",
    icon: "trash",
    key: "Delete",
    isOffered: (entries) => allows([folder.past === "deleted" ? "purge" : "delete"], entries),
    run: (entries) =>
      deleteEntries(folder, entries, { versioning: state.versioning, gap: gapOf(entries) }).then(refresh),
  };
  const download: Command = {
    label: "Download",
    icon: "download",
    // A ZIP file has current versions only.
    isOffered: (entries) => allows(["read"], entries) && (folder.past === undefined || isOneFile(entries)),
    run: (entries) => downloadEntries(folder, entries),
  };
  const restore: Command = {
    label: "Restore",
    icon: "restore",
    // `changedAtMs` is null for a version that is still the current one, which needs no restoring.
    isOffered: (entries) =>
      allows(["read", "write"], entries) &&
      entries.some((entry) => entry.kind !== "file" || entry.past?.changedAtMs !== null),
    run: (entries) => restoreEntries(folder, entries, gapOf(entries)).then(refresh),
  };
  if (folder.past === "deleted") return [restore, download, remove];
  if (folder.past !== undefined) return [restore, download];
  return [
    {
      label: "Share",
      icon: "link",
      isOffered: (entries) => isOneFile(entries) && allows(["read"], entries),
      run: ([entry]) => entry && shareFile({ bucket, path: entry.path }),
    },
    download,
    {
      label: "Rename",
      icon: "edit",
      key: "F2",
      isOffered: (entries) => entries.length === 1 && allows(["read", "write", "delete"], entries),
      run: ([entry]) => entry && renameEntry(folder, entry).then(({ outcome }) => refresh(outcome)),
    },
    remove,
  ];
}
