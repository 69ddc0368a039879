/** The cluster's events, live and past. */
import { computed, effect, signal } from "alien-signals";
import type { EventPage, EventView, Severity } from "../../../src/api/index.js";
import { api, describeError } from "../api.js";
import { connection, events } from "../store.js";
import { each, slot } from "../ui/dynamic.js";
import { errorNote } from "../ui/failure.js";
import { formatCount, formatTime } from "../ui/format.js";
import { h } from "../ui/h.js";
import { unlessHidden } from "../ui/hidden-note.js";
import { displayName } from "../ui/display-name.js";
import { untracked } from "../ui/scope.js";
import { loadable } from "../ui/loadable.js";
import { onMachine } from "../ui/on-machine.js";
import { segmented } from "../ui/segmented.js";
import { severityTone, toneIcon } from "../ui/state.js";
import { toast } from "../ui/toast.js";

const pageLimit = 100;
/** More would make the page slow; `quorumfs events` shows older ones. */
const shownMax = 5_000;

const severities: readonly Severity[] = ["info", "warning", "error"];
/** The filter's choices: prefixes of event kinds, such as `node` for `node.*`. */
const kinds = [
  "node",
  "layout",
  "bucket",
  "repair",
  "damage",
  "scrub",
  "overload",
  "clock",
  "expiry",
  "cluster",
  "supernode",
  "key",
  "token",
  "audit",
  "lifecycle",
] as const;

/** Kept when the user leaves the view and returns. */
const severity = signal<Severity>("info");
const kind = signal<string>("");

export function eventsView(): HTMLElement {
  return h("div", { class: "view" }, unlessHidden("events", eventPanel));
}

function eventPanel(): HTMLElement {
  const isLive = computed(() => connection() === "live");
  const page = loadable<EventPage>((abort) => api.events(query(), abort));
  // Reload when the filter changes, and after a disconnect, since the stream may not replay everything that was missed.
  effect(() => {
    severity();
    kind();
    if (isLive() || page.value() === undefined) untracked(page.load);
  });
  const visibleEvents = (): readonly EventView[] => {
    const loadedPage = page.value();
    if (!loadedPage) return [];
    const newestId = loadedPage.events[0]?.id ?? 0;
    const newEvents = events().filter((event) => event.id > newestId && matchesFilter(event));
    return [...newEvents, ...loadedPage.events].slice(0, shownMax);
  };
  const loadMore = async (): Promise<void> => {
    const current = page.value();
    const last = current?.events.at(-1);
    if (!current || !last) return;
    try {
      const older = await api.events({ ...query(), before: last.id });
      // The filter may have changed meanwhile.
      if (page.value() !== current) return;
      page.set({ events: [...current.events, ...older.events], more: older.more });
    } catch (error) {
      toast("error", describeError(error));
    }
  };
  const select: HTMLSelectElement = h(
    "select",
    { id: "event-kind", onchange: () => kind(select.value) },
    h("option", { value: "" }, "everything"),
    kinds.map((name) => h("option", { value: name, selected: untracked(kind) === name }, name)),
  );
  return h(
    "section",
    { class: "panel", "aria-label": "Events" },
    h(
      "header",
      { class: "event-filter" },
      segmented({
        label: "Severity",
        value: severity,
        choices: [
          { value: "info", label: "all" },
          { value: "warning", label: "warnings and errors" },
          { value: "error", label: "errors" },
        ],
      }),
      h("label", { class: "check small", for: "event-kind" }, "About"),
      select,
    ),
    errorNote(page.errorText),
    h("div", { class: "visually-hidden", role: "log", "aria-live": "polite" }, () => announcement(visibleEvents()[0])),
    each({
      parent: h("ol", { class: "events" }),
      items: visibleEvents,
      key: ({ id }) => id,
      build: (event) => eventRow(untracked(event)),
    }),
    slot(() =>
      page.value() && visibleEvents().length === 0 ? h("p", { class: "empty" }, "No matching events.") : undefined,
    ),
    slot(() =>
      page.value()?.more && visibleEvents().length < shownMax
        ? h(
            "p",
            { class: "row more" },
            h("button", { type: "button", class: "button", onclick: () => void loadMore() }, "Load older"),
            h("span", { class: "muted small" }, () => `${formatCount(visibleEvents().length)} shown`),
          )
        : undefined,
    ),
  );
}

function query(): { severity?: Severity; kinds?: string; limit: number } {
  return {
    limit: pageLimit,
    ...(untracked(severity) === "info" ? {} : { severity: untracked(severity) }),
    ...(untracked(kind) === "" ? {} : { kinds: untracked(kind) }),
  };
}

function matchesFilter(event: EventView): boolean {
  const isSevereEnough = severities.indexOf(event.severity) >= severities.indexOf(severity());
  return isSevereEnough && (kind() === "" || event.kind.startsWith(`${kind()}.`));
}

function announcement(event: EventView | undefined): string {
  return event ? `${event.severity}: ${event.message}` : "";
}

function eventRow({ atMs, kind: name, severity: level, node, message, fields }: EventView): HTMLElement {
  const details = Object.entries(fields);
  return h(
    "li",
    { class: "event" },
    h("time", { class: "muted nowrap", datetime: new Date(atMs).toISOString() }, formatTime(atMs)),
    h("span", { class: `state tone-${severityTone(level)}` }, toneIcon(severityTone(level)), level),
    h("code", { class: "kind second" }, name),
    h(
      "div",
      { class: "event-text" },
      h(
        "p",
        { class: "break" },
        displayName(message),
        node !== null && h("span", { class: "tag event-node" }, `node ${node}${onMachine(node)}`),
      ),
      details.length > 0 &&
        h("p", { class: "small muted break" }, details.map(([field, value]) => `${field} ${value}`).join(" · ")),
    ),
  );
}
