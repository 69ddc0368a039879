import {
  afterListening,
  BackOff,
  type CancelTimer,
  type Clock,
  type Duplex,
  listenedMs,
  QuorumError,
  type Random,
} from "@quorumfs/core";
import { type CallDone, CallTable } from "./call-table.js";

export type { CallDone } from "./call-table.js";

/** Cancels a call, so that `done` is not called. Does nothing if repeated, or after `done`. */
export type CancelCall = () => void;

/** A request or reply. The lane sets `id`, and the peer's reply echoes it. An id of 0 means that no reply is wanted. */
export interface LaneMessage {
  id: number;
}

export interface LaneOptions<Request extends LaneMessage, Response extends LaneMessage, RequestFrame, ResponseFrame> {
  /** The peer's name, for error messages: `DataNode 2 at 127.0.0.1:7002`. */
  readonly peer: string;
  /** Opens a new stream to the peer: `() => channel.duplex(ReplicaServiceService.exchange, {})`. */
  readonly open: () => Duplex<RequestFrame, ResponseFrame>;
  /** Makes a frame of requests: `(requests) => ({ requests })`. */
  readonly pack: (requests: Request[]) => RequestFrame;
  readonly unpack: (frame: ResponseFrame) => readonly Response[];
  /** About how many bytes the request takes in a frame; need not be exact. */
  readonly bytesOf: (request: Request) => number;
  /**
   * Builds the message that cancels a request, if the protocol has one. It is posted when a sent call is cancelled or
   * times out.
   */
  readonly cancelRequest?: (id: number) => Request;
  readonly clock: Clock;
  readonly random: Random;
  /** The most calls that may be sent and unanswered; further ones are queued. Default {@link inFlightMaxDefault}. */
  readonly inFlightMax?: number;
  /** The most calls and posts that may be queued; further ones are refused. Default {@link queuedMaxDefault}. */
  readonly queuedMax?: number;
  /** Size limit of a frame; a single larger request is sent alone. Default {@link batchBytesMaxDefault}. */
  readonly batchBytesMax?: number;
  /** Called when the peer has answered on a new stream (true), and when that stream is lost (false). */
  readonly onChange?: (up: boolean) => void;
  /**
   * If the peer refuses the stream with `permission_denied`, calls fail with that code. By default they fail with
   * `unavailable`.
   */
  readonly reportsDenials?: boolean;
  /** Whether calls get more time while this process stalls. Not for deadlines that a user has set. */
  readonly excusesStalls?: boolean;
  /** Called each time the peer refuses the stream with `permission_denied`. */
  readonly onDenied?: (error: QuorumError) => void;
  /** Called for each frame sent, with its number of requests. */
  readonly onFrame?: (requests: number) => void;
}

// This many calls are enough for 60,000 operations/s at a round trip of 17 ms, yet few enough that a stalled peer ties
// up little memory.
export const inFlightMaxDefault = 1024;
export const queuedMaxDefault = 4096;
// Far below the receive limit of 4 MiB, so that an inexact `bytesOf` does no harm. Larger frames would save nothing
// more, and the peer cannot start on a frame until all of it has arrived.
export const batchBytesMaxDefault = 256 * 1024;
// A peer that has not answered a new stream's first, empty frame within this time counts as unreachable.
const openTimeoutMs = 3000;
// A peer that stays silent with calls outstanding is probed, since it may only be slow. If it does not answer the probe
// either, it is hung or cut off. The cluster also takes three seconds to mark a node down.
const probeAfterMs = 1000;
const silenceMaxMs = 3000;
// Deadlines are watched by one timer for all calls, which fires no more often than this.
const sweepMinMs = 5;
// Limits on Nagle-style batching: requests linger only if this many calls are in flight, and only for a bounded time.
const lingerInFlightMin = 4;
const lingerMs = 5;

/**
 * Multiplexes many small calls to one peer over one duplex stream, and sends them in batches.
 *
 * A gRPC frame costs about 30 microseconds of CPU on each side, and each operation in it one or two. So requests are
 * collected until the event loop turn ends and earlier frames have been sent, and then go out as one frame. Replies
 * come in any order and are matched by id. There is no promise or timer per call: only callbacks, and one timer for all
 * deadlines.
 *
 * Under load, each frame of replies causes requests to several peers, so frames would get smaller with every round.
 * Queued requests therefore wait briefly while they are fewer than the requests in flight.
 *
 * A stream counts as up once the peer has answered an empty frame on it. Calls wait for the first stream to come up.
 * After a stream is lost, they fail at once until a new one is up, so that an operation can turn to other peers; the
 * lane reconnects by itself, with capped and jittered back-off. So the lane always knows whether a failed call was
 * sent, and reports that as `details.mayHaveRun`.
 */
export class Lane<Request extends LaneMessage, Response extends LaneMessage, RequestFrame, ResponseFrame> {
  readonly #options: LaneOptions<Request, Response, RequestFrame, ResponseFrame>;
  readonly #inFlightMax: number;
  readonly #queuedMax: number;
  readonly #batchBytesMax: number;
  readonly #backOff: BackOff;
  readonly #calls = new CallTable<Response>();
  /** Requests waiting to be sent, from `#head` on. Those whose call has ended meanwhile are skipped. */
  #queue: Request[] = [];
  #head = 0;
  #state: "idle" | "connecting" | "up" | "down" | "closed" = "idle";
  #stream: Duplex<RequestFrame, ResponseFrame> | undefined;
  /** The stream has signalled backpressure. */
  #isBackPressured = false;
  #isFlushScheduled = false;
  #cancelLinger: CancelTimer | undefined;
  /** Cancels the pause before the next stream, or the timeout of the stream that is being opened. */
  #cancelRetry: CancelTimer | undefined;
  /** The peer may have answered, with a refusal. */
  #downReason = "";
  #retryAtMs = 0;
  /** The error with which the peer refused the last stream. */
  #denial: QuorumError | undefined;
  #cancelSweep: CancelTimer | undefined;
  #sweepAtMs = Infinity;
  /** Cancels the watchdog timer, which runs while a reply is outstanding. */
  #cancelWatchdog: CancelTimer | undefined;
  /** When the peer's silence began, while a reply is outstanding; undefined otherwise. */
  #silentSinceMs: number | undefined;
  readonly #flush = (): void => {
    this.#isFlushScheduled = false;
    if (this.#shouldLinger) this.#cancelLinger ??= this.#options.clock.after(lingerMs, () => this.#send());
    else this.#send();
  };

  constructor(options: LaneOptions<Request, Response, RequestFrame, ResponseFrame>) {
    this.#options = options;
    this.#inFlightMax = options.inFlightMax ?? inFlightMaxDefault;
    this.#queuedMax = options.queuedMax ?? queuedMaxDefault;
    this.#batchBytesMax = options.batchBytesMax ?? batchBytesMaxDefault;
    this.#backOff = new BackOff(reconnectBounds, options.random);
  }

  /** Whether the peer has answered on the current stream. */
  get up(): boolean {
    return this.#state === "up";
  }

  /** Unfinished calls, sent or not. */
  get pending(): number {
    return this.#calls.size;
  }

  /** Calls that were sent and wait for their reply. */
  get inFlight(): number {
    return this.#calls.sentCount;
  }

  /** Calls and posts that wait to be sent. */
  get queued(): number {
    return this.#queue.length - this.#head;
  }

  /**
   * Sends a request (its `id` is set here) and calls `done` once, never before `call` has returned.
   *
   * The lane's own errors: `unavailable` (peer not reachable, stream lost, no reply within `timeoutMs`), with
   * `details.mayHaveRun`; `resource_exhausted` when `queuedMax` other calls are already waiting; `cancelled` after
   * `close`. Any answer from the peer, even an error, is a response.
   */
  call(request: Request, options: { readonly timeoutMs: number }, done: CallDone<Response>): CancelCall {
    const refusal = this.#admissionError();
    if (refusal !== undefined) return this.#refuse(refusal, done);
    const deadlineMs = this.#options.clock.nowMs() + options.timeoutMs;
    const id = this.#calls.add(deadlineMs, done);
    request.id = id;
    if (deadlineMs < this.#sweepAtMs) this.#scheduleSweep(deadlineMs);
    this.#enqueue(request);
    return () => this.#cancel(id);
  }

  /**
   * Sends a message that gets no reply, in order with the calls. Returns false if it was dropped because the peer is
   * unreachable or the queue is full. True only means that it was queued.
   */
  post(request: Request): boolean {
    if (this.#admissionError() !== undefined) return false;
    request.id = 0;
    this.#enqueue(request);
    return true;
  }

  /** Connects now rather than with the first call. */
  open(): void {
    if (this.#state === "idle") this.#connect("connecting");
  }

  /** Closes the stream and fails all calls with `cancelled`. Idempotent. */
  close(): void {
    if (this.#state === "closed") return;
    const stream = this.#stream;
    const wasUp = this.#state === "up";
    this.#state = "closed";
    this.#stream = undefined;
    this.#cancelRetry?.();
    this.#cancelSweep?.();
    this.#cancelLinger?.();
    this.#stopWatchdog();
    stream?.cancel();
    if (wasUp) this.#options.onChange?.(false);
    this.#failAll("cancelled", `the connection to ${this.#options.peer} was closed`);
  }

  #admissionError(): QuorumError | undefined {
    const { peer, clock } = this.#options;
    switch (this.#state) {
      case "closed":
        return notSentError("cancelled", `the connection to ${peer} was closed`);
      case "down": {
        if (this.#denial) return this.#denial;
        const retryAfterMs = Math.max(1, Math.ceil(this.#retryAtMs - clock.nowMs()));
        return notSentError("unavailable", `${peer} is not available: ${this.#downReason}`, retryAfterMs);
      }
      case "idle":
      case "connecting":
      case "up":
        if (this.queued < this.#queuedMax) return undefined;
        return notSentError(
          "resource_exhausted",
          `${this.#queuedMax} requests to ${peer} are already waiting`,
          backOffHintMs,
        );
    }
  }

  #refuse(error: QuorumError, done: CallDone<Response>): CancelCall {
    let cancelled = false;
    this.#options.clock.endOfTurn(() => {
      if (!cancelled) done(error, undefined);
    });
    return () => {
      cancelled = true;
    };
  }

  #enqueue(request: Request): void {
    this.#queue.push(request);
    if (this.#state === "idle") this.#connect("connecting");
    else this.#flushLater();
  }

  #flushLater(): void {
    if (this.#isFlushScheduled || this.#isBackPressured || this.#state !== "up") return;
    this.#isFlushScheduled = true;
    this.#options.clock.endOfTurn(this.#flush);
  }

  /** Whether more calls are in flight than queued, so that the queued ones can wait to form a larger batch. */
  get #shouldLinger(): boolean {
    const { inFlight, queued } = this;
    return inFlight >= lingerInFlightMin && queued > 0 && queued < inFlight;
  }

  #send(): void {
    this.#cancelLinger?.();
    this.#cancelLinger = undefined;
    while (!this.#isBackPressured && this.#state === "up" && this.#stream !== undefined) {
      const batch = this.#nextBatch();
      if (batch.length === 0) break;
      this.#options.onFrame?.(batch.length);
      this.#isBackPressured = !this.#stream.write(this.#options.pack(batch));
    }
    if (this.#silentSinceMs === undefined && this.#calls.sentCount > 0) this.#startWatchdog();
    if (this.#head === this.#queue.length) {
      this.#queue = [];
      this.#head = 0;
    } else if (this.#head > this.#queuedMax) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
  }

  #nextBatch(): Request[] {
    const batch: Request[] = [];
    let bytes = 0;
    for (; this.#head < this.#queue.length; this.#head += 1) {
      const request = this.#queue[this.#head];
      if (request === undefined || (request.id !== 0 && !this.#calls.has(request.id))) continue;
      if (request.id !== 0 && this.#calls.sentCount >= this.#inFlightMax) break;
      const requestBytes = this.#options.bytesOf(request);
      if (batch.length > 0 && bytes + requestBytes > this.#batchBytesMax) break;
      if (request.id !== 0) this.#calls.markSent(request.id);
      batch.push(request);
      bytes += requestBytes;
    }
    return batch;
  }

  #cancel(id: number): void {
    const { cancelRequest } = this.#options;
    const sent = this.#calls.isSent(id);
    if (this.#calls.take(id) === undefined) return;
    if (sent && cancelRequest) this.post(cancelRequest(id));
    this.#flushLater();
  }

  /** @param state `connecting` for the first stream, which calls wait for; later `down`, so that they fail at once */
  #connect(state: "connecting" | "down"): void {
    const { open, pack, clock } = this.#options;
    this.#state = state;
    const stream = open();
    this.#stream = stream;
    this.#isBackPressured = false;
    const isCurrent = (): boolean => this.#stream === stream;
    stream.onMessage((frame) => {
      if (isCurrent()) this.#receive(frame);
    });
    stream.onDrain(() => {
      if (!isCurrent()) return;
      this.#isBackPressured = false;
      this.#flushLater();
    });
    stream.onEnd((error) => {
      if (isCurrent()) this.#onStreamLost(error);
    });
    stream.write(pack([]));
    this.#cancelRetry = afterListening(clock, openTimeoutMs, () => {
      if (isCurrent() && this.#state !== "up") this.#abandonStream(`no answer within ${openTimeoutMs} ms`);
    });
  }

  #receive(frame: ResponseFrame): void {
    if (this.#state !== "up") this.#becomeUp();
    for (const response of this.#options.unpack(frame)) this.#calls.take(response.id)?.(undefined, response);
    this.#silentSinceMs = this.#calls.sentCount === 0 ? undefined : this.#options.clock.nowMs();
    if (this.#head < this.#queue.length) this.#flushLater();
  }

  #becomeUp(): void {
    this.#state = "up";
    this.#denial = undefined;
    this.#cancelRetry?.();
    this.#backOff.reset();
    this.#options.onChange?.(true);
  }

  #startWatchdog(): void {
    const { clock, pack } = this.#options;
    this.#silentSinceMs = clock.nowMs();
    // The watchdog keeps running even if the calls time out, since the peer has still not replied.
    const checkSilence = (): void => {
      this.#cancelWatchdog = undefined;
      if (this.#silentSinceMs === undefined) return;
      if (listenedMs(clock, this.#silentSinceMs) >= silenceMaxMs)
        return this.#abandonStream(`it sent nothing for ${silenceMaxMs} ms`);
      if (clock.nowMs() - this.#silentSinceMs >= probeAfterMs) this.#stream?.write(pack([]));
      this.#cancelWatchdog = clock.after(probeAfterMs, checkSilence);
    };
    this.#cancelWatchdog ??= clock.after(probeAfterMs, checkSilence);
  }

  #stopWatchdog(): void {
    this.#cancelWatchdog?.();
    this.#cancelWatchdog = undefined;
    this.#silentSinceMs = undefined;
  }

  /** Abandons an unresponsive stream. */
  #abandonStream(reason: string): void {
    const stream = this.#stream;
    this.#onStreamLost(new Error(reason));
    stream?.cancel();
  }

  #onStreamLost(cause: Error | undefined): void {
    const { peer, clock, onChange } = this.#options;
    const wasUp = this.#state === "up";
    this.#state = "down";
    this.#stream = undefined;
    this.#cancelRetry?.();
    this.#stopWatchdog();
    const delayMs = this.#backOff.nextMs();
    this.#retryAtMs = clock.nowMs() + delayMs;
    this.#cancelRetry = clock.after(delayMs, () => this.#connect("down"));
    if (wasUp) onChange?.(false);
    if (cause instanceof QuorumError && cause.code === "permission_denied") this.#options.onDenied?.(cause);
    this.#denial = this.#options.reportsDenials === true ? denialIn(cause) : undefined;
    this.#downReason = cause === undefined ? "it closed the stream" : cause.message;
    const summary = wasUp ? `lost the connection to ${peer}` : `${peer} is not available`;
    this.#failAll("unavailable", `${summary}: ${this.#downReason}`, cause);
  }

  #failAll(code: "unavailable" | "cancelled", message: string, cause?: Error): void {
    const sentError = new QuorumError({ code, message, details: { mayHaveRun: true }, cause });
    const unsentError = this.#denial ?? new QuorumError({ code, message, details: { mayHaveRun: false }, cause });
    this.#queue = [];
    this.#head = 0;
    for (const id of this.#calls.allIds()) {
      const error = this.#calls.isSent(id) ? sentError : unsentError;
      this.#calls.take(id)?.(error, undefined);
    }
  }

  #scheduleSweep(atMs: number): void {
    const { clock } = this.#options;
    this.#cancelSweep?.();
    this.#sweepAtMs = atMs;
    this.#cancelSweep = clock.after(Math.max(sweepMinMs, -this.#overdueMs(atMs)), () => this.#sweep());
  }

  #overdueMs(deadlineMs: number): number {
    const { clock, excusesStalls } = this.#options;
    return excusesStalls ? listenedMs(clock, deadlineMs) : clock.nowMs() - deadlineMs;
  }

  #sweep(): void {
    const { ids, nextMs } = this.#calls.expired(this.#sweepAtMs + this.#overdueMs(this.#sweepAtMs));
    this.#sweepAtMs = Infinity;
    if (nextMs !== Infinity) this.#scheduleSweep(nextMs);
    for (const id of ids) this.#expire(id);
    this.#flushLater();
  }

  #expire(id: number): void {
    const { peer, cancelRequest } = this.#options;
    const mayHaveRun = this.#calls.isSent(id);
    // A peer that was only paused should not resume work that the caller has abandoned.
    if (mayHaveRun && cancelRequest) this.post(cancelRequest(id));
    const message = mayHaveRun ? `${peer} did not answer in time` : `the request to ${peer} could not be sent in time`;
    this.#calls.take(id)?.(new QuorumError({ code: "unavailable", message, details: { mayHaveRun } }), undefined);
  }
}

// A peer that restarts is back within a second or two; 50 ms makes the first retries quick, and one attempt per second
// costs nothing even if the peer never comes back.
const reconnectBounds = { firstMs: 50, longestMs: 1000 };

// The retry delay suggested when the queue is full. It drains in one or two of the peer's event loop turns.
const backOffHintMs = 50;

function notSentError(
  code: "cancelled" | "unavailable" | "resource_exhausted",
  message: string,
  retryAfterMs?: number,
): QuorumError {
  const details = retryAfterMs === undefined ? { mayHaveRun: false } : { mayHaveRun: false, retryAfterMs };
  return new QuorumError({ code, message, details });
}

/** The peer's `permission_denied` error, if that is why it refused the stream. */
function denialIn(cause: Error | undefined): QuorumError | undefined {
  if (!(cause instanceof QuorumError) || cause.code !== "permission_denied") return undefined;
  const { code, message } = cause;
  return new QuorumError({ code, message, details: { mayHaveRun: false }, cause });
}
