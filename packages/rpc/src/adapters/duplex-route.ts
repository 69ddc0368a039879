import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import { status as Status } from "@grpc/grpc-js";
import {
  type CallContext,
  type CancelSignal,
  CancelSource,
  type Log,
  type ProvedCaller,
  QuorumError,
  type Route,
} from "@quorumfs/core";
import { provedOf, systemClock } from "@quorumfs/platform";
import { codecOf } from "./codec.js";
import type { StreamHandler } from "./http2-server.js";
import { identityFromHeaders } from "./identity.js";
import { withPadding } from "./padding.js";
import { ServerDuplex } from "./server-duplex.js";
import { toStatus } from "./status.js";
import { timeoutFromHeader } from "./timeout-header.js";

/** One error object serves all streams: each of them closes sooner or later, and stack traces are expensive. */
const disconnectedError = new QuorumError({ code: "cancelled", message: "the caller has disconnected" });

/** Serves the calls of a duplex route. Whatever its handler throws becomes a status; nothing ends the process. */
export function duplexHandler(route: Extract<Route, { kind: "duplex" }>, log: Log): StreamHandler {
  const logContext = { log, method: route.method.path };
  const statusOf = (thrown: unknown) => toStatus(thrown, logContext);
  const clock = systemClock();
  return (http2Stream, headers) => {
    // The client cancelled the stream in the same packet that opened it.
    if (http2Stream.closed || http2Stream.destroyed) return;
    const codec = codecOf(withPadding(route.method, clock));
    const stream = new ServerDuplex<unknown, unknown>(http2Stream, { codec, toStatus: statusOf });
    enforceDeadline(stream, http2Stream, headers);
    try {
      route.handle(stream, new StreamCallContext(http2Stream, headers));
    } catch (thrown) {
      stream.fail(thrown);
    }
  };
}

/** Ends the call at its deadline, if the client gave it one. */
function enforceDeadline(
  stream: ServerDuplex<unknown, unknown>,
  http2Stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
) {
  const timeoutMs = timeoutFromHeader(headers["grpc-timeout"]);
  if (timeoutMs === undefined) return;
  const status = { code: Status.DEADLINE_EXCEEDED, details: "deadline exceeded", detail: undefined };
  const timer = setTimeout(() => stream.finish(status), timeoutMs);
  http2Stream.once("close", () => clearTimeout(timer));
}

/** The context of a call, read from the stream only when the handler asks for it. */
class StreamCallContext implements CallContext {
  readonly #stream: ServerHttp2Stream;
  readonly #headers: IncomingHttpHeaders;
  readonly peer: string;
  readonly proved: ProvedCaller | undefined;
  #identity: ReadonlyMap<string, string> | undefined;
  #signal: CancelSource | undefined;

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders) {
    this.#stream = stream;
    this.#headers = headers;
    const socket = stream.session?.socket;
    this.peer = `${socket?.remoteAddress}:${socket?.remotePort}`;
    this.proved = provedOf(socket);
  }

  get identity(): ReadonlyMap<string, string> {
    this.#identity ??= identityFromHeaders(this.#headers);
    return this.#identity;
  }

  get signal(): CancelSignal {
    if (this.#signal) return this.#signal;
    const source = new CancelSource();
    const abort = (): void => source.abort(disconnectedError);
    if (this.#stream.destroyed) abort();
    else this.#stream.once("close", abort);
    this.#signal = source;
    return source;
  }
}
