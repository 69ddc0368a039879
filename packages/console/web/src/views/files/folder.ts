/** The page of a folder, on which the user filters, selects and uploads files. */
import { computed, effect } from "alien-signals";
import { mayWriteIn } from "../../rights.js";
import { button, iconButton } from "../../ui/button.js";
import { keyed } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatCount, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { listen } from "../../ui/listen.js";
import { onCleanup, untracked } from "../../ui/scope.js";
import { note } from "../../ui/state.js";
import { outageNote } from "../buckets/outage.js";
import { totals } from "../uploads/queue.js";
import { dropTarget, uploadButtons } from "../uploads/sources.js";
import { createFolder } from "./actions.js";
import { type Command, commandsOf } from "./commands.js";
import { entryTable, focusCurrentRow } from "./entry-table.js";
import { type FolderState, folderState } from "./folder-state.js";
import { entriesMax, type Folder } from "./listing.js";
import { pastSwitch, timeChooser } from "./past.js";
import { savedViewState, rememberViewState } from "./view-state.js";
import { requestUpload } from "./share.js";
import { breadcrumbs } from "./breadcrumbs.js";

/** How often the folder refreshes while uploads complete. */
const refreshEveryMs = 1_000;

export function folderPage(folder: Folder): HTMLElement {
  const state = folderState(folder, savedViewState(folder));
  const { listing } = state;
  const commands = commandsOf(state);
  const isWritable = folder.past === undefined && mayWriteIn(folder);
  refreshAfterUploads(state);
  const page = h(
    "section",
    { class: "panel folder", "aria-label": "Folder" },
    h(
      "header",
      {},
      breadcrumbs({ ...folder, path: folder.prefix }),
      isWritable && addButtons(folder),
      typeof folder.past === "number" && timeChooser(folder, folder.past),
    ),
    outageNote(folder.bucket),
    keyed(listing.gap, (gap) => (gap === "" ? undefined : note("warning", gap))),
    toolbar(state, commands),
    errorNote(listing.errorText, listing.refresh),
    entryTable(state, commands),
    tableEnd(state, isWritable),
    isWritable && dropTarget(folder),
  );
  // Registered last, so that its cleanup runs first, while the rows still give the page its height.
  keepViewState(state);
  return page;
}

function addButtons(folder: Folder): HTMLElement {
  return h(
    "div",
    { class: "row end add-files" },
    button([icon("plus"), "New folder"], () => createFolder(folder)),
    button([icon("link"), "Upload link"], () => requestUpload(folder)),
    uploadButtons(folder),
  );
}

function refreshAfterUploads({ listing }: FolderState): void {
  let lastStoredCount = untracked(totals).stored;
  const timer = setInterval(() => {
    if (lastStoredCount !== untracked(totals).stored) listing.refresh();
    lastStoredCount = untracked(totals).stored;
  }, refreshEveryMs);
  onCleanup(() => clearInterval(timer));
}

function keepViewState({ folder, listing, filter, order, rows, current }: FolderState): void {
  const savedScrollY = savedViewState(folder)?.scrollY ?? 0;
  let isRestored = false;
  effect(() => {
    if (isRestored || listing.isLoading()) return;
    isRestored = true;
    // Scroll only after the rows have been added.
    queueMicrotask(() => {
      scrollTo(0, savedScrollY);
      if (untracked(current) !== undefined || document.activeElement?.id === "main") focusCurrentRow();
    });
  });
  rememberViewState(folder, () => ({
    filter: untracked(filter),
    order: untracked(order),
    rows: untracked(rows),
    current: untracked(current),
    scrollY: isRestored ? scrollY : savedScrollY,
  }));
}

function toolbar(state: FolderState, commands: readonly Command[]): HTMLElement {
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
    if (event.key !== "/" || isTyping(event)) return;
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
    pastSwitch(state.folder, () => state.versioning().versioning !== null),
    h(
      "div",
      {
        class: "row end selection",
        role: "group",
        "aria-label": "Selection",
        hidden: () => selected().length === 0,
      },
      h("strong", { role: "status" }, () => `${formatCount(selected().length)} selected`),
      commands.map(({ label, icon: iconName, isOffered, run }) =>
        button([icon(iconName), h("span", {}, label)], () => run(selected()), {
          class: label === "Delete" ? "button danger" : "button",
          hidden: () => !isOffered(selected()),
        }),
      ),
      iconButton("close", "Clear the selection", clear),
    ),
  );
}

function isTyping({ target }: KeyboardEvent): boolean {
  return target instanceof Element && target.matches("dialog *, input:not([type=checkbox])");
}

function countText({ listing, matches, filter }: FolderState): string {
  if (listing.isLoading()) return listing.errorText() === "" ? "Loading …" : "";
  const { length } = listing.entries();
  const qualifier = length >= entriesMax ? "only the first " : "more than ";
  const totalText = `${listing.isComplete() ? "" : qualifier}${plural(length, "item")}`;
  return filter() === "" ? totalText : `${formatCount(matches().length)} of ${totalText}`;
}

function emptyText({ past }: Folder, isWritable: boolean): string {
  if (past !== undefined)
    return past === "deleted" ? "This folder has no deleted files." : "This folder was empty then.";
  return `This folder is empty.${isWritable ? " Drop files or folders here to upload them." : ""}`;
}

/** The end of the table. More rows are loaded before it scrolls into view. */
function tableEnd({ folder, listing, matches, shown, showMore }: FolderState, isWritable: boolean): HTMLElement {
  const hasMore = computed(
    () => shown().length < matches().length || (!listing.isComplete() && listing.entries().length < entriesMax),
  );
  const end = h(
    "div",
    { class: "table-end" },
    h("p", { class: "empty", hidden: () => listing.isLoading() || shown().length > 0 }, () => {
      if (listing.entries().length > 0) return "No name in this folder matches the filter.";
      return listing.gap() === "" ? emptyText(folder, isWritable) : "There is nothing that you may list.";
    }),
    folder.past !== undefined &&
      h(
        "p",
        { class: "muted small more", hidden: () => !shown().some(({ kind }) => kind === "directory") },
        `All subfolders are listed, also those ${folder.past === "deleted" ? "without deleted files" : "that were empty then"}.`,
      ),
    h(
      "p",
      { class: "muted small more wide-only", hidden: () => hasMore() || shown().length === 0 },
      Object.entries({
        "/": "filter",
        "↑ ↓": "move",
        Space: "select",
        Enter: "open",
        ...(isWritable && { F2: "rename", Del: "delete" }),
      }).map(([key, action]) => [h("kbd", {}, key), action]),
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
    onCleanup(() => observer.disconnect());
  });
  return end;
}
