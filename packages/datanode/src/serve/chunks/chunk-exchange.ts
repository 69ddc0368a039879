import { type CallContext, type Clock, type Duplex, invalidArgument, type Log, QuorumError } from "@quorumfs/core";
import type {
  ChunkCall,
  ChunkReply,
  ExchangeCallsRequest,
  ExchangeCallsResponse,
  KeepChunksRequest,
  KeepChunksResponse,
  ReceiptKey,
  StatChunksRequest,
  StatChunksResponse,
  WithdrawReceiptRequest,
  WithdrawReceiptResponse,
} from "@quorumfs/proto";
import { errorToDetail, serveLane, type ServedLane } from "@quorumfs/rpc";
import { fitsChunkLane } from "../../cluster/chunk-lane.js";

// Approximate size of a reply in a frame: id and tags, plus the size and checksum of each chunk.
const replyBytes = 32;
const chunkStateBytes = 12;

export interface ChunkExchangeOptions {
  readonly service: {
    statChunks(request: StatChunksRequest, call: CallContext): Promise<StatChunksResponse>;
    keepChunks(requests: readonly KeepChunksRequest[], call: CallContext): Promise<KeepChunksResponse>;
    receiptKey(call: CallContext): ReceiptKey;
    withdrawReceipt(request: WithdrawReceiptRequest, call: CallContext): WithdrawReceiptResponse;
  };
  readonly clock: Clock;
  readonly log: Log;
}

interface WaitingCall {
  readonly call: ChunkCall;
  readonly send: (reply: ChunkReply) => void;
}

/** Serves ExchangeCalls. Calls on a lane get the same responses as standalone calls. */
export class ChunkExchange {
  readonly #options: ChunkExchangeOptions;
  readonly #lanes = new Set<ServedLane>();

  constructor(options: ChunkExchangeOptions) {
    this.#options = options;
  }

  serve(stream: Duplex<ExchangeCallsResponse, ExchangeCallsRequest>, context: CallContext): void {
    const { service, clock, log } = this.#options;
    const refuse = ({ id }: ChunkCall, error: QuorumError): ChunkReply => ({
      id,
      reply: { $case: "refused", value: errorToDetail(error) },
    });
    const answer = ({ call, send }: WaitingCall): void => {
      this.#answer(call, context).then(send, (thrown: unknown) => {
        const error = QuorumError.from(thrown);
        if (error.code === "internal") log.error("lane.handler-failed", { error });
        send(refuse(call, error));
      });
    };
    const notices: (WaitingCall & { readonly request: KeepChunksRequest })[] = [];
    const applyNotices = (): void => {
      const batch = notices.splice(0);
      const requests = batch.map(({ request }) => request);
      service.keepChunks(requests, context).then(
        (value) => {
          for (const { call, send } of batch) send({ id: call.id, reply: { $case: "keep", value } });
        },
        // A notice may be applied twice, so each can be tried alone to find its own outcome.
        () => batch.forEach(answer),
      );
    };
    const lane = serveLane(stream, {
      unpack: (frame: ExchangeCallsRequest) => frame.calls,
      pack: (replies): ExchangeCallsResponse => ({ replies }),
      bytesOf: ({ reply }) => replyBytes + (reply?.$case === "stat" ? reply.value.chunks.length * chunkStateBytes : 0),
      dispatch: (call, send) => {
        // A call without an id is not counted as in flight, so nothing would limit how many of them run.
        if (call.id === 0) return;
        if (call.call?.$case !== "keep" || !fitsChunkLane(call.call.value.ranges)) return answer({ call, send });
        // The notices of a frame are applied together.
        if (notices.push({ call, send, request: call.call.value }) === 1) queueMicrotask(applyNotices);
      },
      refuse,
      clock,
      log,
    });
    this.#lanes.add(lane);
    context.signal.addEventListener("abort", () => this.#lanes.delete(lane), { once: true });
  }

  /** Finishes pending calls and ends the streams. Idempotent. */
  async drain(): Promise<void> {
    await Promise.all([...this.#lanes].map((lane) => lane.drain()));
  }

  async #answer({ id, call }: ChunkCall, context: CallContext): Promise<ChunkReply> {
    const { service } = this.#options;
    if (!call) throw invalidArgument("the call is empty");
    if (call.$case === "receiptKey") return { id, reply: { $case: call.$case, value: service.receiptKey(context) } };
    if (call.$case === "withdrawReceipt")
      return { id, reply: { $case: call.$case, value: service.withdrawReceipt(call.value, context) } };
    if (!fitsChunkLane(call.value.ranges)) throw invalidArgument("the call names too many chunks; send it on its own");
    if (call.$case === "stat")
      return { id, reply: { $case: "stat", value: await service.statChunks(call.value, context) } };
    return { id, reply: { $case: "keep", value: await service.keepChunks([call.value], context) } };
  }
}
