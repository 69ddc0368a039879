import { createServer, type Server as NetServer, type Socket } from "node:net";
import { Server, ServerCredentials } from "@grpc/grpc-js";
import { addressOf, type Listener, type ListenOptions, type Log, type TlsSource } from "@quorumfs/core";
import { TlsPort } from "@quorumfs/platform";
import { bindError } from "./bind-error.js";
import { asDuplexRoute, isDirect } from "./direct-call.js";
import { duplexHandler } from "./duplex-route.js";
import { adaptHttp2Server, type OpenSessions, type StreamHandler } from "./http2-server.js";
import { connectionsMax, serverOptions } from "./limits.js";
import { registerRoute } from "./routes.js";
import { StandardServices } from "./standard-services.js";

/** Opens a gRPC server at an address. With a certificate it speaks TLS there, too. */
export async function openListener(
  options: ListenOptions,
  { log, tls }: { readonly log: Log; readonly tls?: TlsSource | undefined },
): Promise<Listener> {
  const server = new Server(serverOptions);
  const duplexHandlers = new Map<string, StreamHandler>();
  const services = [...new Set(options.routes.map(({ method }) => serviceOf(method.path)))];
  const standard = new StandardServices({ server, services, log });
  const sessions = adaptHttp2Server(server, duplexHandlers, standard.loadFor);
  for (const given of options.routes) {
    const route = given.kind === "unary" && isDirect(given.method) ? asDuplexRoute(given) : given;
    if (route.kind === "duplex") duplexHandlers.set(route.method.path, duplexHandler(route, log));
    else registerRoute(server, route, { log, sessions });
  }
  const acceptor = new Acceptor({ server, sessions, log, tls: tls?.own && tls });
  const address = await acceptor.listen(options);
  let closing: Promise<void> | undefined;
  return {
    address,
    close: (graceMs) => {
      closing ??= (async () => {
        standard.stopServing();
        await acceptor.close(graceMs);
      })();
      return closing;
    },
  };
}

/** `quorumfs.v1.FileService` of `/quorumfs.v1.FileService/Put`. */
function serviceOf(path: string): string {
  return path.split("/")[1] ?? "";
}

/**
 * Takes connections and hands them to a gRPC server. With the sockets in our own hands a port in use is told by its error
 * code, connections are bounded, and closing ends: whatever is connected at the end is cut.
 */
class Acceptor {
  readonly #server: Server;
  readonly #net: NetServer;
  readonly #sockets = new Set<Socket>();
  readonly #sessions: OpenSessions;
  readonly #tlsPort: TlsPort | undefined;

  constructor(options: {
    readonly server: Server;
    readonly sessions: OpenSessions;
    readonly tls: TlsSource | undefined;
    readonly log: Log;
  }) {
    const { server, sessions, tls, log } = options;
    this.#server = server;
    this.#sessions = sessions;
    // To grpc-js all connections are plaintext: by the time it gets them, TLS is done with.
    const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
    const inject = (socket: Socket): void => injector.injectConnection(socket);
    const ports = { protocols: ["h2"], onPlaintext: inject, onTls: inject, log };
    this.#tlsPort = tls && new TlsPort({ source: tls, ...ports });
    this.#net = createServer({ noDelay: true }, (socket) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
      // Its session hears of it too, and ends its calls; without a listener here it would end the process.
      socket.on("error", ignore);
      if (this.#tlsPort) this.#tlsPort.take(socket);
      else inject(socket);
    });
    this.#net.maxConnections = connectionsMax;
  }

  listen({ host, port }: ListenOptions): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#net.once("error", (error) => {
        this.#server.forceShutdown();
        reject(bindError(error, host, port));
      });
      this.#net.listen({ host, port }, () => {
        const bound = this.#net.address();
        const realPort = bound !== null && typeof bound === "object" ? bound.port : port;
        resolve(addressOf(host, realPort));
      });
    });
  }

  async close(graceMs: number): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#net.close(() => resolve()));
    // A session closes when its last call has ended. grpc-js alone does not wait for that from Node.js 24 on, where closing
    // an HTTP/2 server begins to close its sessions, too.
    const calls = this.#sessions.ended();
    const shutdown = new Promise<void>((resolve) => this.#server.tryShutdown(() => resolve()));
    await within(Promise.all([shutdown, calls]), graceMs);
    this.#server.forceShutdown();
    for (const socket of this.#sockets) socket.destroy();
    this.#tlsPort?.close();
    await closed;
  }
}

function within(work: Promise<unknown>, limitMs: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, limitMs);
    void work.then(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}

function ignore(): void {}
