/** Cluster administration: all nodes at `#/nodes`, one of them at `#/nodes/ID`. */
import { computed, signal } from "alien-signals";
import { mayInCluster } from "../rights.js";
import { route } from "../router.js";
import { cluster } from "../store.js";
import { button } from "../ui/button.js";
import { slot } from "../ui/dynamic.js";
import { h } from "../ui/h.js";
import { onlyIfAllowed } from "../ui/hidden-note.js";
import { icon } from "../ui/icons.js";
import { activeChangePanel } from "./layout/change.js";
import { addNode } from "./nodes/add-node.js";
import { capacityPanel } from "./nodes/capacity.js";
import { doctorPanel } from "./nodes/doctor.js";
import { jobsPanel } from "./nodes/jobs.js";
import { nodePage } from "./nodes/node-page.js";
import { rebalance } from "./nodes/plan.js";
import { repairPanel } from "./nodes/repair.js";
import { servicePanels } from "./nodes/services.js";
import { nodeTable } from "./nodes/table.js";
import { conditionList } from "./overview/conditions.js";
import { watchStored } from "./overview/stored.js";
import { volumeSpacePanel } from "./space.js";

/** The time span that the charts show. */
const seconds = signal(300);

export function nodesView(): HTMLElement {
  const isKnown = computed(() => Boolean(cluster()?.connected || cluster()?.machines.length));
  return h(
    "div",
    { class: "view" },
    slot(() => {
      const {
        view,
        segments: [id = ""],
      } = route();
      if (view !== "nodes") return undefined;
      if (!isKnown())
        return h(
          "div",
          { class: "stack page" },
          conditionList(),
          h("p", { class: "empty" }, "Waiting for the list of nodes …"),
        );
      return id === "" ? allNodes() : nodePage(id, seconds);
    }),
  );
}

function allNodes(): HTMLElement {
  const hidden = (): boolean => !mayInCluster("operate");
  const actions = [
    button("Rebalance", rebalance, { hidden }),
    button([icon("plus"), "Add a node"], addNode, { class: "button primary", hidden }),
  ];
  return h(
    "div",
    { class: "stack page" },
    conditionList(),
    activeChangePanel(),
    capacityPanel({ stored: watchStored() }),
    nodeTable(seconds, actions),
    servicePanels(),
    repairPanel(),
    onlyIfAllowed("activity", () => volumeSpacePanel()),
    onlyIfAllowed("activity", () => jobsPanel()),
    onlyIfAllowed("activity", doctorPanel),
  );
}
