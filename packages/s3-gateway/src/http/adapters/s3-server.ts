/** Speaks HTTP and HTTPS on one thread's connections. `s3-port.ts` accepts them. */
import { createServer, type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from "node:http";
import { Socket } from "node:net";
import { type Duplex, finished } from "node:stream";
import { assert, type Log, noop, type TlsSource } from "@quorumfs/core";
import { sortConnections } from "@quorumfs/service/http";
import { S3Error } from "../../s3-error.js";
import type { Load } from "../../threads/scaling.js";
import { errorDocument } from "../answer.js";
import { Exchange } from "../exchange.js";
import { toOriginForm } from "../request-head.js";
import { EscapingSocket, type ParseError, requestWithUnescapedUrl } from "./unescaped-url.js";

export type PortKind = "s3" | "website";

export interface S3ServerOptions {
  /** If set, connections may use TLS. */
  readonly tls?: TlsSource | undefined;
  readonly handle: (exchange: Exchange, port: PortKind) => Promise<void>;
  readonly log: Log;
}

/** Includes headers. */
export interface Traffic {
  readonly bytesReceived: number;
  readonly bytesSent: number;
}

/** User metadata takes up to 2 KiB, a URL-encoded key 3 KiB, and a presigned URL as much again. */
const headerBytesMax = 32 * 1024;
const headersTimeoutMs = 20_000;
/** How long a connection may be silent in both directions during a request. */
const idleTimeoutMs = 120_000;
/** Longer than the SDKs' keep-alive, so that they rarely reuse a connection that is being closed. */
const keepAliveMs = 75_000;
const closeGraceMs = 5_000;
/** Lets a client finish sending its body and then read the error for a malformed request. */
const lingerMs = 30_000;

export class S3Server {
  readonly #options: S3ServerOptions;
  readonly #servers = new Map<PortKind, Server>();
  /** Each open connection, also during its TLS handshake, with the promise of its end. */
  readonly #sockets = new Map<Socket, Promise<void>>();
  /** The latest response on each connection. */
  readonly #responses = new WeakMap<Duplex, ServerResponse>();
  /** Those that an {@link EscapingSocket} has taken over. */
  readonly #escapedSockets = new WeakSet<Duplex>();
  readonly #meter = new TrafficMeter();
  #utilization = performance.eventLoopUtilization();
  #connectionsToShed = 0;
  #closing: Promise<void> | undefined;

  constructor(options: S3ServerOptions) {
    this.#options = options;
  }

  /** Takes a paused connection. Resolves when it has closed. */
  serve(socket: Socket, port: PortKind): Promise<void> {
    const closed = new Promise<void>((resolve) =>
      socket.once("close", () => resolve(void this.#sockets.delete(socket))),
    );
    this.#sockets.set(socket, closed);
    (this.#servers.get(port) ?? this.#open(port)).emit("connection", socket);
    socket.resume();
    return closed;
  }

  /** Makes the answers to the next so many requests the last ones on their connections. */
  shed(connections: number): void {
    this.#connectionsToShed = connections;
  }

  /** Since the last call. */
  sampleLoad(): Load {
    const before = this.#utilization;
    this.#utilization = performance.eventLoopUtilization();
    const busy = performance.eventLoopUtilization(this.#utilization, before).utilization || 0;
    return { busy, activeConnections: this.#meter.countActive() };
  }

  /** Since the last call. */
  takeTraffic(): Traffic {
    return this.#meter.take();
  }

  /** Gives running requests a grace period, then cuts them off. Idempotent. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const grace = setTimeout(() => this.#sockets.forEach((_closed, socket) => socket.destroy()), closeGraceMs);
    // This also closes the idle connections.
    for (const server of this.#servers.values()) server.close();
    await Promise.all(this.#sockets.values());
    clearTimeout(grace);
  }

  #open(port: PortKind): Server {
    const { tls, handle, log } = this.#options;
    const server = createServer({
      maxHeaderSize: headerBytesMax,
      headersTimeout: headersTimeoutMs,
      keepAliveTimeout: keepAliveMs,
      // Uploads have no overall time limit. The body reader times out stalled ones.
      requestTimeout: 0,
    });
    const answer = (request: IncomingMessage, response: ServerResponse, expectsContinue: boolean): void => {
      // The client may disconnect at any time.
      response.on("error", noop);
      request.on("error", noop);
      if (this.#connectionsToShed > 0 || this.#closing) {
        this.#connectionsToShed -= 1;
        response.shouldKeepAlive = false;
      }
      // Otherwise each further such request would add a stand-in.
      if (request.socket instanceof EscapingSocket) response.shouldKeepAlive = false;
      this.#responses.set(request.socket, response);
      toOriginForm(request);
      void handle(new Exchange(request, response, expectsContinue), port);
    };
    server.on("request", (request, response) => answer(request, response, false));
    server.on("checkContinue", (request, response) => answer(request, response, true));
    // S3 ignores other `Expect` values, whereas Node.js would reject them.
    server.on("checkExpectation", (request, response) => answer(request, response, false));
    // Node.js's own listener, without those that are added below.
    const [startParser] = server.listeners("connection");
    assert(startParser !== undefined, "an HTTP server listens for its connections");
    const parse = (socket: Duplex): void => void Reflect.apply(startParser, server, [socket]);
    server.on("clientError", (error, socket) => this.#onUnparsed(error, socket, parse));
    server.timeout = idleTimeoutMs;
    server.on("connection", (socket) => this.#meter.add(socket));
    // Tells TLS connections from plaintext ones, so that one port serves both.
    const sorted = tls && sortConnections(server, tls, log);
    server.once("close", () => sorted?.close());
    // Only from this event on does Node.js enforce `headersTimeout`, and know which connections are idle.
    server.emit("listening");
    this.#servers.set(port, server);
    return server;
  }

  /** @param parse gives a connection to a new parser */
  #onUnparsed(error: ParseError, socket: Duplex, parse: (socket: Duplex) => void): void {
    // Its first parser still waits for the headers, and times out.
    if (this.#escapedSockets.has(socket)) return;
    const received = requestWithUnescapedUrl(error);
    if (!received || !(socket instanceof Socket)) return refuseUnparsed(error, socket);
    this.#escapedSockets.add(socket);
    const escaping = new EscapingSocket(socket, received);
    // Responses keep the order of their requests.
    const previous = this.#responses.get(socket);
    if (previous) finished(previous, () => parse(escaping));
    else parse(escaping);
  }
}

/** Replaces Node.js's handler, which closes the connection at once: a client that is still sending sees a reset. */
function refuseUnparsed({ code = "" }: NodeJS.ErrnoException, socket: Duplex): void {
  if (!code.startsWith("HPE_")) return void socket.destroy();
  // The parser raises the error again for each further chunk; respond only once.
  if (!socket.writable) return;
  const error =
    code === "HPE_HEADER_OVERFLOW"
      ? new S3Error("RequestHeaderSectionTooLarge", `The URL and the headers have more than ${headerBytesMax} bytes.`)
      : new S3Error("InvalidRequest", "The request is not valid HTTP.");
  const body = errorDocument(error, { resource: "", requestId: "" });
  const head = `HTTP/1.1 ${error.status} ${STATUS_CODES[error.status]}\r\nConnection: close\r\nContent-Type: application/xml`;
  socket.end(`${head}\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`);
  const timer = setTimeout(() => socket.destroy(), lingerMs);
  socket.once("close", () => clearTimeout(timer));
}

/** Reads each socket's own byte counters, so that counting adds no cost per request. */
class TrafficMeter {
  /** With what has been counted of each, and whether that has grown since {@link countActive}. */
  readonly #open = new Map<Socket, { read: number; written: number; isActive: boolean }>();
  #untaken = { bytesReceived: 0, bytesSent: 0 };

  add(socket: Socket): void {
    this.#open.set(socket, { read: 0, written: 0, isActive: false });
    socket.once("close", () => {
      this.#read(socket);
      this.#open.delete(socket);
    });
  }

  take(): Traffic {
    for (const socket of this.#open.keys()) this.#read(socket);
    const taken = this.#untaken;
    this.#untaken = { bytesReceived: 0, bytesSent: 0 };
    return taken;
  }

  countActive(): number {
    let active = 0;
    for (const [socket, counted] of this.#open) {
      this.#read(socket);
      if (counted.isActive) active += 1;
      counted.isActive = false;
    }
    return active;
  }

  #read(socket: Socket): void {
    const counted = this.#open.get(socket);
    assert(counted !== undefined, "only open connections are read");
    const received = Math.max(0, socket.bytesRead - counted.read);
    // This counter includes pending writes, and drops them on disconnect.
    const sent = Math.max(0, socket.bytesWritten - counted.written);
    counted.read += received;
    counted.written += sent;
    counted.isActive ||= received + sent > 0;
    this.#untaken.bytesReceived += received;
    this.#untaken.bytesSent += sent;
  }
}
