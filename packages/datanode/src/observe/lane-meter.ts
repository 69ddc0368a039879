import { exponentialBounds, Histogram } from "@quorumfs/service/metrics";

/** Histogram bounds for the number of messages in a frame. */
export const frameSizeBounds = exponentialBounds({ from: 1, factor: 2, count: 13 });

/** `votes`: requests to other DataNodes; `answers`: replies to theirs; `sessions`: responses to clients. */
export const laneKinds = ["votes", "answers", "sessions"] as const;
export type LaneKind = (typeof laneKinds)[number];

/** Counts how many messages share a frame on the lanes, the long-lived streams that send messages in batches. */
export class LaneMeter {
  readonly #frames: Readonly<Record<LaneKind, Histogram>> = {
    votes: new Histogram(frameSizeBounds),
    answers: new Histogram(frameSizeBounds),
    sessions: new Histogram(frameSizeBounds),
  };

  /** Always returns the same object for a kind. */
  of(kind: LaneKind): Histogram {
    return this.#frames[kind];
  }

  /** Returns a callback that records the size of a frame. */
  onFrame(kind: LaneKind): (messages: number) => void {
    const frames = this.#frames[kind];
    return (messages) => frames.observe(messages);
  }
}
