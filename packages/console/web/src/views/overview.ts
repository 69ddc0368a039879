/** The cluster's health at a glance, and its recent activity. */
import { signal } from "alien-signals";
import { h } from "../ui/h.js";
import { onlyIfAllowed, unlessHidden } from "../ui/hidden-note.js";
import { segmented } from "../ui/segmented.js";
import { s3Address } from "./connect.js";
import { capacityPanel } from "./nodes/capacity.js";
import { nodeTable } from "./nodes/table.js";
import { activityCharts } from "./overview/charts.js";
import { conditionList } from "./overview/conditions.js";
import { figures } from "./overview/figures.js";
import { busiestPanel } from "./overview/busiest.js";
import { newestEvents } from "./overview/newest-events.js";
import { watchStored } from "./overview/stored.js";

/** Kept when the user leaves the view and returns. */
const seconds = signal(300);

export function overviewView(): HTMLElement {
  const stored = watchStored();
  return h(
    "div",
    { class: "view overview" },
    conditionList(),
    s3Address(),
    figures(stored),
    unlessHidden("activity", activity),
    capacityPanel({ stored }),
    nodeTable(seconds),
    h("div", { class: "columns" }, onlyIfAllowed("activity", busiestPanel), onlyIfAllowed("events", newestEvents)),
  );
}

function activity(): HTMLElement {
  return h(
    "section",
    { "aria-labelledby": "activity" },
    h(
      "div",
      { class: "panel-head" },
      h("h2", { id: "activity" }, "Activity"),
      h(
        "div",
        { class: "end" },
        segmented({
          label: "Time range of the charts",
          value: seconds,
          choices: [
            { value: 60, label: "1 min", title: "1 minute" },
            { value: 300, label: "5 min", title: "5 minutes" },
            { value: 900, label: "15 min", title: "15 minutes" },
          ],
        }),
      ),
    ),
    activityCharts(seconds),
  );
}
