/** Posts changes to a URL, in order. A request is retried until it is accepted: the feed itself is the queue. */
import { createHmac } from "node:crypto";
import { BackOff, type Clock, invalidArgument, pause, QuorumError, requireWholeNumber } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { minioEvent, type Notification, s3Event } from "@quorumfs/s3-gateway/documents";
import type { Reporter } from "../reporter.js";
import { Receiver } from "./adapters/receiver.js";

export interface WebhookOptions {
  readonly url: string;
  /** The secret that signs each request; if undefined, requests are not signed. */
  readonly secret: string | undefined;
  /** Sent as the header `Authorization`, after `Bearer` unless it begins with a scheme of its own. */
  readonly token?: string | undefined;
  /** The form of the requests. Default: `s3`. */
  readonly format?: "s3" | "minio" | undefined;
  /** The most changes that one request carries. */
  readonly recordsMax: number;
  /** How long one request is retried; may be Infinity. */
  readonly retryForMs: number;
  /** The timeout of each attempt. */
  readonly timeoutMs: number;
  readonly userAgent: string;
  readonly clock: Clock;
  readonly reporter: Reporter;
  readonly signal: AbortSignal;
}

const recordsLimit = 1000;

export class Webhook {
  readonly #receiver: Receiver;
  readonly #options: WebhookOptions;
  readonly #backOff = new BackOff({ firstMs: 200, longestMs: 30_000 }, systemRandom());

  /** @throws QuorumError `invalid_argument` */
  constructor(options: WebhookOptions) {
    const { url, recordsMax } = options;
    if (!/^https?:\/\//.test(url) || !URL.canParse(url))
      throw invalidArgument("--webhook must be an http:// or https:// URL");
    requireWholeNumber("--webhook-batch", recordsMax, { max: recordsLimit });
    if (options.format === "minio" && recordsMax > 1) {
      throw invalidArgument("MinIO's form has one record in each request; leave out --webhook-batch");
    }
    this.#receiver = new Receiver(new URL(url), options);
    this.#options = options;
  }

  /**
   * Leaves out changes of attributes alone: they create no object, and a receiver that tags objects would call itself.
   *
   * @returns the others, once the receiver has accepted them all
   * @throws QuorumError `unavailable`
   */
  async deliver(changes: readonly Notification[]): Promise<readonly Notification[]> {
    const { recordsMax, format } = this.#options;
    const events = changes.filter((change) => change.type === "delete" || !change.attributesOnly);
    for (let start = 0; start < events.length; start += recordsMax) {
      const batch = events.slice(start, start + recordsMax);
      for (const body of format === "minio" ? batch.map((change) => minioEvent(change)) : [s3Event(batch)]) {
        await this.#send(JSON.stringify(body));
      }
    }
    return events;
  }

  async #send(body: string): Promise<void> {
    const { clock, reporter, retryForMs, signal } = this.#options;
    const deadlineMs = clock.nowMs() + retryForMs;
    for (;;) {
      const failure = await this.#receiver.post(body, this.#headersFor(body)).then(
        (status) => (status >= 200 && status < 300 ? undefined : `status ${status}`),
        (thrown: unknown) => QuorumError.from(thrown).message || "no connection",
      );
      if (failure === undefined) return this.#backOff.reset();
      const message = `the webhook at ${this.#receiver.name} failed: ${failure}`;
      const pauseMs = this.#backOff.nextMs();
      if (signal.aborted || clock.nowMs() + pauseMs >= deadlineMs)
        throw new QuorumError({ code: "unavailable", message });
      reporter.problem(new QuorumError({ code: "unavailable", message: `${message}; trying again` }));
      await pause(clock, pauseMs, signal);
    }
  }

  #headersFor(body: string): Readonly<Record<string, string>> {
    const { secret, token, userAgent, clock } = this.#options;
    const authorization = token && (token.includes(" ") ? token : `Bearer ${token}`);
    const headers = { "user-agent": userAgent, ...(authorization && { authorization }) };
    if (secret === undefined) return headers;
    const timestamp = String(Math.floor(clock.wallMs() / 1000));
    const signature = createHmac("sha256", secret).update(`${timestamp}.${body}`).digest("hex");
    return { ...headers, "quorumfs-timestamp": timestamp, "quorumfs-signature": `sha256=${signature}` };
  }
}
