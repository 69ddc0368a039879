/** Filters and sorts the entries of a folder. */
import type { FileEntry } from "../../../../src/api/index.js";

export interface Order {
  readonly by: "name" | "size" | "modifiedAtMs";
  readonly isDescending: boolean;
}

/** @param entries in the cluster's order, which is by name */
export function filterAndSort(
  entries: readonly FileEntry[],
  options: { readonly prefix: string; readonly filter: string; readonly order: Order },
): readonly FileEntry[] {
  const { by, isDescending } = options.order;
  const filter = foldForSearch(options.filter);
  const matches =
    filter === ""
      ? entries
      : entries.filter(({ path }) => foldForSearch(path.slice(options.prefix.length)).includes(filter));
  if (by === "name") return isDescending ? matches.toReversed() : matches;
  // Folders have neither a size nor a time, so they come last.
  const files = matches
    .filter((entry) => entry.kind === "file")
    .sort((a, b) => (isDescending ? b[by] - a[by] : a[by] - b[by]));
  return [...files, ...matches.filter(({ kind }) => kind === "directory")];
}

/**
 * Normalizes Unicode, because macOS stores accents as combining characters, while keyboards produce composed ones.
 */
function foldForSearch(text: string): string {
  return text.normalize().toLowerCase();
}
