/** A folder: find files in it, select them, and add more. */
import { computed, effect } from "alien-signals";
import { button, iconButton } from "../../ui/button.js";
import { faultNote } from "../../ui/failure.js";
import { formatCount, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { listen } from "../../ui/listen.js";
import { onEnd, untracked } from "../../ui/scope.js";
import { outageNote } from "../buckets/outage.js";
import { totals } from "../uploads/queue.js";
import { dropTarget, uploadButtons } from "../uploads/sources.js";
import { deleteEntries } from "./delete-entries.js";
import { downloadEntries } from "./download-entries.js";
import { entryTable, focusCurrentRow } from "./entry-table.js";
import { type FolderState, folderState } from "./folder-state.js";
import { entriesMax, type Folder } from "./listing.js";
import { placeIn, rememberPlace } from "./places.js";
import { trail } from "./trail.js";

/** How often the folder refreshes while uploads complete. */
const refreshEveryMs = 1_000;

export function folderPage(folder: Folder): HTMLElement {
  const state = folderState(folder, placeIn(folder));
  const { listing } = state;
  refreshAfterUploads(state);
  const page = h(
    "section",
    { class: "panel folder", "aria-label": "Folder" },
    h("header", {}, trail(folder.bucket, folder.prefix), h("div", { class: "row end" }, uploadButtons(folder))),
    outageNote(folder.bucket),
    toolbar(state),
    faultNote(listing.fault, listing.refresh),
    entryTable(state),
    tableEnd(state),
    dropTarget(folder),
  );
  // Registered last, so that its cleanup runs first, while the rows still give the page its height.
  keepPlace(state);
  return page;
}

function refreshAfterUploads({ listing }: FolderState): void {
  let seen = untracked(totals).stored;
  const timer = setInterval(() => {
    if (seen !== untracked(totals).stored) listing.refresh();
    seen = untracked(totals).stored;
  }, refreshEveryMs);
  onEnd(() => clearInterval(timer));
}

function keepPlace({ folder, listing, filter, order, rows, current }: FolderState): void {
  const earlierY = placeIn(folder)?.scrollY ?? 0;
  let isRestored = false;
  effect(() => {
    if (isRestored || listing.isLoading()) return;
    isRestored = true;
    // Scroll only after the rows have been added.
    queueMicrotask(() => {
      scrollTo(0, earlierY);
      if (untracked(current) !== undefined || document.activeElement?.id === "main") focusCurrentRow();
    });
  });
  rememberPlace(folder, () => ({
    filter: untracked(filter),
    order: untracked(order),
    rows: untracked(rows),
    current: untracked(current),
    scrollY: isRestored ? scrollY : earlierY,
  }));
}

function toolbar(state: FolderState): HTMLElement {
  const { selected } = state;
  const filter: HTMLInputElement = h("input", {
    type: "search",
    placeholder: "Filter by name",
    "aria-label": "Filter by name",
    "aria-keyshortcuts": "/",
    spellcheck: "false",
    value: untracked(state.filter),
    oninput: () => state.filterBy(filter.value),
    onkeydown: (event) => {
      if (event.isComposing || (event.key !== "ArrowDown" && event.key !== "Enter")) return;
      event.preventDefault();
      focusCurrentRow();
    },
  });
  listen("keydown", (event) => {
    if (event.key !== "/" || event.target === filter) return;
    event.preventDefault();
    filter.focus({ preventScroll: true });
    filter.select();
  });
  const clear = (): void => {
    state.selectNone();
    focusCurrentRow();
  };
  return h(
    "div",
    { class: "row toolbar" },
    filter,
    h("span", { class: "muted small", role: "status" }, () => countText(state)),
    h(
      "div",
      {
        class: "row end selection",
        role: "group",
        "aria-label": "Selection",
        hidden: () => selected().length === 0,
      },
      h("strong", { role: "status" }, () => `${formatCount(selected().length)} selected`),
      button([icon("download"), "Download"], () => downloadEntries(state.folder, untracked(selected)), {
        class: "button end",
      }),
      button([icon("trash"), "Delete"], () => deleteEntries(state, untracked(selected)), { class: "button danger" }),
      iconButton("close", "Clear the selection", clear),
    ),
  );
}

function countText({ listing, matches, filter }: FolderState): string {
  if (listing.isLoading()) return listing.fault() === "" ? "Loading …" : "";
  const { length } = listing.entries();
  const part = length >= entriesMax ? "only the first " : "more than ";
  const all = `${listing.isComplete() ? "" : part}${plural(length, "item")}`;
  return filter() === "" ? all : `${formatCount(matches().length)} of ${all}`;
}

/** The end of the table. More rows are loaded before it scrolls into view. */
function tableEnd({ listing, matches, shown, showMore }: FolderState): HTMLElement {
  const hasMore = computed(
    () => shown().length < matches().length || (!listing.isComplete() && listing.entries().length < entriesMax),
  );
  const end = h(
    "div",
    { class: "table-end" },
    h("p", { class: "empty", hidden: () => listing.isLoading() || shown().length > 0 }, () =>
      listing.entries().length === 0
        ? "This folder is empty. Drop files or folders here to upload them."
        : "No name in this folder matches the filter.",
    ),
    h(
      "p",
      { class: "muted small more wide-only", hidden: () => hasMore() || shown().length === 0 },
      Object.entries({ "/": "filter", "↑ ↓": "move", Space: "select", Enter: "open", Del: "delete" }).map(
        ([key, action]) => [h("kbd", {}, key), action],
      ),
    ),
  );
  effect(() => {
    if (!hasMore() || shown().length === 0 || listing.isLoading()) return;
    const observer = new IntersectionObserver(
      (changes) => {
        if (changes.some(({ isIntersecting }) => isIntersecting)) showMore();
      },
      { rootMargin: "800px" },
    );
    observer.observe(end);
    onEnd(() => observer.disconnect());
  });
  return end;
}
