/** The entries of a folder, fetched page by page on demand. */
import { effect, signal } from "alien-signals";
import type { FileEntry, PastView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { retryingFailure } from "../../ui/failure.js";
import { formatCount } from "../../ui/format.js";
import { onCleanup, untracked } from "../../ui/scope.js";

/** The most that the server sends at once. */
export const pageEntries = 1000;
/** The browser can hold, filter and sort this many and stay quick. */
export const entriesMax = 100_000;

export interface Folder {
  readonly bucket: string;
  /** Empty, or with a slash at its end. */
  readonly prefix: string;
  /** Undefined: the files as they are now. */
  readonly past?: PastView | undefined;
}

interface Pages {
  readonly entries: readonly FileEntry[];
  /** Where the next page begins; null after the last page. */
  readonly nextAfter: string | null;
  readonly isPartial: boolean;
}

export interface Listing {
  readonly entries: () => readonly FileEntry[];
  readonly isComplete: () => boolean;
  /** Why some entries will never be listed; empty if all can be. */
  readonly gap: () => string;
  /** Some of the needed entries have not arrived yet. */
  readonly isLoading: () => boolean;
  readonly errorText: () => string;
  /** Keeps showing the old entries until the new ones have arrived. */
  readonly refresh: () => void;
}

const noPages: Pages = { entries: [], nextAfter: "", isPartial: false };

export function folderListing(folder: Folder, neededEntries: () => number): Listing {
  const pages = signal(noPages);
  const abort = new AbortController();
  const failure = retryingFailure(refresh);
  let isFetching = false;
  /** A refresh was requested: fetch again from the first page. */
  let isStale = false;

  const needsMore = ({ entries, nextAfter }: Pages): boolean =>
    nextAfter !== null && entries.length < Math.min(entriesMax, neededEntries());

  async function withNextPage({ entries, nextAfter }: Pages): Promise<Pages> {
    const page = await api.files({ ...folder, after: nextAfter ?? "", limit: pageEntries }, abort.signal);
    // The empty file that stands for the folder itself is of no interest inside it.
    const added = page.entries.filter(
      (entry) => entry.path !== folder.prefix || entry.kind !== "file" || entry.size > 0,
    );
    return { entries: [...entries, ...added], nextAfter: page.nextAfter, isPartial: page.isPartial };
  }

  async function fetchNeededPages(): Promise<void> {
    if (isFetching) return;
    isFetching = true;
    try {
      while (isStale || needsMore(untracked(pages))) {
        const isRefresh = isStale;
        isStale = false;
        let next = await withNextPage(isRefresh ? noPages : untracked(pages));
        while (isRefresh && needsMore(next)) next = await withNextPage(next);
        failure.set(undefined);
        pages(next);
      }
    } catch (error) {
      if (!abort.signal.aborted) failure.set(error);
    } finally {
      isFetching = false;
    }
  }

  function refresh(): void {
    isStale = true;
    void fetchNeededPages();
  }

  effect(() => {
    if (needsMore(pages())) void fetchNeededPages();
  });
  onCleanup(() => abort.abort());
  return {
    entries: () => pages().entries,
    isComplete: () => pages().nextAfter === null,
    gap: () => gapOf(pages()),
    isLoading: () => needsMore(pages()),
    errorText: failure.text,
    refresh,
  };
}

function gapOf({ entries, nextAfter, isPartial }: Pages): string {
  if (isPartial) return "This folder is listed only in part: your access key may not list all of it.";
  if (nextAfter === null || entries.length < entriesMax) return "";
  return `This folder is listed only in part: the console shows its first ${formatCount(entries.length)} items.`;
}
