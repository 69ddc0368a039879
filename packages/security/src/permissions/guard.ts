import {
  alignedMs,
  type AccessRequest,
  actionNeeds,
  type ActionRequest,
  type CallContext,
  type Clock,
  decideFor,
  isSiteKeyName,
  mayInCluster,
  maySee,
  notAllowed,
  type Principal,
  QuorumError,
  requireAction,
  type Route,
  type ServedDuplex,
  unaryRoute,
} from "@quorumfs/core";
import { MaintenanceServiceService, type PlaintextCaller } from "@quorumfs/proto";
import { AdmittedCall } from "./admitted-call.js";
import type { Callers } from "./callers.js";
import { PlaintextCallers } from "./plaintext-callers.js";
import { permissionOf, type RoutePermission } from "./route-permissions.js";

/** Called when a request for a bucket or its files is denied. */
export type OnRefused = (path: string, access: AccessRequest, call: CallContext) => void;

export interface FailedCall {
  /** The method's path. */
  readonly path: string;
  readonly request: unknown;
  readonly call: CallContext;
  readonly error: QuorumError;
}

/** Nothing announces the expiry of a key, so calls in progress are checked at this interval. */
const keyCheckEveryMs = 1000;

/** The processes of a cluster make these calls whether or not anybody uses it, so they do not end a rest. */
const routinePaths: ReadonlySet<string> = new Set([
  "/quorumfs.v1.AccessService/ListRevocations",
  "/quorumfs.v1.AccessService/ReportGateway",
  "/quorumfs.v1.AuditService/RecordAuditHead",
  "/quorumfs.v1.MaintenanceService/CheckHealth",
  "/quorumfs.v1.ReplicaService/CountBuckets",
  "/quorumfs.v1.ReplicaService/ListChangedBuckets",
  "/quorumfs.v1.ReplicaService/Witness",
]);

type RouteOf<Kind extends Route["kind"]> = Extract<Route, { kind: Kind }>;

/**
 * Authenticates and authorizes calls to all routes of a server. A call in progress is cut off when its caller's key
 * stops being valid.
 */
export class Guard {
  /** Called with a key's name when a call with it is admitted, and every second while the call lasts. */
  onKeyUsed: ((name: string) => void) | undefined;
  /** Called when a unary call of an authenticated caller fails, in the permission check or in its handler. */
  onFailed: ((failed: FailedCall) => void) | undefined;
  readonly #callers: Callers;
  readonly #clock: Clock;
  readonly #plaintextLog: PlaintextCallers;
  readonly #onRefused: OnRefused | undefined;
  /** The calls in progress, each with its method path. */
  readonly #openCalls = new Map<AdmittedCall, string>();
  #isKeyCheckScheduled = false;

  constructor(callers: Callers, clock: Clock, onRefused?: OnRefused) {
    this.#callers = callers;
    this.#clock = clock;
    this.#plaintextLog = new PlaintextCallers(clock);
    this.#onRefused = onRefused;
  }

  /**
   * Wraps the routes in permission checks, and adds a route that lists the callers that still use plaintext.
   *
   * @throws QuorumError `internal` if a route is missing from the permission table
   */
  protect(routes: readonly Route[]): readonly Route[] {
    const { listPlaintextCallers } = MaintenanceServiceService;
    const plaintextRoute = unaryRoute(listPlaintextCallers, async () => ({ callers: this.#listPlaintextCallers() }));
    return [...routes, plaintextRoute].map((route) => this.#protectRoute(route));
  }

  /** Call this whenever the access keys, the members or the TLS mode change. */
  recheck(): void {
    for (const call of this.#openCalls.keys()) call.recheck();
  }

  #listPlaintextCallers(): PlaintextCaller[] {
    // Include open calls, since a session may have started days ago. `proved` is undefined for a call without TLS.
    for (const [call, path] of this.#openCalls) if (!call.proved) this.#plaintextLog.record(call, path);
    return this.#plaintextLog.all;
  }

  #protectRoute(route: Route): Route {
    const { path } = route.method;
    const permission = permissionOf(path);
    if (permission === undefined)
      throw new QuorumError({ code: "internal", message: `route ${path} is missing from the permission table` });
    switch (route.kind) {
      case "unary":
        return {
          ...route,
          handle: (request: unknown, context: CallContext) => this.#handleUnary(route, permission, request, context),
        };
      case "serverStream":
        return {
          ...route,
          handle: (request: unknown, context: CallContext) =>
            this.#handleServerStream(route, permission, request, context),
        };
      case "duplex":
        return {
          ...route,
          handle: (stream: ServedDuplex<unknown, unknown>, context: CallContext) =>
            this.#handleDuplex(route, permission, stream, context),
        };
    }
  }

  async #handleUnary(
    route: RouteOf<"unary">,
    permission: RoutePermission,
    request: unknown,
    context: CallContext,
  ): Promise<unknown> {
    const call = this.#admit(route, context, {
      authorize: (principal) => checkPermission(permission, principal, request),
    });
    try {
      this.#checkAndReportRefusal(route, permission, request, call);
      return await route.handle(request, call);
    } catch (thrown) {
      this.onFailed?.({ path: route.method.path, request, call, error: QuorumError.from(thrown) });
      throw thrown;
    } finally {
      this.#openCalls.delete(call);
    }
  }

  async *#handleServerStream(
    route: RouteOf<"serverStream">,
    permission: RoutePermission,
    request: unknown,
    context: CallContext,
  ): AsyncGenerator<unknown> {
    const call = this.#admit(route, context, {
      authorize: (principal) => checkPermission(permission, principal, request),
    });
    try {
      checkPermission(permission, call.principal, request);
      for await (const message of route.handle(request, call)) {
        call.throwIfCutOff();
        yield message;
      }
      call.throwIfCutOff();
    } finally {
      this.#openCalls.delete(call);
    }
  }

  #handleDuplex(
    route: RouteOf<"duplex">,
    permission: RoutePermission,
    stream: ServedDuplex<unknown, unknown>,
    context: CallContext,
  ): void {
    const call = this.#admit(route, context, {
      authorize: (principal) => checkPermission(permission, principal, undefined),
      onCutOff: (error) => stream.fail(error),
    });
    context.signal.addEventListener("abort", () => this.#openCalls.delete(call), { once: true });
    checkPermission(permission, call.principal, undefined);
    route.handle(stream, call);
  }

  #checkAndReportRefusal(route: Route, permission: RoutePermission, request: unknown, call: AdmittedCall): void {
    try {
      checkPermission(permission, call.principal, request);
    } catch (error) {
      const [asked] = typeof permission === "object" && "actions" in permission ? permission.actions(request) : [];
      const isRefusal = QuorumError.from(error).code === "permission_denied";
      if (asked && isRefusal) this.#onRefused?.(route.method.path, accessOf(asked), call);
      throw error;
    }
  }

  #admit(
    route: Route,
    context: CallContext,
    hooks: { readonly authorize: (principal: Principal) => void; readonly onCutOff?: (error: QuorumError) => void },
  ): AdmittedCall {
    const { path } = route.method;
    if (!context.proved) this.#plaintextLog.record(context, path);
    const { authorize, onCutOff = () => undefined } = hooks;
    const call = new AdmittedCall(context, { currentPrincipal: this.#callers.identify(context), authorize, onCutOff });
    if (!routinePaths.has(path)) this.#clock.pace?.use();
    this.#openCalls.set(call, path);
    this.#watchKey(call);
    return call;
  }

  /** Reports the use of the call's access key, and schedules the next check of all calls that use a key. */
  #watchKey({ principal }: AdmittedCall): void {
    if (principal.kind !== "key") return;
    this.onKeyUsed?.(principal.name);
    if (this.#isKeyCheckScheduled) return;
    this.#isKeyCheckScheduled = true;
    this.#clock.after(alignedMs(this.#clock, keyCheckEveryMs), () => {
      this.#isKeyCheckScheduled = false;
      for (const call of this.#openCalls.keys())
        if (call.principal.kind === "key" && call.recheck()) this.#watchKey(call);
    });
  }
}

/** @throws QuorumError `permission_denied`; `unavailable` for a DataNode that this server does not know yet */
function checkPermission(permission: RoutePermission, principal: Principal, request: unknown): void {
  if (principal.kind === "trusted" || permission === "anyone") return;
  if (principal.kind === "datanode" && principal.node === undefined && !isOpenToNonMembers(permission)) {
    // Refuse, since the node may have been removed, but as a temporary error, since it may also have just joined.
    throw new QuorumError({ code: "unavailable", message: "the calling DataNode is not known here yet" });
  }
  // The handlers of these routes check permissions themselves.
  if (permission === "each request") return;
  // Open to every authenticated caller, and to anonymous callers if they have any rights.
  if (permission === "known") {
    if (principal.kind !== "anonymous" || principal.rules.length > 0) return;
    if (!principal.surroundings?.hasPublicBucket()) throw notAllowed(principal, "to do this");
    return;
  }
  if ("nodes" in permission) {
    if (!permission.nodes.some((kind) => kind === principal.kind)) throw notAllowed(principal, "to do what nodes do");
    return;
  }
  if ("cluster" in permission) {
    if (permission.orSite && principal.kind === "key" && isSiteKeyName(principal.name)) return;
    if (!mayInCluster(principal, permission.cluster))
      throw notAllowed(principal, `to ${permission.cluster} the cluster`);
    return;
  }
  if ("sees" in permission) {
    const bucket = permission.sees(request);
    if (!maySee(principal, bucket)) throw notAllowed(principal, `to see bucket ${bucket}`);
    return;
  }
  const requests = permission.actions(request);
  // There are none if the request is about all buckets.
  if (requests.length === 0 && !mayInCluster(principal, "observe"))
    throw notAllowed(principal, "to see all buckets; name one");
  for (const asked of requests) {
    // `observe` reveals the names of all files anyway.
    const isObserving = asked.action === "s3:ListBucket" && mayInCluster(principal, "observe");
    if (!isObserving || decideFor(principal, asked).outcome === "denied") requireAction(principal, asked);
  }
}

function accessOf({ action, bucket = "", path }: ActionRequest): AccessRequest {
  const right = (["read", "write", "delete", "list"] as const).find((one) => one === actionNeeds[action]) ?? "admin";
  return { right, bucket, path };
}

/** A DataNode that is not a member may join and see the cluster's status. */
function isOpenToNonMembers(permission: RoutePermission): boolean {
  return permission === "known" || (typeof permission === "object" && "joins" in permission);
}
