import { invalidArgument, withoutUndefined } from "@quorumfs/core";
import { toJson } from "@quorumfs/client";
import type { ClusterView, EventPage, LayoutView } from "../api/index.js";
import { severities } from "../api/values.js";
import { fetchServices } from "../health/services.js";
import { initialEventCount } from "../live/upstream.js";
import { clusterView } from "../views/cluster-view.js";
import { layoutView } from "../views/layout-view.js";
import type { Routes } from "./route.js";

const eventsMax = 1000;
const kindsMax = 20;

/** Routes for the cluster's status, layout and events. */
export const clusterRoutes: Routes = {
  "GET /api/cluster": async ({ client, viewer, clock, signal }): Promise<ClusterView> => {
    const cluster = await client();
    const [status, placement, services] = await Promise.all([
      cluster.status({ signal }),
      cluster.layout.placement({ signal }),
      fetchServices(cluster, { signal }),
    ]);
    return clusterView({ status, placement, services, trends: viewer().trends, nowMs: clock.wallMs() });
  },
  "GET /api/layout": async ({ client, signal }): Promise<LayoutView> => layoutView(await client(), signal),
  "GET /api/events": async ({ client, query, signal }): Promise<EventPage> => {
    const before = query.whole("before");
    const node = query.whole("node", 0xffff_ffff);
    const severity = query.text("severity") ?? "";
    const minimumSeverity = severities.find((name) => name === severity);
    if (severity !== "" && minimumSeverity === undefined)
      throw invalidArgument(`severity must be one of ${severities.join(", ")}`);
    const page = await (
      await client()
    ).events({
      limit: query.whole("limit", eventsMax) ?? initialEventCount,
      kinds: query.list("kinds").slice(0, kindsMax),
      ...withoutUndefined({ before, node, severity: minimumSeverity }),
      signal,
    });
    return { events: page.events.map((event) => toJson(event)), more: page.more };
  },
};
