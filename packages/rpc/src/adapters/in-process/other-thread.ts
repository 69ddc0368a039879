/**
 * Lets one thread call the servers of another. Each has a `Call` of its own, and a `ThreadLink` joins the two inner ends.
 * The servers' thread may block on a disk for any time, so the callers' thread never waits for it.
 */
import { MessageChannel, type MessagePort } from "node:worker_threads";
import { QuorumError } from "@quorumfs/core";
import { plainBuffers } from "@quorumfs/platform";
import { bulkPaths } from "../bulk/bulk-stream.js";
import { keepAliveMs } from "../limits.js";
import { Call, closedError, type EndCodec } from "./call.js";
import { type LocalServer, localServers, type Opening, ownServers, serverWatchers } from "./endpoints.js";
import { rawBytes, ThreadLink } from "./thread-link.js";

type FromCaller =
  | { readonly kind: "open"; readonly call: number; readonly server: string; readonly opening: Opening }
  | { readonly kind: "end" | "cancel"; readonly call: number }
  | { readonly kind: "link"; readonly port: MessagePort }
  | { readonly kind: "ping" };

type FromServer =
  | { readonly kind: "offer"; readonly server: string; readonly offer: Pick<LocalServer, "name" | "paths"> | undefined }
  | { readonly kind: "over"; readonly call: number; readonly error: Failure | undefined }
  | { readonly kind: "pong" };

type Failure = Pick<QuorumError, "code" | "message" | "details">;

const unavailable = (message: string, mayHaveRun: boolean) =>
  ({ code: "unavailable", message, details: { mayHaveRun } }) as const;
const silence = "the thread of this machine's DataNode does not answer";

/** While calls are being opened. Otherwise, pings are as rare as on a connection. */
const pingEveryMs = 100;
/** A port queues without limit, so chunks use a socket while the answer to a ping is this late. */
const lagMsMax = 500;

/** Those that this thread calls. */
const otherThreads = new Set<OtherThread>();

/** Lets a new thread call all that this one can, and directly. It passes each port to `callOtherThread`. */
export function linksForNewThread(): readonly MessagePort[] {
  return [undefined, ...otherThreads].map((other) => {
    const { port1, port2 } = new MessageChannel();
    if (other) other.serveAlso(port1);
    else serveOtherThread(port1);
    return port2;
  });
}

/** Offers this thread's servers to `callOtherThread`, until the port closes. */
export function serveOtherThread(port: MessagePort): void {
  const servers = new Map<string, LocalServer>();
  const calls = new Map<number, Call>();
  const open = (call: number, server: string, opening: Opening): void => {
    const opened = servers.get(server)?.open(opening, rawBytes, () => calls.delete(call) && link.detach(call));
    if (!opened) return link.tell({ kind: "over", call, error: unavailable("the server has closed", false) });
    calls.set(call, opened);
    link.attach(call, opened.caller);
    opened.caller.onEnd((thrown) => link.tell({ kind: "over", call, error: thrown && failureOf(thrown) }));
  };
  const link: ThreadLink<FromServer, FromCaller> = new ThreadLink(port, (control) => {
    if (control.kind === "ping") link.tell({ kind: "pong" });
    else if (control.kind === "link") serveOtherThread(control.port);
    else if (control.kind === "open") open(control.call, control.server, control.opening);
    else calls.get(control.call)?.caller[control.kind]();
  });
  const onServer = (server: LocalServer, isOpen: boolean): void => {
    const { name, paths } = server;
    if (isOpen) servers.set(name.id, server);
    else if (servers.get(name.id) === server) servers.delete(name.id);
    else return;
    link.tell({ kind: "offer", server: name.id, offer: isOpen ? { name, paths } : undefined });
  };
  serverWatchers.add(onServer);
  for (const server of ownServers) onServer(server, true);
  port.once("close", () => {
    serverWatchers.delete(onServer);
    for (const call of calls.values()) call.caller.cancel();
  });
}

function failureOf(thrown: Error): Failure {
  const { code, message, details } = QuorumError.from(thrown);
  return { code, message, details };
}

/**
 * Makes the other thread's servers local ones, until the port closes.
 *
 * @param silenceMs calls break, and new ones are refused, while a ping has had no answer for this long
 */
export function callOtherThread(port: MessagePort, silenceMs = keepAliveMs): void {
  const thread = new OtherThread(port, silenceMs);
  otherThreads.add(thread);
  port.once("close", () => {
    otherThreads.delete(thread);
    thread.close();
  });
}

class OtherThread {
  readonly #link: ThreadLink<FromCaller, FromServer>;
  readonly #silenceMs: number;
  readonly #pings: NodeJS.Timeout;
  readonly #servers = new Set<string>();
  /** Those that the other thread has not ended. */
  readonly #calls = new Map<number, Call>();
  #lastCall = 0;
  #pingedAtMs = -Infinity;
  /** Set until the ping is answered. */
  #pingTimer: NodeJS.Timeout | undefined;
  #isSilent = false;

  constructor(port: MessagePort, silenceMs: number) {
    this.#link = new ThreadLink(port, (control) => this.#receive(control));
    this.#silenceMs = silenceMs;
    this.#pings = setInterval(() => this.#ping(), silenceMs).unref();
  }

  serveAlso(port: MessagePort): void {
    this.#link.tell({ kind: "link", port }, port);
  }

  close(): void {
    clearInterval(this.#pings);
    for (const server of this.#servers) localServers.delete(server);
    for (const call of this.#calls.values()) call.abort(closedError);
  }

  #receive(control: FromServer): void {
    if (control.kind === "pong") {
      clearTimeout(this.#pingTimer);
      this.#pingTimer = undefined;
      this.#isSilent = false;
    } else if (control.kind === "over") {
      const served = this.#calls.get(control.call)?.served;
      this.#calls.delete(control.call);
      if (control.error) served?.fail(new QuorumError(control.error));
      else served?.end();
    } else {
      const { server, offer } = control;
      this.#servers.add(server);
      if (offer) localServers.set(server, { ...offer, pool: plainBuffers, open: this.#open.bind(this, server) });
      else localServers.delete(server);
    }
  }

  #open(server: string, opening: Opening, caller: EndCodec, onOver: () => void): Call | undefined {
    const { path } = opening;
    const sincePingMs = performance.now() - this.#pingedAtMs;
    if (this.#pingTimer && sincePingMs > lagMsMax && !this.#isSilent && bulkPaths.has(path)) return undefined;
    if (sincePingMs > pingEveryMs) this.#ping();
    const call = (this.#lastCall += 1);
    const opened = new Call({
      path,
      caller,
      server: rawBytes,
      errorOf: (thrown) => QuorumError.from(thrown),
      onOver: () => {
        if (this.#calls.delete(call)) this.#link.tell({ kind: "cancel", call });
        this.#link.detach(call);
        onOver();
      },
    });
    if (this.#isSilent) {
      opened.abort(new QuorumError(unavailable(silence, false)));
      return opened;
    }
    this.#calls.set(call, opened);
    this.#link.tell({ kind: "open", call, server, opening });
    this.#link.attach(call, opened.served);
    opened.served.onEnd((error) => !error && this.#calls.has(call) && this.#link.tell({ kind: "end", call }));
    return opened;
  }

  #ping(): void {
    if (this.#pingTimer) return;
    this.#pingedAtMs = performance.now();
    this.#link.tell({ kind: "ping" });
    this.#pingTimer = setTimeout(() => {
      this.#isSilent = true;
      const error = new QuorumError(unavailable(silence, true));
      for (const call of this.#calls.values()) call.abort(error);
    }, this.#silenceMs).unref();
  }
}
