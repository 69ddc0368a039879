import type { Metadata } from "@grpc/grpc-js";
import { type CallContext, type CancelSignal, CancelSource, type ProvedCaller, QuorumError } from "@quorumfs/core";
import type { OpenHttp2Sessions } from "./http2-server.js";
import { identityFromMetadata } from "./identity.js";

/** The members that all kinds of grpc-js server calls share. */
interface ServerCall {
  readonly metadata: Metadata;
  readonly cancelled: boolean;
  getPeer(): string;
  on(event: "cancelled", listener: () => void): unknown;
}

/** The context of a grpc-js call, read only when the handler asks for it. */
export class GrpcCallContext implements CallContext {
  readonly #call: ServerCall;
  readonly #sessions: OpenHttp2Sessions;
  #identity: ReadonlyMap<string, string> | undefined;
  #signal: CancelSource | undefined;

  constructor(call: ServerCall, sessions: OpenHttp2Sessions) {
    this.#call = call;
    this.#sessions = sessions;
  }

  get peer(): string {
    return this.#call.getPeer();
  }

  get proved(): ProvedCaller | undefined {
    return this.#sessions.callerAt(this.peer);
  }

  get identity(): ReadonlyMap<string, string> {
    this.#identity ??= identityFromMetadata(this.#call.metadata);
    return this.#identity;
  }

  get signal(): CancelSignal {
    if (this.#signal) return this.#signal;
    const source = new CancelSource();
    const abort = (): void =>
      source.abort(new QuorumError({ code: "cancelled", message: "the caller cancelled the call" }));
    if (this.#call.cancelled) abort();
    else this.#call.on("cancelled", abort);
    this.#signal = source;
    return source;
  }
}
