/**
 * Small unary calls that must not queue behind pages of listings. They share a connection with the polls, and both ends
 * do without grpc-js, which takes less CPU. On the wire a unary call is a duplex stream with one message each
 * way, so the other side may be any gRPC implementation.
 */
import { type CancelSignal, type Duplex, duplexRoute, invalidArgument, QuorumError, type Route } from "@quorumfs/core";
import { ChunkServiceService, ControlServiceService, MaintenanceServiceService } from "@quorumfs/proto";

const directPaths: ReadonlySet<string> = new Set([
  // Large writes make these calls to several nodes when no lane (see `lane.ts`) carries them.
  ChunkServiceService.statChunks.path,
  ChunkServiceService.keepChunks.path,
  // A read that has to assemble a chunk waits for this call.
  ChunkServiceService.findPieces.path,
  // Leader elections wait for this call.
  ControlServiceService.controlVote.path,
  // Load balancers wait for this call.
  MaintenanceServiceService.checkHealth.path,
]);

export function isDirect({ path }: { readonly path: string }): boolean {
  return directPaths.has(path);
}

interface Caller {
  /** Ends the wait at once, also if the connection is stuck. */
  readonly signal: CancelSignal | undefined;
  readonly cancelled: () => QuorumError;
}

export function callOnce<Request, Response>(
  stream: Duplex<Request, Response>,
  request: Request,
  { signal, cancelled }: Caller,
): Promise<Response> {
  stream.write(request);
  stream.end();
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(cancelled());
    if (signal?.aborted) onAbort();
    else signal?.addEventListener("abort", onAbort, { once: true });
    let response: Response | undefined;
    stream.onMessage((message) => (response = message));
    stream.onEnd((error) => {
      signal?.removeEventListener("abort", onAbort);
      if (!error && response !== undefined) resolve(response);
      else
        reject(error ?? new QuorumError({ code: "internal", message: "the server ended the call without an answer" }));
    });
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
