import type { sendUnaryData, Server, ServerUnaryCall, ServerWritableStream } from "@grpc/grpc-js";
import type { Log, Route } from "@quorumfs/core";
import { codecOf, Undecodable } from "./codec.js";
import { GrpcCallContext } from "./grpc-call-context.js";
import type { OpenHttp2Sessions } from "./http2-server.js";
import { toServerError, toStatus } from "./status.js";

/** The routes that grpc-js serves; duplex streams are served without it. */
type UnaryRoute = Extract<Route, { kind: "unary" }>;
type StreamRoute = Extract<Route, { kind: "serverStream" }>;
type StreamCall = ServerWritableStream<unknown, unknown>;

interface RouteDeps {
  readonly log: Log;
  readonly sessions: OpenHttp2Sessions;
}

/** Registers a route with a gRPC server. Whatever its handler throws becomes a status; nothing ends the process. */
export function registerRoute(server: Server, route: UnaryRoute | StreamRoute, deps: RouteDeps): void {
  const { path } = route.method;
  const { encodeResponse, decodeRequest } = codecOf(route.method);
  if (route.kind === "unary") {
    server.register(path, unaryHandler(route, deps), encodeResponse, decodeRequest, "unary");
  } else {
    server.register(path, streamHandler(route, deps), encodeResponse, decodeRequest, "serverStream");
  }
}

function requireDecoded(request: unknown): unknown {
  if (request instanceof Undecodable) throw request.error;
  return request;
}

function unaryHandler(route: UnaryRoute, { log, sessions }: RouteDeps) {
  const logContext = { log, method: route.method.path };
  const answer = async (call: ServerUnaryCall<unknown, unknown>): Promise<unknown> =>
    route.handle(requireDecoded(call.request), new GrpcCallContext(call, sessions));
  return (call: ServerUnaryCall<unknown, unknown>, reply: sendUnaryData<unknown>): void => {
    answer(call).then(
      (response) => reply(null, response),
      (thrown: unknown) => reply(toServerError(toStatus(thrown, logContext))),
    );
  };
}

function streamHandler(route: StreamRoute, { log, sessions }: RouteDeps) {
  const logContext = { log, method: route.method.path };
  return (call: StreamCall): void => {
    sendAll(route, call, sessions).then(
      () => call.end(),
      (thrown: unknown) => call.emit("error", toServerError(toStatus(thrown, logContext))),
    );
  };
}

/**
 * Sends what the handler yields, no faster than the caller reads, until it ends or the caller disconnects. A handler
 * that waits for events must watch its signal, since nothing else can interrupt it.
 */
async function sendAll(route: StreamRoute, call: StreamCall, sessions: OpenHttp2Sessions): Promise<void> {
  const messages = route.handle(requireDecoded(call.request), new GrpcCallContext(call, sessions));
  for await (const message of messages) {
    if (call.cancelled) return;
    if (!call.write(message)) await drainedOrCancelled(call);
  }
}

function drainedOrCancelled(call: StreamCall): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      call.off("drain", done);
      call.off("cancelled", done);
      resolve();
    };
    if (call.cancelled) resolve();
    call.once("drain", done);
    call.once("cancelled", done);
  });
}
