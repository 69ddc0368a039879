import { type CallContext, QuorumError, type Route, type ServedDuplex, waitText } from "@quorumfs/core";
import type { StoreCheck } from "./witness/store-check.js";

/** Rejects calls unless this node is known to be fit to vote. One that has forgotten votes must not cast new ones. */
export class JoinGate {
  readonly #check: Pick<StoreCheck, "isVoting" | "wait">;

  constructor(check: Pick<StoreCheck, "isVoting" | "wait">) {
    this.#check = check;
  }

  guard(routes: readonly Route[]): readonly Route[] {
    const refusal = () => (this.#check.isVoting ? undefined : this.#closedError());
    return routes.map((route) => gated(route, refusal));
  }

  #closedError(): QuorumError {
    const { wait } = this.#check;
    const message = wait
      ? `this DataNode has restarted, and ${waitText(wait)}`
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
