/** What the DataNodes still have to repair, and to turn into shards. */
import type { ClusterView, CodingView } from "../../../../src/api/index.js";
import { cluster } from "../../store.js";
import { slot } from "../../ui/dynamic.js";
import { capitalized, formatBytes, formatRoughly, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { itemList, listItem, panel } from "../../ui/panel.js";
import { stateBadge } from "../../ui/state.js";

export function repairPanel(): HTMLElement {
  return panel(
    { title: "Repair and coding" },
    h(
      "div",
      { class: "live" },
      slot(() => {
        const view = cluster();
        return view && itemList([copiesItem(view), ...(view.coding ? codingItems(view.coding) : [])], "");
      }),
    ),
  );
}

function timeLeft(ms: number | null): string {
  return ms ? `, about ${formatRoughly(ms)} left` : "";
}

function copiesItem({ nodes }: ClusterView): HTMLElement {
  const title = h("strong", {}, "Copies");
  const members = nodes.filter(({ role }) => role !== "lost");
  const down = members.filter(({ state }) => state === "down");
  const syncs = members.flatMap(({ state, sync }) => (state !== "down" && sync) || []);
  const sum = (field: "behindRecords" | "behindChunks" | "behindBytes"): number =>
    syncs.reduce((total, sync) => total + sync[field], 0);
  if (sum("behindRecords") + sum("behindChunks") > 0) {
    const left = timeLeft(Math.max(...syncs.map(({ remainingMs }) => remainingMs ?? 0)));
    const backlog = `${plural(sum("behindRecords"), "file")} and ${plural(sum("behindChunks"), "chunk")}`;
    const text = `${backlog} to copy (${formatBytes(sum("behindBytes"))})${left}`;
    return listItem(title, text, stateBadge({ tone: "warning", word: "repairing" }));
  }
  if (down.length > 0) {
    const text = `The copies on ${plural(down.length, "DataNode")} cannot be reached.`;
    return listItem(title, text, stateBadge({ tone: "warning", word: "incomplete" }));
  }
  return syncs.length === members.length && syncs.every(({ state }) => state === "in_sync")
    ? listItem(title, "No copies are missing.", stateBadge({ tone: "good", word: "complete" }))
    : listItem(title, "The DataNodes are comparing their files.", stateBadge({ tone: "info", word: "checking" }));
}

function codingItems(coding: CodingView): readonly HTMLElement[] {
  const { shardBytes, waitingBytes, convertingBytes, degraded, bytesPerSecond, repairMs, obstacle } = coding;
  const rate = bytesPerSecond > 0 ? ` at ${formatBytes(bytesPerSecond)}/s` : "";
  const rebuilds = degraded.map(({ spare, chunks, bytes }, index) => {
    const margin = spare < 0 ? "cannot be read" : `can lose ${plural(spare, "more shard")}`;
    const text = `${plural(chunks, "chunk")} (${formatBytes(bytes)}) ${margin}`;
    // The rate and the time left are totals, so only the last item shows them.
    return listItem(
      h("strong", {}, "Missing shards"),
      index === degraded.length - 1 && rate !== "" ? `${text}; rebuilding${rate}${timeLeft(repairMs)}` : text,
      stateBadge(spare < 0 ? { tone: "error", word: "unreadable" } : { tone: "warning", word: "degraded" }),
    );
  });
  const facts = [
    `${formatBytes(shardBytes)} in shards`,
    convertingBytes > 0 && `${formatBytes(convertingBytes)} to convert${rate}`,
    waitingBytes > 0 && `${formatBytes(waitingBytes)} not due yet`,
    obstacle && capitalized(obstacle),
  ];
  const normalStyle =
    convertingBytes > 0
      ? ({ tone: "info", word: "converting" } as const)
      : ({ tone: "good", word: "up to date" } as const);
  const badge = stateBadge(obstacle ? { tone: "warning", word: "held up" } : normalStyle);
  return [...rebuilds, listItem(h("strong", {}, "Erasure coding"), facts.filter(Boolean).join(" · "), badge)];
}
