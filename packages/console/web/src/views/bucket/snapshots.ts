/** A bucket's snapshots and their schedule. */
import { effect, signal } from "alien-signals";
import type { SnapshotView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { homeFolder, may } from "../../rights.js";
import { button } from "../../ui/button.js";
import { confirm } from "../../ui/confirm.js";
import { keyed, slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { countField, fieldRow, textField } from "../../ui/fields.js";
import { formDialog } from "../../ui/form-dialog.js";
import { formatBytes, formatTime, noValue } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { panel } from "../../ui/panel.js";
import { reportOutcome } from "../../ui/report-outcome.js";
import { onCleanup, untracked } from "../../ui/scope.js";
import { segmented } from "../../ui/segmented.js";
import { note } from "../../ui/state.js";
import { cardTable, type Column } from "../../ui/table.js";
import { dayMs, localTimeText, relativeTime } from "../../ui/time.js";
import { type EditedBucket, settingsDialog } from "./edited-bucket.js";
import { compareSnapshot, restoreSnapshot } from "./snapshot-changes.js";

const shownAtFirst = 5;
/** The schedule adds and deletes snapshots while the page is open. */
const refreshEveryMs = 10_000;

/** @param onChange is called when the bucket's size may have changed */
export function snapshotPanel(edited: EditedBucket, onChange: () => void): HTMLElement {
  const bucket = edited.name;
  const list = loadable((abort) => api.snapshots(bucket, abort));
  const space = loadable((abort) => api.snapshotSpace(bucket, abort));
  const snapshots = () => list.value()?.snapshots ?? [];
  const isAllShown = signal(false);
  const shown = () => snapshots().slice(0, isAllShown() ? Infinity : shownAtFirst);
  const isAdmin = may("admin", { bucket });
  list.load();
  const timer = setInterval(() => document.hidden || list.load(), refreshEveryMs);
  onCleanup(() => clearInterval(timer));
  let countedNames = "";
  effect(() => {
    const names = snapshots()
      .map(({ name }) => name)
      .join();
    if (names !== countedNames) untracked(space.load);
    countedNames = names;
  });

  const bytes = (field: "heldBytes" | "exclusiveBytes") => (snapshot: SnapshotView) => () => {
    const counted = space.value()?.find(({ name }) => name === snapshot.name);
    return counted ? formatBytes(counted[field]) : noValue;
  };
  const actions = (snapshot: SnapshotView): Child => {
    const { name, lockedUntilMs } = snapshot;
    const action = (label: string, act: () => Promise<unknown>) =>
      button(label, () => act().then(list.reload), { class: "button plain", "aria-label": `${label} ${name}` });
    return [
      may("list", { bucket }) && action("Compare", () => compareSnapshot({ bucket, name }, snapshots())),
      may(["admin", "list", "read", "write", "delete"], { bucket }) &&
        action("Restore", () => restoreSnapshot({ bucket, name }).then(onChange)),
      isAdmin && action("Lock", () => lockSnapshot(bucket, snapshot)),
      isAdmin && lockedUntilMs === null && action("Delete", () => deleteSnapshot(bucket, snapshot).then(onChange)),
    ];
  };
  const columns: readonly Column<SnapshotView>[] = [
    { title: "Name", cell: ({ name, readAs }) => h("a", { href: homeFolder(bucket, readAs) }, name) },
    { title: "Taken", cell: (one) => h("span", {}, relativeTime(one.createdAtMs), one.scheduled && ", by schedule") },
    { title: "Locked until", cell: ({ lockedUntilMs }) => (lockedUntilMs ? formatTime(lockedUntilMs) : noValue) },
    { title: "Holds", class: "number", cell: bytes("heldBytes") },
    { title: "Holds alone", class: "number", cell: bytes("exclusiveBytes") },
    { title: "Actions", class: "actions whole nowrap", cell: actions },
  ];
  return panel(
    {
      title: "Snapshots",
      remark: () => scheduleText(edited),
      actions: isAdmin && [
        button("Schedule", () => changeSchedule(edited).then(list.reload)),
        button("Take a snapshot", () => takeSnapshot(bucket).then(list.reload)),
      ],
    },
    errorNote(() => list.errorText() || space.errorText()),
    keyed(
      () => list.value()?.scheduleProblem,
      (problem) => (problem ? note("warning", `The schedule has failed, and will try again: ${problem}`) : undefined),
    ),
    keyed(
      () => JSON.stringify(shown()),
      () =>
        shown().length > 0
          ? cardTable("Snapshots", columns, shown())
          : h("p", { class: "muted" }, "A snapshot keeps all files as they are at one moment, without copying them."),
    ),
    button(
      () => `Show all ${snapshots().length}`,
      () => isAllShown(true),
      { hidden: () => shown().length === snapshots().length },
    ),
  );
}

function takeSnapshot(bucket: string): Promise<unknown> {
  const name = signal("");
  const hint = "Lower-case letters, digits and hyphens. Default: the time in UTC.";
  return formDialog({
    title: `Take a snapshot of ${bucket}`,
    action: "Take it",
    build: () => textField({ label: "Name", value: name, hint }),
    submit: () => api.takeSnapshot(bucket, name() || undefined),
  });
}

function lockSnapshot(bucket: string, { name, lockedUntilMs }: SnapshotView): Promise<unknown> {
  const until = signal(localTimeText((lockedUntilMs ?? Date.now()) + dayMs));
  return formDialog({
    title: `Lock snapshot ${name}?`,
    action: "Lock",
    isDanger: true,
    build: () => [
      textField({ label: "Until", value: until, input: { type: "datetime-local", step: 1, required: true } }),
      note("warning", "Until then, nobody can delete it or its bucket, or shorten the lock."),
    ],
    submit: () => api.lockSnapshot({ bucket, name }, Date.parse(until())),
  });
}

async function deleteSnapshot(bucket: string, { name }: SnapshotView): Promise<void> {
  const text = ["Files that only ", h("code", {}, name), " has are then gone for good."];
  if (!(await confirm({ title: "Delete this snapshot?", text, action: "Delete" }))) return;
  const messages = { what: `delete snapshot ${name}`, done: `Deleted snapshot ${name}` };
  await reportOutcome(api.deleteSnapshot({ bucket, name }), messages);
}

function scheduleText({ details }: EditedBucket): string {
  if (details().hidden.includes("settings")) return "";
  const { every, keep, lock } = details().settings.snapshotSchedule ?? {};
  return every ? `every ${every}${lock ? `, locked for ${lock}` : ""}, keeping ${keep}` : "no schedule";
}

function changeSchedule(bucket: EditedBucket): Promise<void> {
  const stored = bucket.details().settings.snapshotSchedule;
  const before = stored ?? { every: "1d", keep: 7 };
  const mode = signal<"on" | "off">(stored ? "on" : "off");
  const [every, keep, lock] = [signal(before.every), signal(String(before.keep)), signal(before.lock ?? "")];
  const schedule = () => ({ every: every(), keep: Number(keep()), ...(lock() && { lock: lock() }) });
  const fields = () =>
    fieldRow(
      textField({ label: "Every", value: every, hint: "Like 15min, 6h or 1d", input: { required: true } }),
      countField({ label: "Keep", value: keep, hint: "1 to 200", input: { required: true } }),
      textField({ label: "Lock each for", value: lock, hint: "Cannot be lifted", input: { placeholder: "no lock" } }),
    );
  return settingsDialog(bucket, {
    title: "Snapshot schedule",
    build: () => [
      segmented({
        label: "Schedule",
        value: mode,
        choices: [
          { value: "on", label: "on" },
          { value: "off", label: "off" },
        ],
      }),
      slot(() => (mode() === "on" ? fields() : undefined)),
      h("p", { class: "muted" }, () =>
        mode() === "on"
          ? "After each new one, the scheduled snapshots beyond that number are deleted, unless they are locked."
          : "The snapshots that it has taken stay.",
      ),
    ],
    request: () => ({ change: { snapshotSchedule: mode() === "on" ? schedule() : null } }),
  });
}
