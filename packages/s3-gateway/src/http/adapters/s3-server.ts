import { addressOf, type Log, noop, QuorumError, type TlsSource } from "@quorumfs/core";
import { createServer, type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { shareConnections } from "@quorumfs/platform";
import { closeServer, sortConnections } from "@quorumfs/service/http";
import { S3Error } from "../../s3-error.js";
import { errorDocument } from "../answer.js";
import { Exchange } from "../exchange.js";

export interface S3ServerOptions {
  readonly host: string;
  /** 0 takes any free port. */
  readonly port: number;
  /** The flag that sets the port, for messages. Default: those of the S3 port. */
  readonly flag?: string;
  /** If set, the port also accepts TLS. */
  readonly tls?: TlsSource | undefined;
  readonly handle: (exchange: Exchange) => Promise<void>;
  readonly log: Log;
}

export interface S3Server {
  readonly port: number;
  /** Currently open connections. */
  readonly connections: number;
  /** Connections dropped because the limit was reached. */
  readonly connectionsRefused: number;
  /** Total over all connections, including headers. Never decreases. */
  readonly traffic: Traffic;
  /** Stops accepting requests, gives running ones a grace period, then cuts them off. Idempotent. */
  close(): Promise<void>;
}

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
/** Each connection costs about 20 KiB. Connections over the limit are closed immediately. */
const connectionsMax = 10_000;
const closeGraceMs = 5_000;
/** Lets a client finish sending its body and then read the error for a malformed request. */
const lingerMs = 30_000;

/** @throws QuorumError `unavailable`: the port is taken; `invalid_argument`: this user may not use it */
export async function openS3Server(options: S3ServerOptions): Promise<S3Server> {
  const { host, port, tls, handle, log } = options;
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
    void handle(new Exchange(request, response, expectsContinue));
  };
  server.on("request", (request, response) => answer(request, response, false));
  server.on("checkContinue", (request, response) => answer(request, response, true));
  // S3 ignores other `Expect` values, whereas Node.js would reject them.
  server.on("checkExpectation", (request, response) => answer(request, response, false));
  server.on("clientError", refuseUnparsed);
  server.timeout = idleTimeoutMs;
  const connections = new OpenConnections();
  server.on("connection", (socket) => connections.add(socket));
  // Tells TLS connections from plaintext ones, so that one port serves both.
  const tlsConnections = tls && sortConnections(server, tls, log);
  let connectionsRefused = 0;
  shareConnections(server, connectionsMax, () => (connectionsRefused += 1));
  await listen(server, { host, port }, options.flag);
  server.on("error", (error) => log.warn("http.not-accepted", { error: QuorumError.from(error) }));
  const boundAddress = server.address();
  let closing: Promise<void> | undefined;
  return {
    port: typeof boundAddress === "object" && boundAddress !== null ? boundAddress.port : port,
    get connections() {
      return connections.count;
    },
    get connectionsRefused() {
      return connectionsRefused;
    },
    get traffic() {
      return connections.traffic;
    },
    close: () => (closing ??= closeServer(server, tlsConnections, closeGraceMs)),
  };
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
class OpenConnections {
  readonly #open = new Set<Socket>();
  #closedTraffic: Traffic = { bytesReceived: 0, bytesSent: 0 };
  #reportedTraffic: Traffic = this.#closedTraffic;

  get count(): number {
    return this.#open.size;
  }

  get traffic(): Traffic {
    let { bytesReceived, bytesSent } = this.#closedTraffic;
    for (const socket of this.#open) {
      bytesReceived += socket.bytesRead;
      bytesSent += socket.bytesWritten;
    }
    // A socket's counter includes pending writes and drops them on disconnect, so make sure that the totals never
    // decrease.
    return (this.#reportedTraffic = {
      bytesReceived: Math.max(bytesReceived, this.#reportedTraffic.bytesReceived),
      bytesSent: Math.max(bytesSent, this.#reportedTraffic.bytesSent),
    });
  }

  add(socket: Socket): void {
    this.#open.add(socket);
    socket.once("close", () => {
      this.#open.delete(socket);
      this.#closedTraffic = {
        bytesReceived: this.#closedTraffic.bytesReceived + socket.bytesRead,
        bytesSent: this.#closedTraffic.bytesSent + socket.bytesWritten,
      };
    });
  }
}

function listen(
  server: Server,
  where: { readonly host: string; readonly port: number },
  flag = "--port (quorumfs-server: --s3-port, or --address after `server`)",
): Promise<void> {
  return new Promise((resolve, reject) => {
    const onError = (cause: NodeJS.ErrnoException): void => {
      const address = addressOf(where.host, where.port);
      const message =
        cause.code === "EADDRINUSE"
          ? `port ${where.port} on ${where.host} is in use; choose another one with ${flag}`
          : `cannot listen on ${address}: ${cause.message}`;
      reject(new QuorumError({ code: cause.code === "EACCES" ? "invalid_argument" : "unavailable", message, cause }));
    };
    server.once("error", onError);
    // With the default backlog of 511, a burst of clients would have to repeat their connection attempts.
    server.listen({ ...where, backlog: connectionsMax }, () => {
      server.off("error", onError);
      resolve();
    });
  });
}
