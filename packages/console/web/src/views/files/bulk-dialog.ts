/** Counts the files of a selection, asks for confirmation, and changes exactly the files that it counted. */
import { effect, signal } from "alien-signals";
import type { BulkReport, FileEntry } from "../../../../src/api/index.js";
import { describeError } from "../../api.js";
import { button } from "../../ui/button.js";
import { openDialog } from "../../ui/dialog.js";
import { keyed } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { lockedWhile } from "../../ui/fields.js";
import { formatBytes, formatCount, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { untracked } from "../../ui/scope.js";
import { note } from "../../ui/state.js";
import { displayName } from "../../ui/display-name.js";
import { toast } from "../../ui/toast.js";
import { type Count, countFiles, type ListedFile } from "./count.js";
import type { Folder } from "./listing.js";
import { acceptsVersionLoss, type Change } from "./version-loss.js";

/** Small enough for the bar to move, and for Stop to take effect soon. */
const filesPerBatch = 250;
const namesShown = 5;

export interface BulkAction {
  readonly folder: Folder;
  readonly entries: readonly FileEntry[];
  readonly title: string;
  /** For example `Delete` and `Deleted`. `command` is suggested if there are too many files for the page. */
  readonly words: { readonly verb: string; readonly done: string; readonly command: string };
  readonly isDanger?: boolean;
  /** Shown instead of the names of the entries. */
  readonly fields?: () => Child;
  /** Further controls, below the count. */
  readonly options?: () => Child;
  /** While this is true, the action is about every version and delete marker of the files. */
  readonly isOfVersions?: () => boolean;
  /** Why the listing that the entries were selected from is incomplete; empty if it is not. */
  readonly gap?: string;
  /** @param files `3 files (2 MiB)` @param count `3 files` */
  readonly consequence: (files: string, count: string) => string;
  /** Reads the dialog's fields. It is called once, when the user confirms. */
  readonly job: (files: readonly ListedFile[]) => Job;
}

export interface Job extends Omit<Change, "bucket"> {
  /** Completes the message `Kept 3 files …` about the files whose precondition failed. */
  readonly keptBecause: string;
  /** Called for each batch. */
  readonly perform: (files: readonly ListedFile[]) => Promise<BulkReport>;
}

/** @returns undefined if the user cancelled; otherwise whether all files were changed */
export async function bulkDialog(action: BulkAction): Promise<boolean | undefined> {
  /** Undefined until the work starts. */
  const doneCount = signal<number | undefined>(undefined);
  const closed = new AbortController();
  let counted: () => Count | undefined;
  let outcome: Promise<boolean | undefined> | undefined;
  await openDialog({
    title: action.title,
    onSubmit: (close) => {
      const count = counted();
      if (!count?.files.length || outcome) return;
      doneCount(0);
      outcome = runJob(action, count, { stop: closed.signal, onProgress: (done) => doneCount(done) }).finally(close);
    },
    build: (close) => {
      const isOfVersions = (): boolean => action.isOfVersions?.() ?? false;
      const count = loadable<Count | undefined>((abort) =>
        countFiles({ ...action, command: action.words.command, isOfVersions: untracked(isOfVersions) }, abort),
      );
      effect(() => {
        isOfVersions();
        // The old count must not be confirmed under the new words.
        count.set(undefined);
        untracked(count.load);
      });
      counted = count.value;
      const files = () => count.value()?.files;
      const consequence = (): string => {
        const listedFiles = files();
        if (!listedFiles) return count.errorText() === "" ? "Counting the files …" : "";
        if (listedFiles.length === 0) return `There is nothing to ${action.words.verb.toLowerCase()}.`;
        const bytes = listedFiles.reduce((sum, { size }) => sum + size, 0);
        const countText = plural(listedFiles.length, count.value()?.noun ?? "file");
        return action.consequence(`${countText} (${formatBytes(bytes)})`, countText);
      };
      const isRunning = (): boolean => doneCount() !== undefined;
      return [
        action.fields ? lockedWhile(isRunning, action.fields()) : nameList(action),
        h("p", { role: "status" }, consequence),
        keyed(
          () => warningOf(action, count.value()),
          (text) => (text === "" ? undefined : h("div", { role: "alert" }, note("warning", text))),
        ),
        action.options && lockedWhile(isRunning, h("div", { class: "options" }, action.options())),
        errorNote(count.errorText),
        h("progress", {
          "aria-label": `${action.words.done} files`,
          max: () => files()?.length,
          value: () => doneCount(),
          hidden: () => !isRunning(),
        }),
        h(
          "div",
          { class: "row" },
          // Without the focus here, a stray Enter on an option would confirm.
          button(() => (isRunning() ? "Stop" : "Cancel"), close, {
            class: "button end",
            autofocus: !action.fields,
          }),
          h(
            "button",
            {
              class: `button ${action.isDanger ? "danger" : "primary"}`,
              disabled: () => !files()?.length || isRunning(),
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

function warningOf({ gap = "" }: BulkAction, count: Count | undefined): string {
  if (count?.isPartial)
    return "Your access key may list only a part of this. Files that it may not list are not counted, and stay.";
  return gap === "" ? "" : `${gap} Whatever is not listed stays.`;
}

function nameList({ folder, entries }: BulkAction): HTMLElement {
  return h(
    "ul",
    { class: "break" },
    entries.slice(0, namesShown).map(({ path }) => h("li", {}, h("code", {}, `${folder.bucket}/${displayName(path)}`))),
    entries.length > namesShown && h("li", { class: "muted" }, `and ${formatCount(entries.length - namesShown)} more`),
  );
}

interface Progress {
  readonly stop: AbortSignal;
  readonly onProgress: (count: number) => void;
}

async function runJob(action: BulkAction, count: Count, progress: Progress): Promise<boolean | undefined> {
  const job = action.job(count.files);
  if (!(await acceptsVersionLoss({ ...job, bucket: action.folder.bucket }, progress.stop))) return undefined;
  return performInBatches({ ...job, words: action.words }, count, progress);
}

async function performInBatches(
  { words, perform, keptBecause }: Job & Pick<BulkAction, "words">,
  { files, noun, isPartial }: Count,
  { stop, onProgress }: Progress,
): Promise<boolean> {
  const failures: BulkReport["failures"][number][] = [];
  let attemptedCount = 0;
  const progressText = (): string =>
    `${words.done} ${formatCount(attemptedCount - failures.length)} of ${plural(files.length, noun)}.`;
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
    toast("warning", `${progressText()} Kept ${plural(failures.length, noun)} ${keptBecause}.`);
  else if (attemptedCount < files.length) toast("warning", `Stopped. ${progressText()}`);
  else if (isPartial)
    toast("warning", `${words.done} ${plural(attemptedCount, noun)}. There may be more that you may not list.`);
  else toast("good", `${words.done} ${plural(attemptedCount, noun)}`);
  return attemptedCount === files.length && failures.length === 0;
}

const isConflict = ({ code }: BulkReport["failures"][number]): boolean => code === "precondition_failed";
