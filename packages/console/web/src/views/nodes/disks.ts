/** The disks of a machine that was started with `--disks`. Each has its own DataNode. */
import type { MachineView, NodeView } from "../../../../src/api/index.js";
import { cluster } from "../../store.js";
import { each, keyed } from "../../ui/dynamic.js";
import { formatBytes, noValue } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { listItem, panel } from "../../ui/panel.js";
import { nodeStateStyle, stateBadge } from "../../ui/state.js";

export function disksOf({ members }: MachineView): readonly NodeView[] {
  return cluster()?.nodes.filter(({ id, disk }) => disk !== null && members.includes(id)) ?? [];
}

/** A small bar for each disk, for the table of machines. */
export function diskBars(machine: () => MachineView): HTMLElement {
  return each({
    parent: h("div", { class: "disk-bars" }),
    items: () => (disksOf(machine()).length > 0 ? disksOf(machine()) : [machine()]),
    key: ({ id }) => id,
    build: diskMeter,
  });
}

export function diskPanel(machine: () => MachineView): HTMLElement {
  const item = (node: () => NodeView): HTMLElement =>
    listItem(
      [h("code", {}, () => node().disk ?? ""), diskMeter(node)],
      () => `DataNode ${node().id} · ${usageText(node())}`,
      keyed(
        () => node().state,
        (state) => stateBadge(nodeStateStyle(state)),
      ),
    );
  return panel(
    { title: "Disks" },
    each({
      parent: h("ul", { class: "items disks live" }),
      items: () => disksOf(machine()),
      key: ({ id }) => id,
      build: item,
    }),
  );
}

function usageText({ load }: NodeView): string {
  return load ? `${formatBytes(load.diskUsedBytes)} used, ${formatBytes(load.diskFreeBytes)} free` : noValue;
}

function diskMeter(node: () => NodeView): HTMLElement {
  const usedFraction = (): number => {
    const { diskUsedBytes: used = 0, diskFreeBytes: free = 0 } = node().load ?? {};
    return used / Math.max(1, used + free);
  };
  const label = (): string =>
    [node().disk, node().state === "down" ? "down" : usageText(node())].filter(Boolean).join(": ");
  return h("meter", {
    value: usedFraction,
    high: 0.9,
    optimum: 0,
    class: () => node().state,
    "aria-label": label,
    title: label,
  });
}
