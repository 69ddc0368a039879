/** The leader's end of a forwarded call. It runs the route that a direct call would, with all its checks. */
import {
  type CallContext,
  invalidArgument,
  noop,
  Notifier,
  QuorumError,
  type Route,
  type ServedDuplex,
} from "@quorumfs/core";
import type { RelayRequest, RelayResponse } from "@quorumfs/proto";
import { contextOf } from "./forwarded-call.js";

type ForwardedStream = ServedDuplex<RelayResponse, RelayRequest>;

export function serveForwarded(stream: ForwardedStream, carrier: CallContext, routes: readonly Route[]): void {
  let receive = ({ call }: RelayRequest): void => {
    receive = noop;
    stream.write({ message: new Uint8Array(0) });
    if (!call) return stream.end();
    const route = routes.find(({ method }) => method.path === call.path);
    if (!route)
      throw new QuorumError({ code: "unimplemented", message: "the leader does not know this call; upgrade it" });
    const context = contextOf(call, carrier);
    if (route.kind === "duplex") {
      const onMessage = (listener: (request: unknown) => void): void => {
        receive = (request) => listener(decodeRequest(route, request.message));
      };
      return route.handle({ ...unwrapped(stream, route), onMessage }, context);
    }
    receive = (request) => {
      receive = noop;
      answer(route, decodeRequest(route, request.message), { stream, context }).then(
        () => stream.end(),
        (thrown: unknown) => stream.fail(thrown),
      );
    };
  };
  stream.onMessage((request) => {
    try {
      receive(request);
    } catch (thrown) {
      stream.fail(thrown);
    }
  });
}

function decodeRequest({ method }: Route, message: Uint8Array): unknown {
  try {
    return method.requestDeserialize(message);
  } catch {
    throw invalidArgument("the request could not be decoded");
  }
}

async function answer(
  route: Exclude<Route, { kind: "duplex" }>,
  request: unknown,
  { stream, context }: { readonly stream: ForwardedStream; readonly context: CallContext },
): Promise<void> {
  const write = (response: unknown) => stream.write({ message: route.method.responseSerialize(response) });
  if (route.kind === "unary") return void write(await route.handle(request, context));
  const drained = new Notifier();
  stream.onDrain(() => drained.announce());
  for await (const response of route.handle(request, context)) {
    if (context.signal.aborted) return;
    if (!write(response)) await drained.next(context.signal);
  }
}

function unwrapped(stream: ForwardedStream, { method }: Route): Omit<ServedDuplex<unknown, unknown>, "onMessage"> {
  return {
    write: (response, onSent) => stream.write({ message: method.responseSerialize(response) }, onSent),
    end: () => stream.end(),
    fail: (error) => stream.fail(error),
    cancel: () => stream.cancel(),
    pause: () => stream.pause(),
    resume: () => stream.resume(),
    onDrain: (listener) => stream.onDrain(listener),
    onEnd: (listener) => stream.onEnd(listener),
  };
}
