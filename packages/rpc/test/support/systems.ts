import type { Log, Random } from "@quorumfs/core";

/** Always returns 0.5, so that tests need not allow for jitter. */
export const evenRandom: Random = { fraction: () => 0.5, bytes: (length) => new Uint8Array(length) };

/** Keeps the events of level warn and error. */
export function recordingLog(): Log & { readonly events: string[] } {
  const events: string[] = [];
  const keep = (event: string): void => {
    events.push(event);
  };
  const ignore = (): void => {};
  const log = { events, debug: ignore, info: ignore, warn: keep, error: keep, child: () => log };
  return log;
}
