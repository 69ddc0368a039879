/** A short list of the latest events. */
import { linkTo } from "../../router.js";
import { events } from "../../store.js";
import { each, slot } from "../../ui/dynamic.js";
import { formatClock, formatTime } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { shownName } from "../../ui/shown-name.js";
import { severityTone, shape } from "../../ui/state.js";
import { untracked } from "../../ui/scope.js";

const rowsMax = 10;

/** @param nodes only events about these */
export function newestEvents(nodes?: () => readonly number[]): HTMLElement {
  const shown = () => events().filter(({ node }) => !nodes || nodes().includes(node ?? 0));
  const list = each({
    parent: h("ol", { class: "event-lines live" }),
    items: () => shown().slice(0, rowsMax),
    key: ({ id }) => id,
    build: (event) => {
      const { atMs, severity, message } = untracked(event);
      return h(
        "li",
        {},
        h(
          "time",
          { class: "muted", datetime: new Date(atMs).toISOString(), title: formatTime(atMs) },
          formatClock(atMs),
        ),
        shape(severityTone(severity)),
        h(
          "span",
          { class: "break" },
          severity === "info" ? "" : h("span", { class: "visually-hidden" }, `${severity}: `),
          shownName(message),
        ),
      );
    },
  });
  return h(
    "section",
    { class: "panel", "aria-labelledby": "newest" },
    h(
      "header",
      {},
      h("h2", { id: "newest" }, "Newest events"),
      h("a", { class: "end", href: linkTo("events") }, "All events"),
    ),
    list,
    slot(() => (shown().length === 0 ? h("p", { class: "muted" }, "No recent events.") : undefined)),
  );
}
