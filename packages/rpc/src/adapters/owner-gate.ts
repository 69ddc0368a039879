/**
 * A server that asks callers for no credentials serves only its own user. That is decided for each connection before a
 * byte of it is read, so that no route, relay or other protocol on the port can forget it.
 */
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import { status as Status } from "@grpc/grpc-js";
import { type Log, noop } from "@quorumfs/core";
import { isFromOwner } from "@quorumfs/platform";
import { trailersOf } from "./trailers.js";

const refusal = trailersOf({
  code: Status.PERMISSION_DENIED,
  details:
    "this cluster does not require TLS, so it serves only the user who has started it, on its own machine; " +
    "to let everybody in, start it with --insecure",
  detail: undefined,
});
const refusalTimeoutMs = 5_000;

export class OwnerGate {
  readonly #isClosed: () => boolean;
  readonly #log: Log;
  /** The connections that came in while the gate was open. */
  readonly #unchecked = new Set<Socket>();
  /** Tells strangers why they are refused. A reset would look like an outage, which clients wait out. */
  readonly #refuser = createServer().on("stream", (stream: ServerHttp2Stream) => {
    stream.on("error", noop);
    if (stream.closed) return;
    stream.respond({ ":status": 200, "content-type": "application/grpc", ...refusal }, { endStream: true });
  });

  constructor(isClosed: () => boolean, log: Log) {
    this.#isClosed = isClosed;
    this.#log = log;
  }

  /** Calls `serve` if the connection may come in. */
  admit(socket: Socket, serve: () => void): void {
    if (this.#isClosed()) return void this.#check(socket, serve);
    this.#unchecked.add(socket);
    socket.once("close", () => this.#unchecked.delete(socket));
    serve();
  }

  /** If the gate has closed, cuts the connections that it has not checked. The owner's clients connect again. */
  recheck(): void {
    if (this.#isClosed()) for (const socket of this.#unchecked) socket.destroy();
  }

  async #check(socket: Socket, serve: () => void): Promise<void> {
    const isOwner = await isFromOwner(socket).catch((error: unknown) => {
      const advice = "if this system cannot tell who opens a connection, use TLS, or --insecure";
      this.#log.warn("rpc.caller-unknown", { error, advice });
      socket.destroy();
    });
    if (socket.destroyed) return;
    if (isOwner) return serve();
    const timer = setTimeout(() => socket.destroy(), refusalTimeoutMs);
    socket.once("close", () => clearTimeout(timer));
    this.#refuser.emit("connection", socket);
  }
}
