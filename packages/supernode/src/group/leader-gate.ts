import { assert, type CallContext, type Method, type Route, type ServedDuplex } from "@quorumfs/core";
import {
  AccessServiceService,
  AdminServiceService,
  AuditServiceService,
  ClusterServiceService,
  FeedServiceService,
  IdentityServiceService,
  MaintenanceServiceService,
  RecoveryServiceService,
  SnapshotServiceService,
  SuperNodeServiceService,
  TrustServiceService,
  SiteServiceService,
} from "@quorumfs/proto";
import { sharedWatchLayout } from "../watch.js";
import { notLeader, type Term } from "./term.js";

/**
 * The methods that only the leader serves. Listed here because a listener's routes are fixed when it starts, which may
 * be long before this SuperNode leads.
 */
const leaderMethods: readonly Method<unknown, unknown>[] = [
  ...Object.values(AccessServiceService).filter(
    (method) => method !== AccessServiceService.listRevocations && method !== AccessServiceService.exchangeKeyRights,
  ),
  ...Object.values(AdminServiceService),
  ...Object.values({ ...ClusterServiceService, watchLayout: sharedWatchLayout }),
  ...Object.values(IdentityServiceService),
  ...Object.values(SuperNodeServiceService),
  ...Object.values(TrustServiceService),
  AuditServiceService.recordAuditHead,
  AuditServiceService.acceptAuditGaps,
  AuditServiceService.listAuditHeads,
  FeedServiceService.startFeed,
  FeedServiceService.setFeed,
  ...Object.values(SiteServiceService),
  MaintenanceServiceService.getSpace,
  MaintenanceServiceService.listPlaintextCallers,
  RecoveryServiceService.planRecovery,
  RecoveryServiceService.startRecovery,
  RecoveryServiceService.finishRecovery,
  SnapshotServiceService.createSnapshot,
  SnapshotServiceService.listSnapshots,
  SnapshotServiceService.lockSnapshot,
  SnapshotServiceService.deleteSnapshot,
];

/**
 * Forwards calls to the leader's services while this SuperNode leads, and rejects them otherwise. A majority confirms
 * the leadership before each call, so a leader that was deposed without noticing gives no stale answer.
 */
export class LeaderGate {
  readonly routes: readonly Route[] = leaderMethods.map((method) => this.#routeFor(method));
  #open: { readonly term: Term; readonly routes: ReadonlyMap<string, Route> } | undefined;

  /** Undefined unless this SuperNode leads. */
  get term(): Term | undefined {
    return this.#open?.term.isOver === false ? this.#open.term : undefined;
  }

  /** Serves these routes until the term ends, or until {@link shut}. */
  open(term: Term, routes: readonly Route[]): void {
    assert(
      routes.length === leaderMethods.length,
      "leaderMethods in leader-gate.ts must list every method that the leader serves",
    );
    this.#open = { term, routes: new Map(routes.map((route) => [route.method.path, route])) };
  }

  shut(): void {
    this.#open = undefined;
  }

  #routeFor(method: Method<unknown, unknown>): Route {
    const { path } = method;
    if (method.requestStream) return { kind: "duplex", method, handle: (...call) => this.#duplex(path, ...call) };
    if (method.responseStream)
      return { kind: "serverStream", method, handle: (...call) => this.#stream(path, ...call) };
    return { kind: "unary", method, handle: (...call) => this.#unary(path, ...call) };
  }

  async #unary(path: string, request: unknown, call: CallContext): Promise<unknown> {
    const { term } = this;
    const route = this.#open?.routes.get(path);
    if (!term || route?.kind !== "unary") throw notLeader();
    await term.confirm();
    return route.handle(request, call);
  }

  async *#stream(path: string, request: unknown, call: CallContext): AsyncGenerator<unknown> {
    const { term } = this;
    const route = this.#open?.routes.get(path);
    if (!term || route?.kind !== "serverStream") throw notLeader();
    await term.confirm();
    for await (const message of route.handle(request, call)) {
      if (term.isOver) break;
      yield message;
    }
    // The caller must not take a stream that was cut short for a complete one.
    if (this.term !== term) throw notLeader();
  }

  /** Heartbeats need no confirmation: a DataNode ignores a deposed leader's cluster, whose revision is too low. */
  #duplex(path: string, stream: ServedDuplex<unknown, unknown>, call: CallContext): void {
    const route = this.#open?.routes.get(path);
    if (this.term && route?.kind === "duplex") route.handle(stream, call);
    else stream.fail(notLeader());
  }
}
