/** The settings of a bucket that have one value each. */
import { signal } from "alien-signals";
import type { BucketDetails } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { may, mayInCluster } from "../../rights.js";
import { linkTo } from "../../router.js";
import { button } from "../../ui/button.js";
import { checkbox } from "../../ui/checkbox.js";
import { slot } from "../../ui/dynamic.js";
import { countField, fieldRow, selectField, textField } from "../../ui/fields.js";
import { formatBytes, formatTime, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { panel } from "../../ui/panel.js";
import { segmented } from "../../ui/segmented.js";
import { note } from "../../ui/state.js";
import { suspensionRule } from "../files/version-loss.js";
import { changeDialog, type EditedBucket, type SettingRow, settingsDialog } from "./edited-bucket.js";
import { changeRedundancy, redundancySentence } from "./redundancy.js";
import { requestSettingRows } from "./request-settings.js";
import type { RuleSetting } from "./rule-panel.js";
import { websiteRow } from "./website.js";

const auditTexts = {
  off: "Nothing is recorded.",
  writes: "Changes and refused requests are recorded.",
  all: "Reads, listings, changes and refused requests are recorded.",
} as const;

/** Every setting that has no panel of its own needs a row. */
const settingRows: Record<
  Exclude<keyof BucketDetails["settings"], "policy" | "snapshotSchedule" | RuleSetting>,
  SettingRow
> = {
  versioning: {
    title: "Versioning",
    text: versioningText,
    change: changeVersioning,
    isPossible: (details) => canHaveVersions(details) && !details.bucket.hasLock,
  },
  objectLock: { title: "Object Lock", text: lockText, change: changeLock, isPossible: canHaveVersions },
  quotaBytes: { title: "Quota", text: quotaText, change: changeQuota },
  website: websiteRow,
  ...requestSettingRows,
};

function canHaveVersions({ bucket }: BucketDetails): boolean {
  return bucket.durability === "fsync";
}

export function settingsPanel(bucket: EditedBucket): HTMLElement {
  const { name, details } = bucket;
  const isAdmin = (): boolean => may("admin", { bucket: name });
  const isOperator = (): boolean => mayInCluster("operate");
  const row = (title: string, text: Child, change?: (bucket: EditedBucket) => unknown, isOffered = isAdmin): Child => {
    const attributes = { class: "button plain", "aria-label": `Change ${title}`, hidden: () => !isOffered() };
    const action =
      change &&
      h(
        "dd",
        {},
        button("Change", () => change(bucket), attributes),
      );
    return h("div", {}, h("dt", {}, title), h("dd", {}, text), action);
  };
  const auditLink = h(
    "a",
    { class: "nowrap", href: linkTo("audit", name), hidden: () => details().bucket.audit === "off" || !isOperator() },
    "Open the log",
  );
  const { readQuorum, writeQuorum, durability, meaning, createdAtMs } = details().bucket;
  return panel(
    { title: "Settings" },
    h(
      "dl",
      { class: "settings" },
      row("Redundancy", () => redundancySentence(details().bucket), changeRedundancy),
      (details().hidden.includes("settings") ? [] : Object.values(settingRows)).map(
        ({ title, text, change, needs, isPossible = () => true }) =>
          row(
            title,
            () => text(details()),
            change,
            () => may(needs ?? "admin", { bucket: name }) && isPossible(details()),
          ),
      ),
      row("Audit log", [() => `${auditTexts[details().bucket.audit]} `, auditLink], changeAudit, isOperator),
      row("Quorums", [
        `R ${readQuorum}, W ${writeQuorum}, ${durability === "fsync" ? "on disk" : "in memory"}. ${meaning.summary}`,
        meaning.warning !== null && h("p", { class: "small tone-warning" }, meaning.warning),
      ]),
      row("Created", formatTime(createdAtMs)),
    ),
  );
}

function versioningText({ bucket: { versioning } }: BucketDetails): string {
  if (versioning === null) return "Off. What is overwritten or deleted is gone.";
  return versioning === "enabled"
    ? "On. Overwritten and deleted files can be restored."
    : "Suspended. Only versions that were written while it was on are kept.";
}

function lockText({ settings: { objectLock } }: BucketDetails): string {
  if (!objectLock) return "Off.";
  const { mode, days, years = 0 } = objectLock.defaultRetention ?? {};
  if (!mode) return "On, with no default retention.";
  return `New versions are retained for ${days ? plural(days, "day") : plural(years, "year")}, in ${mode} mode.`;
}

function quotaText({ bucket: { quotaBytes, full } }: BucketDetails): string {
  if (quotaBytes === null) return "None.";
  return `${formatBytes(quotaBytes)}${full ? ". It has been reached, so writes are refused" : ""}.`;
}

function changeVersioning(bucket: EditedBucket): Promise<void> {
  const isOn = bucket.details().bucket.versioning === "enabled";
  const text = isOn
    ? `Versions that were written while it was on stay, and no new ones are kept. ${suspensionRule}`
    : "Every overwritten or deleted file is kept, and takes space until a lifecycle rule removes it. " +
      "Versioning can be suspended later, but not turned off.";
  return settingsDialog(bucket, {
    title: isOn ? "Suspend versioning?" : "Turn versioning on?",
    action: isOn ? "Suspend" : "Turn on",
    isCommand: true,
    build: () => h("p", {}, text),
    request: () => ({ change: { versioning: isOn ? "suspended" : "enabled" } }),
  });
}

function changeLock(bucket: EditedBucket): Promise<void> {
  const { objectLock } = bucket.details().settings;
  const retention = objectLock?.defaultRetention;
  const mode = signal<"none" | "governance" | "compliance">(retention?.mode ?? "none");
  const count = signal(String(retention?.days ?? retention?.years ?? 30));
  const unit = signal<"days" | "years">(retention?.years ? "years" : "days");
  const hints = {
    none: "Versions are locked only on request.",
    governance: "A key with the bypass right can still remove a version early.",
    compliance: "Nobody can remove a version early, not even an administrator.",
  };
  const period = (): HTMLElement =>
    fieldRow(
      countField({ label: "Retain for", value: count, input: { required: true } }),
      selectField({ label: "Unit", value: unit, choices: (["days", "years"] as const).map((name) => [name, name]) }),
    );
  return settingsDialog(bucket, {
    title: "Object Lock",
    action: objectLock ? "Save" : "Turn on for good",
    isCommand: !objectLock,
    build: () => [
      !objectLock && note("warning", "Object Lock also turns versioning on. Neither can be turned off again."),
      segmented({
        label: "Default retention of new versions",
        labelled: true,
        value: mode,
        hint: () => hints[mode()],
        choices: (["none", "governance", "compliance"] as const).map((value) => ({ value, label: value })),
      }),
      slot(() => (mode() === "none" ? undefined : period())),
      !objectLock && checkbox({ label: "I understand that this is permanent", value: signal(false), isRequired: true }),
    ],
    request: () => {
      const selectedMode = mode();
      const lock =
        selectedMode === "none" ? {} : { defaultRetention: { mode: selectedMode, [unit()]: Number(count()) } };
      return { change: { versioning: "enabled", objectLock: lock } };
    },
  });
}

function changeQuota(bucket: EditedBucket): Promise<void> {
  const units = [
    [2 ** 20, "MiB"],
    [2 ** 30, "GiB"],
    [2 ** 40, "TiB"],
  ] as const;
  const quotaBytes = bucket.details().bucket.quotaBytes;
  const [initialUnit] = quotaBytes === null ? units[1] : (units.findLast(([size]) => size <= quotaBytes) ?? units[0]);
  const unit = signal(initialUnit);
  const amount = signal(quotaBytes === null ? "" : String(quotaBytes / initialUnit));
  return settingsDialog(bucket, {
    title: "Quota",
    build: () => [
      fieldRow(
        textField({
          label: "Limit",
          value: amount,
          input: { type: "number", min: 0, step: "any", placeholder: "none" },
        }),
        selectField({ label: "Unit", value: unit, choices: units }),
      ),
      h("p", { class: "muted" }, "Older versions count too. Writes are refused within ten seconds of reaching it."),
    ],
    request: () => ({ change: { quotaBytes: amount() === "" ? null : Math.round(Number(amount()) * unit()) } }),
  });
}

function changeAudit(bucket: EditedBucket): Promise<void> {
  const audit = signal(bucket.details().bucket.audit);
  return changeDialog(bucket, "auditRevision", {
    title: "Audit log",
    build: () =>
      segmented({
        label: "Record",
        labelled: true,
        value: audit,
        hint: () => auditTexts[audit()],
        choices: [
          { value: "off", label: "nothing" },
          { value: "writes", label: "changes" },
          { value: "all", label: "everything" },
        ],
      }),
    values: () => ({ audit: audit() }),
    save: (_, revision) => api.changeAudit(bucket.name, audit(), revision),
    show: (now) => auditTexts[now.bucket.audit],
  });
}
