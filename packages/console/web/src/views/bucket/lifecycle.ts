/** Lifecycle rules, with a preview of what a rule would remove. */
import { signal } from "alien-signals";
import type { BucketDetails, LifecycleCounts, LifecycleRule } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { bucketRights } from "../../rights.js";
import { checkbox } from "../../ui/checkbox.js";
import { keyed, slot } from "../../ui/dynamic.js";
import { countField, fieldRow } from "../../ui/fields.js";
import { capitalized, formatList, formatBytes, formatTime, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { pathField, pathHint, pathLabel, pathText } from "../../ui/path-field.js";
import { onCleanup } from "../../ui/scope.js";
import { displayName } from "../../ui/display-name.js";
import { note } from "../../ui/state.js";
import { relativeTime } from "../../ui/time.js";
import type { EditedBucket } from "./edited-bucket.js";
import { type RuleForm, rulePanel, withoutBlanks } from "./rule-panel.js";

/** A preview lists the bucket, so wait for a pause in the typing. */
const debounceMs = 400;

export function lifecyclePanel(bucket: EditedBucket): HTMLElement {
  return rulePanel({
    bucket,
    kind: "lifecycle",
    title: "Lifecycle",
    noun: "lifecycle rule",
    needs: bucketRights,
    empty: "No rules. Files and versions stay until somebody deletes them.",
    describe: (rule) => [
      [capitalized(formatList(actionsOf(rule))), " ", rule.disabled && h("span", { class: "tag" }, "paused")],
      displayName(filtersOf(rule).join(", ") || "the whole bucket"),
    ],
    form: (rule, id) => ruleForm(bucket, rule ?? { id }),
    footer: slot(() => lastPassLine(bucket.details())),
  });
}

function actionsOf(rule: LifecycleRule): readonly string[] {
  const { expireDays, expireAtMs, expireMarkers, expireOlderDays, keepOlder, abortUploadsDays } = rule;
  const exception = keepOlder ? ` except the newest ${keepOlder}` : "";
  return [
    expireDays &&
      `delete files ${rule.expireAllVersions ? "with all their versions " : ""}after ${plural(expireDays, "day")}`,
    rule.expireDeletedDays && `remove all versions of deleted files after ${plural(rule.expireDeletedDays, "day")}`,
    expireAtMs !== undefined && `delete files from ${formatTime(expireAtMs)}`,
    (expireOlderDays ?? keepOlder) &&
      `remove older versions${expireOlderDays ? ` after ${plural(expireOlderDays, "day")}` : ""}${exception}`,
    expireMarkers && "remove lone delete markers",
    abortUploadsDays && `abort unfinished uploads after ${plural(abortUploadsDays, "day")}`,
  ].filter((text) => typeof text === "string");
}

function filtersOf({ prefix, tags = {}, largerThan, smallerThan }: LifecycleRule): readonly string[] {
  return [
    prefix ? `in ${pathText(prefix)}` : undefined,
    ...Object.entries(tags).map(([name, value]) => `tagged ${name}=${value}`),
    largerThan && `larger than ${formatBytes(largerThan)}`,
    smallerThan && `smaller than ${formatBytes(smallerThan)}`,
  ].filter((text) => typeof text === "string");
}

function countsText({ files, versions, markers, uploads, bytes }: LifecycleCounts): string {
  const counts = Object.entries({ file: files, "older version": versions, "delete marker": markers, upload: uploads });
  const texts = counts.flatMap(([noun, count]) => (count === 0 ? [] : plural(count, noun)));
  return texts.length === 0 ? "nothing" : `${formatList(texts)} (${formatBytes(bytes)})`;
}

function lastPassLine({ lastLifecyclePass: pass, settings }: BucketDetails): HTMLElement | undefined {
  if (!settings.lifecycle) return undefined;
  if (pass?.error) return note("warning", "The last pass failed ", relativeTime(pass.atMs), `: ${pass.error}`);
  const lastPassText: Child = pass && [" The last pass, ", relativeTime(pass.atMs), `, removed ${countsText(pass)}.`];
  return h("p", { class: "muted small more" }, "Rules are applied about once an hour.", lastPassText);
}

function ruleForm(bucket: EditedBucket, original: LifecycleRule): RuleForm<LifecycleRule> {
  const countSignal = (value: number | undefined) => signal(value === undefined ? "" : String(value));
  const [days, olderDays] = [countSignal(original.expireDays), countSignal(original.expireOlderDays)];
  const [keep, uploadDays] = [countSignal(original.keepOlder), countSignal(original.abortUploadsDays)];
  const prefix = signal(original.prefix ?? "");
  const isPaused = signal(original.disabled ?? false);
  const rule = (): LifecycleRule =>
    withoutBlanks<LifecycleRule>({
      ...original,
      prefix: prefix(),
      disabled: isPaused() || undefined,
      expireDays: Number(days()) || undefined,
      expireAtMs: Number(days()) > 0 ? undefined : original.expireAtMs,
      expireAllVersions: Number(days()) > 0 ? original.expireAllVersions : undefined,
      expireOlderDays: Number(olderDays()) || undefined,
      keepOlder: Number(keep()) || undefined,
      abortUploadsDays: Number(uploadDays()) || undefined,
    });
  const otherFilters = filtersOf({ ...original, prefix: "" });
  const input = { placeholder: "never" };
  const date = original.expireAtMs !== undefined && {
    input: { placeholder: `from ${formatTime(original.expireAtMs)}` },
    hint: "A number of days replaces this date.",
  };
  const { id, expireMarkers, expireDeletedDays } = original;
  const otherActions = actionsOf(withoutBlanks<LifecycleRule>({ id, expireMarkers, expireDeletedDays }));
  const build = (): Child => [
    pathField({
      label: pathLabel,
      value: prefix,
      stored: original.prefix,
      hint: otherFilters.length > 0 ? `${pathHint} Only files ${formatList(otherFilters)}.` : pathHint,
      input: { placeholder: "the whole bucket" },
    }),
    fieldRow(
      countField({ label: "Delete files after (days)", value: days, input, ...date }),
      countField({ label: "Abort uploads after (days)", value: uploadDays, input }),
    ),
    Boolean(bucket.details().bucket.versioning ?? original.expireOlderDays ?? original.keepOlder) &&
      fieldRow(
        countField({ label: "Remove older versions after (days)", value: olderDays, input }),
        countField({ label: "Older versions to keep per file", value: keep, input: { placeholder: "any number" } }),
      ),
    otherActions.length > 0 && h("p", { class: "muted" }, `The rule will also ${formatList(otherActions)}.`),
    checkbox({ label: "Pause this rule", value: isPaused }),
    h(
      "div",
      { role: "status" },
      keyed(rule, (currentRule) => preview(bucket.name, currentRule)),
    ),
  ];
  return { build, rule };
}

function preview(bucket: string, rule: LifecycleRule): HTMLElement {
  if (actionsOf(rule).length === 0) return note("info", "Fill in a field to see what the rule would remove.");
  const result = loadable((abort) => api.previewLifecycle(bucket, [{ ...rule, disabled: false }], abort));
  const timer = setTimeout(result.load, debounceMs);
  onCleanup(() => clearTimeout(timer));
  const previewNote = (): HTMLElement => {
    if (result.errorText() !== "") return note("warning", capitalized(result.errorText()));
    const due = result.value();
    if (!due) return note("info", "Looking for what is due …");
    return note(
      due.paths.length > 0 ? "warning" : "info",
      `Applied now, it would remove ${countsText(due)}.`,
      due.locked > 0 && ` Locks protect ${due.locked} more.`,
      due.paths.map((path) => h("code", { class: "line" }, displayName(path))),
    );
  };
  return h("div", {}, slot(previewNote));
}
