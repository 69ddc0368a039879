import { type CallOptions, type Channel, type Clock, noop, pause, QuorumError, type Random } from "@quorumfs/core";
import { callWith } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";
import { backoffMs } from "../retry/backoff.js";
import { type ControlPlane, noSuperNode } from "./control-plane.js";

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
export async function* resumed<Message>(
  options: ResumedStreamOptions<Message>,
): AsyncGenerator<Message, void, undefined> {
  const { control, clock, random, silenceMaxMs, open } = options;
  const { timeoutMs, signal } = callWith(options.call);
  let heardAtMs = clock.nowMs();
  for (let round = 1; ; round += 1) {
    const { channel } = control;
    const attempt = new AbortController();
    const giveUp = (): void => attempt.abort();
    signal?.addEventListener("abort", giveUp, { once: true });
    if (signal?.aborted === true) giveUp();
    const watchSilence = () => (silenceMaxMs === undefined ? noop : clock.after(silenceMaxMs, giveUp));
    let endSilence = watchSilence();
    let failure: QuorumError | undefined;
    try {
      for await (const message of open(channel, { signal: attempt.signal })) {
        endSilence();
        round = 0;
        heardAtMs = clock.nowMs();
        yield message;
        heardAtMs = clock.nowMs();
        endSilence = watchSilence();
      }
    } catch (thrown) {
      failure = QuorumError.from(thrown);
    } finally {
      endSilence();
      signal?.removeEventListener("abort", giveUp);
    }
    if (signal?.aborted === true) throw cancelled(failure);
    const isSilent = attempt.signal.aborted;
    if (failure && failure.code !== "unavailable" && !isSilent) throw failure;
    if (clock.nowMs() - heardAtMs >= timeoutMs) throw noSuperNode([channel.address], failure);
    await pause(clock, backoffMs(Math.max(1, round), random), signal);
  }
}

function cancelled(cause: QuorumError | undefined): QuorumError {
  if (cause?.code === "cancelled") return cause;
  return new QuorumError({ code: "cancelled", message: "the watch was cancelled", cause });
}
