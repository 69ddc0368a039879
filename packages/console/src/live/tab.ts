import type { ServerResponse } from "node:http";
import type { CancelTimer, Clock } from "@quorumfs/core";
import type { StreamEvents } from "../api/index.js";
import type { SampleHistory } from "./sample-history.js";

/**
 * The most that is buffered for a tab, besides one fragment of history. That is minutes of data, so only a stalled tab
 * reaches it.
 */
export const waitingBytesMax = 1024 * 1024;
/** A tab that reads nothing for this long is gone or asleep. Browsers reconnect automatically. */
const stalledMsMax = 30_000;
/** The next fragment is sent only once this one has drained. */
const fragmentCharactersMax = 128 * 1024;

export interface TabOptions {
  readonly response: ServerResponse;
  readonly history: SampleHistory;
  readonly clock: Clock;
  readonly onClosed: (tab: Tab) => void;
}

/** The event stream of one open page. A slow tab never holds up the others. */
export class Tab {
  readonly #options: TabOptions;
  /** The number of the next history sample to send; undefined once the tab has caught up. */
  #nextSample: number | undefined;
  /** How many history samples have been sent. */
  #sentSamples = 0;
  #cancelStallTimer: CancelTimer | undefined;
  #isClosed = false;

  constructor(options: TabOptions) {
    this.#options = options;
    const { response } = options;
    response.writeHead(200, {
      "Content-Type": "text/event-stream; charset=utf-8",
      "Cache-Control": "no-store",
      // Turns off response buffering in proxies.
      "X-Accel-Buffering": "no",
    });
    response.on("close", () => this.drop());
    response.on("drain", () => this.#onDrain());
    this.#write("retry: 1000\n\n");
  }

  /** Sends the history from the start. Live samples follow once the tab has read it. */
  restartHistory(): void {
    this.#sentSamples = 0;
    this.#nextSample = this.#options.history.first;
    this.#sendHistory();
  }

  /** @param data JSON without line breaks */
  send(event: keyof StreamEvents, data: string): void {
    this.#write(`event: ${event}\ndata: ${data}\n\n`);
  }

  /** Sends the newest sample. A tab that is still reading the history gets it from there instead. */
  sendSample(data: string): void {
    if (this.#nextSample === undefined) this.send("sample", data);
  }

  /** A heartbeat, to detect closed tabs and to keep proxies from timing out. */
  sendHeartbeat(): void {
    this.#write(":\n\n");
  }

  /** Closes the stream gracefully, for server shutdown. */
  end(): void {
    if (this.#isClosed) return;
    this.#options.response.end();
    this.#markClosed();
  }

  /** Destroys the connection at once. Idempotent. */
  drop(): void {
    if (this.#isClosed) return;
    this.#options.response.destroy();
    this.#markClosed();
  }

  #markClosed(): void {
    this.#isClosed = true;
    this.#cancelStallTimer?.();
    this.#options.onClosed(this);
  }

  #sendHistory(): void {
    const { history, response } = this.#options;
    while (this.#nextSample !== undefined && !this.#isClosed) {
      const from = Math.max(this.#nextSample, history.first);
      const { json, to } = history.readFragment(from, fragmentCharactersMax);
      const more = to < history.end;
      this.#nextSample = more ? to : undefined;
      const index = this.#sentSamples;
      this.#sentSamples += to - from;
      this.send("history", `{"from":${index},"samples":${json},"more":${more}}`);
      if (response.writableNeedDrain) return;
    }
  }

  #onDrain(): void {
    this.#cancelStallTimer?.();
    this.#cancelStallTimer = undefined;
    this.#sendHistory();
  }

  #write(text: string): void {
    if (this.#isClosed) return;
    const { response, clock } = this.#options;
    if (response.writableLength > waitingBytesMax) {
      this.drop();
      return;
    }
    if (!response.write(text)) this.#cancelStallTimer ??= clock.after(stalledMsMax, () => this.drop());
  }
}
