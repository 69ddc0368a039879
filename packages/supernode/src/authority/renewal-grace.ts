/**
 * A machine that is resumed after weeks, or whose clock steps forward, finds that the certificates of all its processes
 * have expired at once, and a renewal needs a valid one. So the SuperNode judges a node's certificate by the time that
 * it had a little earlier. Without such a step, that prolongs a certificate by minutes only.
 */
import { type Clock, pause } from "@quorumfs/core";

/** Long enough for several attempts at a renewal. The grace lasts between one and two of these. */
const sampleEveryMs = 10 * 60_000;

/** @returns a function that gives the time after which a certificate must have expired to be renewable */
export function startRenewalGrace(clock: Clock, signal: AbortSignal): () => number {
  let earlierMs = clock.wallMs();
  const sample = async (): Promise<void> => {
    while (!signal.aborted) {
      const wallMs = clock.wallMs();
      await pause(clock, sampleEveryMs, signal);
      earlierMs = wallMs;
    }
  };
  void sample();
  return () => earlierMs;
}
