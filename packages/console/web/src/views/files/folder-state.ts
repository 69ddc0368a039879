/** What is shown of a folder, and what is selected in it. */
import { computed, effect, signal } from "alien-signals";
import type { FileEntry } from "../../../../src/api/index.js";
import { batch, untracked } from "../../ui/scope.js";
import { filterAndSort, type Order } from "./arrange.js";
import { type Folder, folderListing } from "./listing.js";
import { versioningOf } from "./past.js";
import type { ViewState } from "./view-state.js";

/** Enough rows for a few screens. */
const rowsPerPage = 100;

export type FolderState = ReturnType<typeof folderState>;

export function folderState(folder: Folder, saved: ViewState | undefined) {
  const filter = signal(saved?.filter ?? "");
  const order = signal<Order>(saved?.order ?? { by: "name", isDescending: false });
  /** How many of the matching entries are shown at most. */
  const rows = signal(saved?.rows ?? rowsPerPage);
  /** The path of the row that last had the focus. */
  const current = signal(saved?.current);
  const selectedPaths = signal<ReadonlySet<string>>(new Set());
  /** True while "select all" waits for the rest of the folder to load. */
  const isSelectingAll = signal(false);
  let rangeAnchor: string | undefined;

  // The cluster lists by name. Any other order, a filter or "select all" needs the whole folder.
  const needsAll = computed(() => filter() !== "" || order().by !== "name" || order().isDescending || isSelectingAll());
  // After "select all", more entries are selected than shown, and a refresh must load all of them again.
  const neededEntries = computed(() => (needsAll() || selectedPaths().size > rows() ? Infinity : rows()));
  const listing = folderListing(folder, () => neededEntries());
  const matches = computed(() => filterAndSort(listing.entries(), { ...folder, filter: filter(), order: order() }));
  const shown = computed(() => matches().slice(0, rows()));
  /** Never includes what the filter hides. */
  const selected = computed(() => matches().filter(({ path }) => selectedPaths().has(path)));

  effect(() => {
    if (!isSelectingAll() || neededEntries() !== Infinity || listing.isLoading()) return;
    // Wait until the matches include the last page.
    queueMicrotask(() => {
      selectedPaths(new Set(untracked(matches).map(({ path }) => path)));
      isSelectingAll(false);
    });
  });

  const applyAndScrollToTop = (change: () => void): void => {
    batch(() => {
      change();
      current(undefined);
      rows(rowsPerPage);
    });
    scrollTo(0, 0);
  };

  return {
    folder,
    versioning: versioningOf(folder.bucket),
    listing,
    filter,
    order,
    rows,
    current,
    matches,
    shown,
    selected,
    filterBy: (text: string): void => applyAndScrollToTop(() => filter(text)),
    /** Sorting by the same column again reverses the order. Sizes and times start with the largest and the newest. */
    sortBy: (by: Order["by"]): void =>
      applyAndScrollToTop(() =>
        order({ by, isDescending: untracked(order).by === by ? !untracked(order).isDescending : by !== "name" }),
      ),
    showMore: (): void => rows(untracked(shown).length + rowsPerPage),
    isSelected: ({ path }: FileEntry): boolean => selectedPaths().has(path),
    selectAll: (): void => isSelectingAll(true),
    selectNone: (): void => {
      isSelectingAll(false);
      selectedPaths(new Set());
    },
    /** @param options.isRange also affects the entries between this one and the previously selected one */
    select: ({ path }: FileEntry, options: { readonly isSelected: boolean; readonly isRange?: boolean }): void => {
      const shownPaths = untracked(shown).map((entry) => entry.path);
      const to = shownPaths.indexOf(path);
      const from =
        options.isRange && rangeAnchor !== undefined && shownPaths.includes(rangeAnchor)
          ? shownPaths.indexOf(rangeAnchor)
          : to;
      const next = new Set(untracked(selectedPaths));
      for (const pathInRange of shownPaths.slice(Math.min(from, to), Math.max(from, to) + 1)) {
        if (options.isSelected) next.add(pathInRange);
        else next.delete(pathInRange);
      }
      rangeAnchor = path;
      selectedPaths(next);
    },
  };
}
