/**
 * A TCP proxy on the address that one process advertises. It identifies the connecting process, so that traffic between
 * two particular processes can be held, slowed down or cut in one direction only.
 */
import { createServer, type Server, type Socket, connect } from "node:net";
import { type Party } from "@quorumfs/local-cluster";
import type { Links, LinkState } from "../bed/links.js";
import type { Connection } from "./connecting-process.js";

export interface LinkProxyOptions {
  readonly host: string;
  readonly port: number;
  /** The port on which the process itself listens. */
  readonly targetPort: number;
  readonly to: Party;
  readonly links: Links;
  /** Resolves with undefined if the connecting process has exited or is not part of the test. */
  readonly identifyPeer: (connection: Connection) => Promise<Party | undefined>;
}

/** Buffer limit per direction of a connection. Beyond it, the proxy stops reading and the sender sees backpressure. */
const queuedBytesMax = 256 * 1024;

export class LinkProxy {
  readonly #options: LinkProxyOptions;
  readonly #server: Server;
  readonly #connections = new Set<ProxiedConnection>();
  readonly #unwatch: () => void;

  private constructor(options: LinkProxyOptions, server: Server) {
    this.#options = options;
    this.#server = server;
    this.#unwatch = options.links.watch(() => {
      for (const proxiedConnection of this.#connections) proxiedConnection.onLinksChanged();
    });
  }

  static async start(options: LinkProxyOptions): Promise<LinkProxy> {
    const server = createServer({ pauseOnConnect: true, noDelay: true });
    const proxy = new LinkProxy(options, server);
    server.on("connection", (socket) => proxy.#onConnection(socket));
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject);
      server.listen({ host: options.host, port: options.port, exclusive: true }, resolve);
    });
    return proxy;
  }

  async close(): Promise<void> {
    this.#unwatch();
    for (const proxiedConnection of this.#connections) proxiedConnection.end();
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }

  #onConnection(incoming: Socket): void {
    const { remotePort = 0, localPort = 0 } = incoming;
    const { host, targetPort, to, links, identifyPeer } = this.#options;
    const proxiedConnection = new ProxiedConnection({
      incoming,
      upstream: connect({ host, port: targetPort, noDelay: true }),
      identify: () => identifyPeer({ remotePort, localPort }),
      to,
      links,
      onEnd: () => this.#connections.delete(proxiedConnection),
    });
    this.#connections.add(proxiedConnection);
    proxiedConnection.onLinksChanged();
  }
}

interface ProxiedConnectionOptions extends Pick<LinkProxyOptions, "to" | "links"> {
  readonly incoming: Socket;
  readonly upstream: Socket;
  readonly identify: () => Promise<Party | undefined>;
  readonly onEnd: () => void;
}

/** One connection through a proxy. */
class ProxiedConnection {
  readonly #options: ProxiedConnectionOptions;
  readonly #toTarget: OneWayPipe;
  readonly #fromTarget: OneWayPipe;
  #peer: Party | undefined;
  #peerLookup: Promise<void> | undefined;

  constructor(options: ProxiedConnectionOptions) {
    const { incoming, upstream } = options;
    this.#options = options;
    this.#toTarget = new OneWayPipe({ source: incoming, sink: upstream, state: () => this.#state("to target") });
    this.#fromTarget = new OneWayPipe({ source: upstream, sink: incoming, state: () => this.#state("from target") });
    for (const socket of [incoming, upstream]) {
      socket.on("error", () => undefined);
      socket.once("close", () => this.#onSocketClosed());
    }
    incoming.resume();
  }

  onLinksChanged(): void {
    const { links, to } = this.#options;
    // Look the process up only if a fault needs it: a lookup blocks all proxies for tens of milliseconds.
    if (links.affects(to)) this.#peerLookup ??= this.#identify();
    if (this.#state("to target").passage === "broken" || this.#state("from target").passage === "broken") this.end();
    else {
      this.#toTarget.pump();
      this.#fromTarget.pump();
    }
  }

  end(): void {
    this.#options.incoming.destroy();
    this.#options.upstream.destroy();
    this.#options.onEnd();
  }

  async #identify(): Promise<void> {
    this.#peer = await this.#options.identify();
    if (this.#peer === undefined) this.end();
    else this.onLinksChanged();
  }

  #state(direction: "to target" | "from target"): LinkState {
    const { links, to } = this.#options;
    const from = this.#peer;
    if (from !== undefined) return direction === "to target" ? links.state(from, to) : links.state(to, from);
    // The peer is not identified yet. If a rule might apply to it, hold the data until the lookup has ended.
    return { passage: links.affects(to) ? "held" : "open", delayMs: 0, bytesPerSecond: Infinity };
  }

  /**
   * Does nothing while one socket is still open: the pipe passes the close on after the data in flight, and not at all
   * while the link is held.
   */
  #onSocketClosed(): void {
    if (this.#options.incoming.destroyed && this.#options.upstream.destroyed) this.end();
  }
}

interface QueuedData {
  /** Undefined marks the end of the connection. */
  readonly bytes: Buffer | undefined;
  readonly dueMs: number;
}

/** One direction of a connection. */
class OneWayPipe {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #state: () => LinkState;
  readonly #queue: QueuedData[] = [];
  #queuedBytes = 0;
  /** When the link, at its limited bandwidth, will have carried everything that is queued. */
  #busyUntilMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #isSinkFull = false;

  constructor(options: { source: Socket; sink: Socket; state: () => LinkState }) {
    const { source, sink, state } = options;
    this.#source = source;
    this.#sink = sink;
    this.#state = state;
    source.on("data", (bytes: Buffer) => this.#enqueue(bytes));
    source.once("close", () => this.#enqueue(undefined));
    sink.on("drain", () => {
      this.#isSinkFull = false;
      this.pump();
    });
    sink.once("close", () => clearTimeout(this.#timer));
  }

  #enqueue(bytes: Buffer | undefined): void {
    const { delayMs, bytesPerSecond } = this.#state();
    const nowMs = performance.now();
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs) + ((bytes?.length ?? 0) * 1000) / bytesPerSecond;
    this.#queue.push({ bytes, dueMs: this.#busyUntilMs + delayMs });
    this.#queuedBytes += bytes?.length ?? 0;
    this.pump();
    if (this.#queuedBytes > queuedBytesMax) this.#source.pause();
  }

  /** Forwards the data that is due. */
  pump(): void {
    clearTimeout(this.#timer);
    while (!this.#isSinkFull && !this.#sink.destroyed && this.#state().passage === "open") {
      const next = this.#queue[0];
      if (!next) break;
      const waitMs = next.dueMs - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.pump(), waitMs);
        break;
      }
      this.#queue.shift();
      if (next.bytes === undefined) {
        this.#sink.destroy();
        return;
      }
      this.#queuedBytes -= next.bytes.length;
      this.#isSinkFull = !this.#sink.write(next.bytes);
    }
    if (this.#queuedBytes <= queuedBytesMax / 2) this.#source.resume();
  }
}
