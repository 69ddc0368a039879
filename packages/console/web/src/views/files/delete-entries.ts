/** Counts the files of a selection, asks for confirmation, and deletes exactly the versions that it counted. */
import { signal } from "alien-signals";
import type { DeleteReport, FileEntry, FilePage, FileView } from "../../../../src/api/index.js";
import { api, describeError } from "../../api.js";
import { button } from "../../ui/button.js";
import { dialogButtons, openDialog } from "../../ui/dialog.js";
import { faultNote } from "../../ui/failure.js";
import { formatBytes, formatCount, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { loaded } from "../../ui/loaded.js";
import { onEnd } from "../../ui/scope.js";
import { shownName } from "../../ui/shown-name.js";
import { toast } from "../../ui/toast.js";
import type { FolderState } from "./folder-state.js";
import { entriesMax, pageEntries } from "./listing.js";

/** Small enough for the bar to move, and for Stop to take effect soon. */
const batchFiles = 250;
const namesShown = 5;

export async function deleteEntries(state: FolderState, entries: readonly FileEntry[]): Promise<void> {
  const one = entries[0]?.kind === "file" ? "this file" : "this folder";
  await openDialog({
    title: `Delete ${entries.length === 1 ? one : plural(entries.length, "item")}?`,
    build: (close) => question(state, entries, close),
  });
}

function question(state: FolderState, entries: readonly FileEntry[], close: () => void): Child {
  const { bucket } = state.folder;
  const files = loaded((abort) => filesIn(bucket, entries, abort));
  files.load();
  /** Undefined until the deleting starts. */
  const done = signal<number | undefined>(undefined);
  const closed = new AbortController();
  onEnd(() => closed.abort());
  const start = async (): Promise<void> => {
    done(0);
    await deleteInBatches({
      bucket,
      files: files.value() ?? [],
      stop: closed.signal,
      onProgress: (count) => done(count),
    });
    close();
    state.selectNone();
    state.listing.refresh();
  };
  const consequence = (): string => {
    const known = files.value();
    if (!known) return files.fault() === "" ? "Counting the files …" : "";
    const bytes = known.reduce((sum, { size }) => sum + size, 0);
    return `This deletes ${plural(known.length, "file")} (${formatBytes(bytes)}) for everyone, and cannot be undone.`;
  };
  return [
    h(
      "ul",
      { class: "break" },
      entries.slice(0, namesShown).map(({ path }) => h("li", {}, h("code", {}, `${bucket}/${shownName(path)}`))),
      entries.length > namesShown &&
        h("li", { class: "muted" }, `and ${formatCount(entries.length - namesShown)} more`),
    ),
    h("p", { role: "status" }, consequence),
    faultNote(files.fault),
    h("progress", {
      "aria-label": "Deleted files",
      max: () => files.value()?.length,
      value: () => done(),
      hidden: () => done() === undefined,
    }),
    dialogButtons(
      () => (done() === undefined ? "Cancel" : "Stop"),
      button("Delete", start, { class: "button danger", disabled: () => !files.value() || done() !== undefined }),
    ),
  ];
}

async function filesIn(
  bucket: string,
  entries: readonly FileEntry[],
  abort: AbortSignal,
): Promise<readonly FileView[]> {
  const files = entries.filter((entry) => entry.kind === "file");
  for (const { path: prefix } of entries.filter(({ kind }) => kind === "directory")) {
    for (let after: string | null = ""; after !== null;) {
      const page: FilePage = await api.files({ bucket, prefix, after, delimiter: "", limit: pageEntries }, abort);
      files.push(...page.entries.filter((entry) => entry.kind === "file"));
      if (files.length > entriesMax)
        throw new Error(`To delete more than ${formatCount(entriesMax)} files, use quorumfs rm -r.`);
      after = page.nextAfter;
    }
  }
  return files;
}

async function deleteInBatches(options: {
  bucket: string;
  files: readonly FileView[];
  stop: AbortSignal;
  onProgress: (count: number) => void;
}): Promise<void> {
  const { bucket, files, stop, onProgress } = options;
  const failures: DeleteReport["failures"][number][] = [];
  let deleted = 0;
  const tally = (): string => `Deleted ${formatCount(deleted)} of ${plural(files.length, "file")}.`;
  try {
    for (let from = 0; from < files.length && !stop.aborted; from += batchFiles) {
      const batch = files.slice(from, from + batchFiles).map(({ path, version }) => ({ path, version }));
      const report = await api.deleteFiles({ bucket, files: batch });
      deleted += report.deleted;
      failures.push(...report.failures);
      onProgress(from + batch.length);
      // Without permission or a quorum, the rest would fail in the same way.
      if (report.deleted === 0 && !report.failures.some(hasChanged)) break;
    }
  } catch (error) {
    return toast("error", `${tally()} Some more may have been deleted before this error: ${describeError(error)}`);
  }
  const fault = failures.find((failure) => !hasChanged(failure));
  if (fault) toast("error", shownName(`${tally()} ${fault.path}: ${fault.message}`));
  else if (failures.length > 0)
    toast("warning", `${tally()} Kept ${plural(failures.length, "file")} that changed in the meantime.`);
  else if (deleted < files.length) toast("warning", `Stopped. ${tally()}`);
  else toast("good", `Deleted ${plural(deleted, "file")}`);
}

const hasChanged = ({ code }: DeleteReport["failures"][number]): boolean => code === "precondition_failed";
