import {
  type CallOptions,
  CancelScope,
  type Channel,
  type Clock,
  pause,
  QuorumError,
  type Random,
} from "@quorumfs/core";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";
import { backoffMs } from "../retry/backoff.js";
import { type ControlPlane, noSuperNodeError } from "./control-plane.js";

export interface ResumedStreamOptions<Message> {
  readonly control: ControlPlane;
  readonly clock: Clock;
  readonly random: Random;
  /** Its `timeoutMs` limits how long the stream waits for a SuperNode. */
  readonly call: OperationOptions;
  /** After this much silence the stream counts as hung. Undefined means no limit. */
  readonly silenceMaxMs?: number;
  /** Opens a stream that resumes after the messages received so far. */
  readonly open: (channel: Channel, call: CallOptions) => AsyncIterable<Message>;
}

/**
 * An endless stream from whichever SuperNode answers, resumed across restarts.
 *
 * @throws QuorumError `unavailable` if none answers for `timeoutMs`, `cancelled` by the signal, or the SuperNode's
 * refusal
 */
export async function* resumedStream<Message>(
  options: ResumedStreamOptions<Message>,
): AsyncGenerator<Message, void, undefined> {
  const { control, clock, random, silenceMaxMs, open } = options;
  const { timeoutMs, signal } = toCallOptions(options.call);
  let lastContactAtMs = clock.nowMs();
  for (let round = 1; ; round += 1) {
    const { channel } = control;
    using attempt = new CancelScope(signal).abortAfter(clock, silenceMaxMs);
    let failure: QuorumError | undefined;
    try {
      for await (const message of open(channel, { signal: attempt })) {
        attempt.abortAfter(clock, undefined);
        round = 0;
        yield message;
        lastContactAtMs = clock.nowMs();
        attempt.abortAfter(clock, silenceMaxMs);
      }
    } catch (thrown) {
      failure = QuorumError.from(thrown);
    }
    if (signal?.aborted === true) throw cancelledError(failure);
    const isSilent = attempt.aborted;
    if (failure && failure.code !== "unavailable" && !isSilent) throw failure;
    // A stream that has delivered something worked until it broke, however long it was quiet in between.
    if (round === 0 && !isSilent) lastContactAtMs = clock.nowMs();
    if (clock.nowMs() - lastContactAtMs >= timeoutMs) throw noSuperNodeError([channel.address], failure);
    await pause(clock, backoffMs(Math.max(1, round), random), signal);
  }
}

function cancelledError(cause: QuorumError | undefined): QuorumError {
  if (cause?.code === "cancelled") return cause;
  return new QuorumError({ code: "cancelled", message: "the watch was cancelled", cause });
}
