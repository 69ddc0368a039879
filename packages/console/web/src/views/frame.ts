/** The frame around every view: navigation, cluster health, and whether the data is live. */
import { computed, effect } from "alien-signals";
import type { ConditionLevel } from "../../../src/api/index.js";
import { route, type ViewName } from "../router.js";
import { cluster, connection, lastMessageAtMs } from "../store.js";
import { keyed, slot } from "../ui/dynamic.js";
import { formatClock } from "../ui/format.js";
import { type Child, h } from "../ui/h.js";
import { onCleanup } from "../ui/scope.js";
import { levelTone, toneIcon } from "../ui/state.js";
import { accountView } from "./account.js";
import { auditView } from "./audit.js";
import { bucketsView } from "./buckets.js";
import { eventsView } from "./events.js";
import { filesView } from "./files.js";
import { keysView } from "./keys.js";
import { layoutView } from "./layout.js";
import { navigation, titles } from "./navigation.js";
import { nodesView } from "./nodes.js";
import { overviewView } from "./overview.js";
import { uploadTray } from "./uploads/tray.js";
import { workloadView } from "./workload.js";

/** Title prefixes, which show problems even in a background tab. */
const titlePrefixes: Readonly<Record<ConditionLevel, string>> = { good: "", info: "", warning: "▲ ", error: "✕ " };

const builders: Readonly<Record<ViewName, () => HTMLElement>> = {
  overview: overviewView,
  layout: layoutView,
  nodes: nodesView,
  files: filesView,
  buckets: bucketsView,
  workload: workloadView,
  events: eventsView,
  keys: keysView,
  audit: auditView,
  account: accountView,
};

export function appFrame(): HTMLElement {
  const view = computed(() => route().view);
  // Sets `data-stale` below, which greys out every element with the class `live`.
  const isDisconnected = computed(() => connection() === "lost" || cluster()?.connected === false);
  const main = h("main", { class: "main", id: "main", tabindex: -1 });
  main.append(keyed(view, (name) => builders[name]()));
  const level = computed(() => cluster()?.headline.level);
  effect(() => {
    document.title = `${titlePrefixes[level() ?? "good"]}${titles[view()]} · QuorumFS`;
  });
  const scrollToTop = (): void => {
    main.focus({ preventScroll: true });
    scrollTo(0, 0);
  };
  let isFirstLoad = true;
  effect(() => {
    route();
    // Scroll to the top on navigation. On the first load, leave the focus where the browser put it.
    if (!isFirstLoad) queueMicrotask(scrollToTop);
    isFirstLoad = false;
  });
  return h(
    "div",
    { class: "app", "data-stale": () => isDisconnected() },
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
    navigation(),
    h(
      "div",
      { class: "content" },
      stickyHead(
        h(
          "header",
          { class: "top" },
          h("h1", {}, () => titles[view()]),
          h("p", { class: "status", role: "status" }, healthLine(), connectionTag()),
        ),
        slot(() => (isDisconnected() ? disconnectedBanner() : undefined)),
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
  onCleanup(() => resize.disconnect());
  return head;
}

/** The cluster's headline. It is rebuilt only when its level changes. */
function healthLine(): DocumentFragment {
  const level = computed(() => cluster()?.headline.level);
  const text = computed(() => cluster()?.headline.text ?? "");
  return slot(() => {
    const currentLevel = level();
    if (!currentLevel) return undefined;
    const tone = levelTone(currentLevel);
    return h(
      "span",
      { class: `state tone-${tone} health live` },
      toneIcon(tone),
      h("span", { class: "health-text" }, () => text()),
    );
  });
}

function connectionTag(): HTMLElement {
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

function disconnectedBanner(): HTMLElement {
  const dataAgeText = (): string => {
    const at = lastMessageAtMs();
    return at === undefined ? "There is no data yet." : `The data shown is from ${formatClock(at)}.`;
  };
  const problem =
    connection() === "lost" ? "The console server does not answer" : "The console cannot reach the SuperNode";
  return h(
    "div",
    { class: "banner", role: "alert" },
    toneIcon("warning"),
    h("span", {}, `${problem}; retrying. `, dataAgeText),
  );
}
