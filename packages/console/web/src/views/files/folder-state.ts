/** What is shown of a folder, and what is selected in it. */
import { computed, effect, signal } from "alien-signals";
import type { FileEntry } from "../../../../src/api/index.js";
import { batch, untracked } from "../../ui/scope.js";
import { arrange, type Order } from "./arrange.js";
import { type Folder, folderListing } from "./listing.js";
import { versioningOf } from "./past.js";
import type { Place } from "./places.js";

/** Enough rows for a few screens. */
const rowsAtOnce = 100;

export type FolderState = ReturnType<typeof folderState>;

export function folderState(folder: Folder, place: Place | undefined) {
  const filter = signal(place?.filter ?? "");
  const order = signal<Order>(place?.order ?? { by: "name", isDescending: false });
  const rows = signal(place?.rows ?? rowsAtOnce);
  const current = signal(place?.current);
  const paths = signal<ReadonlySet<string>>(new Set());
  const isSelectingAll = signal(false);
  let anchor: string | undefined;

  // The cluster lists by name. Any other order, a filter or "select all" needs the whole folder.
  const needsAll = computed(() => filter() !== "" || order().by !== "name" || order().isDescending || isSelectingAll());
  const wanted = computed(() => (needsAll() || paths().size > rows() ? Infinity : rows()));
  const listing = folderListing(folder, () => wanted());
  const matches = computed(() => arrange(listing.entries(), { ...folder, filter: filter(), order: order() }));
  const shown = computed(() => matches().slice(0, rows()));
  /** Never includes what the filter hides. */
  const selected = computed(() => matches().filter(({ path }) => paths().has(path)));

  effect(() => {
    if (!isSelectingAll() || wanted() !== Infinity || listing.isLoading()) return;
    // Wait until the matches include the last page.
    queueMicrotask(() => {
      paths(new Set(untracked(matches).map(({ path }) => path)));
      isSelectingAll(false);
    });
  });

  const fromTheTop = (change: () => void): void => {
    batch(() => {
      change();
      current(undefined);
      rows(rowsAtOnce);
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
    filterBy: (text: string): void => fromTheTop(() => filter(text)),
    /** Sorting by the same column again reverses the order. Sizes and times start with the largest and the newest. */
    sortBy: (by: Order["by"]): void =>
      fromTheTop(() =>
        order({ by, isDescending: untracked(order).by === by ? !untracked(order).isDescending : by !== "name" }),
      ),
    showMore: (): void => rows(untracked(shown).length + rowsAtOnce),
    isSelected: ({ path }: FileEntry): boolean => paths().has(path),
    selectAll: (): void => isSelectingAll(true),
    selectNone: (): void => {
      isSelectingAll(false);
      paths(new Set());
    },
    /** @param options.isRange also affects the entries between this one and the previously selected one */
    select: ({ path }: FileEntry, options: { readonly isSelected: boolean; readonly isRange?: boolean }): void => {
      const all = untracked(shown).map((entry) => entry.path);
      const to = all.indexOf(path);
      const from = options.isRange && anchor !== undefined && all.includes(anchor) ? all.indexOf(anchor) : to;
      const next = new Set(untracked(paths));
      for (const one of all.slice(Math.min(from, to), Math.max(from, to) + 1)) {
        if (options.isSelected) next.add(one);
        else next.delete(one);
      }
      anchor = path;
      paths(next);
    },
  };
}
