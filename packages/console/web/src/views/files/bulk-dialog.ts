/** Counts the files of a selection, asks for confirmation, and changes exactly the files that it counted. */
import { signal } from "alien-signals";
import type { BulkReport, FileEntry, FilePage } from "../../../../src/api/index.js";
import { api, describeError } from "../../api.js";
import { button } from "../../ui/button.js";
import { openDialog } from "../../ui/dialog.js";
import { errorNote } from "../../ui/failure.js";
import { formatBytes, formatCount, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { displayName } from "../../ui/display-name.js";
import { toast } from "../../ui/toast.js";
import { entriesMax, type Folder, pageEntries } from "./listing.js";

/** Small enough for the bar to move, and for Stop to take effect soon. */
const filesPerBatch = 250;
const namesShown = 5;

type ListedFile = Extract<FileEntry, { kind: "file" }>;

export interface BulkAction {
  readonly folder: Folder;
  readonly entries: readonly FileEntry[];
  readonly title: string;
  /** For example `Delete` and `Deleted`. `command` is suggested if there are too many files for the page. */
  readonly words: { readonly verb: string; readonly done: string; readonly command: string };
  readonly isDanger?: boolean;
  /** Shown instead of the names of the entries. */
  readonly fields?: () => Child;
  /** @param files `3 files (2 MiB)` */
  readonly consequence: (files: string) => string;
  /** Completes the message `Kept 3 files …` about the files whose precondition failed. */
  readonly keptBecause: string;
  readonly perform: (files: readonly ListedFile[]) => Promise<BulkReport>;
}

/** @returns undefined if the user cancelled; otherwise whether all files were changed */
export async function bulkDialog(action: BulkAction): Promise<boolean | undefined> {
  /** Undefined until the work starts. */
  const doneCount = signal<number | undefined>(undefined);
  const closed = new AbortController();
  let countedFiles: () => readonly ListedFile[] | undefined;
  let outcome: Promise<boolean> | undefined;
  await openDialog({
    title: action.title,
    onSubmit: (close) => {
      const files = countedFiles();
      if (!files?.length || outcome) return;
      doneCount(0);
      outcome = performInBatches(action, files, {
        stop: closed.signal,
        onProgress: (count) => doneCount(count),
      }).finally(close);
    },
    build: (close) => {
      const files = loadable((abort) => filesIn(action, abort));
      files.load();
      countedFiles = files.value;
      const consequence = (): string => {
        const listedFiles = files.value();
        if (!listedFiles) return files.errorText() === "" ? "Counting the files …" : "";
        if (listedFiles.length === 0) return `There is nothing to ${action.words.verb.toLowerCase()}.`;
        const bytes = listedFiles.reduce((sum, { size }) => sum + size, 0);
        return action.consequence(`${plural(listedFiles.length, "file")} (${formatBytes(bytes)})`);
      };
      return [
        action.fields?.() ?? nameList(action),
        h("p", { role: "status" }, consequence),
        errorNote(files.errorText),
        h("progress", {
          "aria-label": `${action.words.done} files`,
          max: () => files.value()?.length,
          value: () => doneCount(),
          hidden: () => doneCount() === undefined,
        }),
        h(
          "div",
          { class: "row" },
          button(() => (doneCount() === undefined ? "Cancel" : "Stop"), close, { class: "button end" }),
          h(
            "button",
            {
              class: `button ${action.isDanger ? "danger" : "primary"}`,
              disabled: () => !files.value()?.length || doneCount() !== undefined,
            },
            action.words.verb,
          ),
        ),
      ];
    },
  });
  closed.abort();
  return outcome;
}

function nameList({ folder, entries }: BulkAction): HTMLElement {
  return h(
    "ul",
    { class: "break" },
    entries.slice(0, namesShown).map(({ path }) => h("li", {}, h("code", {}, `${folder.bucket}/${displayName(path)}`))),
    entries.length > namesShown && h("li", { class: "muted" }, `and ${formatCount(entries.length - namesShown)} more`),
  );
}

/** In a view of the past, leaves out the files that have not changed since. */
async function filesIn({ folder, entries, words }: BulkAction, abort: AbortSignal): Promise<readonly ListedFile[]> {
  const isAffected = (entry: FileEntry): entry is ListedFile =>
    entry.kind === "file" && entry.past?.changedAtMs !== null;
  const files = entries.filter(isAffected);
  for (const { path: prefix } of entries.filter(({ kind }) => kind === "directory")) {
    for (let after: string | null = ""; after !== null;) {
      const page: FilePage = await api.files({ ...folder, prefix, after, delimiter: "", limit: pageEntries }, abort);
      files.push(...page.entries.filter(isAffected));
      if (files.length > entriesMax) {
        throw new Error(`For more than ${formatCount(entriesMax)} files, use quorumfs ${words.command}.`);
      }
      after = page.nextAfter;
    }
  }
  return files;
}

async function performInBatches(
  { words, perform, keptBecause }: BulkAction,
  files: readonly ListedFile[],
  { stop, onProgress }: { stop: AbortSignal; onProgress: (count: number) => void },
): Promise<boolean> {
  const failures: BulkReport["failures"][number][] = [];
  let attemptedCount = 0;
  const progressText = (): string =>
    `${words.done} ${formatCount(attemptedCount - failures.length)} of ${plural(files.length, "file")}.`;
  try {
    while (attemptedCount < files.length && !stop.aborted) {
      const batch = files.slice(attemptedCount, attemptedCount + filesPerBatch);
      const report = await perform(batch);
      failures.push(...report.failures);
      attemptedCount += batch.length;
      onProgress(attemptedCount);
      // Without permission or a quorum, the rest would fail in the same way.
      if (report.failures.length === batch.length && !report.failures.some(isConflict)) break;
    }
  } catch (error) {
    toast("error", `${progressText()} Some more may have been changed before this error: ${describeError(error)}`);
    return false;
  }
  const firstError = failures.find((failure) => !isConflict(failure));
  if (firstError) toast("error", displayName(`${progressText()} ${firstError.path}: ${firstError.message}`));
  else if (failures.length > 0)
    toast("warning", `${progressText()} Kept ${plural(failures.length, "file")} ${keptBecause}.`);
  else if (attemptedCount < files.length) toast("warning", `Stopped. ${progressText()}`);
  else toast("good", `${words.done} ${plural(attemptedCount, "file")}`);
  return attemptedCount === files.length && failures.length === 0;
}

const isConflict = ({ code }: BulkReport["failures"][number]): boolean => code === "precondition_failed";
