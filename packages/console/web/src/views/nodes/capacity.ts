/** Disk space used and free, and when it runs out. */
import { computed } from "alien-signals";
import type { MachineView } from "../../../../src/api/index.js";
import { cluster, hidden } from "../../store.js";
import { figure } from "../../ui/figure.js";
import { formatBytes, formatPercent, formatRoughly, noFigure, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";

/** @param only limits the panel to one machine; by default it covers all machines that accept files */
export function capacityPanel(only?: () => MachineView): HTMLElement {
  const machines = () => (only ? [only()] : (cluster()?.machines ?? []).filter(({ role }) => role === "active"));
  const sum = (field: "diskUsedBytes" | "diskFreeBytes"): number =>
    machines().reduce((total, { load }) => total + (load?.[field] ?? 0), 0);
  const used = () => sum("diskUsedBytes");
  const free = () => sum("diskFreeBytes");
  const share = () => used() / Math.max(1, used() + free());
  const end = computed(() => outlook(machines()));
  const room = (): string => {
    const replicas = cluster()?.replicas || 1;
    return `for at most ${formatBytes(free() / replicas)} of files, with ${plural(replicas, "copy", "copies")}`;
  };
  return h(
    "section",
    { class: "panel capacity", "aria-labelledby": "capacity" },
    h(
      "header",
      {},
      h("h2", { id: "capacity" }, "Capacity"),
      h("span", { class: "muted" }, "whole disks, including other programs' data"),
    ),
    h("meter", { class: "live", value: share, high: 0.85, optimum: 0, "aria-label": "Disk space used" }),
    h(
      "dl",
      { class: "figures live" },
      figure(
        "Used",
        () => formatBytes(used()),
        () => `${formatPercent(share())} of ${formatBytes(used() + free())}`,
      ),
      figure("Free", () => formatBytes(free()), only ? undefined : room),
      figure(
        "Runs out",
        () => end().when,
        () => end().why,
      ),
    ),
  );
}

/** Space runs out when the first disk is full, however much the others have left. */
function outlook(machines: readonly MachineView[]): { readonly when: string; readonly why: string } {
  const full = machines.find(({ load }) => load?.full);
  if (full) return { when: "now", why: `${full.name} is full` };
  if (hidden().includes("activity")) return { when: noFigure, why: "takes a key with the right observe:*" };
  const [first] = machines
    .flatMap(({ name, forecast }) => (forecast ? [{ name, ...forecast }] : []))
    .sort((a, b) => (a.fullInMs ?? Number.MAX_VALUE) - (b.fullInMs ?? Number.MAX_VALUE));
  if (!first) return { when: noFigure, why: "still measuring the growth" };
  const rate = `at the rate of the last ${formatRoughly(first.observedMs)}`;
  if (first.fullInMs === null) return { when: "not in sight", why: rate };
  return {
    when: `in ${formatRoughly(first.fullInMs)}`,
    why: machines.length > 1 ? `${first.name} first, ${rate}` : rate,
  };
}
