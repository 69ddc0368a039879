/** The SuperNodes and the S3 gateways. */
import type { GatewayView, SuperNodeView } from "../../../../src/api/index.js";
import { s3UrlFor } from "../../../../src/api/s3-url.js";
import { cluster } from "../../store.js";
import { button } from "../../ui/button.js";
import { keyed } from "../../ui/dynamic.js";
import { formatClock } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { itemList, listItem, panel } from "../../ui/panel.js";
import { nodeStateStyle, stateBadge } from "../../ui/state.js";
import { connectClient } from "../connect.js";

const roles: Readonly<Record<SuperNodeView["role"], string>> = {
  voter: "follows the leader, and can take over",
  standby: "has a copy, and votes once there are three",
  spare: "has a copy, and does not vote",
};

export function servicePanels(): HTMLElement {
  const superNodes = () => cluster()?.superNodes ?? [];
  const gateways = () => cluster()?.gateways ?? [];
  const noGateway = ["None is running. ", h("code", {}, "quorumfs-s3"), " serves S3 clients and share links."];
  return h(
    "div",
    { class: "columns live" },
    panel(
      { title: "SuperNodes" },
      keyed(
        () => JSON.stringify(superNodes()),
        () => itemList(superNodes().map(superNodeItem), "Not known yet."),
      ),
    ),
    panel(
      { title: "S3 gateways", actions: button("Connect a client", connectClient) },
      keyed(
        () => JSON.stringify(gateways().map(({ url, version, state }) => [url, version, state])),
        () => itemList(gateways().map(gatewayItem), noGateway),
      ),
    ),
  );
}

function superNodeItem({ address, leader, role, state }: SuperNodeView): HTMLElement {
  const roleText = state === "down" ? role : roles[role];
  return listItem(h("strong", {}, address), leader ? "leads" : roleText, stateBadge(nodeStateStyle(state)));
}

function gatewayItem({ url, address, version, state, lastSeenAtMs, listensEverywhere }: GatewayView): HTMLElement {
  const facts = [
    !url.endsWith(address) && `at ${address}`,
    `version ${version}`,
    state === "down" && `last seen at ${formatClock(lastSeenAtMs)}`,
  ];
  return listItem(
    h("strong", {}, s3UrlFor({ url, listensEverywhere }, location.hostname)),
    facts.filter(Boolean).join(" · "),
    stateBadge(nodeStateStyle(state)),
  );
}
