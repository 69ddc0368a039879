/** What takes the space on the volumes, or in one bucket, and what frees it: `quorumfs df`. */
import type { BucketSpaceView, SpaceLineView, SpaceView, VolumeSpaceView } from "../../../src/api/index.js";
import { api } from "../api.js";
import { button } from "../ui/button.js";
import { keyed } from "../ui/dynamic.js";
import { errorNote } from "../ui/failure.js";
import { capitalized, formatBytes, formatTime } from "../ui/format.js";
import { type Child, h } from "../ui/h.js";
import { loadable } from "../ui/loadable.js";
import { panel } from "../ui/panel.js";
import { cardTable } from "../ui/table.js";

/** @param members shows only the volumes of these DataNodes, and no buckets */
export function volumeSpacePanel(members?: () => readonly number[]): HTMLElement {
  return spacePanel(undefined, ({ volumes, buckets }) => {
    const shown = volumes.filter(({ nodes }) => !members || nodes.some((node) => members().includes(node)));
    return [shown.map((volume) => volumeDetails(volume, shown.length === 1)), !members && bucketTable(buckets)];
  });
}

export function bucketSpacePanel(bucket: string): HTMLElement {
  return spacePanel(bucket, ({ buckets }) => buckets.map(({ lines }) => lineList(lines)));
}

function spacePanel(bucket: string | undefined, body: (view: SpaceView) => Child): HTMLElement {
  const space = loadable((abort) => api.space(bucket, abort));
  space.load();
  const caveat = (text: string) => h("p", { class: "muted" }, text);
  return panel(
    { title: "Space on disk", remark: "with all copies", actions: button("Measure again", space.reload) },
    errorNote(space.errorText),
    keyed(space.value, (view) => view && h("div", { class: "stack" }, view.caveats.map(caveat), body(view))),
  );
}

function volumeDetails({ title, usedBytes, totalBytes, lines }: VolumeSpaceView, open: boolean): HTMLElement {
  const summary = `${title} · ${formatBytes(usedBytes)} of ${formatBytes(totalBytes)}`;
  return h("details", { class: "space-volume", open }, h("summary", { class: "break" }, summary), lineList(lines));
}

function lineList(lines: readonly SpaceLineView[]): HTMLElement {
  const item = (line: SpaceLineView) =>
    h(
      "li",
      { class: line.isSum && "sum" },
      h("span", {}, capitalized(line.title)),
      h("span", { class: "number" }, formatBytes(line.bytes)),
      line.freedBy !== "" && h("span", { class: "muted small" }, freedByText(line)),
    );
  return h("ul", { class: "space-lines" }, lines.map(item));
}

function freedByText({ freedBy, untilMs }: SpaceLineView): Child {
  const parts = freedBy.split("`").map((text, index) => (index % 2 === 0 ? text : h("code", {}, text)));
  return ["freed by ", parts, untilMs !== null && ` until ${formatTime(untilMs)}`];
}

function bucketTable(buckets: readonly BucketSpaceView[]): Child {
  const sizes = buckets[0]?.lines.map(({ title }, index) => ({
    title: capitalized(title),
    class: "number",
    cell: ({ lines }: BucketSpaceView) => lines[index] && formatBytes(lines[index].bytes),
  }));
  return (
    sizes &&
    cardTable("Space", [{ title: "Largest buckets", class: "whole", cell: ({ title }) => title }, ...sizes], buckets)
  );
}
