import { statfsSync } from "node:fs";

export interface VolumeSpace {
  /** Available to users other than root. */
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Absent if the file system sets no limit, like btrfs. */
  readonly inodes?: { readonly free: number; readonly total: number };
}

/** The result of Node's `statfs`. */
interface VolumeBlocks {
  readonly bavail: number;
  readonly blocks: number;
  /** The preferred transfer size. */
  readonly bsize: number;
  /** The unit of the block counts; older versions of Node.js do not report it. */
  readonly frsize?: number;
}

/** Free and total space of the volume that contains a path. */
export function volumeSpace(path: string): VolumeSpace {
  const stats = statfsSync(path);
  const { files: total, ffree: free } = stats;
  // Some network file systems report a placeholder, such as -1, for the free inodes.
  const hasLimit = total > 0 && free >= 0 && free <= total;
  return { ...spaceOf(stats), ...(hasLimit && { inodes: { free, total } }) };
}

/** `bsize` equals `frsize` on local disks, but is up to 1 MiB on virtiofs and other container volumes. */
export function spaceOf({ bavail, blocks, bsize, frsize = bsize }: VolumeBlocks): VolumeSpace {
  return { freeBytes: bavail * frsize, totalBytes: blocks * frsize };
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
