/** A bucket's size: now, over time, and by folder. */
import { signal } from "alien-signals";
import type { FolderSizes, UsageView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { dashes, lineChart, type ChartData } from "../../charts/line-chart.js";
import { linkToFolder } from "../../router.js";
import { button } from "../../ui/button.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { figure } from "../../ui/figure.js";
import { formatBytes, formatCount, formatPercent, formatShort, formatTime, noValue, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { loadable } from "../../ui/loadable.js";
import { onMachine } from "../../ui/on-machine.js";
import { panel } from "../../ui/panel.js";
import { recounted } from "../../ui/recounted.js";
import { displayName } from "../../ui/display-name.js";
import { hourMs } from "../../ui/time.js";
import type { EditedBucket } from "./edited-bucket.js";

const emptyUsage = { files: 0, bytes: 0, olderVersions: 0, olderBytes: 0 };

export function usagePanels({ name, details }: EditedBucket): Child {
  const usage = recounted((abort) => api.bucketUsage(name, abort));
  const { createdAtMs, versioning } = details().bucket;
  const chartData = (...fields: readonly (keyof typeof emptyUsage)[]): ChartData => {
    const history = usage.value() ?? [];
    // Samples are hourly. If they reach back to the bucket's creation, begin the chart there, with an empty bucket.
    const startsAtCreation = history[0] !== undefined && history[0].atMs - createdAtMs < 2 * hourMs;
    const samples = startsAtCreation ? [{ ...emptyUsage, atMs: createdAtMs }, ...history] : history;
    const endMs = samples.at(-1)?.atMs ?? Date.now();
    return {
      beginMs: Math.min(samples[0]?.atMs ?? endMs, endMs - (startsAtCreation ? 10_000 : hourMs)),
      endMs,
      columns: [
        samples.map(({ atMs }) => atMs / 1000),
        ...fields.map((field) => samples.map((sample) => sample[field])),
      ],
    };
  };
  const current = { label: "current", colour: "--series-1", dash: dashes.solid, area: true } as const;
  const older = versioning ? [{ label: "older versions", colour: "--series-2", dash: dashes.short } as const] : [];
  return [
    errorNote(usage.errorText),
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
        data: () => (versioning ? chartData("bytes", "olderBytes") : chartData("bytes")),
      }),
      lineChart({
        title: "Files over time",
        format: formatShort,
        maxAtLeast: 20,
        lines: [{ ...current, colour: "--series-3" }, ...older],
        data: () => (versioning ? chartData("files", "olderVersions") : chartData("files")),
      }),
    ),
  ];
}

function figures(latest: () => UsageView | undefined, details: EditedBucket["details"]): HTMLElement {
  const fromLatest = (read: (usage: UsageView) => string) => (): string => {
    const usage = latest();
    return usage ? read(usage) : noValue;
  };
  const quota = () => details().bucket.quotaBytes;
  const share = (): number => ((latest()?.bytes ?? 0) + (latest()?.olderBytes ?? 0)) / (quota() ?? Infinity);
  // The SuperNode may answer with an earlier count, so "just now" could be from before the user's last change.
  const countedAtNote = (): string => {
    const atMs = latest()?.atMs;
    return atMs ? `counted ${formatTime(atMs)}` : "still counting";
  };
  return h(
    "dl",
    { class: "figures" },
    figure(
      "Size",
      fromLatest(({ bytes }) => formatBytes(bytes)),
      countedAtNote,
    ),
    figure(
      "Files",
      fromLatest(({ files }) => formatCount(files)),
      fromLatest(({ files, bytes }) =>
        files === 0 ? "none yet" : `${formatBytes(Math.round(bytes / files))} on average`,
      ),
    ),
    figure(
      () => (details().bucket.versioning ? "Versions and snapshots" : "Kept for snapshots"),
      fromLatest(({ olderBytes }) => formatBytes(olderBytes)),
      fromLatest(({ olderVersions }) => plural(olderVersions, details().bucket.versioning ? "version" : "file")),
    ),
    figure(
      "Quota used",
      () => (quota() === null ? noValue : formatPercent(share())),
      () => (quota() === null ? "no quota" : `of ${formatBytes(quota() ?? 0)}`),
    ),
  );
}

export function folderPanel(bucket: string): HTMLElement {
  const prefix = signal("");
  const sizes = loadable(async (abort) => ({ prefix: prefix(), ...(await api.folderSizes(bucket, prefix(), abort)) }));
  sizes.load();
  const open = (folder: string): void => {
    prefix(folder);
    sizes.load();
  };
  const openParent = (): void => open(prefix().replace(/[^/]*\/$/, ""));
  return panel(
    {
      title: "Largest folders",
      remark: h("span", { class: "break" }, () => (prefix() === "" ? "" : `in ${displayName(prefix())}`)),
      actions: button([icon("back"), "Up"], openParent, { class: "button plain", hidden: () => prefix() === "" }),
    },
    errorNote(sizes.errorText),
    slot(() => {
      const current = sizes.value();
      if (current?.files) return folderBars({ bucket, ...current }, open);
      return h("p", { class: "muted" }, current ? "There are no files yet." : "Counting …");
    }),
  );
}

function folderBars(
  { bucket, prefix, folders, files, bytes, isComplete, unreachable }: FolderSizes & { bucket: string; prefix: string },
  open: (folder: string) => void,
): HTMLElement {
  const name = (path: string): Child =>
    path === prefix
      ? h("a", { class: "link", href: linkToFolder({ bucket, prefix }) }, "(not in a folder)")
      : button(displayName(path.slice(prefix.length)), () => open(path), { class: "link", title: "Show its folders" });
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
    unreachable !== undefined &&
      h(
        "li",
        { class: "muted small" },
        `Files may be missing: no answer from DataNode ${unreachable.map((id) => `${id}${onMachine(id)}`).join(", ")}.`,
      ),
  );
}
