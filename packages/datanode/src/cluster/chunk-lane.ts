import { type CancelSignal, type Channel, type ChunkRange, type Clock, QuorumError, type Random } from "@quorumfs/core";
import {
  type ChunkCall,
  type ChunkReply,
  ChunkServiceService,
  type ExchangeCallsRequest,
  type ExchangeCallsResponse,
  type KeepChunksRequest,
  type ReceiptKey,
  type StatChunksRequest,
  type StatChunksResponse,
  type WithdrawReceiptRequest,
} from "@quorumfs/proto";
import { errorFromDetail, Lane } from "@quorumfs/rpc";

/**
 * The most chunks per call on the lane: 256 MiB of a file. For a larger upload, a separate call's cost is negligible.
 */
const chunksMax = 64;

// Approximate size of a call in a frame, excluding its path, and of each range.
const callBytes = 48;
const rangeBytes = 32;

export function fitsChunkLane(ranges: readonly ChunkRange[]): boolean {
  return ranges.length <= chunksMax && ranges.reduce((sum, { count }) => sum + count, 0) <= chunksMax;
}

export interface ChunkLaneOptions {
  /** For error messages: `DataNode 2 at 127.0.0.1:7002`. */
  readonly peer: string;
  /** The channel for the lane, whose frames must not wait behind bulk data. */
  readonly channel: Channel;
  /** The channel for calls that are sent outside the lane. */
  readonly bulk: () => Channel;
  readonly clock: Clock;
  readonly random: Random;
}

interface CallOptions {
  readonly timeoutMs: number;
  readonly signal?: CancelSignal;
}

/**
 * Sends StatChunks and KeepChunks to one peer. Every large write makes both calls, and a stream for each would be a
 * large part of the cost of a file of a few MiB. So small calls share a lane: one long-lived stream that batches them.
 * Under uploads of 280 KiB, that saves three machines a tenth of their CPU time.
 * They are sent as separate calls while the lane is down.
 */
export class ChunkLane {
  readonly #bulk: () => Channel;
  readonly #lane: Lane<ChunkCall, ChunkReply, ExchangeCallsRequest, ExchangeCallsResponse>;
  #connection: object | undefined;

  constructor({ peer, channel, bulk, clock, random }: ChunkLaneOptions) {
    this.#bulk = bulk;
    this.#lane = new Lane({
      peer,
      open: () => channel.duplex(ChunkServiceService.exchangeCalls, {}),
      pack: (calls) => ({ calls }),
      unpack: (frame) => frame.replies,
      bytesOf: ({ call }) => {
        if (call?.$case !== "stat" && call?.$case !== "keep") return callBytes;
        const closedBytes = (call.$case === "keep" && call.value.closed?.length) || 0;
        return callBytes + (call.value.owner?.path.length ?? 0) + call.value.ranges.length * rangeBytes + closedBytes;
      },
      onChange: (isUp) => (this.#connection = isUp ? {} : undefined),
      clock,
      random,
    });
  }

  /** Stands for the present stream, and so for one run of the peer. Undefined while the lane is down. */
  get connection(): object | undefined {
    return this.#connection;
  }

  async receiptKey(options: CallOptions): Promise<ReceiptKey> {
    const reply = await this.#call({ $case: "receiptKey", value: {} }, options);
    if (reply?.$case !== "receiptKey") throw failureOf(reply);
    return reply.value;
  }

  /** @returns whether the peer has never used the receipt */
  async withdrawReceipt(request: WithdrawReceiptRequest, options: CallOptions): Promise<boolean> {
    const reply = await this.#call({ $case: "withdrawReceipt", value: request }, options);
    if (reply?.$case !== "withdrawReceipt") throw failureOf(reply);
    return reply.value.unused;
  }

  async stat(request: StatChunksRequest, options: CallOptions): Promise<StatChunksResponse> {
    if (!this.#canCarry(request.ranges)) return this.#bulk().unary(ChunkServiceService.statChunks, request, options);
    const reply = await this.#call({ $case: "stat", value: request }, options);
    if (reply?.$case !== "stat") throw failureOf(reply);
    return reply.value;
  }

  /** Fails as soon as one of the notices has failed. @param requests at least one */
  keep(requests: readonly KeepChunksRequest[], options: Pick<CallOptions, "timeoutMs">): Promise<void> {
    return new Promise((resolve, reject) => {
      let waiting = requests.length;
      const onApplied = (): void => {
        waiting -= 1;
        if (waiting === 0) resolve();
      };
      for (const value of requests) {
        if (!this.#canCarry(value.ranges)) {
          this.#bulk().unary(ChunkServiceService.keepChunks, value, options).then(onApplied, reject);
          continue;
        }
        this.#lane.call({ id: 0, call: { $case: "keep", value } }, options, (error, response) => {
          if (response?.reply?.$case === "keep") onApplied();
          else reject(response ? failureOf(response.reply) : QuorumError.from(error));
        });
      }
    });
  }

  close(): void {
    this.#lane.close();
  }

  #canCarry(ranges: readonly ChunkRange[]): boolean {
    this.#lane.open();
    return this.#lane.up && fitsChunkLane(ranges);
  }

  #call(call: ChunkCall["call"], { timeoutMs, signal }: CallOptions): Promise<ChunkReply["reply"]> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(cancelledError);
      // Cancelling only ends the wait: the peer still gets the call, and renews the chunks that it names.
      const onAbort = () => reject(cancelledError);
      signal?.addEventListener("abort", onAbort, { once: true });
      // The lane fills in the id.
      this.#lane.call({ id: 0, call }, { timeoutMs }, (error, response) => {
        signal?.removeEventListener("abort", onAbort);
        if (response) resolve(response.reply);
        else reject(QuorumError.from(error));
      });
    });
  }
}

/**
 * One error object serves all calls, because most writes give up on their slowest replica and a stack trace for each is
 * expensive.
 */
const cancelledError = new QuorumError({ code: "cancelled", message: "the call was cancelled" });

function failureOf(reply: ChunkReply["reply"]): QuorumError {
  if (reply?.$case === "refused") return errorFromDetail(reply.value);
  return new QuorumError({ code: "internal", message: "the reply does not match the call" });
}
