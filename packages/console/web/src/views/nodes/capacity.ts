/** What is stored, the disk space used and free, when it runs out, and which failures the files survive. */
import { computed } from "alien-signals";
import type { MachineView } from "../../../../src/api/index.js";
import { cluster, hiddenParts } from "../../store.js";
import { figure } from "../../ui/figure.js";
import { formatBytes, formatPercent, formatRoughly, noValue, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { type Stored, storedFigure } from "../overview/stored.js";

const unknownText = "unknown while no DataNode reports it";

/** @param options.machine limits the panel to one machine; by default it covers all machines that accept files */
export function capacityPanel(options: { machine?: () => MachineView; stored?: Stored }): HTMLElement {
  const { machine, stored } = options;
  const machines = () => (machine ? [machine()] : (cluster()?.machines ?? []).filter(({ role }) => role === "active"));
  const sum = (field: "diskUsedBytes" | "diskFreeBytes"): number =>
    machines().reduce((total, { load }) => total + (load?.[field] ?? 0), 0);
  const used = () => sum("diskUsedBytes");
  const free = () => sum("diskFreeBytes");
  const usedFraction = () => used() / Math.max(1, used() + free());
  // A node that is down reports no space, which is not the same as having none.
  const ifKnown = (text: () => string, otherwise: string) => (): string =>
    machines().some(({ load }) => load) ? text() : otherwise;
  const forecast = computed(() => outlook(machines()));
  const usableSpaceText = (): string => {
    const { scheme, cost, roomBytes } = cluster()?.newFiles ?? { scheme: null, cost: 1, roomBytes: null };
    const how = scheme === null ? plural(cost, "copy", "copies") : `erasure coding ${scheme}`;
    return `for at most ${formatBytes(roomBytes ?? free() / (cost || 1))} of files, with ${how}`;
  };
  return h(
    "section",
    { class: "panel capacity", "aria-labelledby": "capacity" },
    h("header", {}, h("h2", { id: "capacity" }, "Capacity")),
    h(
      "dl",
      { class: "figures live" },
      stored && storedFigure(stored),
      figure(
        "Free",
        ifKnown(() => formatBytes(free()), noValue),
        ifKnown(machine ? () => "" : usableSpaceText, unknownText),
      ),
      figure(
        "Runs out",
        () => forecast().when,
        () => forecast().why,
      ),
      figure(
        "Whole disks",
        ifKnown(() => `${formatPercent(usedFraction())} used`, noValue),
        [
          ifKnown(
            () =>
              `${formatBytes(used())} of ${formatBytes(used() + free())}, with the reserve and other programs' data`,
            unknownText,
          ),
          h("meter", { value: usedFraction, high: 0.9, optimum: 0, "aria-label": "Disk space used" }),
        ],
      ),
    ),
    !machine && h("p", { class: "survival" }, survivalText),
  );
}

function survivalText(): string {
  const survival = cluster()?.survival;
  if (!survival) return "";
  return survival.startsWith("survives") ? `The cluster ${survival}.` : `${survival}.`;
}

/** Space runs out when the first disk is full, however much the others have left. */
function outlook(machines: readonly MachineView[]): { readonly when: string; readonly why: string } {
  if (!machines.some(({ load }) => load)) return { when: noValue, why: unknownText };
  const full = machines.find(({ load }) => load?.full);
  if (full) return { when: "now", why: `${full.name} is full` };
  if (hiddenParts().includes("activity")) return { when: noValue, why: "takes a key with the observe:* right" };
  const [firstToFill] = machines
    .flatMap(({ name, state, forecast }) => (forecast && state !== "down" ? [{ name, ...forecast }] : []))
    .sort((a, b) => (a.fullInMs ?? Number.MAX_VALUE) - (b.fullInMs ?? Number.MAX_VALUE));
  if (!firstToFill) return { when: noValue, why: "still measuring the growth" };
  const rate = `at the rate of the last ${formatRoughly(firstToFill.observedMs)}`;
  if (firstToFill.fullInMs === null) return { when: "not in sight", why: rate };
  return {
    when: `in ${formatRoughly(firstToFill.fullInMs)}`,
    why: machines.length > 1 ? `${firstToFill.name} first, ${rate}` : rate,
  };
}
