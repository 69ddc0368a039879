/** Shows what has changed since a snapshot, and takes that back. */
import { signal } from "alien-signals";
import type { SnapshotDiff, SnapshotView } from "../../../../src/api/index.js";
import { api, type SnapshotName } from "../../api.js";
import { dialogButtons, openDialog } from "../../ui/dialog.js";
import { displayName } from "../../ui/display-name.js";
import { keyed } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { selectField } from "../../ui/fields.js";
import { formDialog } from "../../ui/form-dialog.js";
import { formatCount, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { itemList, listItem } from "../../ui/panel.js";
import { pathField } from "../../ui/path-field.js";
import { note } from "../../ui/state.js";
import { toast } from "../../ui/toast.js";
import { versioningOf } from "../files/past.js";
import { suspensionRule } from "../files/version-loss.js";

/** @param all newest first */
export function compareSnapshot(snapshot: SnapshotName, all: readonly SnapshotView[]): Promise<unknown> {
  const to = signal("");
  const names = all.map(({ name }) => name);
  const later = names.slice(0, names.indexOf(snapshot.name)).map((name) => [name, name] as const);
  const show = ({ added, changed, deleted, files }: SnapshotDiff): Child => [
    h("p", {}, `${formatCount(added)} added, ${formatCount(changed)} changed, ${formatCount(deleted)} deleted`),
    itemList(
      files.map(({ kind, path }) => listItem(displayName(path), undefined, kind)),
      "Nothing differs.",
    ),
    files.length < added + changed + deleted &&
      h("p", { class: "muted" }, h("code", {}, "quorumfs snapshot diff"), " lists the others."),
  ];
  return openDialog({
    title: `Changes since ${snapshot.name}`,
    isWide: true,
    build: () => [
      selectField({ label: "Up to", value: to, choices: [["", "the current files"], ...later] }),
      keyed(
        () => to(),
        (name) => differences({ ...snapshot, ...(name && { to: name }) }, show),
      ),
      dialogButtons("Close"),
    ],
  });
}

export async function restoreSnapshot(snapshot: SnapshotName, path = ""): Promise<void> {
  const prefix = signal(path);
  const scope = signal("all");
  const show = ({ added, changed, deleted }: SnapshotDiff): Child =>
    h("p", {}, () =>
      scope() === "deleted"
        ? `This brings back ${plural(deleted, "file")}.`
        : `This brings back ${plural(changed + deleted, "file")}, and deletes ${plural(added, "newer file")}.`,
    );
  const result = await formDialog({
    title: `Restore snapshot ${snapshot.name}?`,
    action: "Restore",
    isDanger: true,
    build: () => [
      pathField({
        label: "Only this folder or file",
        value: prefix,
        stored: path,
        input: { placeholder: "all files" },
      }),
      selectField({
        label: "What to take back",
        value: scope,
        choices: [
          ["all", "all changes"],
          ["deleted", "only deletions"],
        ],
      }),
      keyed(
        () => prefix(),
        (typed) => differences({ ...snapshot, prefix: typed }, show),
      ),
      keyed(versioningOf(snapshot.bucket), ({ versioning }) =>
        versioning === "suspended" ? note("warning", `Versioning is suspended. ${suspensionRule}`) : undefined,
      ),
      h("p", { class: "muted" }, "It first takes a snapshot, so that you can undo it. Keep this page open meanwhile."),
    ],
    submit: () => api.restoreSnapshot(snapshot, { prefix: prefix(), onlyDeleted: scope() === "deleted" }),
  });
  if (!result) return;
  const { undo, restored, deleted, skipped, loss } = result;
  const counts = `Restored ${plural(restored, "file")} and deleted ${formatCount(deleted)}`;
  toast("good", undo === null ? "Nothing differed" : `${counts}. To undo that, restore ${undo}`);
  if (skipped > 0) toast("warning", `Kept ${plural(skipped, "file")} that changed in the meantime`);
  if (loss) toast("warning", loss);
}

function differences(query: Parameters<typeof api.snapshotDiff>[0], show: (diff: SnapshotDiff) => Child): HTMLElement {
  const diff = loadable((abort) => api.snapshotDiff(query, abort));
  diff.load();
  return h(
    "div",
    { role: "status" },
    errorNote(diff.errorText),
    keyed(diff.value, (value) =>
      value
        ? h("div", { class: "stack" }, show(value), value.loss && h("p", {}, value.loss))
        : h("p", { class: "muted", hidden: () => diff.errorText() !== "" }, "Comparing …"),
    ),
  );
}
