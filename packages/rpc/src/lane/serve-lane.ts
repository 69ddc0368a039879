import {
  type CancelSignal,
  CancelSource,
  type CancelTimer,
  type Clock,
  type Duplex,
  type Log,
  QuorumError,
} from "@quorumfs/core";
import { CancelTable } from "./cancel-table.js";
import { batchBytesMaxDefault, inFlightMaxDefault, type LaneMessage } from "./lane.js";

/** The peer of a served lane, as a request's handler sees it. */
export interface LaneCaller {
  /** Aborted when the peer has disconnected. */
  readonly gone: CancelSignal;
  /**
   * Aborted when the peer cancels this request or disconnects. Created on first use; valid only while the request runs.
   */
  signalOf(request: LaneMessage): CancelSignal;
}

export interface ServeLaneOptions<
  Request extends LaneMessage,
  Response extends LaneMessage,
  RequestFrame,
  ResponseFrame,
> {
  readonly unpack: (frame: RequestFrame) => readonly Request[];
  /** Makes a frame of responses: `(responses) => ({ responses })`. */
  readonly pack: (responses: Response[]) => ResponseFrame;
  /** About how many bytes the response takes in a frame; need not be exact. */
  readonly bytesOf: (response: Response) => number;
  /**
   * Handles one request. Unless its id is 0, it must call `reply` exactly once, now or later and in any order, with a
   * response that carries that id, even if the request was cancelled. `reply` is the same function for all requests of
   * a lane, and does nothing once the peer has disconnected.
   */
  readonly dispatch: (request: Request, reply: (response: Response) => void, caller: LaneCaller) => void;
  /** Builds the error response for a handler that throws. */
  readonly refuse: (request: Request, error: QuorumError) => Response;
  /** If the request is a cancellation, returns the id that it cancels; it is then not dispatched. */
  readonly cancelledId?: (request: Request) => number | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /**
   * The lane stops reading when this many requests are running or have unsent replies.
   * Default {@link inFlightMaxDefault}.
   */
  readonly inFlightMax?: number;
  /** Size limit of a frame of replies. Default {@link batchBytesMaxDefault}. */
  readonly batchBytesMax?: number;
  /** A peer that reads nothing for this long while replies wait is cut off. Default {@link stallTimeoutMsDefault}. */
  readonly stallTimeoutMs?: number;
  /** Called for each frame sent, with its number of responses. */
  readonly onFrame?: (responses: number) => void;
}

/** The server's end of a lane. */
export interface ServedLane {
  /** Accepts no more requests. Resolves when running ones have been answered and the stream has ended. Idempotent. */
  drain(): Promise<void>;
}

// This is longer than any pause of a healthy peer, such as for garbage collection. A peer that has stalled ties up the
// memory of its unsent replies for no longer than this.
export const stallTimeoutMsDefault = 15_000;

// Larger frames are refused. Our own lanes never send that many, and a hundred thousand requests would block the
// process for a second.
const requestsPerFrameMax = 16_384;
// Reading stops while this many reply bytes wait for a slow peer; otherwise a thousand large replies could pile up.
const replyBytesMax = 8 * 1024 * 1024;

/**
 * Serves the requests of a `Lane`. The replies of one event loop turn are sent as one frame, and so are those that pile
 * up while the peer reads slowly. If the stream is full or `inFlightMax` requests are pending, reading stops, and flow
 * control then stops the peer.
 */
export function serveLane<Request extends LaneMessage, Response extends LaneMessage, RequestFrame, ResponseFrame>(
  stream: Duplex<ResponseFrame, RequestFrame>,
  options: ServeLaneOptions<Request, Response, RequestFrame, ResponseFrame>,
): ServedLane {
  return new LaneServer(stream, options);
}

class LaneServer<Request extends LaneMessage, Response extends LaneMessage, RequestFrame, ResponseFrame>
  implements ServedLane, LaneCaller
{
  readonly #stream: Duplex<ResponseFrame, RequestFrame>;
  readonly #options: ServeLaneOptions<Request, Response, RequestFrame, ResponseFrame>;
  readonly #inFlightMax: number;
  readonly #batchBytesMax: number;
  readonly #gone = new CancelSource();
  readonly #signals = new CancelTable();
  #replies: Response[] = [];
  #head = 0;
  /** The approximate size of the unsent replies. */
  #replyBytes = 0;
  /** Requests that were dispatched and not yet replied to. */
  #running = 0;
  #isBackPressured = false;
  #paused = false;
  #isFlushScheduled = false;
  #draining = false;
  #owesProbeReply = false;
  #ended = false;
  #cancelStallTimer: CancelTimer | undefined;
  readonly #drainWaiters: (() => void)[] = [];
  readonly #reply = (response: Response): void => {
    this.#queueReply(response);
  };
  readonly #flush = (): void => {
    this.#isFlushScheduled = false;
    this.#send();
  };

  constructor(
    stream: Duplex<ResponseFrame, RequestFrame>,
    options: ServeLaneOptions<Request, Response, RequestFrame, ResponseFrame>,
  ) {
    this.#stream = stream;
    this.#options = options;
    this.#inFlightMax = options.inFlightMax ?? inFlightMaxDefault;
    this.#batchBytesMax = options.batchBytesMax ?? batchBytesMaxDefault;
    stream.onMessage((frame) => this.#receive(frame));
    stream.onDrain(() => this.#onDrain());
    stream.onEnd((error) => {
      if (error === undefined) void this.drain();
      else this.#end(error);
    });
  }

  get gone(): CancelSignal {
    return this.#gone;
  }

  signalOf(request: LaneMessage): CancelSignal {
    const existing = this.#signals.get(request.id);
    if (existing) return existing;
    return this.#gone.aborted ? this.#gone : this.#signals.add(request.id);
  }

  drain(): Promise<void> {
    if (this.#ended) return Promise.resolve();
    this.#draining = true;
    const drained = new Promise<void>((resolve) => this.#drainWaiters.push(resolve));
    this.#endIfDone();
    return drained;
  }

  #receive(frame: RequestFrame): void {
    if (this.#ended || this.#draining) return;
    const requests = this.#options.unpack(frame);
    if (requests.length === 0) this.#answerProbe();
    if (requests.length > requestsPerFrameMax) {
      this.#options.log.warn("lane.flooded", { requests: requests.length });
      this.#stream.cancel();
      return;
    }
    for (const request of requests) this.#dispatch(request);
    this.#pauseIfFull();
  }

  // An empty frame is a liveness probe. One answer covers all probes that arrive while the peer is not reading.
  #answerProbe(): void {
    this.#owesProbeReply = true;
    if (!this.#isBackPressured && !this.#isFlushScheduled) this.#send();
  }

  #dispatch(request: Request): void {
    const { cancelledId, dispatch, refuse, log } = this.#options;
    const idToCancel = cancelledId?.(request);
    if (idToCancel !== undefined) {
      this.#signals
        .get(idToCancel)
        ?.abort(new QuorumError({ code: "cancelled", message: "the caller cancelled the call" }));
      return;
    }
    const id = request.id;
    if (id !== 0) this.#running += 1;
    try {
      dispatch(request, this.#reply, this);
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (error.code === "internal") log.error("lane.handler-failed", { error });
      if (id !== 0) this.#queueReply(refuse(request, error));
    }
  }

  #queueReply(response: Response): void {
    this.#running -= 1;
    this.#signals.delete(response.id);
    if (this.#ended) return;
    this.#replies.push(response);
    this.#replyBytes += this.#options.bytesOf(response);
    if (this.#isBackPressured) this.#pauseIfFull();
    if (this.#isFlushScheduled || this.#isBackPressured) return;
    this.#isFlushScheduled = true;
    this.#options.clock.endOfTurn(this.#flush);
  }

  #send(): void {
    if (this.#ended) return;
    if (this.#owesProbeReply && !this.#isBackPressured) {
      this.#owesProbeReply = false;
      this.#isBackPressured = !this.#stream.write(this.#options.pack([]));
    }
    while (!this.#isBackPressured && this.#head < this.#replies.length) {
      const batch = this.#nextBatch();
      this.#options.onFrame?.(batch.length);
      this.#isBackPressured = !this.#stream.write(this.#options.pack(batch));
    }
    if (this.#head === this.#replies.length) {
      this.#replies = [];
      this.#head = 0;
    }
    this.#watchStall();
    this.#pauseIfFull();
    this.#resumeIfFree();
    this.#endIfDone();
  }

  #nextBatch(): Response[] {
    const from = this.#head;
    let bytes = 0;
    for (; this.#head < this.#replies.length; this.#head += 1) {
      const response = this.#replies[this.#head];
      const responseBytes = response === undefined ? 0 : this.#options.bytesOf(response);
      if (this.#head > from && bytes + responseBytes > this.#batchBytesMax) break;
      bytes += responseBytes;
    }
    this.#replyBytes -= bytes;
    if (from === 0 && this.#head === this.#replies.length) return this.#replies;
    return this.#replies.slice(from, this.#head);
  }

  #onDrain(): void {
    this.#isBackPressured = false;
    this.#cancelStallTimer?.();
    this.#cancelStallTimer = undefined;
    if (!this.#isFlushScheduled) this.#send();
  }

  get #outstanding(): number {
    return this.#running + this.#replies.length - this.#head;
  }

  #pauseIfFull(): void {
    if (this.#paused || this.#ended) return;
    if (this.#outstanding < this.#inFlightMax && this.#replyBytes < replyBytesMax) return;
    this.#paused = true;
    this.#stream.pause();
  }

  #resumeIfFree(): void {
    if (!this.#paused || this.#isBackPressured) return;
    if (this.#outstanding > this.#inFlightMax / 2 || this.#replyBytes > replyBytesMax / 2) return;
    this.#paused = false;
    this.#stream.resume();
  }

  #watchStall(): void {
    if (!this.#isBackPressured || this.#cancelStallTimer !== undefined) return;
    const { clock, log, stallTimeoutMs = stallTimeoutMsDefault } = this.#options;
    this.#cancelStallTimer = clock.after(stallTimeoutMs, () => {
      this.#cancelStallTimer = undefined;
      if (!this.#isBackPressured || this.#ended) return;
      log.warn("lane.stalled", { waitingReplies: this.#replies.length - this.#head });
      this.#stream.cancel();
    });
  }

  #endIfDone(): void {
    if (!this.#draining || this.#ended || this.#outstanding > 0) return;
    this.#stream.end();
    this.#end(undefined);
  }

  #end(error: Error | undefined): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#cancelStallTimer?.();
    this.#replies = [];
    this.#head = 0;
    const reason = error ?? new QuorumError({ code: "cancelled", message: "the caller has disconnected" });
    this.#gone.abort(reason);
    this.#signals.abortAll(reason);
    for (const resolve of this.#drainWaiters) resolve();
  }
}
