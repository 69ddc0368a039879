import { QuorumError } from "@quorumfs/core";

/** The same tolerance as S3: laptop clocks can be off by minutes. */
const skewMaxSeconds = 15 * 60;

/**
 * Rejects a proof whose timestamp is too far from the server's time.
 *
 * @param seconds when the proof was made, by the caller's clock
 * @throws QuorumError `permission_denied`, saying how far off the caller's clock is
 */
export function checkSkew(seconds: number, wallMs: number): void {
  const skewSeconds = Math.round(wallMs / 1000 - seconds);
  if (Math.abs(skewSeconds) <= skewMaxSeconds) return;
  const minutes = Math.round(Math.abs(skewSeconds) / 60);
  const direction = skewSeconds > 0 ? "behind" : "ahead of";
  const message = `the caller's clock is ${minutes} minutes ${direction} the server's; correct it`;
  throw new QuorumError({ code: "permission_denied", message });
}
