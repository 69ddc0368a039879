/**
 * Unary calls without grpc-js. They take less CPU, and reach a restarted peer without waiting out a back-off. On the
 * wire a unary call is a duplex stream with one message each way, so the other side may be any gRPC implementation.
 */
import { type CancelSignal, type Duplex, duplexRoute, invalidArgument, QuorumError, type Route } from "@quorumfs/core";
import { ChunkServiceService, ControlServiceService } from "@quorumfs/proto";

const directPaths: ReadonlySet<string> = new Set([
  // Large writes make these calls to several nodes when no lane (see `lane.ts`) carries them.
  ChunkServiceService.statChunks.path,
  ChunkServiceService.keepChunks.path,
  // A read that has to assemble a chunk waits for this call.
  ChunkServiceService.findPieces.path,
  // Leader elections wait for this call.
  ControlServiceService.controlVote.path,
]);

export function isDirect({ path }: { readonly path: string }): boolean {
  return directPaths.has(path);
}

/**
 * `signal` only ends the wait; the call runs on until its answer or deadline. Cancelling would reset the stream for
 * most writes, because they give up on their slowest replica, and Node.js closes a connection that keeps resetting more
 * than 33 streams a second.
 */
export function callOnce<Request, Response>(
  open: () => Duplex<Request, Response>,
  request: Request,
  signal: CancelSignal | undefined,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(new QuorumError({ code: "cancelled", message: "the call was cancelled" }));
    if (signal?.aborted) return onAbort();
    signal?.addEventListener("abort", onAbort, { once: true });
    const stream = open();
    let response: Response | undefined;
    stream.onMessage((message) => (response = message));
    stream.onEnd((error) => {
      signal?.removeEventListener("abort", onAbort);
      if (!error && response !== undefined) resolve(response);
      else
        reject(error ?? new QuorumError({ code: "internal", message: "the server ended the call without an answer" }));
    });
    stream.write(request);
    stream.end();
  });
}

export function asDuplexRoute({ method, handle }: Extract<Route, { kind: "unary" }>): Route {
  return duplexRoute(method, (stream, call) => {
    let requests = 0;
    const refuse = () => stream.fail(invalidArgument("this method takes exactly one request"));
    const answer = async (request: unknown): Promise<void> => {
      stream.write(await handle(request, call));
      stream.end();
    };
    stream.onMessage((request) => {
      requests += 1;
      if (requests > 1) refuse();
      else answer(request).catch((error: unknown) => stream.fail(error));
    });
    stream.onEnd((error) => {
      if (!error && requests === 0) refuse();
    });
  });
}
