import { addAbortListener } from "node:events";
import { finished } from "node:stream/promises";
import { HttpClient, proxyFor } from "@quorumfs/platform";

export interface ReceiverOptions {
  /** For each request, with its answer. */
  readonly timeoutMs: number;
  /** Ends all requests and connections. */
  readonly signal: AbortSignal;
}

/** The server at a webhook's URL. */
export class Receiver {
  readonly #url: URL;
  readonly #proxy: URL | undefined;
  readonly #client: HttpClient;
  readonly #options: ReceiverOptions;

  /** @throws QuorumError `invalid_argument` if the environment names a proxy that cannot be used */
  constructor(url: URL, options: ReceiverOptions) {
    this.#url = url;
    this.#proxy = proxyFor(url, process.env);
    this.#client = new HttpClient({ tunnelTimeoutMs: options.timeoutMs });
    this.#options = options;
    addAbortListener(options.signal, () => this.#client.close());
  }

  /** For messages. It has only the host, because the rest of the URL may hold a secret. */
  get name(): string {
    return `${this.#url.host}${this.#proxy ? " (through its proxy)" : ""}`;
  }

  /** @returns the status */
  async post(json: string, headers: Readonly<Record<string, string>>): Promise<number> {
    const { timeoutMs, signal } = this.#options;
    signal.throwIfAborted();
    const deadline = AbortSignal.timeout(timeoutMs);
    try {
      const response = await this.#client.send(this.#url, {
        proxy: this.#proxy,
        method: "POST",
        headers: { ...headers, "content-type": "application/json" },
        body: Buffer.from(json),
        signal: deadline,
      });
      await finished(response.resume());
      return response.statusCode ?? 0;
    } catch (cause) {
      throw deadline.aborted ? new Error(`no answer within ${timeoutMs} ms`, { cause }) : cause;
    }
  }
}
