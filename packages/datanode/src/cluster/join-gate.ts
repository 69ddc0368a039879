import { type CallContext, QuorumError, type Route, type ServedDuplex } from "@quorumfs/core";
import type { StoreCheck } from "./witness/store-check.js";

/** Rejects calls unless this node is known to be fit to vote. One that has forgotten votes must not cast new ones. */
export class JoinGate {
  readonly #check: Pick<StoreCheck, "isVoting" | "awaited">;

  constructor(check: Pick<StoreCheck, "isVoting" | "awaited">) {
    this.#check = check;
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
              if (this.#check.isVoting) route.handle(stream, call);
              else stream.fail(this.#closedError());
            },
          };
      }
    });
  }

  #ifOpen<Result>(handle: () => Result): Result {
    if (this.#check.isVoting) return handle();
    throw this.#closedError();
  }

  #closedError(): QuorumError {
    const { awaited } = this.#check;
    const message = awaited
      ? `this DataNode has restarted, and waits for ${awaited} to confirm that its store is not an old copy`
      : "this DataNode has not joined its cluster yet";
    return new QuorumError({ code: "unavailable", message });
  }
}
