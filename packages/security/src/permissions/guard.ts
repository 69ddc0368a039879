import {
  type AccessRequest,
  type CallContext,
  type Clock,
  mayInCluster,
  maySee,
  notAllowed,
  type Principal,
  QuorumError,
  requireAccess,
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

/** Nothing announces the expiry of a key, so calls in progress are checked at this interval. */
const keyCheckEveryMs = 1000;

type RouteOf<Kind extends Route["kind"]> = Extract<Route, { kind: Kind }>;

/**
 * Authenticates and authorizes calls to all routes of a server. A call in progress is cut off when its caller's key
 * stops being valid.
 */
export class Guard {
  /** Called with a key's name when a call with it is admitted, and every second while the call lasts. */
  onKeyUsed: ((name: string) => void) | undefined;
  readonly #callers: Callers;
  readonly #clock: Clock;
  readonly #plaintext: PlaintextCallers;
  readonly #onRefused: OnRefused | undefined;
  /** The calls in progress, each with its method path. */
  readonly #open = new Map<AdmittedCall, string>();
  #isKeyCheckDue = false;

  constructor(callers: Callers, clock: Clock, onRefused?: OnRefused) {
    this.#callers = callers;
    this.#clock = clock;
    this.#plaintext = new PlaintextCallers(clock);
    this.#onRefused = onRefused;
  }

  /**
   * Wraps the routes in permission checks, and adds a route that lists the callers that still use plaintext.
   *
   * @throws QuorumError `internal` if a route is missing from the permission table
   */
  protect(routes: readonly Route[]): readonly Route[] {
    const { listPlaintextCallers } = MaintenanceServiceService;
    const plaintext = unaryRoute(listPlaintextCallers, async () => ({ callers: this.#plaintextCallers() }));
    return [...routes, plaintext].map((route) => this.#protected(route));
  }

  /** Call this whenever the access keys, the members or the TLS mode change. */
  recheck(): void {
    for (const call of this.#open.keys()) call.recheck();
  }

  #plaintextCallers(): PlaintextCaller[] {
    // Include open calls, since a session may have started days ago.
    for (const [call, path] of this.#open) if (!call.proved) this.#plaintext.note(call, path);
    return this.#plaintext.all;
  }

  #protected(route: Route): Route {
    const { path } = route.method;
    const permission = permissionOf(path);
    if (permission === undefined) throw new QuorumError({ code: "internal", message: `nobody may call ${path}` });
    switch (route.kind) {
      case "unary":
        return {
          ...route,
          handle: (request: unknown, context: CallContext) => this.#unary(route, permission, request, context),
        };
      case "serverStream":
        return {
          ...route,
          handle: (request: unknown, context: CallContext) => this.#serverStream(route, permission, request, context),
        };
      case "duplex":
        return {
          ...route,
          handle: (stream: ServedDuplex<unknown, unknown>, context: CallContext) =>
            this.#duplex(route, permission, stream, context),
        };
    }
  }

  async #unary(
    route: RouteOf<"unary">,
    permission: RoutePermission,
    request: unknown,
    context: CallContext,
  ): Promise<unknown> {
    const call = this.#admit(route, context, { allow: (principal) => check(permission, principal, request) });
    try {
      this.#check(route, permission, request, call);
      return await route.handle(request, call);
    } finally {
      this.#open.delete(call);
    }
  }

  async *#serverStream(
    route: RouteOf<"serverStream">,
    permission: RoutePermission,
    request: unknown,
    context: CallContext,
  ): AsyncGenerator<unknown> {
    const call = this.#admit(route, context, { allow: (principal) => check(permission, principal, request) });
    try {
      check(permission, call.principal, request);
      for await (const message of route.handle(request, call)) {
        call.throwIfCut();
        yield message;
      }
      call.throwIfCut();
    } finally {
      this.#open.delete(call);
    }
  }

  #duplex(
    route: RouteOf<"duplex">,
    permission: RoutePermission,
    stream: ServedDuplex<unknown, unknown>,
    context: CallContext,
  ): void {
    const call = this.#admit(route, context, {
      allow: (principal) => check(permission, principal, undefined),
      onCut: (error) => stream.fail(error),
    });
    context.signal.addEventListener("abort", () => this.#open.delete(call), { once: true });
    check(permission, call.principal, undefined);
    route.handle(stream, call);
  }

  #check(route: Route, permission: RoutePermission, request: unknown, call: AdmittedCall): void {
    try {
      check(permission, call.principal, request);
    } catch (error) {
      const access = typeof permission === "object" && "access" in permission ? permission.access(request) : undefined;
      if (access) this.#onRefused?.(route.method.path, access, call);
      throw error;
    }
  }

  #admit(
    route: Route,
    context: CallContext,
    terms: { readonly allow: (principal: Principal) => void; readonly onCut?: (error: QuorumError) => void },
  ): AdmittedCall {
    const { path } = route.method;
    if (!context.proved) this.#plaintext.note(context, path);
    const { allow, onCut = () => undefined } = terms;
    const call = new AdmittedCall(context, { currentPrincipal: this.#callers.identify(context), allow, onCut });
    this.#open.set(call, path);
    this.#watchKey(call);
    return call;
  }

  #watchKey({ principal }: AdmittedCall): void {
    if (principal.kind !== "key") return;
    this.onKeyUsed?.(principal.name);
    if (this.#isKeyCheckDue) return;
    this.#isKeyCheckDue = true;
    this.#clock.after(keyCheckEveryMs, () => {
      this.#isKeyCheckDue = false;
      for (const call of this.#open.keys()) if (call.principal.kind === "key" && call.recheck()) this.#watchKey(call);
    });
  }
}

/** @throws QuorumError `permission_denied`; `unavailable`: the caller is not known here yet */
function check(permission: RoutePermission, principal: Principal, request: unknown): void {
  if (principal.kind === "trusted" || permission === "anyone") return;
  if (principal.kind === "datanode" && principal.node === undefined && !isOpenToNewcomers(permission)) {
    // Refuse, since the node may have been removed, but as a temporary error, since it may also have just joined.
    throw new QuorumError({ code: "unavailable", message: "the calling DataNode is not known here yet" });
  }
  if (permission === "each request") return;
  if (permission === "known") {
    if (principal.kind === "anonymous" && principal.rules.length === 0) throw notAllowed(principal, "to do this");
    return;
  }
  if ("nodes" in permission) {
    if (!permission.nodes.some((kind) => kind === principal.kind)) throw notAllowed(principal, "to do what nodes do");
    return;
  }
  if ("cluster" in permission) {
    if (!mayInCluster(principal, permission.cluster))
      throw notAllowed(principal, `to ${permission.cluster} the cluster`);
    return;
  }
  if ("sees" in permission) {
    const bucket = permission.sees(request);
    if (!maySee(principal, bucket)) throw notAllowed(principal, `to see bucket ${bucket}`);
    return;
  }
  const access = permission.access(request);
  if (mayInCluster(principal, "observe") && (access === undefined || access.right === "list")) return;
  if (access) requireAccess(principal, access);
  else throw notAllowed(principal, "to see all buckets; name one");
}

/** A DataNode that is not a member may join and see the cluster's status. */
function isOpenToNewcomers(permission: RoutePermission): boolean {
  return permission === "known" || (typeof permission === "object" && "joins" in permission);
}
