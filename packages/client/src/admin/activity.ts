import { requireWholeNumber } from "@quorumfs/core";
import { AdminServiceService } from "@quorumfs/proto";
import { toActivitySample } from "../model/activity.js";
import type { ActivitySample } from "../model/activity.js";
import { resumedStream, type ResumedStreamOptions } from "../cluster/resumed-stream.js";
import type { ActivityOptions } from "../options.js";

/** How much history the SuperNode keeps. */
const historySecondsMax = 900;
// A sample arrives every second, so a stream that is silent for this long is hung.
const silenceMaxMs = 10_000;

/** Implements `QuorumFs.activity`. */
export async function* watchActivity(
  watch: Pick<ResumedStreamOptions<never>, "control" | "clock" | "random">,
  options: ActivityOptions,
): AsyncGenerator<ActivitySample, void, undefined> {
  const { historySeconds = 0 } = options;
  requireWholeNumber("historySeconds", historySeconds, { min: 0, max: historySecondsMax });
  const { clock } = watch;
  let lastSample: { readonly wallMs: number; readonly lastMessageAtMs: number } | undefined;
  let isFirstResponse = true;
  const responses = resumedStream({
    ...watch,
    call: options,
    silenceMaxMs,
    open: (channel, call) => {
      isFirstResponse = true;
      const missedSeconds =
        lastSample === undefined ? historySeconds : Math.ceil((clock.nowMs() - lastSample.lastMessageAtMs) / 1000) + 1;
      const request = { historySeconds: Math.min(historySecondsMax, missedSeconds) };
      return channel.serverStream(AdminServiceService.watchActivity, request, call);
    },
  });
  for await (const { samples } of responses) {
    // The first response of each stream is history, which can repeat earlier samples. Later samples are not filtered,
    // since the SuperNode's wall clock may go back.
    const newSamples =
      isFirstResponse && lastSample ? samples.filter(({ atMs }) => atMs > (lastSample?.wallMs ?? 0)) : samples;
    for (const sample of newSamples) {
      lastSample = { wallMs: sample.atMs, lastMessageAtMs: clock.nowMs() };
      yield toActivitySample(sample, isFirstResponse);
    }
    isFirstResponse = false;
  }
}
