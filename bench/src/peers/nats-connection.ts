/** A minimal request/reply client for the NATS text protocol. A client library would take CPU time from the servers. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

const lineEnd = Buffer.from("\r\n");
/** NATS silently drops a request that it cannot serve, so requests need a timeout. */
const silenceMaxMs = 5_000;

interface Waiting {
  readonly resolve: (reply: Buffer) => void;
  readonly reject: (error: Error) => void;
}

export class NatsConnection {
  readonly #socket: Socket;
  readonly #inbox: string;
  /** By the subject of the reply. */
  readonly #waiting = new Map<string, Waiting>();
  #requests = 0;
  #unread: Buffer = Buffer.alloc(0);
  readonly #unsent: Uint8Array[] = [];

  private constructor(socket: Socket) {
    this.#socket = socket;
    this.#inbox = `_INBOX.${socket.localPort}`;
    socket.on("data", (bytes: Buffer) => this.#read(bytes));
    socket.on("error", () => undefined).on("close", () => this.#abandon());
    socket.setTimeout(silenceMaxMs).on("timeout", () => this.#abandon());
    this.#send(
      Buffer.from(`CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\nSUB ${this.#inbox}.* 1\r\n`),
    );
  }

  static async open(port: number): Promise<NatsConnection> {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    await once(socket, "connect");
    return new NatsConnection(socket);
  }

  /** @returns the body of the reply */
  request(subject: string, body: Uint8Array): Promise<Buffer> {
    if (this.#socket.destroyed) return Promise.reject(new Error("the connection to NATS is closed"));
    const replyTo = `${this.#inbox}.${(this.#requests += 1)}`;
    this.#send(Buffer.from(`PUB ${subject} ${replyTo} ${body.length}\r\n`), body, lineEnd);
    return new Promise((resolve, reject) => this.#waiting.set(replyTo, { resolve, reject }));
  }

  /** Fails the requests that are still waiting. */
  #abandon(): void {
    for (const { reject } of this.#waiting.values()) reject(new Error("NATS did not answer"));
    this.#waiting.clear();
  }

  /** Batches everything from one turn of the event loop into one write. */
  #send(...fragments: readonly Uint8Array[]): void {
    if (this.#unsent.length === 0) setImmediate(() => this.#socket.write(Buffer.concat(this.#unsent.splice(0))));
    this.#unsent.push(...fragments);
  }

  #read(more: Buffer): void {
    const bytes = this.#unread.length === 0 ? more : Buffer.concat([this.#unread, more]);
    let start = 0;
    for (let end = bytes.indexOf(lineEnd); end >= 0; end = bytes.indexOf(lineEnd, start)) {
      const [verb, subject = "", ...numbers] = bytes.toString("latin1", start, end).split(" ");
      let next = end + lineEnd.length;
      if (verb === "PING") this.#send(Buffer.from("PONG\r\n"));
      if (verb === "MSG" || verb === "HMSG") {
        const bodyStart = next + (verb === "HMSG" ? Number(numbers.at(-2)) : 0);
        const bodyEnd = next + Number(numbers.at(-1));
        next = bodyEnd + lineEnd.length;
        if (next > bytes.length) break;
        this.#waiting.get(subject)?.resolve(bytes.subarray(bodyStart, bodyEnd));
        this.#waiting.delete(subject);
      }
      start = next;
    }
    this.#unread = bytes.subarray(start);
  }
}
