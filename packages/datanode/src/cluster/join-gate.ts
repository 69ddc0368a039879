import { type CallContext, QuorumError, type Route, type ServedDuplex } from "@quorumfs/core";
import type { StoreCheck } from "./witness/store-check.js";

/** Rejects calls unless this node is known to be fit to vote. One that has forgotten votes must not cast new ones. */
export class JoinGate {
  readonly #check: Pick<StoreCheck, "isVoting" | "awaited">;

  constructor(check: Pick<StoreCheck, "isVoting" | "awaited">) {
    this.#check = check;
  }

  guard(routes: readonly Route[]): readonly Route[] {
    const refusal = () => (this.#check.isVoting ? undefined : this.#closedError());
    return routes.map((route) => gated(route, refusal));
  }

  #closedError(): QuorumError {
    const { awaited } = this.#check;
    const message = awaited
      ? `this DataNode has restarted, and waits for ${awaited} to confirm that its store is not an old copy`
      : "this DataNode has not joined its cluster yet";
    return new QuorumError({ code: "unavailable", message });
  }
}

/** Wraps a route so that its calls fail for as long as `refusal` returns an error. */
export function gated(route: Route, refusal: () => QuorumError | undefined): Route {
  const ifOpen = <Result>(handle: () => Result): Result => {
    const error = refusal();
    if (error) throw error;
    return handle();
  };
  switch (route.kind) {
    case "unary":
      return {
        ...route,
        handle: async (request: unknown, call: CallContext) => ifOpen(() => route.handle(request, call)),
      };
    case "serverStream":
      return { ...route, handle: (request: unknown, call: CallContext) => ifOpen(() => route.handle(request, call)) };
    case "duplex":
      return {
        ...route,
        handle: (stream: ServedDuplex<unknown, unknown>, call: CallContext) => {
          const error = refusal();
          if (error) stream.fail(error);
          else route.handle(stream, call);
        },
      };
  }
}
