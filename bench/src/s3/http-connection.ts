/**
 * An HTTP/1.1 connection that costs a tenth of `node:http`, so that the load generator leaves the CPU to the servers.
 * It reads into one reused buffer, and handles one request at a time.
 */
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";

export interface Endpoint {
  /** `host:port` */
  readonly address: string;
  /** The certificate authority to trust, as PEM. Without it, the connection is plaintext. */
  readonly authority?: string | undefined;
  /** Default: full speed. */
  readonly pace?: Pace;
}

/** How many milliseconds to wait after moving these bytes. */
export type Pace = (bytes: number) => number;

/** Receives a body fragment by fragment. The bytes are valid only during the call. */
export type BodySink = (bytes: Buffer) => void;

interface Exchange {
  readonly sink: BodySink;
  /** The answer to a HEAD describes a body, but has none. */
  readonly hasBody: boolean;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  expecting: "head" | "body" | "chunk size" | "trailer";
  /** Bytes that remain of the body or the current chunk. */
  missingBytes: number;
  /** The status line and the start of the body, if the request has failed. */
  refusal: string | undefined;
}

/** Shared by all connections, since each processes its bytes before the next one reads. */
const receiveBuffer = Buffer.allocUnsafeSlow(256 * 1024);
/** Bodies are written in fragments, because TLS encrypts a whole write before it sends any of it. */
const writeBytesMax = 2 ** 20;
const pacedWriteBytes = 16 * 1024;
const refusalCharsMax = 500;
const silenceMaxMs = 120_000;

export class HttpConnection {
  /** The status line and headers of the latest response. */
  lastHead = "";
  readonly #socket: Socket;
  readonly #pace: Pace | undefined;
  #exchange: Exchange | undefined;
  /** The start of a head or line whose end has not arrived. */
  #partial: Buffer | undefined;

  constructor({ address, authority, pace }: Endpoint) {
    this.#pace = pace;
    const { hostname: host, port } = new URL(`http://${address}`);
    const callback = (length: number): boolean => {
      this.#receive(receiveBuffer.subarray(0, length));
      const delayMs = pace?.(length) ?? 0;
      if (delayMs > 0) setTimeout(() => this.#socket.resume(), delayMs);
      return delayMs <= 0;
    };
    const options = { host, port: Number(port), onread: { buffer: receiveBuffer, callback } };
    this.#socket = authority === undefined ? connect(options) : connectTls({ ...options, ca: authority });
    this.#socket.setNoDelay();
    this.#socket.setTimeout(silenceMaxMs, () => this.#socket.destroy(new Error(`no answer for ${silenceMaxMs} ms`)));
    this.#socket.on("error", (error) => this.#exchange?.reject(error));
    this.#socket.on("close", () => this.#exchange?.reject(new Error("the server closed the connection")));
  }

  get isOpen(): boolean {
    return this.#socket.writable;
  }

  /** Resolves when a successful response is complete. Any failure closes the connection. */
  request(head: string, body: Buffer, sink: BodySink): Promise<void> {
    return new Promise((resolve, reject) => {
      const hasBody = !head.startsWith("HEAD ");
      this.#exchange = { sink, hasBody, resolve, reject, expecting: "head", missingBytes: 0, refusal: undefined };
      this.#socket.cork();
      this.#socket.write(head, "latin1");
      this.#send(body);
      this.#socket.uncork();
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #send(body: Buffer): void {
    if (body.length === 0 || !this.isOpen) return;
    const fragment = body.subarray(0, this.#pace ? pacedWriteBytes : writeBytesMax);
    const delayMs = this.#pace?.(fragment.length) ?? 0;
    const sendRest = (): void => this.#send(body.subarray(fragment.length));
    this.#socket.write(fragment, delayMs > 0 ? () => void setTimeout(sendRest, delayMs) : sendRest);
  }

  #receive(received: Buffer): void {
    let bytes = this.#partial ? Buffer.concat([this.#partial, received]) : received;
    this.#partial = undefined;
    while (bytes.length > 0 && this.#exchange) {
      const exchange = this.#exchange;
      bytes = bytes.subarray(
        exchange.missingBytes > 0 ? this.#readBody(exchange, bytes) : this.#readFraming(exchange, bytes),
      );
      if (exchange.expecting === "body" && exchange.missingBytes === 0) this.#complete(exchange);
    }
  }

  /** Returns the number of bytes consumed. */
  #readBody(exchange: Exchange, bytes: Buffer): number {
    const fragment = bytes.subarray(0, exchange.missingBytes);
    exchange.missingBytes -= fragment.length;
    if (exchange.refusal === undefined) exchange.sink(fragment);
    else exchange.refusal = (exchange.refusal + fragment.toString()).slice(0, refusalCharsMax);
    return fragment.length;
  }

  /** Reads the head, or one line of the chunked encoding. Returns the number of bytes consumed. */
  #readFraming(exchange: Exchange, bytes: Buffer): number {
    const delimiter = exchange.expecting === "head" ? "\r\n\r\n" : "\r\n";
    const end = bytes.indexOf(delimiter);
    if (end < 0) {
      this.#partial = Buffer.from(bytes);
      return bytes.length;
    }
    const text = bytes.toString("latin1", 0, end);
    if (exchange.expecting === "head") {
      this.lastHead = text;
      if (!text.startsWith("HTTP/1.1 2")) exchange.refusal = `${text.split("\r\n", 1)[0]} `;
      const framing = exchange.hasBody ? text : "";
      exchange.expecting = /\ntransfer-encoding: *chunked/i.test(framing) ? "chunk size" : "body";
      exchange.missingBytes = Number(/\ncontent-length: *(\d+)/i.exec(framing)?.[1] ?? 0);
    } else if (exchange.expecting === "chunk size" && text !== "") {
      exchange.missingBytes = Number.parseInt(text, 16);
      if (exchange.missingBytes === 0) exchange.expecting = "trailer";
    } else if (exchange.expecting === "trailer" && text === "") {
      this.#complete(exchange);
    }
    return end + delimiter.length;
  }

  #complete({ refusal, resolve }: Exchange): void {
    // A server may refuse before it has read the body, so the connection cannot be used again.
    if (refusal !== undefined) return void this.#socket.destroy(new Error(refusal));
    this.#exchange = undefined;
    if (/\nconnection: *close/i.test(this.lastHead)) this.close();
    resolve();
  }
}
