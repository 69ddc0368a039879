import { QuorumError } from "@quorumfs/core";

/** The same tolerance as S3: laptop clocks can be off by minutes. */
const skewMaxSeconds = 15 * 60;

export interface ServerTime {
  readonly wallMs: number;
  /** See `Clock`. */
  readonly isInDoubt?: boolean | undefined;
}

/** A server whose own time may be wrong answers `unavailable`, so that the caller turns to another one. */
export function refusalByTime(message: string, { isInDoubt }: Pick<ServerTime, "isInDoubt">): QuorumError {
  if (isInDoubt !== true) return new QuorumError({ code: "permission_denied", message });
  const details = { mayHaveRun: false, clockDiffers: true } as const;
  return new QuorumError({ code: "unavailable", message: `${message} (the server's clock may be wrong)`, details });
}

/**
 * Rejects a proof whose timestamp is too far from the server's time.
 *
 * @param seconds when the proof was made, by the caller's clock
 * @throws QuorumError as {@link refusalByTime}, saying how far off the caller's clock is
 */
export function checkSkew(seconds: number, time: ServerTime): void {
  const skewSeconds = Math.round(time.wallMs / 1000 - seconds);
  if (Math.abs(skewSeconds) <= skewMaxSeconds) return;
  const minutes = Math.round(Math.abs(skewSeconds) / 60);
  const direction = skewSeconds > 0 ? "behind" : "ahead of";
  const message = `the caller's clock is ${minutes} minutes ${direction} the server's; correct it`;
  throw refusalByTime(message, time);
}
