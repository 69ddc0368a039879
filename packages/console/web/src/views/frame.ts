/** The frame around every view: navigation, cluster health, and whether the data is live. */
import { computed, effect } from "alien-signals";
import type { ConditionLevel } from "../../../src/api/index.js";
import { api, loginNeeded } from "../api.js";
import { linkTo, route, type ViewName, viewNames } from "../router.js";
import { about, cluster, connection, heardAtMs } from "../store.js";
import { slot } from "../ui/dynamic.js";
import { formatClock } from "../ui/format.js";
import { type Child, h, svg } from "../ui/h.js";
import { icon } from "../ui/icons.js";
import { onEnd } from "../ui/scope.js";
import { levelTone, shape } from "../ui/state.js";
import { themeToggle } from "../ui/theme.js";
import { bucketsView } from "./buckets.js";
import { eventsView } from "./events.js";
import { filesView } from "./files.js";
import { layoutView } from "./layout.js";
import { nodesView } from "./nodes.js";
import { overviewView } from "./overview.js";
import { uploadTray } from "./uploads/tray.js";
import { workloadView } from "./workload.js";

const titles: Readonly<Record<ViewName, string>> = {
  overview: "Overview",
  layout: "Layout",
  nodes: "Nodes",
  files: "Files",
  buckets: "Buckets",
  workload: "Workload",
  events: "Events",
};

/** Title prefixes, which show problems even in a background tab. */
const titleSigns: Readonly<Record<ConditionLevel, string>> = { good: "", info: "", warning: "▲ ", error: "✕ " };

const builders: Readonly<Record<ViewName, () => HTMLElement>> = {
  overview: overviewView,
  layout: layoutView,
  nodes: nodesView,
  files: filesView,
  buckets: bucketsView,
  workload: workloadView,
  events: eventsView,
};

export function appFrame(): HTMLElement {
  const view = computed(() => route().view);
  const isLost = computed(() => connection() === "lost" || cluster()?.connected === false);
  const main = h("main", { class: "main", id: "main", tabindex: -1 });
  main.append(slot(() => builders[view()]()));
  const level = computed(() => cluster()?.headline.level);
  effect(() => {
    document.title = `${titleSigns[level() ?? "good"]}${titles[view()]} · QuorumFS`;
  });
  const toTheTop = (): void => {
    main.focus({ preventScroll: true });
    scrollTo(0, 0);
  };
  let first = true;
  effect(() => {
    route();
    // Scroll to the top on navigation. On the first load, leave the focus where the browser put it.
    if (!first) queueMicrotask(toTheTop);
    first = false;
  });
  return h(
    "div",
    { class: "app", "data-stale": () => isLost() },
    h(
      "a",
      {
        class: "skip",
        href: "#main",
        onclick: (event) => {
          event.preventDefault();
          main.focus();
        },
      },
      "Skip to the content",
    ),
    h(
      "aside",
      { class: "side", "aria-label": "Console" },
      h("a", { class: "brand", href: linkTo("overview") }, mark(), "QuorumFS"),
      h(
        "nav",
        { class: "nav", "aria-label": "Views" },
        h(
          "ul",
          {},
          viewNames.map((name) =>
            h(
              "li",
              {},
              h(
                "a",
                { href: linkTo(name), "aria-current": () => (view() === name ? "page" : undefined) },
                icon(name),
                titles[name],
              ),
            ),
          ),
        ),
      ),
      h(
        "div",
        { class: "side-foot" },
        h("p", { class: "build" }, () => buildLine()),
        slot(() => logoutButton()),
        themeToggle(),
      ),
    ),
    h(
      "div",
      {},
      stickyHead(
        h(
          "header",
          { class: "top" },
          h("h1", {}, () => titles[view()]),
          h("p", { class: "status", role: "status" }, healthLine(), connectionWord()),
        ),
        slot(() => (isLost() ? lostBanner() : undefined)),
      ),
      main,
      uploadTray(),
    ),
  );
}

/** Exposes its height, which depends on the headline, to CSS, so that other sticky elements can sit below it. */
function stickyHead(...children: readonly Child[]): HTMLElement {
  const head = h("div", { class: "head" }, children);
  const resize = new ResizeObserver(() => document.body.style.setProperty("--head-height", `${head.offsetHeight}px`));
  resize.observe(head);
  onEnd(() => resize.disconnect());
  return head;
}

function mark(): SVGSVGElement {
  return svg(
    "svg",
    { viewBox: "0 0 32 32", "aria-hidden": "true" },
    svg("rect", { class: "mark-ground", width: 32, height: 32, rx: 7 }),
    svg("circle", { class: "mark-node", cx: 10, cy: 20.5, r: 4 }),
    svg("circle", { class: "mark-node", cx: 22, cy: 20.5, r: 4 }),
    svg("path", { class: "mark-line", d: "M14 20.5h4M19 10a3 3 0 1 1-6 0 3 3 0 0 1 6 0z" }),
  );
}

function buildLine(): string {
  const { clusterId, version } = cluster() ?? {};
  return [version && `version ${version}`, clusterId && `cluster ${clusterId.slice(0, 8)}`].filter(Boolean).join(" · ");
}

/** The cluster's headline. It is rebuilt only when its level changes. */
function healthLine(): DocumentFragment {
  const level = computed(() => cluster()?.headline.level);
  const text = computed(() => cluster()?.headline.text ?? "");
  return slot(() => {
    const known = level();
    if (!known) return undefined;
    const tone = levelTone(known);
    return h(
      "span",
      { class: `state tone-${tone} health live` },
      shape(tone),
      h("span", { class: "health-text" }, () => text()),
    );
  });
}

function connectionWord(): HTMLElement {
  return h("span", { class: "tag" }, () => {
    switch (connection()) {
      case "connecting":
        return "connecting";
      case "live":
        return "live";
      case "lost":
        return "reconnecting";
    }
  });
}

function lostBanner(): HTMLElement {
  const since = (): string => {
    const at = heardAtMs();
    return at === undefined ? "There is no data yet." : `The data shown is from ${formatClock(at)}.`;
  };
  const who = connection() === "lost" ? "The console server does not answer" : "The console cannot reach the SuperNode";
  return h("div", { class: "banner", role: "alert" }, shape("warning"), h("span", {}, `${who}; retrying. `, since));
}

/** Shown only if the console needs a login. */
function logoutButton(): HTMLElement | undefined {
  const { tokenNeeded = false, keyNeeded = false } = about() ?? {};
  if (!tokenNeeded && !keyNeeded) return undefined;
  const logOut = async (): Promise<void> => {
    await api.logout().catch(() => undefined);
    // Reload, so that the next key does not see data that was fetched for this one.
    if (keyNeeded) location.reload();
    else loginNeeded(true);
  };
  return h("button", { class: "button plain", type: "button", onclick: () => void logOut() }, "Log out");
}
