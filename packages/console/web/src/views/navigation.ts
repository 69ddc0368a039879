/** The links to the views, and who is logged in. A phone shows the first four, and the rest behind "More". */
import { effect } from "alien-signals";
import { api, isLoggingOut, loginNeeded } from "../api.js";
import { homePage, mayInCluster } from "../rights.js";
import { linkTo, route, type ViewName } from "../router.js";
import { about, cluster, ownKey } from "../store.js";
import { button } from "../ui/button.js";
import { keyed } from "../ui/dynamic.js";
import { h, svg } from "../ui/h.js";
import { icon } from "../ui/icons.js";
import { themeToggle } from "../ui/theme.js";

export const titles: Readonly<Record<ViewName, string>> = {
  overview: "Overview",
  files: "Files",
  buckets: "Buckets",
  nodes: "Cluster",
  layout: "Layout",
  keys: "Access keys",
  audit: "Audit log",
  events: "Events",
  workload: "Workload",
  account: "My account",
};

const primaryViews = ["overview", "files", "buckets", "nodes"] as const;
/** Each view, and the right that it needs. */
const otherViews = [
  ["keys", "operate"],
  ["audit", "operate"],
  ["events", "observe"],
  ["layout", "observe"],
  ["workload", "observe"],
] as const;

export function navigation(): HTMLElement {
  const more = h(
    "div",
    { id: "more", class: "side-more", popover: true },
    h(
      "ul",
      {},
      otherViews.map(([view, right]) => h("li", { hidden: () => !mayInCluster(right) }, link(view))),
      h("li", { hidden: () => !ownKey() || ownKey()?.person !== undefined }, link("account")),
    ),
    h("div", { class: "side-foot" }, account(), h("p", {}, versionLine), themeToggle()),
  );
  effect(() => {
    route();
    if (more.matches(":popover-open")) more.hidePopover();
  });
  const isSecondaryView = (): boolean => !primaryViews.some((view) => view === route().view);
  return h(
    "aside",
    { class: "side", "aria-label": "Console" },
    h("a", { class: "brand", href: homePage }, logo(), "QuorumFS"),
    h(
      "nav",
      { class: "nav", "aria-label": "Views" },
      h(
        "ul",
        { class: "first-views" },
        primaryViews.map((view) => h("li", {}, link(view))),
        h(
          "li",
          { class: "narrow-only" },
          h("button", { type: "button", popovertarget: "more", "data-current": isSecondaryView }, icon("more"), "More"),
        ),
      ),
      more,
    ),
  );
}

function link(view: ViewName): HTMLElement {
  const current = (): string | false => route().view === view && "page";
  return h("a", { href: linkTo(view), "aria-current": current }, icon(view), titles[view]);
}

function logo(): SVGSVGElement {
  return svg(
    "svg",
    { viewBox: "0 0 32 32", "aria-hidden": "true" },
    svg("rect", { class: "mark-ground", width: 32, height: 32, rx: 7 }),
    svg("circle", { class: "mark-node", cx: 10, cy: 20.5, r: 4 }),
    svg("circle", { class: "mark-node", cx: 22, cy: 20.5, r: 4 }),
    svg("path", { class: "mark-line", d: "M14 20.5h4M19 10a3 3 0 1 1-6 0 3 3 0 0 1 6 0z" }),
  );
}

function versionLine(): string {
  const { clusterId, version } = cluster() ?? {};
  return [version, clusterId && `cluster ${clusterId.slice(0, 8)}`].filter(Boolean).join(" · ");
}

/** Shown only if the console needs a login. */
function account(): DocumentFragment {
  const loginKind = (): string => (about()?.keyNeeded ? "key" : about()?.tokenNeeded ? "token" : "");
  return keyed(loginKind, (login) => {
    if (login === "") return undefined;
    const name = h(
      "strong",
      { class: "break" },
      () => about()?.userName ?? ownKey()?.person ?? ownKey()?.name ?? "an access key",
    );
    return h(
      "div",
      { class: "account" },
      h("p", {}, "Logged in ", login === "key" ? ["as ", name] : "by token"),
      button("Log out", logOut),
    );
  });
}

export async function logOut(): Promise<void> {
  isLoggingOut(about()?.keyNeeded === true);
  await api.logout().catch(() => undefined);
  // Load the page anew, so that the next key does not see data that was fetched for this one.
  if (about()?.keyNeeded) location.replace(location.pathname);
  else loginNeeded(true);
}
