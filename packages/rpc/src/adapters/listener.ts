import { createServer, type Server as NetServer, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { Server, ServerCredentials } from "@grpc/grpc-js";
import { addressOf, type Listener, type ListenOptions, type Log, noop, type TlsSource } from "@quorumfs/core";
import { type LocalSockets, onFirstByte, shareConnections, systemClock, TlsPort } from "@quorumfs/platform";
import { drainWhileStalling } from "./accept-queue.js";
import { bindError } from "./bind-error.js";
import { BulkServer } from "./bulk/bulk-server.js";
import { bulkProtocol } from "./bulk/bulk-stream.js";
import { frameKinds } from "./bulk/framed-socket.js";
import { DirectServer } from "./direct-server.js";
import { duplexHandler } from "./duplex-route.js";
import { adaptHttp2Server, type OpenHttp2Sessions, type StreamHandler } from "./http2-server.js";
import { InProcessServer } from "./in-process/endpoints.js";
import { connectionsMax, serverOptions } from "./limits.js";
import { OwnerGate } from "./owner-gate.js";
import { relayOrServe } from "./relay.js";
import { registerRoute } from "./routes.js";
import { StandardServices } from "./standard-services.js";

interface ListenerContext {
  readonly log: Log;
  readonly tls: TlsSource | undefined;
  readonly local: LocalSockets | undefined;
  readonly inProcess: boolean;
}

/** Opens a gRPC server. Given a certificate, it also accepts TLS on the same port. */
export async function openListener(
  options: ListenOptions,
  { log, tls, local, inProcess }: ListenerContext,
): Promise<Listener> {
  const server = new Server(serverOptions);
  const duplexHandlers = new Map<string, StreamHandler>();
  const services = [...new Set(options.routes.map(({ method }) => serviceOf(method.path)))];
  const standardServices = new StandardServices({ server, services, log });
  const sessions = adaptHttp2Server(server, duplexHandlers, standardServices.loadFor);
  const direct = new DirectServer();
  for (const route of options.routes.flatMap((declared) => direct.routesFor(declared))) {
    if (route.kind === "duplex") duplexHandlers.set(route.method.path, duplexHandler(route, log));
    else registerRoute(server, route, { log, sessions });
  }
  const gate = new OwnerGate(options.isOwnerOnly ?? (() => false), log);
  // TLS is accepted only if this process has a certificate of its own (`tls.own`).
  const acceptor = new Acceptor({
    server,
    sessions,
    bulk: new BulkServer(options.routes, log),
    gate,
    log,
    tls: tls?.own && tls,
    relaysTo: options.relaysTo,
  });
  const address = await acceptor.listen(options);
  if (local) await acceptor.listenLocally(local);
  const ownCalls = inProcess && tls ? new InProcessServer(options.routes, { tls, address, log }) : undefined;
  let closing: Promise<void> | undefined;
  return {
    address,
    recheck: () => gate.recheck(),
    close: (graceMs) => {
      closing ??= (async () => {
        standardServices.stopServing();
        direct.drain();
        await Promise.all([acceptor.close(graceMs), ownCalls && waitAtMost(ownCalls.drain(), graceMs)]);
        ownCalls?.close();
      })();
      return closing;
    },
  };
}

/** Extracts the service name: `/quorumfs.v1.FileService/Put` gives `quorumfs.v1.FileService`. */
function serviceOf(path: string): string {
  return path.split("/")[1] ?? "";
}

/**
 * Accepts connections and hands them to the gRPC server or the bulk server. Owning the sockets lets us report a port in
 * use by its error code, bound the connections, and cut whatever is still connected at the end of a shutdown.
 */
class Acceptor {
  readonly #server: Server;
  readonly #net: NetServer;
  readonly #sockets = new Set<Socket>();
  /** The addresses of the clients that a relay has introduced, by the ends of its connections. */
  readonly #relayedClients = new Map<string, string>();
  readonly #sessions: OpenHttp2Sessions;
  readonly #bulk: BulkServer;
  readonly #tlsPort: TlsPort | undefined;
  #localServer: NetServer | undefined;
  /** Set while `#localServer` is. */
  #local: LocalSockets | undefined;
  #isClosing = false;

  constructor(options: {
    readonly server: Server;
    readonly sessions: OpenHttp2Sessions;
    readonly bulk: BulkServer;
    readonly gate: OwnerGate;
    readonly tls: TlsSource | undefined;
    readonly relaysTo: ListenOptions["relaysTo"];
    readonly log: Log;
  }) {
    const { server, sessions, bulk, gate, tls, relaysTo, log } = options;
    this.#bulk = bulk;
    this.#server = server;
    this.#sessions = sessions;
    // grpc-js sees only plaintext, because TLS is terminated before it gets a connection.
    const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
    const serve = (socket: Socket, isBulk: boolean): void => {
      if (this.#isClosing) socket.destroy();
      else if (isBulk) bulk.accept(socket);
      else injector.injectConnection(socket);
    };
    const onPlaintext = (socket: Socket) => onFirstByte(socket, (byte) => serve(socket, byte === frameKinds.call));
    const onTls = (socket: TLSSocket) => {
      const client = this.#relayedClients.get(endsOf(socket));
      // Set on the socket, because that is where grpc-js looks for a call's peer.
      if (client !== undefined) Object.defineProperty(socket, "remoteAddress", { value: client });
      const isBulk = socket.alpnProtocol === bulkProtocol;
      if (!isBulk) this.#local?.invite(socket);
      serve(socket, isBulk);
    };
    this.#tlsPort = tls && new TlsPort({ source: tls, protocols: ["h2", bulkProtocol], onPlaintext, onTls, log });
    this.#net = createServer({ noDelay: true }, (socket) => {
      this.#track(socket);
      // The session gets the error too and ends its calls; without a listener here, the process would crash.
      socket.on("error", noop);
      gate.admit(socket, () => {
        if (tls) relayOrServe(socket, { tls, relaysTo, serve: (client) => this.#take(socket, client) });
        else onPlaintext(socket);
      });
    });
    shareConnections(this.#net, connectionsMax);
    drainWhileStalling(this.#net, systemClock());
  }

  listen({ host, port }: ListenOptions): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#net.on("error", (error) => {
        // One connection could not be accepted, as for lack of descriptors. Its client tries again.
        if (this.#net.listening) return;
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

  /** Also accepts bulk connections from this machine's other processes. */
  async listenLocally(local: LocalSockets): Promise<void> {
    this.#localServer = await local.listen((socket, peer) => {
      if (this.#isClosing) socket.destroy();
      else this.#bulk.accept(socket, peer);
    });
    if (!this.#localServer) return;
    this.#local = local;
    this.#localServer.on("connection", (socket) => this.#track(socket));
    shareConnections(this.#localServer, connectionsMax);
  }

  #take(socket: Socket, relayedClient: string | undefined): void {
    if (relayedClient !== undefined) {
      const ends = endsOf(socket);
      this.#relayedClients.set(ends, relayedClient);
      socket.once("close", () => this.#relayedClients.delete(ends));
    }
    this.#tlsPort?.take(socket);
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
  }

  async close(graceMs: number): Promise<void> {
    this.#isClosing = true;
    this.#localServer?.close();
    const closed = new Promise<void>((resolve) => this.#net.close(() => resolve()));
    // Wait for the sessions, each of which closes after its last call. grpc-js does not wait for them, because
    // closing an HTTP/2 server also starts to close its sessions.
    const sessionsClosed = this.#sessions.ended();
    const shutdown = new Promise<void>((resolve) => this.#server.tryShutdown(() => resolve()));
    await waitAtMost(Promise.all([shutdown, sessionsClosed, this.#bulk.drain()]), graceMs);
    this.#server.forceShutdown();
    for (const socket of this.#sockets) socket.destroy();
    this.#tlsPort?.close();
    await closed;
  }
}

/** Identifies a connection, also once TLS has wrapped its socket. */
function endsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}

function waitAtMost(work: Promise<unknown>, limitMs: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, limitMs);
    void work.then(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}
