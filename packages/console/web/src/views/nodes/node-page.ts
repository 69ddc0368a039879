/** The page of one DataNode or its machine: a one-sentence status, recent charts, and the available actions. */
import { computed } from "alien-signals";
import type { MachineView, NodeRole } from "../../../../src/api/index.js";
import type { Colour } from "../../charts/palette.js";
import { dashes } from "../../charts/line-chart.js";
import { type LiveLine, timeChart } from "../../charts/time-chart.js";
import { mayInCluster } from "../../rights.js";
import { linkTo } from "../../router.js";
import { cluster } from "../../store.js";
import { button } from "../../ui/button.js";
import { each, keyed, slot } from "../../ui/dynamic.js";
import {
  formatBytes,
  formatCount,
  formatMs,
  formatPercent,
  formatShort,
  formatTime,
  noValue,
} from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { onlyIfAllowed, unlessHidden } from "../../ui/hidden-note.js";
import { icon } from "../../ui/icons.js";
import { type Computed, type Signal, untracked } from "../../ui/scope.js";
import { nodeStateStyle, note, stateBadge } from "../../ui/state.js";
import { activeChangePanel } from "../layout/change.js";
import { newestEvents } from "../overview/newest-events.js";
import { volumeSpacePanel } from "../space.js";
import { capacityPanel } from "./capacity.js";
import { diskPanel, disksOf } from "./disks.js";
import { jobsPanel } from "./jobs.js";
import { changeRole } from "./plan.js";
import { cpuOf, errorsOf, operationsOf, p50Of, p99Of, type Reading, stallOf } from "./readings.js";
import { replicationLine } from "./table.js";

/** @param seconds the time span that the charts show */
export function nodePage(id: string, seconds: Signal<number>): HTMLElement {
  const matchingMachines = () => cluster()?.machines.filter(({ members }) => members.includes(Number(id))) ?? [];
  const isUnknown = computed(() => cluster()?.connected === true && matchingMachines().length === 0);
  return h(
    "div",
    {},
    slot(() =>
      isUnknown()
        ? note(
            "info",
            `DataNode ${id} is not a member of the cluster. `,
            h("a", { href: linkTo("nodes") }, "All nodes"),
          )
        : undefined,
    ),
    each({ parent: h("div"), items: matchingMachines, key: () => id, build: (machine) => panels(machine, seconds) }),
  );
}

function panels(machine: Computed<MachineView>, seconds: Signal<number>): HTMLElement {
  const level = computed(() => machine().summary.level);
  return h(
    "div",
    { class: "stack" },
    h(
      "section",
      { class: "panel", "aria-labelledby": "node" },
      h(
        "header",
        {},
        h(
          "ol",
          { class: "trail" },
          h("li", {}, h("a", { href: linkTo("nodes") }, "Cluster")),
          h(
            "li",
            {},
            icon("chevron"),
            h("h2", { id: "node" }, () => machine().name),
          ),
        ),
        h("div", { class: "row end" }, actions(machine)),
      ),
      h(
        "div",
        { class: "stack live" },
        h(
          "div",
          { class: "node-summary", role: "status" },
          slot(() => note(level(), () => machine().summary.text)),
        ),
        facts(machine),
      ),
    ),
    activeChangePanel(),
    capacityPanel({ machine: () => machine() }),
    keyed(
      () => disksOf(machine()).length > 0,
      (hasDisks) => (hasDisks ? diskPanel(machine) : undefined),
    ),
    // If the access key may not see these, a note replaces the charts, and the events are left out.
    unlessHidden("activity", () => charts(machine, seconds)),
    onlyIfAllowed("activity", () => volumeSpacePanel(() => machine().members)),
    onlyIfAllowed("activity", () => jobsPanel(() => machine().members)),
    onlyIfAllowed("events", () => newestEvents(() => machine().members)),
  );
}

function actions(machine: Computed<MachineView>): Child {
  const action = (label: string, role: NodeRole, isOffered: (machine: MachineView) => boolean): Child =>
    button(label, () => changeRole(untracked(machine), role), {
      class: role === "leaving" || role === "lost" ? "button danger" : "button",
      hidden: () => !mayInCluster("operate") || machine().role === "lost" || !isOffered(machine()),
    });
  return [
    action("Activate", "active", ({ role, partitions }) => role !== "active" || partitions === 0),
    action("Drain", "draining", ({ role, partitions }) => role === "active" && partitions > 0),
    action("Remove", "leaving", ({ role }) => role !== "leaving"),
    action("Remove as lost", "lost", (view) => membersOf(view).every(({ state }) => state === "down")),
  ];
}

function membersOf({ members }: MachineView) {
  return cluster()?.nodes.filter(({ id }) => members.includes(id)) ?? [];
}

function facts(machine: Computed<MachineView>): HTMLElement {
  const fact = (name: string, read: (machine: MachineView) => string | null): Child => [
    h("dt", {}, name),
    h("dd", {}, () => read(machine()) || noValue),
  ];
  const processes = each({
    parent: h("ul"),
    items: () => membersOf(machine()),
    key: ({ id, address, state }) => `${id} ${address} ${state}`,
    build: (node) => {
      const { id, address, state, stateSinceMs } = untracked(node);
      return h(
        "li",
        { class: "row" },
        `DataNode ${id} at ${address}`,
        stateBadge(nodeStateStyle(state)),
        h("span", { class: "muted" }, `since ${formatTime(stateSinceMs)}`),
      );
    },
  });
  return h(
    "dl",
    { class: "facts" },
    h("dt", {}, "Runs"),
    h("dd", { class: "processes" }, processes),
    fact("Zone", ({ zone }) => zone),
    fact("Version", ({ version }) => version),
    fact("Records", ({ load }) => load && `${formatCount(load.records)}, of files, older versions and deletions`),
    fact("Chunks", ({ load }) => load && formatBytes(load.chunkBytes)),
    fact("Memory", ({ load }) => load && formatBytes(load.residentBytes)),
    fact("Replication", replicationLine),
  );
}

function charts(machine: Computed<MachineView>, seconds: Signal<number>): HTMLElement {
  const line = (label: string, read: Reading, colour: Colour, dash: LiveLine["dash"] = dashes.solid): LiveLine => ({
    label,
    colour,
    dash,
    value: (sample) => read(sample, untracked(machine).members),
  });
  return h(
    "div",
    { class: "charts" },
    timeChart({
      title: "Operations per second",
      seconds,
      format: formatShort,
      maxAtLeast: 10,
      lines: [line("answered", operationsOf, "--series-1"), line("errors", errorsOf, "--error", dashes.long)],
    }),
    timeChart({
      title: "Latency",
      seconds,
      format: formatMs,
      scale: "decades",
      maxAtLeast: 1,
      lines: [line("p50", p50Of, "--series-3"), line("p99", p99Of, "--series-4", dashes.short)],
    }),
    timeChart({
      title: "Stalls",
      seconds,
      format: formatMs,
      maxAtLeast: 100,
      lines: [line("event loop delay", stallOf, "--series-2")],
    }),
    timeChart({
      title: "CPU",
      seconds,
      format: formatPercent,
      maxAtLeast: 1,
      lines: [line("of one core", cpuOf, "--series-5")],
    }),
  );
}
