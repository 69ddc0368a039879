/** The rows of a folder. Tab stops at one row only, and the arrow keys move between rows, as in a file manager. */
import { computed, effect } from "alien-signals";
import type { FileEntry, PastVersion } from "../../../../src/api/index.js";
import { linkToFile, linkToFolder } from "../../router.js";
import { button, iconButton } from "../../ui/button.js";
import { each } from "../../ui/dynamic.js";
import { formatBytes, formatTime } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { type Computed, onCleanup, untracked } from "../../ui/scope.js";
import { displayName } from "../../ui/display-name.js";
import { relativeTime } from "../../ui/time.js";
import type { Order } from "./arrange.js";
import type { Command } from "./commands.js";
import type { FolderState } from "./folder-state.js";

const rowStepsByKey: Readonly<Record<string, number>> = {
  ArrowDown: 1,
  ArrowUp: -1,
  PageDown: 15,
  PageUp: -15,
  End: Infinity,
  Home: -Infinity,
};

export function entryTable(state: FolderState, commands: readonly Command[]): HTMLElement {
  const { shown, current } = state;
  let tabStopIndex = 0;
  // The path of the row that Tab stops at: the one that last had the focus or, if that is deleted, the next one.
  const tabStop = computed(() => {
    const currentIndex = shown().findIndex(({ path }) => path === current());
    if (currentIndex >= 0 || current() === undefined) tabStopIndex = Math.max(0, currentIndex);
    return (shown()[tabStopIndex] ?? shown().at(-1))?.path;
  });
  return h(
    "table",
    { class: "files", hidden: () => shown().length === 0 },
    h(
      "thead",
      {},
      h(
        "tr",
        {},
        h("td", { class: "pick" }, selectAllBox(state)),
        sortHeading(state, "name", "Name", "name"),
        sortHeading(state, "size", "Size", "number size"),
        sortHeading(state, "modifiedAtMs", "Modified", "modified"),
        state.folder.past !== undefined && h("th", { scope: "col", class: "since" }, "Since then"),
        h("th", { scope: "col", class: "actions wide-only" }, h("span", { class: "visually-hidden" }, "Actions")),
      ),
    ),
    each({
      parent: h("tbody"),
      items: () => shown(),
      key: (entry) =>
        entry.kind === "file" ? `${entry.version} ${entry.past?.currentVersion} ${entry.path}` : entry.path,
      build: (entry) => entryRow(state, untracked(entry), { tabStop, commands }),
    }),
  );
}

export function focusCurrentRow(): void {
  const link = document.querySelector<HTMLElement>(".files .name a[tabindex='0']");
  (link ?? document.querySelector("main"))?.focus({ preventScroll: true });
}

function selectAllBox({ selected, matches, selectAll, selectNone }: FolderState): HTMLElement {
  const box: HTMLInputElement = h("input", {
    type: "checkbox",
    "aria-label": "Select all",
    onchange: () => (box.checked ? selectAll() : selectNone()),
  });
  effect(() => {
    const { length } = selected();
    box.checked = length > 0 && length === matches().length;
    box.indeterminate = length > 0 && !box.checked;
  });
  return h("label", {}, box);
}

function sortHeading({ order, sortBy }: FolderState, by: Order["by"], title: string, classes: string): HTMLElement {
  const direction = (): string | false => order().by === by && (order().isDescending ? "descending" : "ascending");
  return h(
    "th",
    { scope: "col", class: classes, "aria-sort": direction },
    button([title, icon("chevron")], () => sortBy(by), { class: "sort" }),
  );
}

function entryRow(
  state: FolderState,
  entry: FileEntry,
  { tabStop, commands }: { tabStop: Computed<string | undefined>; commands: readonly Command[] },
): HTMLElement {
  const { bucket, prefix } = state.folder;
  const { path } = entry;
  const file = entry.kind === "file" && entry;
  // Object stores mark a folder with a file that has the folder's own name.
  const name = displayName(path.slice(prefix.length)) || "(the folder itself)";
  const href = file ? linkToFile({ bucket, path }) : linkToFolder({ ...state.folder, prefix: path });
  const isTabStop = computed(() => tabStop() === path);
  const tabindex = (): number => (isTabStop() ? 0 : -1);
  const box: HTMLInputElement = h("input", {
    type: "checkbox",
    tabindex,
    "aria-label": `Select ${name}`,
    checked: () => state.isSelected(entry),
    onclick: ({ shiftKey }) => state.select(entry, { isSelected: box.checked, isRange: shiftKey }),
  });
  const row: HTMLTableRowElement = h(
    "tr",
    {
      onfocusin: () => state.current(path),
      onkeydown: (event) => {
        if (moveByKey(state, row, event) || actByKey(state, { entry, commands }, event)) event.preventDefault();
      },
    },
    h("td", { class: "pick" }, h("label", {}, box)),
    h(
      "td",
      { class: "name" },
      h("a", { href, tabindex }, icon(file ? "file" : "folder"), h("span", { class: "break" }, name)),
    ),
    h("td", { class: "number size" }, file && formatBytes(file.size)),
    h("td", { class: "modified" }, file && formatTime(file.modifiedAtMs)),
    state.folder.past !== undefined && h("td", { class: "since" }, file && file.past && sinceThen(file.past)),
    h(
      "td",
      { class: "number actions wide-only" },
      commands
        .filter(({ isOffered }) => isOffered([entry]))
        .map(({ icon: iconName, label, run }) =>
          iconButton(iconName, `${label} ${displayName(path)}`, () => run([entry]), { tabindex, title: label }),
        ),
    ),
  );
  // If the row that has the focus is removed, the focus passes to the row that takes its place.
  onCleanup(() => {
    const hadFocus =
      row.contains(document.activeElement) || (untracked(isTabStop) && document.activeElement === document.body);
    if (hadFocus) queueMicrotask(focusCurrentRow);
  });
  return row;
}

function sinceThen({ currentVersion, changedAtMs }: PastVersion): Child {
  if (changedAtMs === null) return "unchanged";
  return [currentVersion === 0 ? "deleted " : "changed ", relativeTime(changedAtMs)];
}

/** With Shift, also selects the rows that it passes. @returns whether it was a navigation key */
function moveByKey(
  { shown, select }: FolderState,
  row: HTMLTableRowElement,
  { key, shiftKey }: KeyboardEvent,
): boolean {
  const step = rowStepsByKey[key];
  if (step === undefined) return false;
  const entries = untracked(shown);
  const index = Math.max(0, Math.min(entries.length - 1, row.sectionRowIndex + step));
  const [from, to] = [entries[row.sectionRowIndex], entries[index]];
  if (shiftKey && from && to) {
    select(from, { isSelected: true });
    select(to, { isSelected: true, isRange: true });
  }
  const next = row.parentElement?.children[index];
  next?.querySelector("a")?.focus({ preventScroll: true });
  next?.scrollIntoView({ block: "nearest" });
  return true;
}

/** @returns whether the key was handled */
function actByKey(
  state: FolderState,
  { entry, commands }: { entry: FileEntry; commands: readonly Command[] },
  { key, target, ctrlKey, metaKey }: KeyboardEvent,
): boolean {
  const targets = state.selected().length > 0 ? state.selected() : [entry];
  const command = commands.find((candidate) => candidate.key === key && candidate.isOffered(targets));
  if (key === " " && target instanceof HTMLAnchorElement) state.select(entry, { isSelected: !state.isSelected(entry) });
  else if (key === "a" && (ctrlKey || metaKey)) state.selectAll();
  else if (key === "Escape") state.selectNone();
  else if (command) command.run(targets);
  else return false;
  return true;
}
