import type { Http2Server, IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import { AssertionError, noop, type ProvedCaller } from "@quorumfs/core";
import { provedOf } from "@quorumfs/platform";
import { connectionWindowBytes, headerBytesMax, streamWindowBytes } from "./limits.js";

/** Handles a call on an HTTP/2 stream. */
export type StreamHandler = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void;

/** A server's open sessions. */
export class OpenHttp2Sessions {
  readonly #byPeer = new Map<
    string,
    { readonly session: ServerHttp2Session; readonly caller: ProvedCaller | undefined }
  >();

  add(session: ServerHttp2Session): void {
    const { remoteAddress, remotePort } = session.socket;
    const peer = `${remoteAddress}:${remotePort}`;
    // That one is dead, or another user's: a port can be connected to two of our addresses at once.
    this.#byPeer.get(peer)?.session.destroy();
    this.#byPeer.set(peer, { session, caller: provedOf(session.socket) });
    session.once("close", () => {
      if (this.#byPeer.get(peer)?.session === session) this.#byPeer.delete(peer);
    });
  }

  /**
   * The caller's TLS identity, looked up by peer address, which is all that a grpc-js call reveals of its connection.
   *
   * @param peer `address:port`
   * @returns undefined if its connection is plaintext
   */
  callerAt(peer: string): ProvedCaller | undefined {
    return this.#byPeer.get(peer)?.caller;
  }

  /** Resolves when all currently open sessions have closed. */
  async ended(): Promise<void> {
    await Promise.all(
      [...this.#byPeer.values()].map(({ session }) => new Promise((resolve) => session.once("close", resolve))),
    );
  }
}

/**
 * The only code that uses internals of grpc-js' `Server`: the settings of its HTTP/2 servers, and the method that
 * creates them. There are two reasons:
 *
 * - **Receive windows.** grpc-js lets a client raise its window (`grpc-node.flow_control_window`) but leaves its server
 *   at HTTP/2's 64 KiB (grpc-node, pull request 3058), which makes an upload several times slower even on loopback.
 * - **Duplex streams.** grpc-js passes a message of a stream through some ten layers, which cost over 20 microseconds
 *   on each side; where operations travel in many small frames, that is most of what an operation costs. Frames are
 *   simple, so the streams of `handlers` are served straight from the HTTP/2 stream. Everything else stays with
 *   grpc-js.
 *
 * @param handlers by path, `/package.Service/Method`
 * @param loadFor loads the service for a path if that is done on first use (health, reflection). Its promise, if any,
 *   is awaited before grpc-js gets the call, and never rejects.
 * @throws AssertionError if the internals of this grpc-js differ from those of the pinned version
 */
export function adaptHttp2Server(
  server: object,
  handlers: ReadonlyMap<string, StreamHandler>,
  loadFor: (path: string) => Promise<unknown> | undefined,
): OpenHttp2Sessions {
  if (!hasExpectedInternals(server)) throw new AssertionError("this version of @grpc/grpc-js is not supported");
  const options = server.commonServerOptions;
  options.settings = {
    ...options.settings,
    initialWindowSize: streamWindowBytes,
    maxHeaderListSize: headerBytesMax,
  };
  const sessions = new OpenHttp2Sessions();
  const create = server.createHttp2Server.bind(server);
  server.createHttp2Server = (credentials) => {
    const http2Server = create(credentials);
    http2Server.on("session", (session: ServerHttp2Session) => {
      session.setLocalWindowSize(connectionWindowBytes);
      sessions.add(session);
    });
    interceptStreams(http2Server, handlers, loadFor);
    return http2Server;
  };
  return sessions;
}

function interceptStreams(
  http2Server: Http2Server,
  handlers: ReadonlyMap<string, StreamHandler>,
  loadFor: (path: string) => Promise<unknown> | undefined,
): void {
  const grpcListeners = http2Server.listeners("stream");
  http2Server.removeAllListeners("stream");
  http2Server.on("stream", (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, flags: number) => {
    // The caller may reset the stream before a handler has it, even in the packet that opens it.
    stream.on("error", noop);
    const path = headers[":path"] ?? "";
    const handler = isGrpc(headers) ? handlers.get(path) : undefined;
    if (handler) return handler(stream, headers);
    const passToGrpc = (): void => {
      for (const listener of grpcListeners) Reflect.apply(listener, http2Server, [stream, headers, flags]);
    };
    const loading = loadFor(path);
    if (!loading) return passToGrpc();
    void loading.then(() => {
      if (!stream.closed && !stream.destroyed) passToGrpc();
    });
  });
}

function isGrpc(headers: IncomingHttpHeaders): boolean {
  return headers["content-type"]?.startsWith("application/grpc") === true;
}

interface Http2Factory {
  readonly commonServerOptions: { settings?: Record<string, unknown> };
  createHttp2Server: (credentials: unknown) => Http2Server;
}

function hasExpectedInternals(server: object): server is Http2Factory {
  return (
    "createHttp2Server" in server &&
    typeof server.createHttp2Server === "function" &&
    "commonServerOptions" in server &&
    typeof server.commonServerOptions === "object" &&
    server.commonServerOptions !== null
  );
}
