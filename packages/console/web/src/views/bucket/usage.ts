/** A bucket's size: now, over time, and by folder. */
import { signal } from "alien-signals";
import type { FolderSizes, UsageView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { dashes, lineChart, type Plotted } from "../../charts/line-chart.js";
import { linkToFolder } from "../../router.js";
import { button } from "../../ui/button.js";
import { slot } from "../../ui/dynamic.js";
import { faultNote } from "../../ui/failure.js";
import { figure } from "../../ui/figure.js";
import { formatBytes, formatCount, formatPercent, formatShort, noFigure, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { loaded } from "../../ui/loaded.js";
import { panel } from "../../ui/panel.js";
import { shownName } from "../../ui/shown-name.js";
import { hourMs, relativeTime } from "../../ui/time.js";
import type { EditedBucket } from "./edited-bucket.js";

const nothing = { files: 0, bytes: 0, olderVersions: 0, olderBytes: 0 };

export function usagePanels({ name, details }: EditedBucket): Child {
  const usage = loaded((abort) => api.bucketUsage(name, abort));
  usage.load();
  const { createdAtMs, versioning } = details().bucket;
  const plotted = (...fields: readonly (keyof typeof nothing)[]): Plotted => {
    const known = usage.value() ?? [];
    // A new bucket has no hourly sample yet, but it is known to have begun empty.
    const isNew = known[0] !== undefined && known[0].atMs - createdAtMs < 2 * hourMs;
    const samples = isNew ? [{ ...nothing, atMs: createdAtMs }, ...known] : known;
    const endMs = samples.at(-1)?.atMs ?? Date.now();
    return {
      beginMs: Math.min(samples[0]?.atMs ?? endMs, endMs - (isNew ? 10_000 : hourMs)),
      endMs,
      columns: [samples.map(({ atMs }) => atMs / 1000), ...fields.map((field) => samples.map((one) => one[field]))],
    };
  };
  const current = { label: "current", colour: "--series-1", dash: dashes.solid, area: true } as const;
  const older = versioning ? [{ label: "older versions", colour: "--series-2", dash: dashes.short } as const] : [];
  return [
    faultNote(usage.fault),
    figures(() => usage.value()?.at(-1), details),
    h(
      "div",
      { class: "charts" },
      lineChart({
        title: "Size over time",
        format: formatBytes,
        scale: "bytes",
        maxAtLeast: 1024,
        lines: [current, ...older],
        data: () => (versioning ? plotted("bytes", "olderBytes") : plotted("bytes")),
      }),
      lineChart({
        title: "Files over time",
        format: formatShort,
        maxAtLeast: 20,
        lines: [{ ...current, colour: "--series-3" }, ...older],
        data: () => (versioning ? plotted("files", "olderVersions") : plotted("files")),
      }),
    ),
  ];
}

function figures(latest: () => UsageView | undefined, details: EditedBucket["details"]): HTMLElement {
  const of = (read: (usage: UsageView) => string) => (): string => {
    const usage = latest();
    return usage ? read(usage) : noFigure;
  };
  const quota = () => details().bucket.quotaBytes;
  const share = (): number => ((latest()?.bytes ?? 0) + (latest()?.olderBytes ?? 0)) / (quota() ?? Infinity);
  const counted = (): HTMLElement => {
    const atMs = latest()?.atMs;
    return h("span", {}, atMs ? ["counted ", relativeTime(atMs)] : "still counting; reload later");
  };
  return h(
    "dl",
    { class: "figures" },
    figure(
      "Size",
      of(({ bytes }) => formatBytes(bytes)),
      slot(counted),
    ),
    figure(
      "Files",
      of(({ files }) => formatCount(files)),
      of(({ files, bytes }) => (files === 0 ? "none yet" : `${formatBytes(Math.round(bytes / files))} on average`)),
    ),
    figure(
      "Older versions",
      of(({ olderBytes }) => (details().bucket.versioning ? formatBytes(olderBytes) : noFigure)),
      of(({ olderVersions }) => (details().bucket.versioning ? plural(olderVersions, "version") : "not kept")),
    ),
    figure(
      "Quota used",
      () => (quota() === null ? noFigure : formatPercent(share())),
      () => (quota() === null ? "no quota" : `of ${formatBytes(quota() ?? 0)}`),
    ),
  );
}

export function folderPanel(bucket: string): HTMLElement {
  const prefix = signal("");
  const sizes = loaded(async (abort) => ({ prefix: prefix(), ...(await api.folderSizes(bucket, prefix(), abort)) }));
  sizes.load();
  const open = (folder: string): void => {
    prefix(folder);
    sizes.load();
  };
  const up = (): void => open(prefix().replace(/[^/]*\/$/, ""));
  return panel(
    {
      title: "Largest folders",
      remark: h("span", { class: "break" }, () => (prefix() === "" ? "" : `in ${shownName(prefix())}`)),
      actions: button([icon("back"), "Up"], up, { class: "button plain", hidden: () => prefix() === "" }),
    },
    faultNote(sizes.fault),
    slot(() => {
      const known = sizes.value();
      if (known?.files) return folderBars({ bucket, ...known }, open);
      return h("p", { class: "muted" }, known ? "There are no files yet." : "Counting …");
    }),
  );
}

function folderBars(
  { bucket, prefix, folders, files, bytes, isComplete }: FolderSizes & { bucket: string; prefix: string },
  open: (folder: string) => void,
): HTMLElement {
  const name = (path: string): Child =>
    path === prefix
      ? h("a", { class: "link", href: linkToFolder({ bucket, prefix }) }, "(not in a folder)")
      : button(shownName(path.slice(prefix.length)), () => open(path), { class: "link", title: "Show its folders" });
  return h(
    "ul",
    { class: "bars" },
    folders.map((folder) =>
      h(
        "li",
        {},
        h("span", { class: "break" }, name(folder.path)),
        h("span", { class: "muted small number" }, plural(folder.files, "file")),
        h("span", { class: "number" }, formatBytes(folder.bytes)),
        h("meter", { value: folder.bytes / Math.max(1, bytes), "aria-label": "Share of the size" }),
      ),
    ),
    !isComplete && h("li", { class: "muted small" }, `Only the first ${formatCount(files)} files were counted.`),
  );
}
