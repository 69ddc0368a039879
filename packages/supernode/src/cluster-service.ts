import {
  type CallContext,
  type Clock,
  duplexRoute,
  type Route,
  serverStreamRoute,
  unaryRoute,
  sharerOf,
} from "@quorumfs/core";
import {
  ClusterServiceService,
  type GetFileSystemStateRequest,
  type GetFileSystemStateResponse,
  type JoinRequest,
  type JoinResponse,
  type ListFilesOnNodeRequest,
  type ListFilesOnNodeResponse,
  type WatchLayoutRequest,
  type WatchLayoutResponse,
} from "@quorumfs/proto";
import { checkCallersCluster } from "./caller.js";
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
  readonly relayPort: () => number | undefined;
  readonly clock: Clock;
  /** Aborted when the SuperNode stops. */
  readonly stopping: AbortSignal;
}

/** ClusterService: membership, layout and state. */
export function clusterRoutes(options: ClusterServiceOptions): readonly Route[] {
  const service = new ClusterService(options);
  const { join, heartbeat, watchLayout, getFileSystemState, listFilesOnNode } = ClusterServiceService;
  return [
    unaryRoute(join, (request, call) => service.join(request, call)),
    duplexRoute(heartbeat, (stream, call) => options.heartbeats.serve(stream, call)),
    serverStreamRoute(watchLayout, (request, call) => service.watch(request, call)),
    serverStreamRoute(getFileSystemState, (request, call) => service.state(request, call)),
    serverStreamRoute(listFilesOnNode, (request, call) => service.filesOnNode(request, call)),
  ];
}

class ClusterService {
  readonly #options: ClusterServiceOptions;
  readonly #loads: LoadReports;

  constructor(options: ClusterServiceOptions) {
    this.#options = options;
    this.#loads = new LoadReports(options);
  }

  join(request: JoinRequest, call: CallContext): Promise<JoinResponse> {
    checkCallersCluster(call, this.#options.state.clusterId);
    const { principal } = call;
    return this.#options.joins.join(request, principal?.kind === "datanode" ? principal.certificateId : "");
  }

  watch(request: WatchLayoutRequest, call: CallContext): AsyncIterable<WatchLayoutResponse> {
    const { state, loadsEveryMs, clock, stopping } = this.#options;
    checkCallersCluster(call, state.clusterId);
    requireFollowable(state, request.position);
    // A view without a lineage has no position. A new client gets the old view, because it may have come to mend it.
    if (state.isOutdated && !request.position && request.revision > 0) requireConfirmed(state);
    return watchCluster({
      state,
      loads: () => this.#loads.current(request.loads),
      loadsEveryMs,
      relayPort: this.#options.relayPort,
      principal: () => call.principal,
      clock,
      revision: request.revision,
      signals: [call.signal, stopping],
    });
  }

  state(request: GetFileSystemStateRequest, call: CallContext): AsyncIterable<GetFileSystemStateResponse> {
    checkCallersCluster(call, this.#options.state.clusterId);
    return this.#options.queries.run(queryOf(request), sharerOf(call.principal), call.signal);
  }

  filesOnNode(request: ListFilesOnNodeRequest, call: CallContext): AsyncIterable<ListFilesOnNodeResponse> {
    checkCallersCluster(call, this.#options.state.clusterId);
    return this.#options.queries.run(nodeQueryOf(request), sharerOf(call.principal), call.signal);
  }
}
