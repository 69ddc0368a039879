import { type Clock, duplexRoute, type Route, serverStreamRoute, unaryRoute, sharerOf } from "@quorumfs/core";
import { ClusterServiceService } from "@quorumfs/proto";
import type { AccessState } from "./access/access-state.js";
import { requireUnsuspected } from "./access/suspect-nodes.js";
import type { ClusterState } from "./cluster/cluster-state.js";
import { requireConfirmed, requireFollowable } from "./cluster/confirmation.js";
import { LoadReports } from "./load-reports.js";
import type { Heartbeats } from "./membership/heartbeats.js";
import type { Joins } from "./membership/joins.js";
import type { StateQueries } from "./state/state-queries.js";
import { nodeQueryOf, queryOf } from "./state/state-query.js";
import { watchCluster } from "./watch.js";

export interface ClusterServiceOptions {
  readonly state: ClusterState;
  readonly joins: Joins;
  readonly heartbeats: Heartbeats;
  readonly queries: StateQueries;
  readonly loadsEveryMs: number;
  readonly access: AccessState;
  readonly relayPort: () => number | undefined;
  readonly clock: Clock;
  /** Aborted when the SuperNode stops. */
  readonly stopping: AbortSignal;
}

/** ClusterService: membership, layout and state. */
export function clusterRoutes(options: ClusterServiceOptions): readonly Route[] {
  const { state, joins, heartbeats, queries } = options;
  const { join, heartbeat, watchLayout, getFileSystemState, listFilesOnNode } = ClusterServiceService;
  const reports = new LoadReports(options);
  return [
    unaryRoute(join, async (request, { principal }) => {
      const certificateId = principal?.kind === "datanode" ? principal.certificateId : "";
      requireUnsuspected(options.access, certificateId, state.members);
      return joins.join(request, certificateId);
    }),
    duplexRoute(heartbeat, (stream, call) => heartbeats.serve(stream, call)),
    serverStreamRoute(watchLayout, ({ position, revision, loads }, call) => {
      requireFollowable(state, position);
      // A view without a lineage has no position. A new client gets the old view, because it may have come to mend it.
      if (state.isOutdated && !position && revision > 0) requireConfirmed(state);
      return watchCluster({
        ...options,
        loads: () => reports.current(loads),
        principal: () => call.principal,
        revision,
        signals: [call.signal, options.stopping],
      });
    }),
    serverStreamRoute(getFileSystemState, (request, call) =>
      queries.run(queryOf(request), sharerOf(call.principal), call.signal),
    ),
    serverStreamRoute(listFilesOnNode, (request, call) =>
      queries.run(nodeQueryOf(request), sharerOf(call.principal), call.signal),
    ),
  ];
}
