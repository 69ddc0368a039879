import { QuorumError } from "@quorumfs/core";

interface Space {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export interface SpaceWatchOptions {
  /**
   * Called if the directory's volume can no longer be measured, as after it was unmounted. The process must then end.
   * Without this, `space` throws.
   */
  readonly onVolumeLost?: ((error: QuorumError) => void) | undefined;
}

/** Timers ask for the free space, and have nobody to throw to. So they get the last figures until the process ends. */
export function watchedSpace(
  directory: string,
  measure: (directory: string) => Space,
  { onVolumeLost }: SpaceWatchOptions,
): () => Space {
  let last: Space = { freeBytes: 0, totalBytes: 0 };
  return () => {
    try {
      last = measure(directory);
    } catch (cause) {
      if (!onVolumeLost) throw cause;
      const message = `the disk has failed or is no longer mounted: ${QuorumError.from(cause).message}`;
      onVolumeLost(new QuorumError({ code: "unavailable", message, cause }));
    }
    return last;
  };
}
