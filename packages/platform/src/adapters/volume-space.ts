import { statfsSync } from "node:fs";

export interface VolumeSpace {
  /** Available to users other than root. */
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Absent if the file system sets no limit, like btrfs. */
  readonly inodes?: { readonly free: number; readonly total: number };
}

/** Free and total space of the volume that contains a path. */
export function volumeSpace(path: string): VolumeSpace {
  // Blocks are counted in `frsize`. `bsize` equals it on local disks, but is up to 1 MiB on container volumes.
  const { bavail, blocks, frsize, files: total, ffree: free } = statfsSync(path);
  // Some network file systems report a placeholder, such as -1, for the free inodes.
  const hasLimit = total > 0 && free >= 0 && free <= total;
  return { freeBytes: bavail * frsize, totalBytes: blocks * frsize, ...(hasLimit && { inodes: { free, total } }) };
}

/** What the stores need for deletes is small, so on a large volume, logs may use most of the reserve. */
const lastRoomBytesMax = 256 * 2 ** 20;
const sampleMs = 1000;

/**
 * For logs, which must leave the last room on a volume to the stores: half of their default reserve of 5 %.
 *
 * @returns a function that tells whether more than that is free, and asks the system at most once a second
 */
export function watchRoomForLogs(path: string): () => boolean {
  let [sampledAtMs, hasRoom] = [-Infinity, true];
  return () => {
    if (performance.now() - sampledAtMs < sampleMs) return hasRoom;
    sampledAtMs = performance.now();
    try {
      const { freeBytes, totalBytes } = volumeSpace(path);
      hasRoom = freeBytes >= Math.min(lastRoomBytesMax, totalBytes / 40);
    } catch {
      // The write will tell what is wrong.
      hasRoom = true;
    }
    return hasRoom;
  };
}
