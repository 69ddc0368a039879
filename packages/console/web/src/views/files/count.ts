/** Finds the files of a selection, or all their versions. */
import type { FileEntry, FilePage } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { formatCount } from "../../ui/format.js";
import { entriesMax, type Folder, pageEntries } from "./listing.js";

export type ListedFile = Extract<FileEntry, { kind: "file" }>;

export interface Count {
  /** Of versions, the current ones come last. */
  readonly files: readonly ListedFile[];
  readonly noun: "file" | "version";
  /** The access key may list only a part of a selected folder. */
  readonly isPartial: boolean;
}

interface Selection {
  readonly folder: Folder;
  readonly entries: readonly FileEntry[];
  readonly isOfVersions: boolean;
  /** Suggested if there are too many files for the page. */
  readonly command: string;
}

/** In a view of the past, leaves out the files that have not changed since. */
export async function countFiles(selection: Selection, abort: AbortSignal): Promise<Count> {
  const { folder, entries, isOfVersions } = selection;
  const noun = isOfVersions ? "version" : "file";
  const isAffected = (entry: FileEntry): entry is ListedFile =>
    entry.kind === "file" && entry.past?.changedAtMs !== null;
  const selected = entries.filter(isAffected);
  const files = isOfVersions ? [] : selected.slice();
  let isPartial = false;
  /** @param only undefined stands for everything below the prefix, which includes its subfolders */
  const addFrom = async (prefix: string, only?: ReadonlySet<string>): Promise<void> => {
    const past = isOfVersions ? "versions" : folder.past;
    const query = { ...folder, prefix, past, delimiter: only ? "/" : "", limit: pageEntries } as const;
    let afterVersion: number | undefined;
    for (let after: string | null = ""; after !== null;) {
      const page: FilePage = await api.files({ ...query, after, afterVersion }, abort);
      files.push(...page.entries.filter(isAffected).filter(({ path }) => only?.has(path) ?? true));
      if (files.length > entriesMax) {
        throw new Error(`For more than ${formatCount(entriesMax)} ${noun}s, use ${alternativeTo(selection)}.`);
      }
      isPartial ||= !only && page.isPartial;
      const last = page.entries.at(-1);
      afterVersion = last?.kind === "file" ? last.stored?.sequence : undefined;
      after = page.nextAfter;
    }
  };
  if (isOfVersions && selected[0]) {
    await addFrom(selected.length === 1 ? selected[0].path : folder.prefix, new Set(selected.map(({ path }) => path)));
  }
  for (const { kind, path } of entries) if (kind === "directory") await addFrom(path);
  return { files: isOfVersions ? inOrderOfPurging(files, folder) : files, noun, isPartial };
}

function alternativeTo({ folder, isOfVersions, command }: Selection): string {
  if (!isOfVersions) return `quorumfs ${command}`;
  // `--all-versions` would also delete the files that exist.
  return folder.past === "deleted" ? "a lifecycle rule with --expire-deleted" : `quorumfs ${command} --all-versions`;
}

/**
 * Gives each version the state of its file, which is the condition for deleting it. The current ones go last, so that
 * no older one becomes current if the work ends early. The view of deleted files spares the files that exist.
 */
function inOrderOfPurging(versions: readonly ListedFile[], { past }: Folder): readonly ListedFile[] {
  const currentByPath = new Map(
    versions.flatMap(({ path, version, stored }) =>
      stored?.isLatest ? [[path, stored.isDeleteMarker ? 0 : version]] : [],
    ),
  );
  return versions
    .flatMap((file): ListedFile | [] => {
      const currentVersion = currentByPath.get(file.path);
      if (!file.stored || currentVersion === undefined || (past === "deleted" && currentVersion !== 0)) return [];
      return { ...file, past: { versionId: file.stored.versionId, currentVersion, changedAtMs: null } };
    })
    .sort((a, b) => Number(a.stored?.isLatest) - Number(b.stored?.isLatest));
}
