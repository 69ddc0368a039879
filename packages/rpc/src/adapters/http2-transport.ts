import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type OutgoingHttpHeaders,
} from "node:http2";
import type { Socket } from "node:net";
import { noop } from "@quorumfs/core";
import type { Transport, TransportOptions } from "./connection.js";
import { answerTimeoutMs, connectionWindowBytes, sessionMemoryMbMax, streamWindowBytes } from "./limits.js";

/** Carries duplex streams and direct calls, for which grpc-js costs too much (see `client-duplex.ts`). */
export class Http2Transport implements Transport {
  readonly socket: Socket;
  readonly #http2: ClientHttp2Session;
  readonly #options: TransportOptions;
  #hasAnswered = false;

  constructor(options: TransportOptions) {
    const { peer, dialer, context, onOpen, onLost } = (this.#options = options);
    const socket = (this.socket = dialer.dial("h2", context));
    // Each stream names the server in its headers.
    const http2 = (this.#http2 = connect(peer.server ? "https://quorumfs" : "http://quorumfs", {
      createConnection: () => socket,
      settings: { initialWindowSize: streamWindowBytes, enablePush: false },
      maxSessionMemory: sessionMemoryMbMax,
    }));
    http2.once("connect", () => http2.destroyed || http2.setLocalWindowSize(connectionWindowBytes));
    http2.once("remoteSettings", () => {
      if (http2.destroyed) return;
      this.#hasAnswered = true;
      onOpen();
    });
    // Each stream gets the error too.
    http2.on("error", onLost).once("close", onLost);
    socket.on("error", noop);
  }

  get isClosing(): boolean {
    return this.#http2.closed || this.#http2.destroyed;
  }

  /** Whether a stream's request may have left this machine. */
  get hasConnected(): boolean {
    return !this.#http2.connecting;
  }

  /** Opens a stream, which fails by itself if the connection cannot be made. It keeps the process alive. */
  request(headers: OutgoingHttpHeaders): ClientHttp2Stream {
    const { onCall, onAnswer, onCallEnd } = this.#options;
    const stream = this.#http2.request(headers);
    onCall();
    const onClose = (): void =>
      onCallEnd({ wasReset: stream.aborted || stream.rstCode !== constants.NGHTTP2_NO_ERROR });
    return stream.once("response", onAnswer).once("close", onClose);
  }

  ping(onAnswer: () => void): void {
    if (!this.#http2.destroyed) this.#http2.ping(onAnswer);
  }

  destroy(error?: Error): void {
    this.#http2.destroy(error);
    // Node.js would keep the socket until it has connected, and has sent all its data.
    if (error || !this.#hasAnswered) this.socket.destroy();
    else this.socket.setTimeout(answerTimeoutMs, () => this.socket.destroy());
  }
}
