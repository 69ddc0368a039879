import type { CallContext, Principal, Route, ServedDuplex } from "@quorumfs/core";

/** Routes as they are behind the guard of a cluster without TLS: every caller may do everything. */
export function trusted(routes: readonly Route[]): readonly Route[] {
  return calledBy({ kind: "trusted" }, routes);
}

/** Routes as they are behind a guard that has identified every caller as `principal`. */
export function calledBy(principal: Principal, routes: readonly Route[]): readonly Route[] {
  const known = (call: CallContext): CallContext => ({
    peer: call.peer,
    identity: call.identity,
    signal: call.signal,
    principal,
  });
  return routes.map((route): Route => {
    switch (route.kind) {
      case "unary":
        return { ...route, handle: (request: unknown, call: CallContext) => route.handle(request, known(call)) };
      case "serverStream":
        return { ...route, handle: (request: unknown, call: CallContext) => route.handle(request, known(call)) };
      case "duplex":
        return {
          ...route,
          handle: (stream: ServedDuplex<unknown, unknown>, call: CallContext) => route.handle(stream, known(call)),
        };
    }
  });
}
