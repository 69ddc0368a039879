/**
 * Duplex calls between the roles of one process, without a socket, HTTP/2 or TLS. They reach the same routes as gRPC
 * does, and so the same guard. The caller's certificate is checked as under TLS, and gives the same rights.
 */
import { X509Certificate } from "node:crypto";
import {
  type CancelSignal,
  type ConnectOptions,
  type Duplex,
  type Log,
  localPeer,
  type Method,
  noop,
  type ProvedCaller,
  type QuorumError,
  type Route,
  type TlsSource,
} from "@quorumfs/core";
import { alignedBuffers, type BufferPool, checkCaller, provedBy } from "@quorumfs/platform";
import { fromStatus, toStatus } from "../status.js";
import { Call, callerCodec, cancelledError, closedError, type EndCodec, serverCodec } from "./call.js";

export interface Opening {
  readonly path: string;
  /** The caller's certificate. */
  readonly chain: string;
  readonly identity: ReadonlyMap<string, string>;
}

/** A server on this thread, or the stand-in for one on another. */
export interface LocalServer {
  readonly name: NonNullable<ProvedCaller["name"]>;
  readonly paths: readonly string[];
  /** The kind of memory that it takes chunks in. */
  readonly pool: BufferPool;
  /** @returns undefined if the call has to use the network */
  open(opening: Opening, caller: EndCodec, onOver: () => void): Call | undefined;
}

/** By the id in their certificates. */
export const localServers = new Map<string, LocalServer>();
/** Those that run on this thread. */
export const ownServers = new Set<LocalServer>();
/** These are told when a server of this thread opens or closes. */
export const serverWatchers = new Set<(server: LocalServer, isOpen: boolean) => void>();

/** There is no handshake at which an expired certificate would be noticed. */
const checkCallerEveryMs = 10_000;

interface DuplexRoute {
  readonly handle: Extract<Route, { kind: "duplex" }>["handle"];
  readonly server: EndCodec;
  readonly errorOf: (thrown: unknown) => QuorumError;
}

/** Offers a listener's duplex routes to the channels of this process that expect its certificate. */
export class InProcessServer {
  readonly #routes = new Map<string, DuplexRoute>();
  readonly #tls: TlsSource;
  readonly #offer: LocalServer | undefined;
  readonly #calls = new Set<Call>();
  #checked: { readonly chain: string; readonly atMs: number; readonly proved: ProvedCaller } | undefined;
  #onIdle = noop;

  constructor(
    routes: readonly Route[],
    options: { readonly tls: TlsSource; readonly address: string; readonly log: Log },
  ) {
    const { tls, address, log } = options;
    const failedCall = { address, timeoutMs: undefined, cancelled: false, sent: true };
    for (const route of routes) {
      if (route.kind !== "duplex") continue;
      const { path } = route.method;
      const errorOf = (thrown: unknown) => fromStatus(toStatus(thrown, { log, method: path }), failedCall);
      this.#routes.set(path, { handle: route.handle, server: serverCodec(route.method), errorOf });
    }
    this.#tls = tls;
    const name = tls.own && provedBy(new X509Certificate(tls.own.chain)).name;
    if (!name) return;
    this.#offer = { name, paths: [...this.#routes.keys()], pool: alignedBuffers, open: this.#open.bind(this) };
    localServers.set(name.id, this.#offer);
    ownServers.add(this.#offer);
    for (const watcher of serverWatchers) watcher(this.#offer, true);
  }

  /** Accepts no further calls. Resolves when the running ones have ended. */
  async drain(): Promise<void> {
    const offer = this.#offer;
    if (offer) {
      ownServers.delete(offer);
      if (localServers.get(offer.name.id) === offer) localServers.delete(offer.name.id);
      for (const watcher of serverWatchers) watcher(offer, false);
    }
    if (this.#calls.size > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
  }

  /** Breaks the calls that are still running. */
  close(): void {
    for (const call of this.#calls) call.abort(closedError);
  }

  #open({ path, chain, identity }: Opening, caller: EndCodec, onOver: () => void): Call | undefined {
    const route = this.#routes.get(path);
    if (!route) return undefined;
    const proved = this.#provedBy(chain);
    const call: Call = new Call({
      path,
      caller,
      server: route.server,
      errorOf: route.errorOf,
      onOver: () => {
        onOver();
        this.#calls.delete(call);
        if (this.#calls.size === 0) this.#onIdle();
      },
    });
    this.#calls.add(call);
    process.nextTick(() => {
      try {
        if (!call.signal.aborted) route.handle(call.served, { peer: localPeer, proved, identity, signal: call.signal });
      } catch (thrown) {
        call.served.fail(thrown);
      }
    });
    return call;
  }

  /** One result is enough to remember, since a process has one gateway. */
  #provedBy(chain: string): ProvedCaller {
    const atMs = performance.now();
    if (this.#checked?.chain !== chain || atMs - this.#checked.atMs > checkCallerEveryMs) {
      this.#checked = { chain, atMs, proved: checkCaller(new X509Certificate(chain), this.#tls.authority) };
    }
    return this.#checked.proved;
  }
}

/** A channel's calls to its server, while that runs in this process. */
export class InProcessClient {
  readonly #options: ConnectOptions;
  readonly #tls: TlsSource;
  readonly #calls = new Set<Call>();
  #isClosed = false;

  constructor(options: ConnectOptions, tls: TlsSource) {
    this.#options = options;
    this.#tls = tls;
  }

  get server(): LocalServer | undefined {
    const expected = this.#options.server;
    const server = expected?.id === undefined ? undefined : localServers.get(expected.id);
    if (!expected || server?.name.role !== expected.role) return undefined;
    return (expected.clusterId ?? server.name.clusterId) === server.name.clusterId ? server : undefined;
  }

  /** @returns undefined if the call has to use the network */
  open<Request, Response>(
    method: Method<Request, Response>,
    signal: CancelSignal | undefined,
  ): Duplex<Request, Response> | undefined {
    const { server } = this;
    const { own } = this.#tls;
    if (!server?.paths.includes(method.path) || !own || this.#isClosed || signal?.aborted) return undefined;
    const { identity: fixed, credentials } = this.#options;
    const identity = credentials ? new Map([...fixed, ...credentials()]) : fixed;
    const cancel = () => call?.abort(cancelledError);
    const call = server.open(
      { path: method.path, chain: own.chain, identity },
      callerCodec(method, server.pool),
      () => {
        signal?.removeEventListener("abort", cancel);
        if (call) this.#calls.delete(call);
      },
    );
    if (!call) return undefined;
    signal?.addEventListener("abort", cancel, { once: true });
    this.#calls.add(call);
    // The route has the method's path, and so its types.
    return call.caller as Duplex<Request, Response>;
  }

  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls) call.abort(cancelledError);
  }
}
