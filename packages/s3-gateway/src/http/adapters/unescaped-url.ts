/**
 * nginx (`proxy_pass …$uri`) and Java send names beyond ASCII as plain UTF-8. Node.js's parser refuses such a URL, has no
 * option to accept it, and cannot go on after an error. Escaping the bytes of all connections ahead of the parser would
 * slow every request down. So only after that error does a new parser get the connection, with the request line mended.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { TLSSocket } from "node:tls";

/** What Node.js passes to `clientError`. */
export interface ParseError extends NodeJS.ErrnoException {
  /** The bytes that the parser was reading, and the place of the error in them. */
  readonly rawPacket?: Buffer;
  readonly bytesParsed?: number;
}

/**
 * @returns the bytes so far of a request that was refused for a byte beyond ASCII in its URL. Undefined for any other
 *   error, and if the request does not begin with the packet: then its start is gone, or cannot be told from a body
 */
export function requestWithUnescapedUrl({ code, rawPacket, bytesParsed = 0 }: ParseError): Buffer | undefined {
  const untilError = code === "HPE_INVALID_URL" ? rawPacket?.toString("latin1", 0, bytesParsed + 1) : undefined;
  return /^[A-Z]+ [!-~]+[\x80-\xff]$/.test(untilError ?? "") ? rawPacket : undefined;
}

/** Stands in for a socket, and percent-encodes the bytes beyond ASCII in the first line. */
export class EscapingSocket extends Duplex {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly localPort: number | undefined;
  readonly encrypted: boolean;
  readonly #socket: Socket;
  #isInFirstLine = true;

  /** @param received what has been read from the socket already */
  constructor(socket: Socket, received: Buffer) {
    super();
    this.remoteAddress = socket.remoteAddress;
    this.remotePort = socket.remotePort;
    this.localPort = socket.localPort;
    this.encrypted = socket instanceof TLSSocket;
    this.#socket = socket;
    // The parser that has failed gets no more.
    socket.removeAllListeners("data");
    socket.on("data", (bytes: Buffer) => this.#receive(bytes));
    socket.on("end", () => this.push(null));
    socket.on("close", () => this.destroy());
    this.#receive(received);
  }

  /** The socket's first parser still listens for this timeout, and then destroys the socket. */
  setTimeout(timeoutMs: number): this {
    this.#socket.setTimeout(timeoutMs);
    return this;
  }

  /** How Node.js ends a connection after its last response. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    this.#socket.resume();
  }

  /** Calls back only when the system has the bytes, since they may be borrowed. */
  override _write(bytes: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.#socket.write(bytes, done);
  }

  override _final(done: () => void): void {
    this.#socket.end(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy();
    done(error);
  }

  #receive(bytes: Buffer): void {
    if (!this.push(this.#isInFirstLine ? this.#escapeFirstLine(bytes) : bytes)) this.#socket.pause();
  }

  #escapeFirstLine(bytes: Buffer): Buffer {
    this.#isInFirstLine = !bytes.includes("\n");
    const end = this.#isInFirstLine ? bytes.length : bytes.indexOf("\n");
    const escape = (byte: string): string => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`;
    const line = bytes.toString("latin1", 0, end).replaceAll(/[\x80-\xff]/g, escape);
    return Buffer.concat([Buffer.from(line), bytes.subarray(end)]);
  }
}
