/** Filters and sorts the entries of a folder. */
import type { FileEntry } from "../../../../src/api/index.js";

export interface Order {
  readonly by: "name" | "size" | "modifiedAtMs";
  readonly isDescending: boolean;
}

/** @param entries in the cluster's order, which is by name */
export function arrange(
  entries: readonly FileEntry[],
  options: { readonly prefix: string; readonly filter: string; readonly order: Order },
): readonly FileEntry[] {
  const { by, isDescending } = options.order;
  const filter = folded(options.filter);
  const found =
    filter === "" ? entries : entries.filter(({ path }) => folded(path.slice(options.prefix.length)).includes(filter));
  if (by === "name") return isDescending ? found.toReversed() : found;
  // Folders have neither a size nor a time, so they come last.
  const files = found
    .filter((entry) => entry.kind === "file")
    .sort((a, b) => (isDescending ? b[by] - a[by] : a[by] - b[by]));
  return [...files, ...found.filter(({ kind }) => kind === "directory")];
}

/**
 * Normalizes Unicode, because macOS stores accents as combining characters, while keyboards produce composed ones.
 */
function folded(text: string): string {
  return text.normalize().toLowerCase();
}
