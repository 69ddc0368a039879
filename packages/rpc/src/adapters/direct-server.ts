import {
  type CallContext,
  CancelSource,
  duplexRoute,
  invalidArgument,
  type Route,
  type ServedDuplex,
} from "@quorumfs/core";
import { directMethods, streamedMethod } from "./direct-call.js";

type UnaryRoute = Extract<Route, { kind: "unary" }>;

/** The server's end of `direct-call.ts`. Each request goes through the unary route, and so through its guard. */
export class DirectServer {
  /** For each kept stream, what ends it once its call is answered. */
  readonly #drains = new Set<() => void>();

  /** The routes to serve in place of this one. */
  routesFor(route: Route): readonly Route[] {
    const streams = directMethods.get(route.method.path);
    if (route.kind !== "unary" || !streams) return [route];
    const { method, handle } = route;
    const single = duplexRoute(method, (stream, context) => this.#serve(stream, { handle, context, isKept: false }));
    const kept = duplexRoute(streamedMethod(method), (stream, context) =>
      this.#serve(stream, { handle, context, isKept: true }),
    );
    return { single: [single], kept: [route, kept], both: [single, kept] }[streams];
  }

  drain(): void {
    for (const drain of this.#drains) drain();
  }

  #serve(
    stream: ServedDuplex<unknown, unknown>,
    { handle, context, isKept }: { handle: UnaryRoute["handle"]; context: CallContext; isKept: boolean },
  ): void {
    let running: CancelSource | undefined;
    let isLastCall = !isKept;
    const drain = (): void => {
      isLastCall = true;
      if (running) return;
      if (isKept) stream.end();
      else stream.fail(invalidArgument("this method takes exactly one request"));
    };
    const answer = async (request: unknown): Promise<void> => {
      if (running) throw invalidArgument("this stream carries one call at a time");
      running = new CancelSource();
      const response = await handle(request, isKept ? contextOfPoll(context, running) : context);
      const hasRoom = stream.write(response);
      if (isLastCall) return stream.end();
      // The answers to a caller that does not read them must not pile up.
      if (!hasRoom) stream.pause();
      running = undefined;
    };
    stream.onMessage((request) => void answer(request).catch((error: unknown) => stream.fail(error)));
    stream.onEnd(drain);
    if (!isKept) return;
    stream.onDrain(() => stream.resume());
    this.#drains.add(drain);
    context.signal.addEventListener("abort", () => {
      this.#drains.delete(drain);
      running?.abort(context.signal.reason);
    });
  }
}

/** Each call on a kept stream has its own signal, since handlers leave their listeners on it. */
function contextOfPoll(
  { peer, proved, identity, signal: streamEnded }: CallContext,
  signal: CancelSource,
): CallContext {
  return { peer, proved, identity, signal, streamEnded };
}
