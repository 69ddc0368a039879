import { type CallContext, QuorumError, type Route, type ServedDuplex } from "@quorumfs/core";

/**
 * Rejects calls from startup until the cluster first answers, while it is unknown whether this node may vote. A node
 * that has forgotten earlier votes must not cast new ones.
 */
export class JoinGate {
  #isOpen = false;

  /** Starts admitting calls. */
  open(): void {
    this.#isOpen = true;
  }

  guard(routes: readonly Route[]): readonly Route[] {
    return routes.map((route): Route => {
      switch (route.kind) {
        case "unary":
          return {
            ...route,
            handle: async (request: unknown, call: CallContext) => this.#ifOpen(() => route.handle(request, call)),
          };
        case "serverStream":
          return {
            ...route,
            handle: (request: unknown, call: CallContext) => this.#ifOpen(() => route.handle(request, call)),
          };
        case "duplex":
          return {
            ...route,
            handle: (stream: ServedDuplex<unknown, unknown>, call: CallContext) => {
              if (this.#isOpen) route.handle(stream, call);
              else stream.fail(notJoinedError());
            },
          };
      }
    });
  }

  #ifOpen<Result>(handle: () => Result): Result {
    if (this.#isOpen) return handle();
    throw notJoinedError();
  }
}

function notJoinedError(): QuorumError {
  return new QuorumError({ code: "unavailable", message: "this DataNode has not joined its cluster yet" });
}
